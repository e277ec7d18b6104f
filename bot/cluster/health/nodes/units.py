"""Report the systemd units that failed or were not started.

If another check reports the effect, such as a missing vote, its finding gets the unit's error instead.
"""

import re
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.cluster.health.declaration import Alert, InRollout, InStatus, Read, Topic, declare, unread
from bot.cluster.health.evidence import evidence_of, extend_text, with_sentence, without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes import shutdown
from bot.cluster.health.nodes.needless_units import is_destroyed_osd, is_leftover_import, is_needless_import
from bot.cluster.health.nodes.unit_effects import alert_keys_of_effects, find_effect
from bot.cluster.host.cluster_units import RRDCACHED
from bot.cluster.host.services import COROSYNC, DAEMONS, HA_UNITS, PMXCFS
from bot.cluster.host.unit_faults import UnitFault, UnitFaults
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.times.ages import format_age
from bot.core.units import SECOND_US

_QDEVICE = "corosync-qdevice"
_GUESTS = "pve-guests"
_MAX_QUOTED = 3
_MAX_NAMED = 6
_NEEDS_PMXCFS = re.compile(r"pve(?!-cluster|netcommit|banner|fw-logger|-lxc)|spiceproxy|proxmox-firewall")
# Waits that timed out, and housekeeping that a timer repeats.
_HARMLESS = re.compile(
    r"systemd-networkd-wait-online|chrony-wait|systemd-coredump@|pve-daily-update|fstrim|systemd-tmpfiles-clean"
)
# Units that can outlive their disk, UPS or network. The bot never suggests disabling any other.
_OPTIONAL = re.compile(
    r"mnt-.+\.mount|nut-.+|apcupsd|smartmontools|multipathd|iscsid|open-iscsi|nfs-server|frr|dnsmasq"
)
_NO_SMART_DISKS_STATUS = 17  # smartd(8)
_BAD_CERTIFICATE_STORE = "Can't init nss"

_Cause = tuple[NodeName, UnitFault]


def _check(facts: Facts) -> Iterator[Finding]:
    yield from shutdown.describe_shutdowns(shutdown.find_stopping(facts))
    for node, units in sorted(facts.read(UnitFaults).by_node.items()):
        if not units.is_settled:
            continue
        subject = Subject((node,))
        minor = list(units.others)
        for fault in units.faults:
            if _is_consequence(facts, node, fault):
                continue
            if not _is_minor(facts, node, fault):
                yield Finding(Severity.WARNING, _describe(facts, node, fault), _fix(node, fault), subject=subject)
            elif fault.has_failed and fault.name not in HA_UNITS:
                minor.append(fault.name)
        if _is_rrdcached_stopped(units):
            yield Finding(Severity.WARNING, _STOPPED.format(node=node, unit=RRDCACHED), subject=subject)
        elif units.rrdcached == "crashed":
            yield Finding(Severity.WARNING, _CRASHED.format(node=node, unit=RRDCACHED), subject=subject)
        if minor:
            text = _OTHERS.format(node=node, n=len(minor), units=abbreviate(sorted(minor), _MAX_NAMED))
            yield Finding(Severity.NOTE, text, _fix_leftovers(facts, node, units), subject=subject)


def _is_rrdcached_stopped(units: UnitFaults) -> bool:
    """Other units may be stopped on purpose, but pmxcfs uses this one."""
    return RRDCACHED in units.stopped and all(fault.name != RRDCACHED for fault in units.faults)


def _is_consequence(facts: Facts, node: NodeName, fault: UnitFault) -> bool:
    if node in facts.health.unavailable and _NEEDS_PMXCFS.match(fault.name):
        return True
    if fault.name == _QDEVICE and node not in facts.views.by_node:  # it exits with corosync
        return True
    others = facts.read(UnitFaults).by_node[node].faults
    return any(_holds_up(other, fault) and not _is_minor(facts, node, other) for other in others)


def _holds_up(cause: UnitFault, fault: UnitFault) -> bool:
    if fault.has_failed or fault.is_in_cycle or cause.name not in fault.requires:
        return False
    return cause.has_failed or fault.name not in cause.requires


def _is_minor(facts: Facts, node: NodeName, fault: UnitFault) -> bool:
    """Return whether the node does not need the unit."""
    if fault.name in HA_UNITS:  # the check of the daemons reports them if HA is in use
        return True
    if fault.name == COROSYNC:
        return facts.views.is_unjoined(node)
    if fault.name == _QDEVICE:
        return not (facts.views.file and facts.views.file.device)
    if is_needless_import(facts, node, fault) or is_destroyed_osd(facts, node, fault) or _has_no_smart_disks(fault):
        return True
    is_required = any(_holds_up(fault, other) for other in facts.read(UnitFaults).by_node[node].faults)
    return not is_required and (fault.is_disabled or _HARMLESS.match(fault.name) is not None)


