"""The programs of one field-case node. Each returns (exit status, stdout, stderr), or None for an unsupported call."""

import json
import re
from hashlib import sha256
from types import SimpleNamespace

from bot.cluster.pve.storage.replication import ReplicationStates
from bot.demo.cluster.model.ca import SimulatedCa
from tests.support.in_process import split_option

NOW = 1_800_000_000
MAX_PING_PAYLOAD = 1472
PACKAGES = {"corosync": "3.1.10-pve3", "pve-manager": "9.1.1", "pve-ha-manager": "5.1.3", "pve-cluster": "9.1.1"}
RUNNING_UNIT = {
    "LoadState": "loaded",
    "ActiveState": "active",
    "SubState": "running",
    "Result": "success",
    "ExecMainStatus": "0",
    "ExecMainCode": "0",
    "UnitFileState": "enabled",
    "NRestarts": "0",
    "ConditionResult": "yes",
}
_CA = SimulatedCa(SimpleNamespace(domain="lab", management=lambda node: f"10.77.0.1{node[-1]}"), NOW)


class Node:
    def __init__(self, name, state):
        self.name, self.state = name, state
        self.mounted = state.get("etc_pve") != "unmounted"
        self.files = {
            "/etc/hostname": f"{name}\n",
            "/etc/pve/pve-root-ca.pem": _CA.own,
            "/etc/pve/priv/pve-root-ca.key": "",
            f"/etc/pve/nodes/{name}/pve-ssl.pem": _CA.of_node(name),
            "/proc/sys/kernel/hostname": f"{name}\n",
            "/proc/sys/kernel/osrelease": "6.14.8-2-pve\n",
            "/proc/uptime": "900000.00 1.00\n",
            **state["files"],
        }
        if not self.mounted:
            self.files = {path: text for path, text in self.files.items() if not path.startswith("/etc/pve/")}
            self.files |= state.get("stray", {})

    def run(self, argv):
        program, *args = argv
        path = next(iter(_paths(args)), "")
        if program in {"find", "grep"} and path.startswith("/etc/pve/") and not self.mounted:
            return 1 if program == "find" else 2, "", f"{program}: '{path}': No such file or directory\n"
        if recorded := self.state["commands"].get(" ".join(argv)):
            return recorded
        handler = getattr(self, f"do_{program.replace('-', '_')}", None)
        return handler(args) if handler else None

    def do_timeout(self, args):
        return self.run(args[3:] if args[0] == "-k" else args[1:])

    def do_date(self, args):
        return _ok(f"{NOW}.000000000\n" if "%N" in args[0] else f"{NOW}\n")

    def do_hostname(self, args):
        return None if args else _ok(f"{self.name}\n")

    def do_openssl(self, args):
        return _ok(_CA.of_node(self.name)) if "s_client" in args else None

    def do_dpkg_query(self, args):
        version = PACKAGES.get(args[-1])
        return version and _ok(f"Package: {args[-1]}\nStatus: install ok installed\nVersion: {version}\n")

    def do_corosync_cmapctl(self, args):
        maps, args = split_option(args, "-m")
        status, stdout, stderr = self.state["commands"]["corosync-cmapctl -m stats" if maps else "corosync-cmapctl"]
        prefixes = tuple(arg for arg in args if not arg.startswith("-")) or ""
        return status, "".join(line for line in stdout.splitlines(keepends=True) if line.startswith(prefixes)), stderr

    def _open(self, paths, error):
        texts = {path: self.files.get(path.replace("/pve/local/", f"/pve/nodes/{self.name}/")) for path in paths}
        stderr = "".join(f"{error.format(path)}: No such file or directory\n" for path in paths if texts[path] is None)
        return 1 if stderr else 0, {path: text for path, text in texts.items() if text is not None}, stderr

    def do_cat(self, args):
        status, texts, stderr = self._open(_paths(args), "cat: {}")
        return status, "".join(texts.values()), stderr

    def do_head(self, args):
        status, texts, stderr = self._open(_paths(args), "head: cannot open '{}' for reading")
        header = "==> {} <==\n" if "-v" in args or len(_paths(args)) > 1 else ""
        return status, "\n".join(header.format(path) + text for path, text in texts.items()), stderr

    def do_tail(self, args):
        if args[:2] != ["-v", "-n"]:
            return None
        status, texts, stderr = self._open(_paths(args), "tail: cannot open '{}' for reading")
        lines = {path: text.splitlines(keepends=True)[-int(args[2]) :] for path, text in texts.items()}
        return status, "\n".join(f"==> {path} <==\n{''.join(last)}" for path, last in lines.items()), stderr

    def do_sha256sum(self, args):
        status, texts, stderr = self._open(_paths(args), "sha256sum: {}")
        return status, "".join(f"{sha256(text.encode()).hexdigest()}  {path}\n" for path, text in texts.items()), stderr

    def do_grep(self, args):
        if "/var/lib/dpkg/status" in args:
            is_found = re.search(args[3], self.files.get("/var/lib/dpkg/status", ""), re.MULTILINE)
            return _ok("/var/lib/dpkg/status\n") if is_found else (1, "", "")
        if "/var/log/pve/tasks/index" in args:
            return 1, "", ""
        if args[:2] == ["-rE", "--include=*.conf"] and args[3:] == [f"/etc/pve/nodes/{self.name}"]:
            return self._grep_own_guests(args[2], args[3])
        if "." not in args:
            return None
        names, paths = tuple(split_option(args, "--include")[0]), _paths(args)
        if names:
            paths = [path for path in self.files if path.startswith(paths[0]) and path.endswith(names)]
        _, texts, stderr = self._open(paths, "grep: {}")
        stdout = "".join(f"{path}:{line}\n" for path, text in texts.items() for line in text.splitlines() if line)
        return 2 if stderr else int(not stdout), stdout, stderr

    def _grep_own_guests(self, pattern, folder):
        configs = {path: text for path, text in self.files.items() if re.fullmatch(rf"{folder}/.*\.conf", path)}
        lines = [
            f"{path}:{line}\n" for path in configs for line in configs[path].splitlines() if re.search(pattern, line)
        ]
        return _ok("".join(lines)) if lines else (1, "", "")

    def do_find(self, args):
        if "*.conf" in args:
            return _ok("".join(f"{path}\n" for path in self.files if re.fullmatch(rf"{args[0]}/.*\.conf", path)))
        if "-mmin" in args:
            status, texts, stderr = self._open(args[: args.index("-maxdepth")], "find: '{}'")
            return status, "".join(f"{path}\n" for path in texts), stderr
        if "-writable" not in args:
            return None
        return _ok(f"{args[0]}\n" if '"quorate": 1' in self.files["/etc/pve/.members"] else "")

    def do_lvs(self, args):
        return _ok(self.state.get("lvs", ""))

    def do_findmnt(self, args):
        return _ok("ext4 /\n" + "fuse /etc/pve\n" * self.mounted)

    def do_ls(self, args):
        _, texts, stderr = self._open(_paths(args), "ls: cannot access '{}'")
        return 2 if stderr else 0, "".join(f"{path}\n" for path in texts), stderr

    def do_stat(self, args):
        status, texts, stderr = self._open(_paths(args), "stat: cannot statx '{}'")
        return (status, f"{NOW - 86400}.000000000\n" * len(texts), stderr) if "%.9Y" in args else None

    def do_corosync(self, args):
        """Real corosync ran with the corosync.conf of every case, so only a missing key fails the test."""
        if args != ["-t"]:
            return None
        if "/etc/corosync/authkey" not in self.files:
            return 8, "", "[MAIN  ] Could not open /etc/corosync/authkey: No such file or directory\n"
        return 0, "", "[MAIN  ] Corosync Cluster Engine exiting normally\n"

    def do_ss(self, args):
        """Corosync's sockets, one for each local link that `corosync-cfgtool -s` recorded."""
        links = re.findall(r"LINK ID (\d).*\n\s*addr\s*= (\S+)", self.state["commands"]["corosync-cfgtool -s"][1])
        return _ok("".join(f"UNCONN 0 0 {address}:{5405 + int(link)} 0.0.0.0:*\n" for link, address in links))

    def do_pvesh(self, args):
        """Only the nodes of /cluster/resources."""
        if args[:2] != ["get", "/cluster/resources"]:
            return None
        if not self.mounted:
            return 111, "", "ipcc_send_rec[1] failed: Connection refused\n"
        rows = [
            {"type": "node", "node": name, "status": "online" if member["online"] else "offline", "maxmem": 64 << 30}
            for name, member in json.loads(self.files["/etc/pve/.members"]).get("nodelist", {}).items()
        ]
        return _ok(json.dumps(rows))

    def do_df(self, args):
        if args == ["--output=itotal,iavail", "/"]:
            total, free = self.state.get("root_inodes", (4_100_000, 4_000_000))
            return _ok(f" Inodes   IFree\n{total:7} {free:7}\n")
        if args != ["-P", "/"]:
            return None
        size, percent = 64 << 20, self.state.get("root_used_percent", 20)
        used = size * percent // 100
        header = "Filesystem 1024-blocks Used Available Capacity Mounted on"
        return _ok(f"{header}\n/dev/mapper/pve-root {size} {used} {size - used} {percent}% /\n")

    def do_systemctl(self, args):
        properties, args = split_option(args, "-p", "--property")
        subcommand, *names = (arg.removesuffix(".service") for arg in args if not arg.startswith("-"))
        units = [{"Id": f"{name}.service"} | RUNNING_UNIT | self.state["units"].get(name, {}) for name in names]
        if subcommand == "show":
            keys = ",".join(properties or ["Id", *RUNNING_UNIT]).split(",")
            return _ok("\n".join("".join(f"{key}={unit.get(key, '')}\n" for key in keys) for unit in units))
        if key := {"is-active": "ActiveState", "is-enabled": "UnitFileState"}.get(subcommand):
            values = [unit[key] for unit in units]
            return 0 if subcommand.removeprefix("is-") in values else 3, "\n".join(values) + "\n", ""
        return None

    def do_journalctl(self, args):
        units = split_option(args, "-u", "--unit", "-t", "--identifier")[0]
        (pattern,) = split_option(args, "--grep")[0] or [""]
        (limit,) = split_option(args, "-n", "--lines")[0] or [0]
        entries = [entry for unit in units for entry in self.state["journal"].get(unit.removesuffix(".service"), [])]
        lines = [
            json.dumps({"__REALTIME_TIMESTAMP": str(round((NOW - age_s) * 1e6)), "MESSAGE": message}) + "\n"
            for age_s, message in sorted(entries, key=lambda entry: -entry[0])
            if re.search(pattern, message)
        ]
        return _ok("".join(lines[-int(limit) :])) if "--output=json" in args else None

    def _resolve(self, name):
        entries = map(str.split, self.files["/etc/hosts"].splitlines())
        return next((entry[0] for entry in entries if name in entry), None)

    def do_getent(self, args):
        database, *names = args
        kind = "" if database == "hosts" else "STREAM "
        lines = [f"{address:15} {kind}{name}\n" for name in names if (address := self._resolve(name))]
        return 0 if len(lines) == len(names) else 2, "".join(lines), ""

    def do_bash(self, args):
        """Only the probes of `bot.cluster.host.network.reachability` and `bot.cluster.host.ssh_trust`."""
        if args[2:3] == ["trust"]:
            return _ok("".join(f"{address} 0|\n" for address in args[3::2]))
        if "ping_()" not in args[1]:
            return None
        probes = [args[index : index + 3] for index, arg in enumerate(args) if arg in {"ping", "tcp"}]
        return _ok("".join(f"{' '.join(probe)} {self._probe(*probe)}\n" for probe in probes))

    def do_perl(self, args):
        if args[2:] == ["guest-processes"]:
            return _ok(self.state.get("processes", self._published_processes()))
        if args[2:] == ["sync-processes"]:
            return _ok("".join(self._sync_processes()))
        if args[2:] == ["zpool-status"]:
            return self.state.get("zpool", _ok(""))
        return None

    def do_sh(self, args):
        """No case has Ceph."""
        return _ok("") if args[2:] == ["ceph-status"] else self.do_bash(args)

    def _sync_processes(self):
        """A run's process lives if the case has its file in /proc."""
        states = json.loads(re.sub(r"@NOW(-\d+)?@", "1", self.files[ReplicationStates.ARGV[-1]]))
        for guest, jobs in states.items():
            for target, job in jobs.items():
                if "pid" in job:
                    yield f"{guest} {target} {'alive' if f'/proc/{job["pid"]}/stat' in self.files else 'dead'}\n"

    def _published_processes(self):
        """A node runs the guests that it publishes as running, unless the state lists its `processes`."""
        guests = re.findall(r'"(\d+)": { ?"node": "([^"]+)", "type": "(\w+)"', self.files.get("/etc/pve/.vmlist", ""))
        running = re.findall(r"-vm[^/\n]*/(\d+):\d*:[^:]*:(?!stopped)", self.files.get("/etc/pve/.rrd", ""))
        return "".join(f"{kind} {id_}\n" for id_, node, kind in guests if node == self.name and id_ in running)

    def _probe(self, kind, target, size):
        reachable = (self._resolve(target) or target) in self.state["ping"]
        if kind == "tcp":
            return "0|" if reachable else "124|"
        if not reachable or int(size) > MAX_PING_PAYLOAD:
            return "1|3 packets transmitted, 0 received, 100% packet loss"
        replies = "|".join(f"64 bytes from {target}: icmp_seq={number} ttl=64 time=0.2 ms" for number in (1, 2, 3))
        return f"0|{replies}|3 packets transmitted, 3 received, 0% packet loss"


def _ok(stdout):
    return 0, stdout, ""


def _paths(args):
    return [arg for arg in args if arg.startswith("/")]
