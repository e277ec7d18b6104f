"""`ha remove SID`: take a guest out of HA management, leaving it in its current state."""

from collections.abc import Iterator
from dataclasses import replace
from shlex import join

from bot.actions.ha import failback, messages, steps
from bot.actions.ha.args import RequestedState
from bot.actions.ha.checks import (
    UNPROTECTED,
    check_managed,
    check_prerequisites,
    warn_disarmed,
    warn_no_master,
    watchdog_release_note,
)
from bot.actions.ha.facts import Facts, MoveFacts, RemoveArgs, followup_facts
from bot.actions.ha.reporting import build_report
from bot.cluster.ha import checks
from bot.cluster.ha.config import HaResource
from bot.core.action import Finding, FollowupReads, PerNode, Report, Severity, Step
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.step_intents import RemoveFromHa


def followup_reads(args: RemoveArgs, facts: Facts) -> FollowupReads:
    return {**failback.followup_reads(args, facts), **failback.undo_reads(facts), **followup_facts(args, facts)}


def without_resource(args: RemoveArgs, facts: MoveFacts) -> MoveFacts:
    """Return the facts with the rules as the removal leaves them. A rule that conflicted may then take effect."""
    if facts.purges_rules is False:
        return facts
    sid = facts.full_sid(args.sid)
    purged = {node: rules.without(sid) for node, rules in facts.rules.by_node.items()}
    return replace(facts, rules=PerNode(purged, facts.rules.errors))


def summarize(args: RemoveArgs, facts: Facts) -> Text:
    return SUMMARY.format(sid=facts.full_sid(args.sid), cluster=facts.views.name)


def plan(args: RemoveArgs, facts: Facts) -> tuple[Step, ...]:
    sid = facts.full_sid(args.sid)
    return (steps.resource_step(args, facts, REMOVE, "remove", sid, declares=RemoveFromHa(sid)),)


def describe_undo(args: RemoveArgs, facts: Facts) -> Text:
    line = _add_command(args, facts)
    rules = facts.rules_of(args.sid)
    return UNDO.format(line=line, rules=", ".join(rules)) if rules and facts.purges_rules is not False else line


def _add_command(args: RemoveArgs, facts: Facts) -> Text:
    """Return the command that restores the resource, using `ha-manager` if `ha add` lacks an option."""
    name = facts.full_sid(args.sid)
    config = facts.service_config(args.sid) or HaResource(steps.DEFAULT_STATE)
    options = (word for key, value in config.settings.items() for word in (f"--{key}", value))
    summarize = ("add", name, "--state", config.state, *options)
    is_ours = config.state in RequestedState.SHOWN.split("|") and config.settings.keys() <= {
        "max_restart",
        "max_relocate",
    }
    if not is_ours:
        return steps.manual_undo(*summarize)
    line = join(("ha", *summarize))
    if config.state != "ignored" and isinstance(facts, MoveFacts):
        line = failback.with_needed_override(line, args, without_resource(args, facts))
    return steps.undo_command(line)


def describe_impact(args: RemoveArgs, facts: Facts) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, UNPROTECTED.format(sid=facts.full_sid(args.sid)))
    if rules := facts.rules_of(args.sid):
        yield from _rule_changes(facts.full_sid(args.sid), rules, facts)
    yield from watchdog_release_note(args, facts)


def _rule_changes(sid: str, names: tuple[str, ...], facts: Facts) -> Iterator[Finding]:
    """Describe the effect on HA rules (pve-ha-manager 5.2.0, HA/Config.pm, delete_service_from_config)."""
    text = {True: LEAVES_RULES, False: STAYS_IN_RULES, None: RULES_UNKNOWN}[facts.purges_rules]
    yield Finding(Severity.WARNING, text.format(sid=sid, rules=", ".join(names)))
    if facts.purges_rules and facts.rule_config:
        members = {rule.name: rule.resources for rule in facts.rule_config.rules}
        members |= {rule.name: rule.resources for rule in facts.rule_config.affinities}
        if emptied := [name for name in names if members[name] == (sid,)]:
            yield Finding(Severity.WARNING, DELETES_RULES.format(rules=", ".join(emptied)))


def check(args: RemoveArgs, facts: Facts) -> list[Finding]:
    known = ((facts.resources, checks.GUESTS_LABEL), (facts.rules, messages.FACT_RULES))
    if bad := check_prerequisites(facts, *known) or [*check_managed(args, facts)]:
        return bad
    return [*warn_no_master(facts), *warn_disarmed(facts), *describe_impact(args, facts)]


def report(args: RemoveArgs, _before: Facts, after: Facts) -> Report:
    level, text = _removal_outcome(args, after)
    sid = after.full_sid(args.sid)
    result = build_report(after, level, text.format(sid=sid))
    failed_node = _find_failed_node(int(sid.partition(":")[2]), after) if ":" in sid else None
    if failed_node is None or level not in {Severity.GOOD, Severity.WARNING}:
        return result
    return replace(result, next=(_STILL_DOWN.format(node=failed_node), *result.next))


def _find_failed_node(vmid: int, after: Facts) -> str | None:
    """Return the absent node that has the guest, or its disks."""
    moved = after.views.measures.without_disks(vmid)
    guest = after.resources.any.guests.get(vmid) if after.resources.any else None
    node = moved.disk_holder if moved else guest.node if guest else None
    return node if node in after.views.offline_nodes() else None


def _removal_outcome(args: RemoveArgs, after: Facts) -> tuple[Severity, Text]:
    if after.resource_config is None or after.state is None:
        return Severity.UNKNOWN, messages.STATE_UNKNOWN
    if after.service_config(args.sid) is not None:
        return Severity.BAD, STILL_MANAGED
    return (Severity.WARNING, REMOVAL_PENDING) if after.service_status(args.sid) else (Severity.GOOD, REMOVED)


SUMMARY = Text("Remove {sid} from HA on {cluster}")
REMOVE = Text("Remove HA resource {sid}")
UNDO = Text("{line}; then add it back to these rules manually: {rules}")
LEAVES_RULES = Text("{sid} is also removed from these HA rules: {rules}", code="ha.removed-from-rules")
STAYS_IN_RULES = Text(
    "{sid} stays in these HA rules: {rules}. Before pve-ha-manager 5.0.7, you must edit them yourself",
    code="ha.stays-in-rules",
)
RULES_UNKNOWN = Text(
    "The pve-ha-manager version is unknown. From 5.0.7, {sid} is also removed from these rules, and empty ones are deleted: {rules}",
    code="ha.rule-cleanup-unknown",
)
DELETES_RULES = Text(
    "HA rules left without resources are deleted: {rules}", code="ha.deletes-rules", traits=FindingTrait.LOSES_DATA
)
REMOVED = Text("HA no longer manages {sid}")
REMOVAL_PENDING = Text("Removal of {sid} from HA is still pending")
_STILL_DOWN = Text("The guest is still down with {node}. To bring it back: {suggestion}").suggest("impact {node}")
STILL_MANAGED = Text("HA still manages {sid}")
