"""The refusals of the `ha` subcommands, and the checks and warnings they share."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.actions.ha import messages
from bot.actions.ha.args import ServiceId
from bot.actions.ha.facts import Facts, ResourceArgs
from bot.cluster.ha import checks
from bot.cluster.ha.package import DISARM_SINCE
from bot.cluster.ha.relocation import would_relocate
from bot.cluster.ha.status import Ha
from bot.cluster.pve.guests import protected
from bot.cluster.quorum.standalone import NO_HA
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Finding, PerNode, Severity, blocker, inconclusive_blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def check_prerequisites(facts: Facts, *asked: tuple[PerNode[Any], Text]) -> list[Finding]:
    """Check for quorum, a node to run the command and the facts that other checks need.

    Each item of `asked` is an additional required fact with its description.
    """
    best = facts.views.best
    if facts.views.standalone:
        return [blocker(NO_HA.with_code(NO_VIEW.code))]
    if best is None:
        return [blocker(NO_VIEW, facts.start_advice)]
    if not best.quorate:
        return [blocker(NO_QUORUM.format(present=best.total, needed=best.needed), checks.RESTORE_QUORUM)]
    if facts.executor is None:
        return [inconclusive_blocker(NO_WRITABLE_NODE, checks.READ_ONLY_FIX)]
    always = ((facts.ha, checks.STATE_LABEL), (facts.services, checks.SERVICES_LABEL))
    return [*_require_facts(*always, *asked)]


def _require_facts(*required: tuple[PerNode[Any], Text]) -> Iterator[Finding]:
    yield from (
        inconclusive_blocker(NOT_KNOWN.format(what=what), checks.RETRY_LATER)
        for each, what in required
        if each.any is None
    )


def warn_disarmed(facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and facts.state.disarm:
        warning = Finding(Severity.WARNING, DISARMED_WARNING.format(state=facts.state.disarm))
        yield checks.suggest_arming(warning, facts.views, facts.state) if facts.accepts_commands else warning


def check_protected(sid: ServiceId, state: str, facts: Facts) -> Iterator[Finding]:
    """Refuse a state in which HA would stop a protected guest, or restart it on another node."""
    guest = facts.guest(sid)
    if state in {"stopped", "disabled"}:
        yield from protected.check_shutdown(facts.protected, [sid.id])
    elif (
        state == "started"
        and guest
        and guest.status != "stopped"
        and would_relocate(facts, facts.full_sid(sid), guest.node)
    ):
        yield from protected.check_migration(facts.protected, [facts.full_sid(sid)])


def warn_watchdog_armed(node: str, facts: Facts) -> Iterator[Finding]:
    """Warn that the node's watchdog will be armed, and state how many failures the cluster tolerates."""
    best = facts.views.best
    if node in facts.armed or node in facts.views.missing() or best is None:
        return
    votes = as_votes(best)
    text = ARMS_FIRST_WATCHDOG if not facts.armed else ARMS_WATCHDOG
    yield Finding(
        Severity.WARNING, text.format(node=node, seconds=Ha.WATCHDOG_S, failures=failure_count(votes.survives))
    )


def failure_count(failures: int) -> Text:
    return FAILURE_COUNT.format(n=failures)


def watchdog_release_note(args: ResourceArgs, facts: Facts) -> Iterator[Finding]:
    """Note that removing a node's last service releases its watchdog. Stopped services count too (LRM.pm)."""
    status, placed = facts.service_status(args.sid), facts.state.services if facts.state else {}
    if status and [sid for sid, (node, _) in placed.items() if node == status[0]] == [facts.full_sid(args.sid)]:
        yield Finding(Severity.NOTE, RELEASES_WATCHDOG.format(node=status[0]))


def warn_no_master(facts: Facts) -> Iterator[Finding]:
    """Warn if there is no master. Taking a guest out of HA must stay possible, to regain manual control."""
    if problem := facts.master_problem:
        yield replace(problem, level=Severity.WARNING)


