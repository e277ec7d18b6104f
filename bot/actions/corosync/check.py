"""What forbids a change of corosync.conf, all of it at once, and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.corosync.refusals import FOR_GOOD, NEEDS_RESTART, NO_CLUSTER, NOT_HERE
from bot.actions.corosync.rewriting import Args, rewrite
from bot.cluster import conf_keys
from bot.cluster.conf_keys import Path, differing
from bot.cluster.conf_rewrite import Facts, Rewrite, unmade
from bot.cluster.corosync_document import BadCorosyncConf, parse
from bot.text import Refused, Text


def check(args: Args, facts: Facts) -> list[Finding]:
    if not facts.text:
        return [no(NO_CLUSTER)]
    objection = args.objection(facts.text)
    objected = [no(objection)] if objection else []
    try:
        made = rewrite(args, facts)
        keys = differing(parse(made.old), parse(made.new))
    except (Refused, BadCorosyncConf) as why:
        return [*objected, *unmade(facts, why)]
    return [
        *objected,
        *made.findings(),
        *_keys(args, keys),
        *(_told(made) if made.ring and not made.unreadable else ()),
    ]


def _keys(args: Args, keys: list[Path]) -> Iterator[Finding]:
    for path in keys:
        key = ".".join(path)
        if conf_keys.never_changes(path):
            yield no(FOR_GOOD.fill(key=key))
        elif path[0] in {"nodelist", "quorum"}:
            yield no(NOT_HERE.fill(key=key), ACTIONS)
        elif conf_keys.holds_from_the_start(path):
            late = NOT_LIVE.fill(key=key)
            yield Finding(Level.WARNING, late, RESTART) if args.at_restart else no(NEEDS_RESTART.fill(key=key), SAY_SO)


def _told(made: Rewrite) -> Iterator[Finding]:
    yield made.difference
    old, new = made.conf.timeouts, made.candidate.timeouts
    if old != new:
        values = {"token": old.effective_token_ms, "consensus": old.consensus_ms}
        after = {"new_token": new.effective_token_ms, "new_consensus": new.consensus_ms}
        yield Finding(Level.NOTE, TIMEOUTS.fill(**values, **after))
    if made.late:
        yield Finding(Level.NOTE, TIMERS.fill(nodes=", ".join(made.late)))


ACTIONS = Text(
    en="Nodes: create, join and remove. Links and the QDevice have actions of their own",
    fr="Les nœuds : create, join et remove. Les liens et le QDevice ont leurs propres actions",
)
SAY_SO = Text(
    en="To write it all the same, for the next restart of corosync: --at-restart",
    fr="Pour l'écrire quand même, en vue du prochain redémarrage de corosync : --at-restart",
)
NOT_LIVE = Text(
    code="conf.applies-at-restart",
    en="{key} takes effect at the next restart of corosync on each node",
    fr="{key} prend effet au prochain redémarrage de corosync sur chaque nœud",
)
RESTART = Text(
    en="Afterwards, one node at a time: /pve-cluster corosync restart",
    fr="Ensuite, un nœud à la fois : /pve-cluster corosync restart",
)
TIMEOUTS = Text(
    code="conf.timeouts-change",
    en="In force: token {token} → {new_token} ms, consensus {consensus} → {new_consensus} ms",
    fr="En vigueur : token {token} → {new_token} ms, consensus {consensus} → {new_consensus} ms",
)
TIMERS = Text(
    code="conf.reloaded-twice",
    en="It is loaded twice: before corosync 3.1.10-pve1 the timers of the links go on by the old token until a second reload: {nodes}",
    fr="Il est chargé deux fois : avant corosync 3.1.10-pve1, les minuteries des liens suivent l'ancien token jusqu'à un second rechargement : {nodes}",
)
