"""Health checks of each node: its daemons, their status updates, the root disk and pmxcfs errors."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.ha.config import HaResources
from bot.cluster.health.cause_facts import CauseFacts
from bot.cluster.health.reads import Reads
from bot.cluster.host import root_disk
from bot.cluster.host.clock import Clock
from bot.cluster.host.root_disk import RootDisk, RootInodes
from bot.cluster.host.services import HA_UNITS, RESTARTABLE, WATCHDOG_MUX, Daemons, Service
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.core.action import NOT_QUERIED, Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName
from bot.core.units import SECOND_US

STALE_S = 60  # pvestatd publishes every 10 s
STARTUP_S = 120
LOW_PERCENT, LOW_KIB = 90, 10 * 1024**2


@dataclass(frozen=True)
class NodeHealth:
    """The checks that `status`, `nodes`, `diagnose` and the health watch share."""

    members: PerNode[Members]
    daemons: PerNode[Daemons]
    metrics: PerNode[NodeMetrics]
    disks: PerNode[RootDisk]
    logs: PerNode[PmxcfsLog]
    clocks: PerNode[Clock]
    inodes: PerNode[RootInodes]
    causes: CauseFacts = field(default_factory=CauseFacts)

    @property
    def reads(self) -> Reads:
        return {
            "daemons": (self.daemons,),
            "metrics": (self.metrics, self.clocks),
            "disk": (self.disks,),
            "inodes": (self.inodes,),
            "pmxcfs": (self.logs,),
        }

    @property
    def unavailable(self) -> frozenset[NodeName]:
        """Nodes whose /etc/pve cannot be read. That is reported separately, and explains their other failed reads."""
        return frozenset({*self.members.errors, *(n for n, m in self.members.by_node.items() if not m.mounted)})

    def from_mounted[T](self, fact: PerNode[T]) -> PerNode[T]:
        """Drop answers read from an empty /etc/pve, where a missing file does not mean that nothing is configured."""
        unavailable = self.unavailable
        return PerNode({node: value for node, value in fact.by_node.items() if node not in unavailable}, fact.errors)

    def findings(self, resources: PerNode[HaResources] = NOT_QUERIED) -> Iterator[Finding]:
        """Check each node. HA daemons are skipped without HA `resources`, when they are often disabled."""
        for node in sorted({*self.members.by_node, *self.members.errors}):
            yield from self._check_storage(node)
            if node in self.unavailable:
                continue
            uses_ha = node in resources.by_node and bool(resources.by_node[node].by_sid)
            stopped = dict(self._check_daemons(node, uses_ha=uses_ha))
            yield from stopped.values()
            if "pvestatd" not in stopped:
                yield from self._check_metrics(node)
            yield from self._check_log(node)

    def _check_storage(self, node: NodeName) -> Iterator[Finding]:
        disk, log = self.disks.by_node.get(node), self.logs.by_node.get(node)
        failure = log.write_failure if log and node not in self.unavailable else None
        usage = {"node": node, "percent": disk.used_percent, "mib": disk.available_kib // 1024} if disk else {}
        if disk and disk.available_kib < root_disk.FULL_KIB:
            text = DISK_FULL.format(**usage)
            if failure:
                text = WITH_LOG.format(node=node, finding=text, line=failure.text[:200]).with_code(text.code)
            yield Finding(Severity.BAD, text, FREE_AND_RESTART.format(node=node), subject=Subject((node,)))
            return
        if failure:
            yield Finding(
                Severity.BAD,
                WRITE_FAILED.format(node=node, line=failure.text[:200]),
                CHECK_DISK.format(node=node, target=node),
                subject=Subject((node,)),
            )
        if disk and disk.used_percent >= LOW_PERCENT and disk.available_kib < LOW_KIB:
            yield Finding(Severity.WARNING, DISK_LOW.format(**usage), FREE.format(node=node), subject=Subject((node,)))
        yield from self._check_inodes(node)

    def _check_inodes(self, node: NodeName) -> Iterator[Finding]:
        inodes = self.inodes.by_node.get(node)
        if inodes is None or not inodes.total:
            return
        usage, fix = {"node": node, "free": inodes.available, "total": inodes.total}, FREE_INODES.format(node=node)
        if inodes.available < root_disk.FULL_INODES:
            yield Finding(Severity.BAD, INODES_FULL.format(**usage), fix, subject=Subject((node,)))
        elif 100 * (inodes.total - inodes.available) >= LOW_PERCENT * inodes.total:
            yield Finding(Severity.WARNING, INODES_LOW.format(**usage), fix, subject=Subject((node,)))

    def _check_daemons(self, node: NodeName, *, uses_ha: bool) -> Iterator[tuple[str, Finding]]:
        daemons = self.daemons.by_node.get(node)
        for unit, service in daemons.by_name.items() if daemons else ():
            if service.is_running or service.is_changing or (unit in HA_UNITS and not uses_ha):
                continue
            level, impact = IMPACT[unit]
            state = f"{service.active}, {service.result} {service.status}" if service.failed else service.active
            text = DAEMON_DOWN.format(node=node, unit=unit, state=state, impact=impact)
            log = self.causes.daemon_log.by_node.get(node)
            if daemons and unit == daemons.first_failed and log and log.error:
                text = DAEMON_FAILED.format(**text.values, line=log.error)
            fix = self._daemon_fix(node, unit, service).format(node=node, target=node, unit=unit)
            command = f"daemon restart {unit} --node {node}" if fix.values.get("only") else ""
            yield unit, Finding(level, text, fix, command=command, subject=Subject((node,)))

    def _daemon_fix(self, node: NodeName, unit: str, service: Service) -> Text:
        if service.load == "not-found":
            return _NOT_INSTALLED
        if service.load == "masked":
            return UNMASK
        if self.causes.is_disabled(node, unit):
            return ENABLE
        if unit == WATCHDOG_MUX:
            return REPAIR_WATCHDOG if service.failed else START_HA
        return self.offer_restart(node, unit, RESTART_PVESTATD if unit == "pvestatd" else START)

    def offer_restart(self, node: NodeName, unit: str, fix: Text) -> Text:
        """Put `daemon restart` before the shell commands, unless the node cannot write and must be repaired first."""
        if unit not in RESTARTABLE or any(finding.level is Severity.BAD for finding in self._check_storage(node)):
            return fix
        # Findings that are merged over several nodes lose `only`.
        return fix.format(only=join_texts((BY_BOT.format(unit=unit, node=node), verbatim("")), ". "))

    def _check_metrics(self, node: NodeName) -> Iterator[Finding]:
        metrics, clock, log = (
            self.metrics.by_node.get(node),
            self.clocks.by_node.get(node),
            self.logs.by_node.get(node),
        )
        if metrics is None or clock is None:
            return
        now_us = metrics.asked_at_us + clock.offset_us
        updated_s = metrics.updated_s.get(self.members.by_node[node].me)
        fix = self.offer_restart(node, "pvestatd", RESTART_PVESTATD.format(node=node))
        if updated_s is None:
            # .rrd is kept in memory, so it is empty after a boot, a join or a restart of pmxcfs.
            if not (log and now_us - log.started_us < STARTUP_S * SECOND_US):
                yield Finding(
                    Severity.WARNING, METRICS_MISSING.format(node=node, impact=NO_STATUS), fix, subject=Subject((node,))
                )
        elif (age_s := now_us // SECOND_US - updated_s) > STALE_S:
            yield Finding(
                Severity.WARNING,
                METRICS_STALE.format(node=node, seconds=age_s, impact=NO_STATUS),
                fix,
                subject=Subject((node,)),
            )

    def _check_log(self, node: NodeName) -> Iterator[Finding]:
        log, clock, members = self.logs.by_node.get(node), self.clocks.by_node.get(node), self.members.by_node[node]
        # Without quorum pmxcfs keeps logging errors, and the quorum findings name their cause.
        if log is None or log.write_failure or not members.quorate:
            return
        if line := log.unresolved_error(log.asked_at_us + (clock.offset_us if clock else 0)):
            yield Finding(
                Severity.WARNING,
                PMXCFS_ERROR.format(node=node, line=line.text[:200]),
                READ_LOG.format(node=node, target=node),
                subject=Subject((node,)),
            )


DISK_FULL = Text(
    "The root disk of {node} is full ({percent}% used, {mib} MiB free)",
    code="disk.root-full",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_PART_OF_NODE,
)
DISK_LOW = Text(
    "The root disk of {node} is low on space ({percent}% used, {mib} MiB free)",
    code="disk.root-low",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
INODES_FULL = Text(
    "The root disk of {node} has run out of inodes for new files ({free} of {total} free)",
    code="disk.inodes-full",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_PART_OF_NODE,
)
INODES_LOW = Text(
    "The root disk of {node} is low on inodes ({free} of {total} free)",
    code="disk.inodes-low",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
FREE_INODES = Text(
    "Delete unneeded files on {node}; du -x --inodes --max-depth=3 / | sort -n shows where most files are. If "
    "/etc/pve is not writable afterwards, `{suggestion}` offers to restart pmxcfs"
).suggest("status", has_button=False)
WITH_LOG = Text("{finding}. pmxcfs cannot write: “{line}”")
FREE = Text("Free space on {node}. To find large directories: du -xh --max-depth=3 / | sort -h")
FREE_AND_RESTART = Text(
    "Free space on {node}. After one failed write, pmxcfs rejects all writes: `{suggestion}` then offers its "
    "repair (in a shell: systemctl restart pve-cluster)"
).suggest("status", has_button=False)
WRITE_FAILED = Text(
    "pmxcfs on {node} could not write its database and rejects all writes until it is restarted: “{line}”",
    code="pmxcfs.write-failed",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_PART_OF_NODE,
)
CHECK_DISK = (
    Text(
        "On {node}, check for free space and disk errors (df /; df -i /; {log_command}), then run `{suggestion}` (in "
        "a shell: systemctl restart pve-cluster)"
    )
    .suggest("daemon restart pve-cluster --node {target}", has_button=False)
    .suggest_log("journalctl -k")
    .format(target="NODE")
)
PMXCFS_ERROR = Text(
    "pmxcfs on {node} logged a critical error and no recovery since: “{line}”",
    code="pmxcfs.critical-error",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_PART_OF_NODE,
)
READ_LOG = (
    Text(
        "On {node}: {log_command}. If the error persists, run `{suggestion}` (in a shell: systemctl restart "
        "pve-cluster), one node at a time. With HA armed, the node is fenced if pmxcfs does not come back within a "
        "minute"
    )
    .suggest("daemon restart pve-cluster --node {target}", has_button=False)
    .suggest_log("journalctl -u pve-cluster")
    .format(target="NODE")
)
DAEMON_DOWN = Text(
    "{unit} is not running on {node} ({state}): {impact}",
    code="service.not-running",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_REDUNDANCY,
)
DAEMON_FAILED = Text("{unit} failed on {node} with “{line}”: {impact}").with_code(DAEMON_DOWN.code)
METRICS_STALE = Text(
    "pvestatd on {node} has published no status for {seconds} s: {impact}",
    code="service.pvestatd-stale",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_REDUNDANCY,
)
METRICS_MISSING = Text(
    "pvestatd on {node} has published no recent status: {impact}",
    code="service.pvestatd-no-status",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_REDUNDANCY,
)
BY_BOT = Text("Run {suggestion}, or use a shell").suggest("daemon restart {unit} --node {node}")
START = (
    Text("{only}On {node}: {log_command}; systemctl start {unit}").suggest_log("journalctl -u {unit}").format(only="")
)
_NOT_INSTALLED = Text("{unit} is not installed. To see whether its package was removed: {suggestion}").suggest(
    "updates --node {node}"
)
UNMASK = Text("On {node}: systemctl unmask {unit}; systemctl enable --now {unit}")
ENABLE = Text("{unit} is disabled, so it does not start at boot. On {node}: systemctl enable --now {unit}")
START_HA = Text("On {node}: systemctl start watchdog-mux; systemctl enable --now pve-ha-crm pve-ha-lrm")
REPAIR_WATCHDOG = (
    Text(
        "On {node}: {log_command}. Check that no other program holds the device (fuser -v /dev/watchdog), and "
        "WATCHDOG_MODULE in /etc/default/pve-ha-manager. Then run `{suggestion}` (in a shell: systemctl start "
        "watchdog-mux pve-ha-crm pve-ha-lrm)"
    )
    .suggest("daemon start --node {target}", has_button=False)
    .suggest_log("journalctl -u watchdog-mux")
    .format(target="NODE")
)
RESTART_PVESTATD = (
    Text(
        "{only}On {node}: systemctl restart pvestatd. If it stalls again, check {log_command}, and look for a storage "
        "that hangs: pvesm status"
    )
    .suggest_log("journalctl -u pvestatd")
    .format(only="")
)
NO_STATUS = Text("the web interface shows old values, then a grey question mark. Guests keep running")
NO_HA = Text("HA cannot manage guests there")
IMPACT = {
    "pvestatd": (Severity.WARNING, NO_STATUS),
    "pvedaemon": (
        Severity.BAD,
        Text("web logins and API tasks fail"),
    ),
    "pveproxy": (
        Severity.BAD,
        Text("the web interface and the API are down"),
    ),
    "pvescheduler": (
        Severity.WARNING,
        Text("scheduled backups and replication do not start"),
    ),
    "pve-ha-crm": (
        Severity.WARNING,
        Text("this node cannot be the HA master"),
    ),
    "pve-ha-lrm": (Severity.WARNING, NO_HA),
    "watchdog-mux": (Severity.WARNING, NO_HA),
}
