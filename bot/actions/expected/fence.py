"""`expected N --fence`: cut the power of the missing nodes before quorum is forced."""

from collections.abc import Iterator

from bot.actions.expected.facts import Facts
from bot.cluster.changes.guest_runs import warn_of_interruption
from bot.cluster.changes.off_proof import check_power
from bot.cluster.changes.power import confirm_off_step, power_off_step
from bot.cluster.operations.fencing import check_bmc, check_protected_guests, describe_ceph_impact
from bot.core import overrides
from bot.core.action import Finding, Severity, Step, blocker
from bot.core.bmc import Power
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.wording.guest_label import guest_label

FENCED_KEY = "fenced_nodes"
_MAX_GUESTS = 12


def nodes_to_cut(facts: Facts) -> list[NodeName]:
    """Return the missing nodes that are not off. An approval stays valid if someone powers one off meanwhile."""
    stored = facts.rechecked.get(FENCED_KEY)
    approved = stored if isinstance(stored, list) else []
    return [node for node in facts.absent if node in approved or not facts.views.verdict(node).is_off]


def check(facts: Facts) -> Iterator[Finding]:
    if majority := facts.views.possible_majority:
        yield Finding(Severity.BAD, _MAY_BE_MAJORITY.format(nodes=", ".join(majority)))
    to_cut = []
    for node in facts.absent:
        verdict = facts.views.verdict(node)
        if refusals := list(check_bmc(node, facts.power, _WITHOUT_FENCE.format(node=node))):
            yield from refusals
        elif verdict.is_off:
            yield from check_power(verdict)
        elif verdict.power is Power.OFF:
            yield blocker(_OFF_BUT_ANSWERS.format(node=node), _FIND_OWNER)
        else:
            to_cut.append(node)
            yield from warn_of_interruption(node, facts.views)
    if to_cut:
        yield from _check_guests(to_cut, facts)
        yield from describe_ceph_impact(facts.ceph.assess(facts.absent), facts.absent)


def _check_guests(nodes: list[NodeName], facts: Facts) -> Iterator[Finding]:
    """List the guests of all silent nodes in one warning. A node that still responds gets its own finding."""
    guests_by_node = []
    for node in nodes:
        verdict = facts.views.verdict(node)
        labels = _label_guests(node, facts)
        if labels is None:
            yield blocker(_GUESTS_UNKNOWN.format(node=node), command="diagnose")
            continue
        guests = abbreviate(list(labels.values()), _MAX_GUESTS)
        if verdict.is_running:
            text = (_KILLS_GUESTS if labels else _CUTS_POWER).format(node=node, guests=guests)
            text = join_texts((verdict.describe(), text), ". ").with_code(text.code)
            yield (
                blocker(text, _REPAIR_INSTEAD, override=overrides.POWERED_ON)
                if labels
                else Finding(Severity.WARNING, text)
            )
        elif labels:
            guests_by_node.append(_GUESTS_ON.format(guests=guests, node=node))
        else:
            yield Finding(Severity.WARNING, _CUTS_POWER.format(node=node))
        yield from check_protected_guests(verdict, facts.protected, labels)
    if guests_by_node:
        yield Finding(Severity.WARNING, _MAY_KILL.format(guests=join_texts(guests_by_node, "; ")))


def _label_guests(node: NodeName, facts: Facts) -> dict[int, str] | None:
    """Return the guests that may run on the node, or None if they cannot be listed."""
    usage = facts.usage.by_node.get(node) or facts.usage.by_node.get(facts.survivor)
    if usage is None:
        return None
    labels = {}
    for vmid, guest in sorted(usage.guests.items()):
        if guest.node == node and not guest.is_template and guest.state != "stopped":
            labels[vmid] = guest_label(vmid, guest.name)
    return labels


def cut_steps(facts: Facts, guard: str) -> Iterator[Step]:
    """Yield the power cuts. Each is refused if `guard` fails on the survivor, or if its node has come back."""
    for node in nodes_to_cut(facts):
        boot = facts.power.boots.by_node.get(node)
        boot_id = boot.boot_id if boot else ""
        yield power_off_step(node, facts.power.bmcs[node], boot_id=boot_id, guard=guard, guard_on=facts.survivor)


def confirm_steps(facts: Facts) -> tuple[Step, ...]:
    return tuple(confirm_off_step(node, facts.power.bmcs[node]) for node in facts.absent)


def attestation(facts: Facts) -> Text | None:
    majority = facts.views.possible_majority
    return _ATTEST_FAILED.format(nodes=", ".join(majority)) if majority else None


_MAY_BE_MAJORITY = Text(
    "This may stop a working majority ({nodes}) that the bot cannot reach. Check the consoles first",
    code="expected.may-be-majority",
)
_REPAIR_INSTEAD = Text("A network or corosync fault needs no power cut. See {suggestion}").suggest("diagnose")
_ATTEST_FAILED = Text("What proves the failure of {nodes}?")
_WITHOUT_FENCE = Text("Power {node} off by hand, and run `expected` without --fence")
_OFF_BUT_ANSWERS = Text("The BMC reports that {node} is off, but the node responds", code="expected.off-but-answers")
_FIND_OWNER = Text("Find out which machine responds. The BMC may belong to another one")
_GUESTS_UNKNOWN = Text("Cannot list the guests that a power cut of {node} would kill", code="expected.guests-unknown")
_KILLS_GUESTS = Text(
    "Cutting the power of {node} kills these guests, if they still run there: {guests}",
    code="expected.kills-guests",
    traits=FindingTrait.DOWNTIME | FindingTrait.NEVER_MERGED,
)
_CUTS_POWER = Text("The cluster knows of no running guest on {node}", code="expected.cuts-power")
_MAY_KILL = Text("Guests killed if still running: {guests}").with_code(_KILLS_GUESTS.code)
_GUESTS_ON = Text("{guests} on {node}")
