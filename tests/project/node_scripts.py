"""Collect the shell scripts that the bot sends to nodes, as it renders them."""

import re
import shlex
from contextlib import suppress
from dataclasses import dataclass, field, replace
from importlib import import_module
from itertools import chain
from pathlib import PurePath
from pkgutil import walk_packages

import bot
from bot.actions.daemon import start_step
from bot.actions.guest.reads import GuestProcess
from bot.actions.remove import scripts as remove_scripts
from bot.cli.init import copy_first
from bot.cli.init.bot_key import SURVEY
from bot.cli.init.node_login import _REPLACE_LINES, NodeLogin
from bot.cluster.changes import absence
from bot.cluster.changes.guards import build_guard
from bot.cluster.ha import live_status
from bot.cluster.ha.shutdown import _NO_WATCHDOG, require_policy
from bot.cluster.host.apt import AptTrial
from bot.cluster.host.bystanders import Bystanders
from bot.cluster.host.network.reachability import Paths
from bot.cluster.host.root_disk import RootInodes
from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.operations.guests.steps import require_guests
from bot.cluster.operations.outage import scripts as outage_scripts
from bot.cluster.operations.reboot import boot, gates, record
from bot.cluster.packages import next_boot
from bot.cluster.pve.members import Members
from bot.connectors.ssh import enrollment, step_unit
from bot.connectors.ssh.admin import ROOT_SHELL, PeerSsh
from bot.connectors.ssh.batch_protocol import batch_line
from bot.connectors.ssh.command_line import build_command_line
from bot.connectors.ssh.host_keys import HostKey
from bot.connectors.ssh.key_copy import RootKeys, edit_argv
from bot.connectors.ssh.probe import PREREQUISITES_COMMAND
from bot.core.action import CommandResult, RemoteCommand
from bot.core.i18n import UserError
from bot.core.names import NodeName
from bot.core.step_ticket import PROBE_PREFIX, StepTicket
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from tests.actions.registry_helpers import EXAMPLES
from tests.real_pve.evidence import all_facts
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes

NODE = NodeName("pve01")
# The examples cover every change. These add the demo's Ceph, HA and QDevice branches.
DEMO_CHANGES = (
    "update pve02",
    "reboot pve03",
    "poweroff pve03",
    "evacuate pve03",
    "maintenance enter pve03",
    "corosync restart",
)
DEMO_READS = ("diagnose",)
PACKAGES = ("bot.actions.", "bot.cluster.", "bot.connectors.ssh.")
PERL = {
    "bot.actions.logs.journal._SCRIPT",
    "bot.actions.guest.backup.scripts.ARCHIVES",
    "bot.cluster.backups.archive_config._SCRIPT",
    "bot.cluster.backups.listing._REDUCE",
    "bot.cluster.host.logs.error_log._SCRIPT",
    "bot.cluster.host.logs.upgrade_log._SCRIPT",
    "bot.cluster.pve.combined_reads._SCRIPT",
    "bot.cluster.pve.storage.replication_runs.IS_SYNCING",
    "bot.cluster.pve.storage.replication_runs._LIST_PROCESSES",
    "bot.cluster.pve.tasks.history._EXCERPT",
    "bot.cluster.task_records.new_activity._PERL",
    "bot.connectors.ssh.reader._TEMPLATE",
}
_MARKER = re.compile(r"@[A-Z_]+@")  # replaced when a plan is made
# A quoted here-document that a shell runs: ShellCheck takes it for plain text.
_HERE_DOCUMENT = re.compile(r"<<'(\w+)'[^\n]*\n(.*?)^\1$", re.DOTALL | re.MULTILINE)


@dataclass(frozen=True)
class Script:
    text: str
    shell: str = "sh"
    origin: str = field(default="", compare=False)


def in_command(argv, origin):
    """Yield each script that `argv` passes to a shell, also behind wrappers such as env."""
    for program, option, text in zip(argv, argv[1:], argv[2:], strict=False):
        if (shell := PurePath(program).name) in {"sh", "bash"} and option == "-c":
            yield Script(text, shell, origin)


def in_plan(plan):
    for number, step in enumerate(plan.steps, 1):
        yield from in_command(step.argv, f"{plan.line[:60]}, step {number}")
        if step.guard:
            yield Script(step.guard, origin=f"{plan.line[:60]}, guard {number}")


def plans_and_reads():
    """Return plans of all changes, and the commands that the bot reads facts with."""
    nodes = SimulatedNodes(SimulatedCluster(pve_prod(ceph=True).with_power("pve04", Power.ON)))
    plans = [example.plan for example in EXAMPLES] + [run(nodes, line).plan for line in DEMO_CHANGES]
    dead = ClusterState(Layout(empty=frozenset({"pve03"}), ceph=("pve01", "pve02", "pve03"))).with_power(
        "pve03", Power.OFF
    )
    plans.append(run(SimulatedNodes(SimulatedCluster(dead)), "remove pve03 --ceph").plan)
    for line in DEMO_READS:
        run(nodes, line)
    fixed = [fact.ARGV for fact in all_facts().values() if hasattr(fact, "ARGV")]
    return plans, [*fixed, *(call.argv for call in nodes.asked)]


