"""Name the guests that are down, by what brings them back."""

from collections.abc import Iterable, Mapping, Sequence

from bot.cluster.ha.status import ERROR
from bot.cluster.impact.outage import Outage
from bot.cluster.impact.verdicts import GuestImpact, Verdict
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import truncate

_MAX_NAMES = 5
_MAX_NAME_LENGTH = 40


def group_by_outlook(outage: Outage) -> dict[str, list[str]]:
    """Return the names of the guests that should run and do not."""
    groups: dict[str, list[str]] = {}
    for impact in outage.guests:
        if not impact.is_idle:
            groups.setdefault(_outlook_of(impact), []).append(_name(impact.guest.label, impact.guest.sid))
    for guest in outage.unstarted:
        pending = "after-quorum" if outage.loses_quorum else "starting"
        groups.setdefault("failed" if guest.state == ERROR else pending, []).append(_name(guest.label, guest.sid))
    return groups


def _name(label: str, sid: str) -> str:
    _, _, name = label.partition(" ")
    return truncate(name, _MAX_NAME_LENGTH) or sid.upper().replace(":", " ")


def _outlook_of(impact: GuestImpact) -> str:
    if impact.offline_targets:
        return "no-disks"
    if impact.is_unchecked:
        return "unchecked"
    if not impact.has_data:
        return "no-disks"
    if impact.waits_for_quorum:
        return "after-quorum"
    return {Verdict.RESTARTS: "restarts", Verdict.MAY_FAIL: "may-fail"}.get(impact.verdict, "manual")


def describe_outlook(by_node: Iterable[Mapping[str, Sequence[str]]]) -> Text | None:
    """Name five guests in all, and count the rest. Each outlook gets one name before any gets a second."""
    groups: dict[str, list[str]] = {outlook: [] for outlook in _SENTENCES}
    for node_groups in by_node:
        for outlook, names in groups.items():
            names.extend(node_groups.get(outlook, ()))
    outlooks = [outlook for outlook, names in groups.items() if names]
    slots = [*outlooks]
    for outlook in outlooks:
        slots += [outlook] * (len(groups[outlook]) - 1)
    sentences = []
    for outlook in outlooks:
        guests = _list_names(groups[outlook], slots[:_MAX_NAMES].count(outlook))
        sentences.append(_SENTENCES[outlook].format(guests=guests, n=len(groups[outlook])))
    return join_texts(sentences, " ") if sentences else None


def _list_names(names: Sequence[str], limit: int) -> Text:
    if not limit:
        return _COUNT.format(n=len(names))
    if len(names) > limit:
        return _AND_MORE.format(names=", ".join(names[:limit]), n=len(names) - limit)
    if len(names) == 1:
        return verbatim(names[0])
    return _AND.format(names=", ".join(names[:-1]), last=names[-1])


_COUNT = Text("{n} {n:guest|guests}")
_AND = Text("{names} and {last}")
_AND_MORE = Text("{names} and {n} more")
# Those that need a person come first. The health watch stores the keys.
_SENTENCES = {
    "manual": Text("{guests} {n:stays|stay} down until you recover {n:it|them}."),
    "no-disks": Text(
        "{guests} {n:stays|stay} down: no online node has all {n:its|their} disks. For a restore, see the impact."
    ),
    "failed": Text("{guests} {n:stays|stay} down: HA failed to start {n:it|them}."),
    "unchecked": Text("{guests} could not be checked, and may stay down."),
    "may-fail": Text("HA may fail to restart {guests}."),
    "after-quorum": Text("HA restarts {guests} once quorum is back."),
    "starting": Text("HA is trying to start {guests}."),
    "restarts": Text("HA restarts {guests}."),
}