def check_managed(args: ResourceArgs, facts: Facts) -> Iterator[Finding]:
    if facts.service_config(args.sid) is None:
        known = ", ".join(sorted(facts.resource_config.by_sid)) if facts.resource_config else ""
        fix: Text | None = MANAGED_SERVICES.format(services=known) if known else None
        yield blocker(NOT_MANAGED.format(sid=facts.full_sid(args.sid)), fix)


def check_disarm_supported(facts: Facts) -> Iterator[Finding]:
    """Require disarm support on every online node: each has a watchdog, and any may become master."""
    if old := facts.cannot_disarm:
        offered = facts.candidates.by_node
        stuck = [
            node
            for node, package in old.items()
            if package.is_before_pve_9
            and not (node in offered and offered[node].numbers("pve-ha-manager") >= DISARM_SINCE)
        ]
        fix = messages.NEEDS_PVE_9.format(nodes=", ".join(stuck)) if stuck else messages.UPGRADE
        yield blocker(TOO_OLD.format(nodes=", ".join(old)), fix)


NO_VIEW = Text("The cluster state is unknown: corosync is not running on any reachable node", code="ha.no-corosync")
NO_QUORUM = Text(
    "HA accepts no commands without quorum ({present} of {needed} required votes)", code="ha.quorum-required"
)
NO_WRITABLE_NODE = Text("/etc/pve is not writable on any reachable member", code="ha.no-writable-node")
NOT_KNOWN = Text("Cannot read {what} from any node", code="ha.facts-missing")
NO_SUCH_GUEST = Text("This cluster has no guest {id}", code="ha.unknown-guest", traits=FindingTrait.UNKNOWN_GUEST)
WRONG_KIND = Text("{typed} has the wrong guest type. Use {is_}", code="ha.wrong-guest-type")
TEMPLATE = Text("{sid} is a template and cannot be an HA resource", code="ha.guest-is-template")
ALREADY_MANAGED = Text("{sid} is already an HA resource (state {state})", code="ha.already-managed")
NOT_MANAGED = Text("{sid} is not an HA resource", code="ha.not-managed")
STATE_UNCHANGED = Text("The requested state of {sid} is already {state}", code="ha.state-unchanged")
IN_ERROR = Text(
    "{sid} is in error state. HA ignores it until the error is fixed and cleared", code="ha.error-not-cleared"
)
TOO_OLD = Text("{nodes}: disarming HA requires pve-ha-manager 5.1.3 or later", code="ha.disarm-unsupported")
NOT_USED = Text("Nothing to disarm: HA has no resources and no watchdog is armed", code="ha.nothing-to-disarm")
DISARMED_ALREADY = Text("HA is already {state}", code="ha.already-disarmed")
NOT_DISARMED = Text("HA is not disarmed", code="ha.not-disarmed")

DISARMED_WARNING = Text("HA is {state}: no guest is recovered or migrated until it is rearmed", code="ha.disarmed")

ARMS_FIRST_WATCHDOG = Text(
    "This arms the first HA watchdog: {node} will self-fence (reset) {seconds} s after losing quorum. The "
    "cluster tolerates {failures}",
    code="ha.arms-first-watchdog",
)
ARMS_WATCHDOG = Text(
    "{node} will also self-fence (reset) {seconds} s after losing quorum. The cluster tolerates {failures}",
    code="ha.arms-watchdog",
)
STARTS = Text("HA starts {sid} on {node} if it is not running", code="ha.starts-guest", traits=FindingTrait.CAUTION)
STOPS = Text(
    "HA keeps {sid} stopped on {node}, and still relocates it if the node fails",
    code="ha.stops-guest",
    traits=FindingTrait.DOWNTIME,
)
UNPROTECTED = Text(
    "{sid} keeps its current state, but is no longer recovered if its node fails", code="ha.guest-unprotected"
)
RELEASES_WATCHDOG = Text(
    "This is the last HA resource on {node}. Its watchdog is released 10 minutes later",
    code="ha.releases-watchdog",
    traits=FindingTrait.INFORMATIONAL,
)

MANAGED_SERVICES = Text("HA resources: {services}")
FAILURE_COUNT = Text("{n} more {n:failure|failures}")