def _has_no_smart_disks(fault: UnitFault) -> bool:
    is_smartd = fault.name in {"smartd", "smartmontools"}
    return is_smartd and fault.exit_status == _NO_SMART_DISKS_STATUS


def _describe(facts: Facts, node: NodeName, fault: UnitFault) -> Text:
    units = facts.read(UnitFaults).by_node[node]
    if fault.has_failed and fault.quote:
        age_s = facts.node_time_s(node, units.asked_at_us) - fault.at_us // SECOND_US
        text = _FAILED_WITH.format(age=format_age(max(0, age_s)), line=fault.quote)
    elif fault.has_failed:
        text = _FAILED.format(result=fault.result)
    else:
        text = _DROPPED.format(line=fault.quote) if fault.quote else _NOT_STARTED
    text = text.format(node=node, unit=fault.name)
    if waiting := [other.name for other in units.faults if _holds_up(fault, other)]:
        return extend_text(text, _HELD_UP.format(units=abbreviate(waiting, _MAX_NAMED)))
    return text


def _fix(node: NodeName, fault: UnitFault) -> Text:
    """Give no command that starts the unit: starting networking, chrony or pve-guests can disrupt a node."""
    only_at_boot = fault.refuses_manual_start or fault.name == _GUESTS
    if fault.is_in_cycle:
        advice = [_REMOVE_CYCLE_BEFORE_BOOT if only_at_boot else _REMOVE_CYCLE]
    elif has_bad_certificate_store(fault):
        advice = [_REPLACE_STORE]
    elif not fault.has_failed:
        advice = [_CHECK_DEPENDENCIES]
    else:
        advice = [_FIX_BEFORE_BOOT if only_at_boot else _READ_LOG]
    if fault.name == _GUESTS:
        advice.append(_START_GUESTS)
    elif fault.has_failed and fault.is_enabled and _OPTIONAL.fullmatch(fault.name):
        advice.append(_DISABLE)
    return extend_text(*(sentence.format(node=node, unit=shlex.quote(fault.name)) for sentence in advice))


def _fix_leftovers(facts: Facts, node: NodeName, units: UnitFaults) -> Text | None:
    names = [fault.name for fault in units.faults if is_leftover_import(facts, node, fault)]
    return _DISABLE_IMPORTS.format(node=node, n=len(names), units=shlex.join(names)) if names else None


def has_bad_certificate_store(fault: UnitFault) -> bool:
    return fault.name == _QDEVICE and _BAD_CERTIFICATE_STORE in fault.quote


def merge_unit_faults(facts: Facts, findings: Sequence[Finding]) -> list[Finding]:
    """Move each unit's fault into the finding that reports its effect, if there is one."""
    causes: dict[int, list[_Cause]] = {}
    explained: set[tuple[object, object]] = set()
    for node, units in sorted(facts.read(UnitFaults).by_node.items()):
        for fault in units.faults:
            if fault.name not in {PMXCFS, *DAEMONS} and _is_minor(facts, node, fault):
                continue
            index = find_effect(facts, node, fault.name, findings)
            if index is not None:
                causes.setdefault(index, []).append((node, fault))
                explained.add((node, fault.name))
    merged = []
    for index, finding in enumerate(findings):
        values = finding.text.values
        if index in causes:
            merged.append(_with_causes(facts, finding, causes[index]))
        elif not finding.has(FindingTrait.ABOUT_UNIT) or (values["node"], values.get("unit")) not in explained:
            merged.append(finding)
    return merged


def _with_causes(facts: Facts, effect: Finding, causes: Sequence[_Cause]) -> Finding:
    node, fault = causes[0]
    text = without_evidence(effect.text)
    evidence = evidence_of(effect.text)
    quotes_log = any("line" in line.values or "quote" in line.values for line in (text, *evidence))
    if fault.has_failed and quotes_log and (fault.name in {COROSYNC, PMXCFS} or "unit" in text.values):
        return effect
    sentences = [_describe(facts, *cause) for cause in causes[:_MAX_QUOTED]]
    if rest := [f"{other.name} ({host})" for host, other in causes[_MAX_QUOTED:]]:
        sentences.append(_ALSO_DOWN.format(units=abbreviate(rest, _MAX_NAMED)))
    effect = with_sentence(effect, *sentences)
    if effect.command.startswith("corosync restore "):
        return effect
    if has_bad_certificate_store(fault) or effect.fix is None:
        return replace(effect, fix=_fix(node, fault), command="")
    if not fault.has_failed:
        return replace(effect, fix=extend_text(effect.fix, _fix(node, fault)))
    if any(part.log_suggestion for part in effect.fix.parts()):
        return effect
    return replace(effect, fix=extend_text(effect.fix, _SEE_LOG.format(node=node, unit=shlex.quote(fault.name))))


