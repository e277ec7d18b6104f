"""What forbids `corosync reload`, all of it at once, and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, NoArgs, no
from bot.actions.corosync import refusals_reload as refusals
from bot.actions.corosync.reloading import Facts, rewrite
from bot.actions.corosync.service import standing
from bot.actions.corosync.service.in_force import values
from bot.actions.corosync.service.words import AGAIN, LINT, PUT_BACK
from bot.cluster.conf_loaded import apart
from bot.cluster.conf_rewrite import UNREADABLE, Rewrite
from bot.cluster.corosync_lint import lint
from bot.text import Text


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    made = rewrite(facts)
    if not made.old or not made.ring:
        return [no(refusals.NO_CLUSTER)]
    flaws = [*standing.flaws(lint(facts.text), refusals.FLAWED, is_new=_is_new(made, facts))]
    if made.unreadable:
        unreadable = no(refusals.FLAWED.fill(rule=UNREADABLE, what=made.unreadable), LINT)
        return flaws if any(found.blocks for found in flaws) else [*flaws, unreadable]
    return [*made.standing(), *flaws, *_tried(facts), *_loaded(made, facts), *made.ha.findings(), *_notes(made, facts)]


def _is_new(made: Rewrite, facts: Facts) -> bool:
    """Whether no node has loaded that version yet."""
    return not made.unreadable and all(one.version != made.conf.version for one in facts.loaded.by_node.values())


def _tried(facts: Facts) -> Iterator[Finding]:
    yield from (
        no(refusals.BROKEN.fill(node=node, why=one.why), LINT) for node, one in facts.tried.by_node.items() if one.why
    )
    for node, why in facts.tried.silent.items():
        if node in facts.quorum.by_node:
            yield no(refusals.NOT_KNOWN.fill(node=node, why=why), AGAIN)


def _loaded(made: Rewrite, facts: Facts) -> Iterator[Finding]:
    """What a reload does not take, or takes back."""
    for node, loaded in facts.loaded.by_node.items():
        if loaded.version is None:
            continue
        if loaded.version > made.conf.version:
            yield no(refusals.OLDER.fill(node=node, loaded=loaded.version, version=made.conf.version), BUMP)
        for one in apart(loaded, made.conf.root):
            yield no(refusals.APART.fill(node=node, **values(one)), PUT_BACK)


def _notes(made: Rewrite, facts: Facts) -> Iterator[Finding]:
    version = made.conf.version
    late = [node for node, one in facts.loaded.by_node.items() if one.version is not None and one.version < version]
    if late:
        yield Finding(Level.NOTE, LATE.fill(nodes=", ".join(sorted(late)), version=version))
    else:
        yield Finding(Level.NOTE, NOTHING_NEW.fill(version=version))
    yield Finding(Level.NOTE, SHOWS_NOTHING, LINKS)


BUMP = Text(
    en="Bring the file that is in force back, with a greater config_version: /pve-cluster corosync edit",
    fr="Remettez le fichier en vigueur, avec un config_version plus grand : /pve-cluster corosync edit",
)
LATE = Text(
    code="corosync.reload-pending",
    en="Version {version} is new to {nodes}",
    fr="La version {version} est nouvelle pour {nodes}",
)
NOTHING_NEW = Text(
    code="corosync.reload-no-change",
    en="Version {version} is in force everywhere already: loaded again, only timers and votes are reckoned anew",
    fr="La version {version} est déjà en vigueur partout : rechargée, seuls les minuteries et les votes sont recalculés",
)
SHOWS_NOTHING = Text(
    code="corosync.reload-cluster-wide",
    en="This is `corosync-cfgtool -R`, on the whole cluster at once; it shows no rings",
    fr="C'est `corosync-cfgtool -R`, sur tout le cluster d'un coup ; cela ne montre pas les anneaux",
)
LINKS = Text(en="To look at the links: /pve-cluster links status", fr="Pour voir les liens : /pve-cluster links status")
