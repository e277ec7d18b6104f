"""What forbids `links priority`, all of it at once, and which link the traffic will take."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.links import refusals_priority as refusals
from bot.actions.links.facts import Facts
from bot.actions.links.ranking import Args
from bot.actions.links.rewriting import checked, first
from bot.cluster.conf_rewrite import anyhow
from bot.cluster.corosync_conf import CorosyncConf
from bot.text import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    conf = facts.newest
    if conf is None:
        return checked(args, facts, [])
    own = [*_of_links(args, conf)]
    if own:
        return [*own, *anyhow(facts)]
    return [*checked(args, facts, []), *_of_traffic(args, conf, facts)]


def _of_links(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    unknown = [link for link in args.by_link if link not in conf.links]
    if unknown:
        values = {"unknown": ", ".join(map(str, unknown)), "links": ", ".join(map(str, conf.links))}
        yield no(refusals.NO_SUCH_LINK.fill(**values))
    if args.twice:
        yield no(refusals.RANKED_TWICE.fill(ranked=", ".join(map(str, args.twice))))


def _of_traffic(args: Args, conf: CorosyncConf, facts: Facts) -> Iterator[Finding]:
    mode = conf.root.last("totem", "link_mode")
    if mode is not None and mode.value != "passive":
        yield Finding(Level.WARNING, OTHER_MODE.fill(mode=mode.value), PASSIVE)
    after = {**conf.priorities, **args.by_link}
    listed = ", ".join(f"{link}: {conf.priorities[link]} → {priority}" for link, priority in after.items())
    yield Finding(Level.NOTE, PRIORITIES.fill(listed=listed))
    carries = first(after)
    if carries is not None and carries not in facts.steady:
        yield Finding(Level.WARNING, UNSTEADY.fill(link=carries), LOOK)


PRIORITIES = Text(code="links.priorities", en="Priority by link: {listed}", fr="Priorité par lien : {listed}")
OTHER_MODE = Text(
    code="links.priority-ignored",
    en="link_mode of this cluster is {mode}: priorities count only with passive",
    fr="link_mode de ce cluster est {mode} : les priorités ne comptent qu'avec passive",
)
PASSIVE = Text(
    en="It holds from the next start of corosync on: /pve-cluster corosync set totem.link_mode=passive --at-restart",
    fr="Cela vaut au prochain démarrage de corosync : /pve-cluster corosync set totem.link_mode=passive --at-restart",
)
UNSTEADY = Text(
    code="links.preferred-link-down",
    en="Link {link}, which would carry the traffic, does not connect all nodes now: between those it takes another one",
    fr="Le lien {link}, qui porterait le trafic, ne relie pas tous les nœuds maintenant : entre ceux-là il en prend un autre",
)
LOOK = Text(en="Which are down: /pve-cluster links status", fr="Lesquels sont coupés : /pve-cluster links status")
