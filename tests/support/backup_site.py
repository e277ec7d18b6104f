"""A three-node cluster whose guests, jobs, listings and backup tasks each test sets."""

import json
import re
from dataclasses import dataclass, field, replace

from bot.cluster.backups.archive_config import BackupConfigs
from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.backups.listing import NAME, BackupListings
from bot.cluster.backups.status import BackupTasks
from bot.cluster.pve.tasks.history import DIRECTORY
from bot.core.action import CommandResult, NodeUnreachableError
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from bot.services.clock import now_us
from tests.support.simulated_nodes import SimulatedNodes

HOUR, DAY = 3600, 86_400
STORAGES = "dir: local\n\tpath /var/lib/vz\n\tcontent iso,backup\n\npbs: pbs\n\tdatastore main\n\tcontent backup\n"


def job(id_="nightly", **keys):
    keys = {"schedule": "02:00", "storage": "pbs", **({} if {"pool", "vmid"} & keys.keys() else {"all": 1}), **keys}
    return f"vzdump: {id_}\n" + "".join(f"\t{key} {value}\n" for key, value in keys.items() if value != "") + "\n"


def task(storage, age, *, failed=(), finished=(), node="pve01"):
    """Return a finished task for `Site.tasks`."""
    guests = [*failed, *finished]
    log = [
        f"INFO: starting new backup job: vzdump {' '.join(map(str, guests))} --storage {storage} --quiet 1",
        *(f"ERROR: Backup of VM {vmid} failed - backup owner check failed" for vmid in failed),
        *(f"INFO: Finished Backup of VM {vmid} (00:01:15)" for vmid in finished),
    ]
    return node, guests[0] if len(guests) == 1 else "", age, "job errors" if failed else "OK", log


@dataclass(frozen=True)
class Archived:
    """One backup. `config` has its lines, or is the error of reading them."""

    vmid: int
    age: int
    kind: str = "qemu"
    size: int = 1 << 30
    verification: str = "none"
    flags: str = ""
    note: str = ""
    config: tuple | str = ("name: web",)

    def volume(self, storage):
        return f"{storage}:backup/{self.kind}/{self.vmid}/T{self.age}Z"