def _unknown(facts: Facts) -> Iterator[str]:
    read = facts.read(UnitFaults)
    yield from unread(facts, read)
    for node, units in read.by_node.items():
        # The finding of a storage may have taken over a unit's, under a key that does not follow from the unit.
        may_be_merged = node in facts.inactive_storages and bool(units.faults)
        has_failed_import = any(fault.name.startswith("zfs-import") for fault in units.faults)
        may_need_pool = has_failed_import and facts.from_member(facts.storages, node) is None
        if may_be_merged or may_need_pool or not units.is_settled:
            yield node


_FAILED = Text(
    "{unit} has failed on {node} ({result})",
    code="unit.failed",
    traits=FindingTrait.ABOUT_UNIT | FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_UPKEEP,
)
_FAILED_WITH = Text("{unit} failed on {node} {age}: “{line}”").with_code(_FAILED.code)
_NOT_STARTED = Text(
    "{unit} is enabled on {node}, but has not started since the boot",
    code="unit.not-started",
    traits=FindingTrait.ABOUT_UNIT | FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_UPKEEP,
)
_DROPPED = Text("systemd did not start {unit} on {node}: “{line}”").with_code(_NOT_STARTED.code)
_STOPPED = Text(
    "{unit} is stopped on {node}, although pmxcfs uses it to store usage graphs",
    code="unit.stopped",
    traits=FindingTrait.ABOUT_UNIT | FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_REDUNDANCY,
)
_CRASHED = Text(
    "{unit} has exited on {node}, although systemd lists it as active. pmxcfs uses it to store usage graphs"
).with_code(_STOPPED.code)
_OTHERS = Text(
    "Failed systemd {n:unit|units} on {node}: {units}",
    code="unit.others-failed",
    traits=FindingTrait.ABOUT_UNIT | FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_UPKEEP,
)
_HELD_UP = Text("Not started as a result: {units}")
_ALSO_DOWN = Text("Also not running: {units}")
_SEE_LOG = Text("On {node}: {log_command}").suggest_log("journalctl -u {unit}")
_READ_LOG = Text(
    "On {node}: {log_command}. Fix the cause before you start the unit. If the failure no longer matters: "
    "systemctl reset-failed {unit}"
).suggest_log("journalctl -u {unit}")
_FIX_BEFORE_BOOT = Text(
    "On {node}: {log_command}. This unit refuses a manual start, so fix the cause before the next boot. To clear "
    "the warning: systemctl reset-failed {unit}"
).suggest_log("journalctl -u {unit}")
_START_GUESTS = Text("Guests with onboot may not have started. Start those that should run")
_DISABLE = Text("If {node} no longer needs the unit, keep it from failing at the next boot: systemctl disable {unit}")
_DISABLE_IMPORTS = Text(
    "No enabled storage uses the missing ZFS {n:pool|pools}. If {n:it is|they are} gone for good, run on {node}: "
    "systemctl disable {units}; systemctl reset-failed {units}"
)
_CHECK_DEPENDENCIES = Text(
    "On {node}: {log_command}. Look for a failed dependency with systemctl list-dependencies {unit}, and for an "
    "ordering cycle with systemd-analyze verify default.target"
).suggest_log("journalctl -u {unit}")
_REMOVE_CYCLE = Text(
    "Besides starting {unit}, remove the ordering cycle, or any boot can repeat this. On {node}, "
    "systemd-analyze verify default.target shows the cycle, and systemd-delta the local changes to units"
)
_REMOVE_CYCLE_BEFORE_BOOT = Text(
    "{unit} refuses a manual start, so remove the ordering cycle before the next boot. On {node}, "
    "systemd-analyze verify default.target shows the cycle, and systemd-delta the local changes to units"
)
_REPLACE_STORE = Text(
    "Starting {unit} will not help until its certificate store is replaced. Copy /etc/corosync/qdevice/net/nssdb to "
    "{node} from a node where it works, then start it. If there is none, remove the QDevice and set it up again"
)
CHECK = declare(
    "units",
    _check,
    Topic("units", Text("systemd units"), lambda facts: (facts.read(UnitFaults),), unknown=_unknown),
    reads=(Read(UnitFaults),),
    status=InStatus.ALL,
    rollout=InRollout.WAIT,
    rollout_for={_OTHERS.code: InRollout.IGNORE},
    alerts=(
        Alert(
            "units",
            {("node", "unit"): (_FAILED, _NOT_STARTED, _STOPPED)},
            explained_by=lambda parts: alert_keys_of_effects(*parts),
            resolved=Text("{unit} on {node} is no longer reported as failed or not started"),
        ),
        shutdown.ALERT,
    ),
    without_alert=(_OTHERS.code,),
)
