"""What a change of the links is, whichever it is: its plan, and what it rests on."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Protocol

from bot.action import Asked, Finding, Json, Level, Step, Votes, no
from bot.actions.links.facts import Facts
from bot.cluster import guard
from bot.cluster.conf_edit import with_next_version
from bot.cluster.conf_rewrite import Rewrite, unmade
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.corosync_document import BadCorosyncConf, Section, parse, render
from bot.cluster.rewrite_refusals import NO_CLUSTER
from bot.text import Refused, Text


class Args(Protocol):
    """*words*: what will be done. *back*: what undoes it, given the file of before. *wanted*: the links that must connect
    every two nodes afterwards, given those that do now.
    """

    @property
    def what(self) -> str: ...
    @property
    def words(self) -> Text: ...
    def candidate(self, old: str) -> str: ...
    def back(self, conf: CorosyncConf) -> str: ...
    def wanted(self, steady: tuple[int, ...]) -> tuple[int, ...]: ...


def candidate(old: str, change: Callable[[Section], Section]) -> str:
    """*old* with *change*, under the next version. Raise `Refused` or `BadCorosyncConf`."""
    return with_next_version(old, render(change(parse(old))))


def rewrite(args: Args, facts: Facts) -> Rewrite:
    """Raise `Refused` or `BadCorosyncConf` where there is no file that it could give; `check` asks first."""
    return Rewrite(facts, args.candidate(facts.text), args.wanted(facts.steady))


def further(args: Args, facts: Facts) -> Asked:
    try:
        return rewrite(args, facts).further()
    except (Refused, BadCorosyncConf):
        return {}


def words(args: Args, facts: Facts) -> Text:
    return WORDS.fill(what=args.words, cluster=rewrite(args, facts).conf.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """The links that are to stay must connect the node of the step to as many others as were seen: without quorum in the
    middle of it nothing could be put back.
    """
    made = rewrite(args, facts)
    stay = {link: count for link, count in facts.peers(made.executor).items() if link in made.candidate.links}
    return (made.step(SWAP, *(guard.peers(link, count) for link, count in stay.items())),)


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    """On which links connect all nodes, too: these must do so afterwards."""
    return {**rewrite(args, facts).rests_on(), "connecting": list(facts.steady)}


def statement(args: Args, facts: Facts) -> Text | None:
    return rewrite(args, facts).ha.statement


def votes(args: Args, facts: Facts) -> tuple[Votes, Votes]:
    return rewrite(args, facts).votes


def undo(args: Args, facts: Facts) -> Text:
    return UNDO.fill(back=args.back(rewrite(args, facts).conf))


def checked(args: Args, facts: Facts, own: list[Finding]) -> list[Finding]:
    """*own*, and what forbids any change of the file, or is told of this one."""
    if not facts.text:
        return [*own, no(NO_CLUSTER)]
    try:
        made = rewrite(args, facts)
        found = made.findings()
    except (Refused, BadCorosyncConf) as why:
        return [*own, *unmade(facts, why)]
    return [*own, *found, *([made.difference, *_traffic(made)] if made.ring else [])]


def spared(links: tuple[int, int], networks: tuple[int, int]) -> Finding:
    """How many links there are, and how many networks may fail, before and after."""
    (before, after), (now, then) = links, (max(number, 0) for number in networks)
    text = SPARE.fill(before=before, after=after, now=now, then=then)
    return Finding(Level.NOTE if then else Level.WARNING, text)


def _traffic(made: Rewrite) -> Iterator[Finding]:
    before, after = first(made.conf.priorities), first(made.candidate.priorities)
    if before != after and before is not None:
        yield Finding(Level.NOTE, TRAFFIC.fill(before=before, after=after))


def first(priorities: Mapping[int, int]) -> int | None:
    """The link that carries the traffic while all are up: the highest priority, of equal ones the lowest number."""
    return max(priorities, key=lambda link: (priorities[link], -link), default=None)


WORDS = Text(en="{what}, of the cluster {cluster}", fr="{what}, du cluster {cluster}")
SWAP = Text(
    en="Put the file with these links in the place of the old one on all nodes, and go back by itself if it does not hold",
    fr="Mettre le fichier avec ces liens à la place de l'ancien sur tous les nœuds, et revenir de soi-même s'il ne tient pas",
)
SPARE = Text(
    code="links.redundancy",
    en="Links: {before} → {after}. Before two nodes lose each other, this many networks may fail: {now} → {then}",
    fr="Liens : {before} → {after}. Avant que deux nœuds se perdent, tant de réseaux peuvent tomber : {now} → {then}",
)
UNDO = Text(en="/pve-cluster {back}; it goes the same way", fr="/pve-cluster {back} ; par le même chemin")
TRAFFIC = Text(
    code="links.active-link-changes",
    en="The traffic goes over link {before} now and will go over link {after}",
    fr="Le trafic passe par le lien {before} et passera par le lien {after}",
)
