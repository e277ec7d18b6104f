"""What must hold of the cluster that is joined: quorum on every member, one view, the name and the number free, no QDevice."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, no
from bot.cluster.joining import refusals, words
from bot.cluster.joining.joining import Joining
from bot.cluster.joining.votes import after
from bot.cluster.views import side_by_side
from bot.text import Text


def of_cluster(joining: Joining) -> Iterator[Finding]:
    yield from _quorum(joining)
    yield from _votes(joining)
    yield from _writable(joining)
    yield from _names(joining)
    yield from _interfaces(joining)
    yield from _device(joining)


def _quorum(joining: Joining) -> Iterator[Finding]:
    """Of every member that answers: one that is cut off, or stopped, would be told of the new node too late."""
    views = joining.views
    for node in joining.members:
        view = views.seen.get(node)
        if node in views.quorum.by_node and not (view and view.quorate):
            yield no(refusals.NO_QUORUM.fill(node=node), words.RESTORE)
    rings = {node: ", ".join(map(str, sorted(view.member_ids))) for node, view in views.seen.items()}
    # A node of another cluster is told by that one's name alone: the numbers may all be alike.
    names = {node: conf.name for node, conf in views.conf.by_node.items()}
    for said in (rings, names):
        if len(set(said.values())) > 1:
            yield no(refusals.DISAGREE.fill(views=side_by_side(said)), words.ASK_AGAIN)


def _votes(joining: Joining) -> Iterator[Finding]:
    """Only where `expected` lowered them can it come to that: who has more than half keeps it with one more."""
    view, then = joining.view, after(joining)
    if then is None or then.quorate or not (view and view.quorate):
        return
    # With as many as are absent beyond those present, and one, it is more than half.
    alone = then.expected - joining.votes - 2 * view.total + 1
    values = {"node": joining.new, "present": then.present, "expected": then.expected, "needed": then.needed}
    back = {"votes": then.needed - joining.votes, "nodes": ", ".join(joining.views.missing())}
    yield no(refusals.LOSES_QUORUM.fill(**values), words.BRING_BACK.fill(node=joining.new, alone=alone, **back))


def _writable(joining: Joining) -> Iterator[Finding]:
    """For some seconds after a start corosync has quorum and /etc/pve is still read-only."""
    member, view = joining.member, joining.view
    own = joining.views.members.by_node.get(member) if member else None
    if view and view.quorate and own and not own.quorate:
        yield no(refusals.READ_ONLY.fill(node=member), words.WAIT)


def _names(joining: Joining) -> Iterator[Finding]:
    """`--use_ssh` adds by force: a node of the same name would be overwritten."""
    new, wanted = joining.new, joining.args.nodeid
    if new in joining.views.ids:
        yield no(refusals.NAME_TAKEN.fill(node=new, cluster=joining.views.name), _other_name(joining).fill(node=new))
    for other, id_ in joining.views.ids.items():
        if wanted is not None and id_ == int(wanted):
            yield no(refusals.ID_TAKEN.fill(other=other, id=id_), words.OTHER_ID)


def _other_name(joining: Joining) -> Text:
    """A clustered node or one with guests is never renamed: /etc/pve/nodes/OLD would be nobody's."""
    facts, new = joining.facts, joining.new
    guests = facts.guests.by_node.get(new)
    if facts.identity.by_node[new].cluster == joining.views.name:
        return words.IS_IN_IT
    is_free = facts.identity.by_node[new].conf is None and guests is not None and not any(guests.by_node.values())
    return words.OTHER_NAME if is_free else words.REMOVE_OLD


def _interfaces(joining: Joining) -> Iterator[Finding]:
    """Before it adds a node Proxmox VE wants each link to have its section, or none (Corosync.pm, verify_conf)."""
    conf = joining.conf
    sections = conf.root.sections("totem", "interface") if conf else ()
    numbers = [each.get("linknumber") or each.get("ringnumber", "?") for each in sections]
    links = [str(link) for link in conf.links] if conf else []
    if numbers and {*numbers} != {*links}:
        found = refusals.INTERFACES.fill(numbers=", ".join(numbers), links=", ".join(links))
        yield no(found, words.ONE_FOR_EACH)


def _device(joining: Joining) -> Iterator[Finding]:
    """The code does not refuse it; the new node then has no certificate for the QDevice and no vote of it (seen: NR)."""
    device = joining.conf.device if joining.conf else None
    if device is not None:
        fix = words.DEVICE_FIRST if all(map(joining.views.online, joining.views.ids)) else words.ONLINE_FIRST
        yield no(refusals.QDEVICE.fill(host=device.host), fix.fill(host=device.host))
