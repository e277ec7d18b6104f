"""What is told after `build NAME`: whether the cluster is whole, as `create` and `join` would tell of each of its nodes."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Json, Level, Report
from bot.actions.build.building import Building
from bot.actions.build.facts import Args, Facts
from bot.actions.build.outcome import before as votes_now
from bot.actions.build.outcome import even
from bot.cluster.creating.seen import missing_of
from bot.cluster.joining.report import missing_now
from bot.text import Text, same

STATUS = same("/pve-cluster status")


def report(args: Args, _before: Facts, after: Facts) -> Report:
    now = Building(args, after)
    missing = tuple({found.text.to("en"): found for found in _missing(now)}.values())
    names = [str(each.node) for each in now.there]
    data: dict[str, Json] = {"cluster": args.name, "members": [*names], "missing": [m.text.to("en") for m in missing]}
    if not now.there:
        return Report(Level.BAD, NONE.fill(name=args.name), findings=missing, next=(STATUS,), data=data)
    votes = votes_now(now)
    values = {"name": args.name, "count": len(names), "wanted": len(args.nodes), "nodes": ", ".join(names)}
    level = max((found.level for found in missing), key=[Level.WARNING, Level.BAD].index, default=Level.GOOD)
    text = BUILT if level is Level.GOOD else NOT_WHOLE
    headline = text.fill(**values, present=votes.present, expected=votes.expected, survives=votes.survives)
    device = (even(votes),) if level is Level.GOOD and votes.expected % 2 == 0 else ()
    return Report(level, headline, findings=(*missing, *device), next=_next(bool(device)), data=data)


def _missing(now: Building) -> Iterator[Finding]:
    args, facts = now.creating
    if args.node not in facts.members.by_node:
        yield Finding(Level.BAD, SILENT.fill(node=args.node))
    elif (first := missing_of(args, facts)) is not None:
        yield Finding(Level.BAD, first)
    for each in now.args.nodes:
        if now.there and each is not now.first:
            yield from missing_now(now.joining(each, now.facts))


def _next(wants_device: bool) -> tuple[Text, ...]:  # noqa: FBT001 - private, one caller
    links = same("/pve-cluster links status")
    return (STATUS, links, same("/pve-cluster qdevice setup IP")) if wants_device else (STATUS, links)


BUILT = Text(
    en="The cluster {name} stands: {count} nodes ({nodes}), {present} of {expected} votes, {survives} may fail; each sees all others "
    "on every link",
    fr="Le cluster {name} est debout : {count} nœuds ({nodes}), {present} voix sur {expected}, {survives} {survives:peut|peuvent} tomber ; chacun "
    "voit tous les autres sur chaque lien",
)
NOT_WHOLE = Text(
    en="The cluster {name} has {count} of {wanted} nodes ({nodes}), {present} of {expected} votes, and not all is as it should be",
    fr="Le cluster {name} a {count} nœuds sur {wanted} ({nodes}), {present} voix sur {expected}, et tout n'est pas en ordre",
)
NONE = Text(
    en="There is no cluster {name} on any of these hosts", fr="Il n'y a de cluster {name} sur aucun de ces hôtes"
)
SILENT = Text(code="build.node-unreachable", en="{node} does not answer", fr="{node} ne répond pas")
