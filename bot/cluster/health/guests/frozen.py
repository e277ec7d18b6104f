"""Check for guests that a snapshot or backup has left frozen."""

from collections.abc import Container, Iterator

from bot.cluster.health.declaration import NODE, Alert, InRollout, InStatus, Topic, declare, without_status
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests import down
from bot.cluster.pve.guests import freeze
from bot.cluster.pve.guests.addresses import AddressGap
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestEntry
from bot.core.action import Finding, PerNode
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

ALERT_KIND = "guest-frozen"


def find_frozen_guests(
    facts: Facts, exits: PerNode[GuestExits], only: Container[int] | None = None
) -> Iterator[Finding]:
    for node, evidence in sorted(exits.by_node.items()):
        usage = facts.usage_by_node.get(node)
        for vmid, thaw in sorted(evidence.failed_thaws.items()):
            guest = usage.guests.get(vmid) if usage else None
            if guest and (only is None or vmid in only):
                yield from thaw.describe(GuestEntry(vmid, guest.kind, node, guest.name))


def _list_unasked(facts: Facts) -> Iterator[tuple[str, str]]:
    """Keep an alert open while a later task has the guest's agent."""
    for node, evidence in facts.read(GuestExits).by_node.items():
        for vmid, thaw in evidence.failed_thaws.items():
            if thaw.gap is AddressGap.BUSY:
                yield node, str(vmid)


CHECK = declare(
    "frozen-guests",
    lambda facts: find_frozen_guests(facts, facts.read(GuestExits)),
    Topic(
        "frozen-guests",
        Text("frozen guests"),
        lambda facts: (facts.metrics, facts.read(GuestExits)),
        unknown=lambda facts: {*without_status(facts), *facts.read(GuestExits).errors},
    ),
    reads=(down.EXITS_READ,),
    status=InStatus.ALL,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.ABOUT_GUEST | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    without_alert=(freeze.MAY_BE_FROZEN.code,),
    alerts=(
        Alert(
            ALERT_KIND,
            {(*NODE, "vmid"): (freeze.NOT_THAWED, freeze.FROZEN)},
            near_limit=_list_unasked,
            resolved=Text("Guest {vmid} is no longer reported as frozen on {node}"),
        ),
    ),
)
