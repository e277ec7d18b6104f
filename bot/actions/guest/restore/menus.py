"""The backups, nodes and storages that the form of `guest restore` offers."""

from dataclasses import replace

from bot.actions.guest.menus import BOT_CHOOSES, FREE_STORAGE, join_reasons
from bot.actions.guest.restore.choice import Restore, restore_of
from bot.actions.guest.restore.facts import Args, Facts
from bot.actions.guest.restore.reads import followup_reads
from bot.cluster.backups.point_list import check_unlisted
from bot.cluster.backups.points import RestorePoint
from bot.cluster.room import Verdict
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.menus import MAX_CHOICES, Menu, MenuSpec, TypedArguments
from bot.core.overrides import SPACE, accepts
from bot.core.times.ages import format_age
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US
from bot.core.wording.sizes import format_bytes


def _parse(typed: TypedArguments) -> Args:
    """Leave out the node and the storage, so that all are considered."""
    return Args(typed["guest"], typed.get("backup"), as_=typed.get("as_"), accept=typed.get("accept"))


def _build_menus(typed: TypedArguments, facts: Facts) -> dict[str, Menu]:
    restore = restore_of(_parse(typed), facts)
    menus = {"backup": _list_backups(restore)}
    if restore.found_point and restore.found_point.config:  # where it fits depends on its disks
        menus |= _list_places(restore)
    return menus


def _list_backups(restore: Restore) -> Menu:
    points, chosen = restore.points, restore.found_point
    usable = [point for point in points.points if point.is_restorable]
    offered = usable[:MAX_CHOICES]
    if chosen and chosen in usable[MAX_CHOICES:]:
        offered[-1] = chosen
    labels: dict[str, Text] = {}
    for point in offered:
        labels.setdefault(point.volume, _label(point, restore.facts.backups.now_s))

    hints = [finding.text for finding in check_unlisted(points)]
    if len(usable) > len(offered):
        hints.insert(0, _MORE.format(vmid=str(points.vmid)))
    if not labels:
        hints.insert(0, _NONE.format(guest=points.label))
    return Menu(labels, join_reasons(hints), if_empty=_NEWEST_GOOD if points.newest_good else None)


def _label(point: RestorePoint, now_s: int) -> Text:
    """Put a flaw first, because a phone shows only the start of a label."""
    at_s = point.archive.at_s
    parts = [_FLAWED.format(flaw=point.flaws[0].text)] if point.flaws else []
    parts += [format_age(now_s - at_s), verbatim(str(point.location)), verbatim(format_timestamp(at_s * SECOND_US))]
    return join_texts(parts, " · ")


def _list_places(restore: Restore) -> dict[str, Menu]:
    nodes: dict[str, Text] = {}
    storages: dict[str, Text] = {}
    no_room = []
    for place in restore.places:  # the best first
        room = place.room
        if room.verdict is Verdict.NO_ROOM and not accepts(restore.args.accept, SPACE):
            no_room.append(room.describe())
            continue
        nodes.setdefault(place.node, verbatim(place.node))
        label = verbatim(place.storage)
        # The free space of a local storage depends on the node.
        if room.pool and restore.facts.model.storages.by_id[place.storage].is_shared:
            label = FREE_STORAGE.format(storage=place.storage, free=format_bytes(room.pool.free))
        storages.setdefault(place.storage, label)
    obstacles = filter(None, map(restore.node_obstacle, restore.facts.backups.readers))
    node_menu = Menu(nodes, join_reasons(obstacles), if_empty=BOT_CHOOSES)
    return {"node": node_menu, "storage": replace(node_menu, labels=storages, hint=join_reasons(no_room))}


_NONE = Text("No backup of {guest} can be restored")
_MORE = Text("Older backups are not offered here. See {suggestion}").suggest("backups {vmid}", has_button=False)
_NEWEST_GOOD = Text("Leave empty for the newest good backup.")
_FLAWED = Text("⚠️ {flaw}")

RESTORE_MENUS = MenuSpec(build=_build_menus, followup_reads=lambda typed, facts: followup_reads(_parse(typed), facts))
