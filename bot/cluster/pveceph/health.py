"""The health of the Ceph cluster that runs on the nodes, from `ceph status`."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.cluster.parsing.masks import CEPH_MESSAGES
from bot.cluster.pve.ceph import CONF_ERROR
from bot.cluster.pveceph.harm import harm_rank
from bot.cluster.pveceph.health_detail import PATIENT, RETRY_S, CephHealthDetail
from bot.core.action import CommandResult, Finding, Json, ParseError, PerNode, Severity, Subject
from bot.core.command_patterns import CommandPattern
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.masks import Masks
from bot.core.names import abbreviate
from bot.core.output.redact import redact_log
from bot.core.units import SECOND_US

TIMEOUT_S = 2
NO_RESPONSE = 69  # EX_UNAVAILABLE
_MIN_MONITORS = 3
_PEERING_S = 120
_PASSING_PG_STATES = frozenset({"peering", "activating", "creating", "unknown"})
_PAUSE_FLAGS = frozenset({"pauserd", "pausewr"})
# Their summaries begin with the number of daemons, pools or devices, which stays the same until another one fails.
_COUNTED_CHECKS = re.compile(r"(OSD|MON)_DOWN|(OSD|POOL)_(NEAR|BACKFILL)?FULL|DEVICE_HEALTH")
_ROUTINE_FLAGS = frozenset({"noout", "noscrub", "nodeep-scrub", "nosnaptrim", "noautoscale", "notieragent"})

CLOCK_SKEW = "MON_CLOCK_SKEW"
HARMLESS_CHECKS = (
    # Tolerated by Proxmox's rolling restart (pve-manager 9.2.11, PVE/Ceph/Services.pm, check_health_acceptable).
    "AUTH_INSECURE_GLOBAL_ID_RECLAIM",
    "AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED",
    "BLUESTORE_DISK_SIZE_MISMATCH",
    "BLUESTORE_SLOW_OP_ALERT",
    "LARGE_OMAP_OBJECTS",
    CLOCK_SKEW,
    "PG_NOT_DEEP_SCRUBBED",
    "PG_NOT_SCRUBBED",
    "RECENT_CRASH",
    "TELEMETRY_CHANGED",
    # Added after 9.2.11 (classify_health_checks). Ceph 19.2.6 and 20.2.4 raise the AUTH checks, two of them as errors,
    # until the keys are migrated, which needs restarted daemons first.
    "AUTH_INSECURE_CLIENT_KEY_TYPE",
    "AUTH_INSECURE_KEYS_ALLOWED",
    "AUTH_INSECURE_KEYS_CREATABLE",
    "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE",
    "AUTH_INSECURE_SERVICE_KEY_TYPE",
    "AUTH_INSECURE_SERVICE_TICKETS",
    "BLUESTORE_BLUEFS_OVERSIZED",
    # Raised by a partly updated cluster, and cleared only by restarting the remaining daemons.
    "DAEMON_OLD_VERSION",
)
"""Health checks that do not make it less safe to stop a node, whatever their severity."""
# The two errors. The other checks of the key migration can stand for as long as an old client needs its key.
_INSECURE_KEYS = frozenset({"AUTH_INSECURE_SERVICE_KEY_TYPE", "AUTH_INSECURE_SERVICE_TICKETS"})
RESTART_EFFECTS = frozenset(
    {"MON_DOWN", "OSD_DOWN", "OSD_HOST_DOWN", "OSD_FLAGS", "PG_DEGRADED", "FS_DEGRADED", "MDS_INSUFFICIENT_STANDBY"}
)

# Every node has the client, which may be configured for an external cluster. A local one needs ceph-mon and
# /etc/pve/ceph.conf (PVE/Ceph/Tools.pm, check_ceph_inited) with a monitor.
_SCRIPT = (
    "command -v ceph-mon >/dev/null || exit 0; cat /etc/pve/.members >/dev/null || exit; "
    "cat /etc/pve/ceph.conf 2>/dev/null | grep -q mon.host || exit 0; "
    f"timeout -k 1 {TIMEOUT_S} ceph status --format json || exit {NO_RESPONSE}"
)


@dataclass(frozen=True)
class HealthCheck:
    code: str
    message: str
    is_error: bool


@dataclass(frozen=True)
class CephDetails:
    """The rest of `ceph status`.

    Attributes:
        pgs: The number of placement groups in each state. Like the capacity, it is stale without a manager.
        total_bytes: The raw capacity of the OSDs that are up, before replication.
        flags: The cluster-wide OSD flags that Ceph warns of, such as noout.
        muted: The codes of the failing health checks that are muted.
        unfound: The number of objects whose latest version is on no OSD that is up.
        osd_change_age_s: How long ago any OSD last went up or down, if known.
    """

    osds_in: int | None = None
    quorum: tuple[str, ...] = ()
    has_manager: bool = True
    pgs: Mapping[str, int] = field(default_factory=dict)
    total_bytes: int = 0
    used_bytes: int = 0
    flags: tuple[str, ...] = ()
    muted: tuple[str, ...] = ()
    unfound: int = 0
    osd_change_age_s: int | None = None


def _status_command(timeout_s: int) -> tuple[str, ...]:
    return ("sh", "-c", _SCRIPT.replace(f"-k 1 {TIMEOUT_S} ", f"-k 1 {timeout_s} "), "ceph-status")


@dataclass(frozen=True)
class CephStatus:
    """The local Ceph cluster as one node sees it.

    Attributes:
        health: HEALTH_OK, HEALTH_WARN or HEALTH_ERR; empty if Ceph is not set up or did not respond.
        checks: The failing health checks that are not muted.
        has_conf_error: Whether the client could not read ceph.conf, and so never asked the monitors.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("sh", "-c", _SCRIPT, "ceph-status")
    MASKS: ClassVar[Masks] = CEPH_MESSAGES
    # The same query with a longer time limit.
    ALLOWED_COMMANDS: ClassVar = (
        CommandPattern(_status_command(RETRY_S)),
        CommandPattern((*PATIENT, "ceph", "status", "--format", "json")),
    )

    is_set_up: bool = False
    health: str = ""
    checks: tuple[HealthCheck, ...] = ()
    osds: int = 0
    osds_up: int = 0
    monitors: int = 0
    monitors_up: int = 0
    details: CephDetails = field(default_factory=CephDetails, compare=False)
    has_conf_error: bool = False

    @staticmethod
    def argv(timeout_s: int) -> tuple[str, ...]:
        """Return the command with another time limit, so that a slow Ceph is not mistaken for a dead one."""
        return _status_command(timeout_s)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == NO_RESPONSE:
            return cls(is_set_up=True, has_conf_error=CONF_ERROR in output.stderr)
        stdout = output.complete_stdout()
        if not stdout:
            return cls()
        status = read_json(stdout)
        try:
            return cls(
                is_set_up=True,
                health=str(status["health"]["status"]),
                checks=tuple(_parse_checks(status["health"]["checks"])),
                osds=int(status["osdmap"]["num_osds"]),
                osds_up=int(status["osdmap"]["num_up_osds"]),
                monitors=int(status["monmap"]["num_mons"]),
                monitors_up=len(status["quorum_names"]),
                details=_parse_details(status, output.sent_at_us // SECOND_US),
            )
        except (KeyError, TypeError, AttributeError, ValueError) as error:
            raise ParseError(f"line 1: not a Ceph status: {error}") from error

    @property
    def figures(self) -> dict[str, int]:
        return {"osds": self.osds, "osds_up": self.osds_up, "monitors": self.monitors, "monitors_up": self.monitors_up}


class RetriedStatuses(PerNode[CephStatus]):
    """The answers after one node was asked again with the longer limit."""


def _parse_details(status: Any, now_s: int) -> CephDetails:
    checks, pgmap, osds_in = status["health"]["checks"], status.get("pgmap", {}), status["osdmap"].get("num_in_osds")
    flags = (
        checks["OSDMAP_FLAGS"]["summary"]["message"].partition(" ")[0].split(",") if "OSDMAP_FLAGS" in checks else ()
    )
    changed_s = int(status["osdmap"].get("osd_up_since", 0))
    return CephDetails(
        osds_in=None if osds_in is None else int(osds_in),
        quorum=tuple(map(str, status["quorum_names"])),
        has_manager=bool(status.get("mgrmap", {}).get("available", True)),
        pgs={str(row["state_name"]): int(row["count"]) for row in pgmap.get("pgs_by_state", ())},
        total_bytes=int(pgmap.get("bytes_total", 0)),
        used_bytes=int(pgmap.get("bytes_used", 0)),
        flags=tuple(flags),
        muted=tuple(code for code, check in checks.items() if check.get("muted")),
        unfound=int(pgmap.get("unfound_objects", 0)),
        osd_change_age_s=now_s - changed_s if changed_s and now_s else None,
    )


def _parse_checks(checks: Any) -> Iterator[HealthCheck]:
    for code, check in checks.items():
        if not check.get("muted"):
            yield HealthCheck(code, redact_log(str(check["summary"]["message"])), check["severity"] == "HEALTH_ERR")


def cluster_status(each: PerNode[CephStatus]) -> CephStatus | None:
    """Return the status from a node that reached the monitors, if any did; None if no node has Ceph set up."""
    set_up = (status for status in each.by_node.values() if status.is_set_up)
    return max(set_up, key=lambda status: bool(status.health), default=None)


def check_health(each: PerNode[CephStatus], detail: CephHealthDetail | None = None) -> Iterator[Finding]:
    """Yield one finding for each failing health check, the most harmful first.

    Its text has the values `check`, which is Ceph's code, and the `hosts` and `affected` parts that `detail` names.
    They are not its subject, which must stay the same when `detail` cannot be read.
    """
    status = cluster_status(each)
    if status is None:
        return
    detail = detail or CephHealthDetail()
    if status.has_conf_error:
        yield Finding(Severity.BAD, CONF_UNREADABLE, REPAIR_CONF)
    elif not status.health:
        limit_s = RETRY_S if isinstance(each, RetriedStatuses) else TIMEOUT_S
        yield Finding(Severity.BAD, UNRESPONSIVE.format(seconds=limit_s), CHECK_MONITORS)
    for check in sorted(status.checks, key=lambda check: harm_rank(check.code)):
        values = {"check": check.code, "message": check.message}
        if check.code == CLOCK_SKEW:
            yield _clock_skew_finding(check, each)
        elif check.code in _INSECURE_KEYS:
            yield Finding(Severity.WARNING, INSECURE_KEYS.format(**values), _MIGRATE_KEYS)
        elif check.code in HARMLESS_CHECKS:
            yield Finding(Severity.NOTE, NOTICE.format(**values), SEE_DETAIL)
        else:
            finding = _find_blocked_io(check, status.details, detail) or _find_fault(check, each, detail)
            text = finding.text.format(**values)
            if names := _name_subjects(check.code, detail):
                text = join_texts((text, *names), ". ")
            affected = tuple(_list_affected(check, status.details, detail))
            text = text.format(**values, hosts=detail.hosts(check.code), affected=affected)
            yield replace(finding, text=text.with_code(ERROR.code if check.is_error else WARNING.code))


def _find_blocked_io(check: HealthCheck, details: CephDetails, detail: CephHealthDetail) -> Finding | None:
    """Ceph itself only warns of these, except for a full OSD (OSDMap.cc, check_health)."""
    if blocked := _count_blocked_pgs(check, details):
        return Finding(Severity.BAD, _PGS_BLOCKED.format(n=blocked), _RESTORE_OSDS)
    if check.code == "OSDMAP_FLAGS" and _PAUSE_FLAGS.intersection(details.flags):
        return Finding(Severity.BAD, _PAUSED, _UNPAUSE)
    if check.code == "OSD_FULL":
        return Finding(Severity.BAD, _OSD_FULL, _FREE_SPACE)
    if check.code != "POOL_FULL":
        return None
    pools = detail.pools(check.code)
    if not pools:
        return Finding(Severity.BAD, _SOME_POOL_FULL, _FREE_SPACE)
    is_quota = all(line.endswith("quota)") for line in detail.lines(check.code))
    text = _POOLS_FULL.format(n=len(pools), pools=abbreviate(pools))
    return Finding(Severity.BAD, text, _RAISE_QUOTA if is_quota else _FREE_SPACE)


def _find_fault(check: HealthCheck, each: PerNode[CephStatus], detail: CephHealthDetail) -> Finding:
    level, text = (Severity.BAD, ERROR) if check.is_error else (Severity.WARNING, WARNING)
    if check.code in {"MON_DISK_LOW", "MON_DISK_CRIT"}:
        return Finding(level, text, _FREE_ROOT_DISK, command="ceph")
    if check.code in {"OSD_DOWN", "MON_DOWN"}:
        for daemon, host in detail.daemons(check.code).items():
            if host in each.by_node:
                return Finding(level, text, _CHECK_DAEMON.format(host=host, unit=f"ceph-{daemon.replace('.', '@', 1)}"))
    return Finding(level, text, SEE_DETAIL, command="ceph")


def _name_subjects(check: str, detail: CephHealthDetail) -> list[Text]:
    """Return the sentences that say which daemons or pools a check is about. Placement groups are too many to name."""
    if check in {"OSD_DOWN", "PG_DEGRADED", "PG_AVAILABILITY"}:
        return _name_down_osds(detail)
    if check == "MON_DOWN" and (monitors := detail.daemons(check)):
        return [_OUT_OF_QUORUM.format(monitors=abbreviate([*monitors]))]
    if check == "OSD_HOST_DOWN" and (hosts := detail.hosts(check)):
        return [_HOSTS_DOWN.format(hosts=abbreviate(hosts))]
    quoted = detail.short_lines(check)
    others = [line for line in detail.lines(check) if line not in quoted]
    return [verbatim(abbreviate([*quoted, *others], len(quoted)))] if quoted else []


def _name_down_osds(detail: CephHealthDetail) -> list[Text]:
    osds = detail.daemons("OSD_DOWN")
    hosts = detail.hosts("OSD_DOWN")
    if len(hosts) == 1 and all(osds.values()):
        return [_OSDS_DOWN_ON.format(n=len(osds), osds=abbreviate([*osds], 6), host=hosts[0])]
    names = [f"{osd} ({host})" if host else osd for osd, host in osds.items()]
    return [_OSDS_DOWN.format(osds=abbreviate(names, 6))] if names else []


def _list_affected(check: HealthCheck, details: CephDetails, detail: CephHealthDetail) -> Iterator[str]:
    """Yield `KIND NAME` for each part of the fault, by which the watch notices that it has spread."""
    if check.code == "OSDMAP_FLAGS":
        yield "flag any"  # stands for the routine ones, of which a further one is no news
        yield from (f"flag {flag}" for flag in details.flags if flag not in _ROUTINE_FLAGS)
    is_counted = _COUNTED_CHECKS.fullmatch(check.code)
    if is_counted and (count := re.match(r"\d{1,4}", check.message)):
        yield from (f"number {number + 1}" for number in range(int(count[0])))
    if is_counted or check.code.startswith(("MON_DISK_", "OSD_TOO_MANY_REPAIRS")):
        yield from (f"name {name}" for name in (*detail.daemons(check.code), *detail.pools(check.code)))
    if check.code == "OSD_DOWN" and all(detail.daemons(check.code).values()):
        yield from (f"host {host}" for host in detail.hosts(check.code))


def _count_blocked_pgs(check: HealthCheck, details: CephDetails) -> int:
    """Count the placement groups that stay without I/O.

    Ceph calls a group inactive a minute after it was last reported active (PGMap.cc, mon_pg_stuck_threshold), so
    one that has only just begun to peer can be among them.
    """
    if check.code != "PG_AVAILABILITY" or not re.search("inactive|down|incomplete|stale", check.message):
        return 0
    had_time_to_peer = (details.osd_change_age_s or 0) > _PEERING_S
    blocked = 0
    for name, count in details.pgs.items():
        states = set(name.split("+"))
        serves_io = "active" in states and "stale" not in states
        if not serves_io and (had_time_to_peer or states.isdisjoint(_PASSING_PG_STATES)):
            blocked += count
    return blocked


def check_monitor_count(monitors: int) -> Iterator[Finding]:
    """Warn if quorum needs every monitor. Ceph itself reports HEALTH_OK then."""
    if monitors < _MIN_MONITORS:
        yield Finding(Severity.WARNING, _FEW_MONITORS.format(n=monitors), _ADD_MONITOR)


def _clock_skew_finding(check: HealthCheck, each: PerNode[CephStatus]) -> Finding:
    """Ceph names the monitors that differ from the leader. Proxmox VE names each monitor after its node."""
    named = re.findall(r"\bmon\.([\w-]+)", check.message)
    nodes = tuple(node for node in (*each.by_node, *each.errors) if node in named)
    fix = SYNC_CLOCK.format(nodes=", ".join(nodes)) if nodes else SYNC_MONITOR_CLOCKS
    affected = tuple(f"name mon.{name}" for name in named)
    text = WARNING.format(check=check.code, message=check.message, affected=affected)
    return Finding(Severity.WARNING, text, fix, subject=Subject(nodes=nodes))


def is_restart_effect(finding: Finding) -> bool:
    """Return whether rebooting one node with noout set is expected to cause this finding."""
    return finding.code == WARNING.code and finding.text.values["check"] in RESTART_EFFECTS


def describe_status(status: CephStatus) -> Text:
    if status.has_conf_error:
        return _NO_CONF
    return SUMMARY.format(health=status.health, **status.figures) if status.health else NOT_RESPONDING


def status_to_json(status: CephStatus) -> Json:
    if not status.health:
        return {"health": None}
    return {"health": status.health, "checks": [check.code for check in status.checks], **status.figures}


UNRESPONSIVE = for_delegates(
    Text(
        "Ceph did not respond within {seconds} s. If its monitors have lost quorum, guests on Ceph storage can hang",
        code="ceph.unresponsive",
        traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS,
    ),
    Text("Ceph reports a fault. An operator can see which"),
)
CHECK_MONITORS = Text("On the Ceph nodes, check `ceph status` and `{log_command}`").suggest_log(
    "systemctl status 'ceph-mon@*' 'ceph-mgr@*'"
)
ERROR = for_delegates(
    Text(
        "Ceph error {check}: {message}", code="ceph.error", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    Text("Ceph reports a fault. An operator can see which"),
)
WARNING = for_delegates(
    Text("Ceph warning {check}: {message}", code="ceph.warning", traits=FindingTrait.IMPACT_RECOVERY),
    Text("Ceph reports a fault. An operator can see which"),
)
_PGS_BLOCKED = Text(
    "{n} Ceph placement {n:group serves|groups serve} no I/O, so guests can hang ({check}: {message})"
).with_code(WARNING.code)
_RESTORE_OSDS = Text(
    "Stop no other OSD or Ceph node. `{suggestion}` lists the groups and any OSDs that are down"
).suggest("ceph", has_button=False)
_PAUSED = Text("Ceph is paused, so guests on Ceph storage cannot read or write ({check}: {message})").with_code(
    WARNING.code
)
_UNPAUSE = Text("Once the reason for the pause is over, run `ceph osd unset pause` on a Ceph node")
_OSD_FULL = Text("Guests cannot write to the Ceph pools that use a full OSD ({check}: {message})").with_code(ERROR.code)
_POOLS_FULL = Text(
    "Ceph {n:pool|pools} {pools} {n:is|are} full, so guests cannot write to {n:it|them} ({check})"
).with_code(WARNING.code)
_SOME_POOL_FULL = Text("A Ceph pool is full, so guests cannot write to it ({check}: {message})").with_code(WARNING.code)
_RAISE_QUOTA = Text(
    "The quota is used up. On a Ceph node, check it with `ceph df detail`, and raise it with `ceph osd pool set-quota`"
)
_FREE_SPACE = Text(
    "On a Ceph node, `ceph df detail` and `ceph osd df` show the quotas and the space. Raise the quota if one is "
    "used up. Otherwise add OSDs or free space"
)
_FREE_ROOT_DISK = Text("Free space for /var/lib/ceph/mon, which is usually on the node's root disk, not on an OSD")
_CHECK_DAEMON = Text("On {host}, find out why: `{log_command}`").suggest_log("systemctl status {unit}")
_OSDS_DOWN_ON = Text("{osds} on {host} {n:is|are} down")
_OSDS_DOWN = Text("OSDs down: {osds}")
_HOSTS_DOWN = Text("No OSD is up on {hosts}")
_OUT_OF_QUORUM = Text("Out of quorum: {monitors}")
NOTICE = Text("Ceph reports {check}: {message}", code="ceph.notice")
INSECURE_KEYS = Text(
    "Ceph's authentication can be bypassed (CVE-2025-30156). Ceph reports {check}: {message}",
    code="ceph.insecure-keys",
    traits=FindingTrait.MINOR,
)
_MIGRATE_KEYS = Text(
    "Update all nodes and restart their Ceph daemons. Then migrate the keys as Proxmox's administration guide describes, "
    "with /usr/share/pve-manager/migrations/pve-cephx-rotate-service-keys (pve-manager 9.2.19 or later). "
    "Reboots remain allowed"
)
SEE_DETAIL = Text(
    "For the details, run {suggestion}",
    code="ceph.see-detail",
    traits=FindingTrait.ABOUT_CEPH | FindingTrait.OUTAGE_IF_PROBLEM,
).suggest("ceph")
SYNC_CLOCK = Text("Check time synchronization on {nodes}, then on the other monitors: `timedatectl`")
SYNC_MONITOR_CLOCKS = Text("Check time synchronization on the monitors' nodes: `timedatectl`")
SUMMARY = Text("{health}: {osds_up}/{osds} OSDs up, {monitors_up}/{monitors} monitors in quorum")
NOT_RESPONDING = Text("Not responding")
_NO_CONF = Text("Cannot read ceph.conf")
CONF_UNREADABLE = for_delegates(
    Text(
        "Ceph cannot read ceph.conf, so its state is unknown and guests on Ceph storage may fail to start",
        code="ceph.conf-unreadable",
        traits=FindingTrait.NOT_CHECKED,
    ),
    Text("Ceph reports a fault. An operator can see which"),
)
REPAIR_CONF = Text(
    "Correct /etc/pve/ceph.conf, and check that /etc/ceph/ceph.conf links to it. `ceph-conf -L` tests it"
)
_FEW_MONITORS = Text(
    "With {n} {n:monitor|monitors}, Ceph stops if any monitor fails or restarts", code="ceph.few-monitors"
)
_ADD_MONITOR = Text("Three monitors tolerate one failure. To add one, run `pveceph mon create` on a node that has none")