def wrappers():
    """Yield what surrounds reads, waits and steps."""
    read = RemoteCommand(NODE, ("cat", "a file"))
    for sudo in (False, True):
        line = build_command_line(read.argv, 10, sudo=sudo, reads=False, marked=True)
        yield Script(line, origin="command line")
        yield from in_command(shlex.split(line), "output marks")
        yield Script(batch_line([read, read], sudo=sudo, reader=None), origin="batch")
    yield from in_command(PROBE_PREFIX, "wait")
    yield from in_command(PREREQUISITES_COMMAND, "prerequisites")
    ticket = StepTicket("r-1", NODE, read.argv, "", 60, "SHA256:x", 1)
    start, run_file = step_unit.start_command(ticket)
    yield Script(run_file.decode(), origin="step unit, run file")
    for argv in (start, step_unit.status_command(ticket, 0), step_unit.revoke_command(ticket)):
        yield from in_command(argv, "step unit")
    for setting in start:
        if setting.startswith("Exec"):
            yield from in_command(shlex.split(setting.partition("=")[2]), "step unit, property")


def string_constants():
    """Yield the name and value of each string constant in the code that talks to nodes."""
    for module in walk_packages(bot.__path__, "bot."):
        if module.name.startswith(PACKAGES):
            for name, value in vars(import_module(module.name)).items():
                if isinstance(value, str) and name.isupper() and f"{module.name}.{name}" not in PERL:
                    yield f"{module.name}.{name}", value


def rare_scripts():
    """Yield scripts for situations that no plan above is in."""
    for name, value in string_constants():
        if value.startswith("set -") and not _MARKER.search(value) and not name.endswith("_ARGUMENTS"):
            yield Script(value, origin=name)
    for argv in (
        AptTrial.argv("install", "corosync-qnetd"),
        Bystanders.argv("pvestatd"),
        GuestProcess.COMMAND,
        Paths.argv(()),
        RootInodes.ARGV,
        SshTrust.argv({}),
        remove_scripts.remove_authorized_keys(NODE),
        remove_scripts.remove_known_hosts([NODE]),
        ("sh", "-c", next_boot._CHECK_ESPS, next_boot.ESP_CHECK_NAME),
        ("sh", "-c", record._WRITE_AND_RUN, record._WRITE_AND_RUN_NAME),
    ):
        yield from in_command(argv, argv[3])
    online = outage_scripts.NODES_ONLINE.replace("@NODES@", NODE)
    yield Script(build_guard(outage_scripts.HA_IGNORES, outage_scripts.HA_ARMED, online), origin="outage")
    yield Script(build_guard(require_policy(NODE), outage_scripts.NO_SHUTDOWN), origin="shutdown policy")
    yield Script(build_guard(_NO_WATCHDOG), origin="released watchdog")
    yield Script(build_guard(start_step._NO_WATCHDOG), origin="restart of pve-cluster")
    yield Script(absence.CONNECT, "bash", "recover, connection probe")
    values = "kernel=6.17.4-1-pve running=6.17.2-1-pve planned=zfs"
    yield Script(build_guard(values, next_boot._REQUIRE_MODULES, next_boot._REQUIRE_MENU_ENTRY), origin="next boot")
    lrm_runs = boot._LRM_RUNS.replace("@NODE@", NODE).replace("@RECENT@", shlex.join(boot.recent_lrm_status(NODE)))
    yield Script(build_guard(live_status.READ_HA, gates.MASTER_ACTIVE, lrm_runs), origin="reboot with HA")
    yield Script(build_guard(require_guests(NODE, (100, 101))), origin="first change of a rollout's node")


class _RecordingAdmin:
    """Stands in for `AdminSsh` on a demo node with an offline peer."""

    host, port = "pve01", 22

    def __init__(self):
        self.scripts = []

    def run(self, script, _timeout_s=0):
        self.scripts.append(script)
        if script == shlex.join(Members.ARGV):
            return CommandResult(NODE, 0, SimulatedCluster().run(NODE, Members.ARGV).stdout, "")
        return CommandResult(NODE, 0, "bot:x:1:1::/home/bot:/bin/sh" if "passwd" in script else "", "")


def enrollment_scripts():
    """Yield what `init` runs."""
    ssh, key = _RecordingAdmin(), HostKey("ssh-ed25519", "AAAA")
    enrollment.discover(ssh, key)
    enrollment.discover_external(ssh, key)
    enrollment.authorized_lines(ssh, "ssh-ed25519 AAAA", enrollment.AUTHORIZED_KEYS)
    enrollment.append_line(ssh, 'from="10.0.0.1" ssh-ed25519 AAAA', enrollment.AUTHORIZED_KEYS, "root")
    enrollment.append_line(ssh, "ssh-ed25519 AAAA", enrollment.key_files(ssh, "bot", is_node=True), "bot")
    login = NodeLogin(ssh, "bot", "ssh-ed25519 AAAA")
    state = login.inspect()
    list(login.install(state, "program", ["ssh-ed25519 AAAA"]))
    list(login.remove(replace(state, is_ours=True)))
    with suppress(UserError):  # the stand-in gives no answer
        PeerSsh(ssh, NODE, "10.0.0.2").run("true")
    yield Script(_REPLACE_LINES, origin="init")
    for argv in (SURVEY, copy_first._ARGV, RootKeys.ARGV, edit_argv("/root/.ssh/authorized_keys2", (), ())):
        yield from in_command(argv, "init")
    for text in (ROOT_SHELL, *ssh.scripts):
        yield Script(text, origin="init")
        yield from in_command(shlex.split(text), "init")


def all_scripts(plans, reads):
    """Return each distinct script once."""
    in_reads = (in_command(argv, f"read {' '.join(argv[3:4])}") for argv in reads)
    outer = list(chain(*map(in_plan, plans), *in_reads, wrappers(), enrollment_scripts(), rare_scripts()))
    inner = [Script(body, origin=one.origin) for one in outer for _, body in _HERE_DOCUMENT.findall(one.text)]
    return list(dict.fromkeys(outer + inner))