@dataclass
class Site:
    """A `NodeReader`. Times are ages in seconds.

    Attributes:
        guests: The node, folder and configuration lines, by VMID.
        backups: By storage or `STORAGE@NODE`: rows of (VMID, type, age[, age of a corrupt one]), or an error.
        archives: By the same keys, further `Archived` backups, which only a listing for one guest shows.
        tasks: Rows of (node, ID, age, status, log lines). A status of "" means running.
        edited: The age of the files that are not a month old, by VMID or path.
        errors: The error of each read that fails, by its command.
    """

    guests: dict = field(default_factory=lambda: {100: ("pve01", "qemu-server", ["name: web"])})
    jobs: str = job()
    cron: str = ""
    pools: str = ""
    storages: str = STORAGES
    backups: dict = field(default_factory=lambda: {"pbs": [(100, "qemu", 5 * HOUR)]})
    archives: dict = field(default_factory=dict)
    tasks: list = field(default_factory=list)
    edited: dict = field(default_factory=dict)
    inactive: tuple = ()
    errors: dict = field(default_factory=dict)
    others: SimulatedNodes = field(default_factory=lambda: SimulatedNodes(SimulatedCluster(pve_prod())))
    now: int = field(default_factory=lambda: now_us() // 1_000_000)
    listed: list = field(default_factory=list)
    extracted: list = field(default_factory=list)

    @property
    def names(self):
        return self.others.names

    def ask(self, calls):
        return [self._answer(call) for call in calls]

    def _answer(self, call):
        usual = self.errors.get(call.argv) or self.others.ask([call])[0]
        if isinstance(usual, NodeUnreachableError):
            return usual
        if NAME in call.argv:
            _, storage, *guest = call.argv[len(BackupListings.COMMAND) :]
            return self._archives(call.node, storage, *guest) if guest else self._listing(call.node, storage)
        if call.argv[:-1] == BackupConfigs.COMMAND:
            return self._config(call.node, call.argv[-1])
        text = self._text(call.node, call.argv, usual.stdout)
        return usual if text is None else replace(usual, exit=0, stdout=text, stderr="")

    def _listing(self, node, storage):
        self.listed.append((node, storage))
        rows = self.backups.get(f"{storage}@{node}", self.backups.get(storage, []))
        if isinstance(rows, str):
            return CommandResult(node, 3, "", rows)
        times = ((id_, kind, [self.now - age if age else 0 for age in (*ages, 0)]) for id_, kind, *ages in rows)
        text = "".join(f"{id_} {kind} {at[0]} {at[1]}\n" for id_, kind, at in times)
        return CommandResult(node, 0, text, sent_at_us=self.now * 1_000_000)

    def _stored(self, node, storage):
        rows = self.backups.get(f"{storage}@{node}", self.backups.get(storage, []))
        if isinstance(rows, str):
            return rows
        stored = list(self.archives.get(f"{storage}@{node}", self.archives.get(storage, [])))
        for vmid, kind, *ages in rows:
            states = zip(ages, ("none", "failed"), strict=False)
            stored += [Archived(vmid, age, kind, verification=state) for age, state in states if age]
        return stored

    def _archives(self, node, storage, guest):
        stored = self._stored(node, storage)
        if isinstance(stored, str):
            return CommandResult(node, 3, "", stored)
        text = "".join(
            f"{each.vmid} {each.kind} {self.now - each.age} {each.size} {each.verification} {each.flags}. "
            f"{each.volume(storage)} {each.note}\n"
            for each in stored
            if guest in {str(each.vmid), *each.note.split()}
        )
        return CommandResult(node, 0, text, sent_at_us=self.now * 1_000_000)

    def _config(self, node, volume):
        self.extracted.append(volume)
        storage = volume.partition(":")[0]
        config = next(each.config for each in self._stored(node, storage) if each.volume(storage) == volume)
        if isinstance(config, str):
            return CommandResult(node, 3, "", config)
        return CommandResult(node, 0, "".join(f"{line}\n" for line in config))

    def _text(self, node, argv, usual):
        paths = {id_: f"/etc/pve/nodes/{home}/{folder}/{id_}.conf" for id_, (home, folder, _) in self.guests.items()}
        own_tasks = [(self._upid(*task[:3]), *task[2:]) for task in self.tasks if task[0] == node]
        answers = {
            ("cat", "/etc/pve/storage.cfg"): self.storages,
            ("grep", "^pool:", "/etc/pve/user.cfg"): self.pools,
            BackupTasks.ARGV: "".join(
                f"{upid} {self.now - age + 60:08X} {status}\n" if status else f"{upid} 0\n"
                for upid, age, status, _ in own_tasks
            ),
            ChangeTimes.ARGV: "".join(
                f"{self.now - self.edited.get(key, 30 * DAY)}.0 {paths.get(key, key)}\n"
                for key in (*paths, "/etc/pve/jobs.cfg", "/etc/pve/vzdump.cron", "/etc/pve/user.cfg")
            ),
        }
        match argv:
            case ("head", *_, "/etc/pve/vzdump.cron"):
                return f"==> /etc/pve/jobs.cfg <==\n{self.jobs}\n==> /etc/pve/vzdump.cron <==\n{self.cron}"
            case ("head", *_, "/etc/pve/.rrd"):
                return self._usage(usual)
            case ("grep", "-rE", _, pattern, "/etc/pve/nodes"):
                lines = ((id_, line) for id_, guest in self.guests.items() for line in guest[2])
                return "".join(f"{paths[id_]}:{line}\n" for id_, line in lines if re.search(pattern, line))
            case ("grep", "-aHE", *_) | ("perl", "-le", _, "task-logs", *_):
                asked = [(upid, log) for upid, *_, log in own_tasks if any(word.endswith(upid) for word in argv)]
                return "".join(f"{DIRECTORY}/0/{upid}:{line}\n" for upid, log in asked for line in log)
        return answers.get(argv)

    def _upid(self, node, id_, age):
        return f"UPID:{node}:00000EAB:00078A54:{self.now - age:08X}:vzdump:{id_}:root@pam:"

    def _usage(self, usual):
        kinds = {"qemu-server": "qemu", "lxc": "lxc"}
        ids = {id_: {"node": node, "type": kinds[folder]} for id_, (node, folder, _) in self.guests.items()}
        nodes = re.findall(r"(?m)^pve-node-9.0/(\w+)(.*)", usual)
        active = [id_ for id_ in ("root", *re.findall(r"(?m)^\w+: (\S+)", self.storages)) if id_ not in self.inactive]
        rrd = "".join(f"pve-node-9.0/{node}{rest}\n" for node, rest in nodes)
        rrd += "".join(f"pve-storage-9.0/{node}/{id_}:{self.now}:100:1\n" for node, _ in nodes for id_ in active)
        return f"==> /etc/pve/.vmlist <==\n{json.dumps({'ids': ids})}\n==> /etc/pve/.rrd <==\n{rrd}"
