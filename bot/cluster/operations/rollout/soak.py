"""Check a node some time after its run: the same boot, its guests running, and no new health warning."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.health import changes as health_checks
from bot.cluster.health import coverage, registry
from bot.cluster.health.declaration import InRollout
from bot.cluster.health.host.kernel_log import UNSTABLE_KERNEL
from bot.cluster.health.overview import check_for_plans
from bot.cluster.links import checks as links
from bot.cluster.operations.reboot import gates, report
from bot.cluster.operations.reboot.facts import Facts, followup_facts
from bot.cluster.operations.reboot.leftovers import OFFLINE
from bot.cluster.operations.rollout.obstacles import UNREAD
from bot.cluster.pve.tasks.running import Tasks
from bot.core.action import Finding, FollowupReads, Json, Severity, blocker, followups_in
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.rollout import NodeScope, caveats_of

BASELINE_KEY = "health"
_IGNORED = registry.codes_with(InRollout.IGNORE)
_LINK_DOWN = {text.code for text in (links.DOWN, links.ONE_SIDED, links.DOWN_ON_NODE, links.DOWN_EVERYWHERE)}


def health_baseline(node: NodeName, facts: Facts) -> list[Json]:
    """Return the health warnings that stand before the node's run, by code and subject."""
    return [*sorted({key for finding in _check_health(facts) for key in _keys(finding, node)})]


def soak_followups(node: NodeName, facts: Facts) -> FollowupReads:
    health = followups_in("health", health_checks.followup_facts(facts.health))
    return {**followup_facts(node, facts), **health, "tasks": {node: Tasks.ARGV}}


def check_soak(work: NodeScope, facts: Facts, boot_id: str) -> list[Finding]:
    """Return the problems. `facts.approved` is from the node's plan, and `boot_id` from the end of its run, if known."""
    node, now = work.node, gates.boot_id(work.node, facts)
    left = report.approved_changes(node, facts)
    if not now:
        if facts.views.best and node in facts.views.ids and not facts.in_ring(node):
            return [blocker(OFFLINE.format(node=node))]
        return [blocker(UNREAD.format(node=node, why=facts.boots.errors.get(node, "")))]
    if (expected := boot_id or ("" if work.reboots else work.boot_id)) and now != expected:
        return [blocker(REBOOTED.format(node=node))]
    problems = [*gates.check_clock(node, facts), *_new_warnings(work, facts)]  # a jump may have cut the soak short
    if guests := report.check_back(left, facts):
        # A backup in stop or suspend mode interrupts its guests.
        backups = [task for task in (facts.tasks.any or Tasks()).running if task.type == "vzdump"]
        waits = [blocker(gates.TASKS_RUNNING.format(tasks=f"vzdump ({task.node})")) for task in backups[:1]]
        problems = [*waits, *guests, *problems]
    return problems


def _new_warnings(work: NodeScope, facts: Facts) -> Iterator[Finding]:
    node = work.node
    baseline = facts.approved.get(BASELINE_KEY)
    known = baseline if isinstance(baseline, list) else []
    for finding in _check_health(facts):
        # The baseline may hold the same fault of the previous kernel.
        is_of_new_kernel = work.reboots and finding.code in UNSTABLE_KERNEL and node in finding.subject.nodes
        if is_of_new_kernel or any(key not in known for key in _keys(finding, node)):
            yield replace(finding, text=NEW.format(node=node, warning=finding.text).with_code(finding.code))


def _check_health(facts: Facts) -> Iterator[Finding]:
    """Count a failed read, because a check that could not run has not passed."""
    for finding in (finding for finding in check_for_plans(facts.health) if finding.code not in _IGNORED):
        yield replace(finding, level=Severity.UNKNOWN) if finding.code == coverage.FAILED.code else finding
    # That leaves a redundant link to `links`. Its other findings, such as a recent outage, follow any reboot.
    yield from (
        finding for finding in registry.run(registry.select("links"), facts.health) if finding.code in _LINK_DOWN
    )


def _keys(finding: Finding, node: NodeName) -> Iterator[str]:
    """Ceph's checks and systemd's units share a few codes, so their names count as subjects."""
    check = finding.text.values.get("check", "") if finding.has(FindingTrait.ABOUT_CEPH) else ""
    if finding.has(FindingTrait.ABOUT_UNIT):
        check = finding.text.values["unit"]
    return (f"{caveat.code} {caveat.subject} {check}".rstrip() for caveat in caveats_of([finding], node))


REBOOTED = Text("{node} has rebooted unexpectedly since its run", code="rollout.rebooted-in-soak")
NEW = Text("New since the run on {node}: {warning}")
