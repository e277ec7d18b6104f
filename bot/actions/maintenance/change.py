"""maintenance enter and leave: HA is told, on another node, and then waited for."""

from __future__ import annotations

from dataclasses import dataclass
from shlex import quote

from bot.action import Json, Step, Votes
from bot.actions.maintenance import scripts, words
from bot.actions.maintenance.facts import Args, Facts
from bot.cluster import guard
from bot.cluster.votes_without import as_votes
from bot.names import NodeName
from bot.text import Text

MINUTES = 10
TELL_S = 60


@dataclass(frozen=True)
class Way:
    """*verb*: HA's own word. *way*: the script's."""

    verb: str
    way: str


ENTER, LEAVE = Way("enable", scripts.IN), Way("disable", scripts.OUT)


def teller(args: Args, facts: Facts) -> NodeName:
    """Raise `ValueError` where nobody can be told; `check` refuses then."""
    found = facts.teller(args.node)
    if found is None:
        raise ValueError("nobody can be told")
    return found


def tell(args: Args, facts: Facts, way: Way, title: Text) -> Step:
    argv = ("ha-manager", "crm-command", "node-maintenance", way.verb, args.node)
    return Step(teller(args, facts), title.fill(node=args.node), argv, _unchanged(args, facts, way), timeout_s=TELL_S)


def wait(args: Args, facts: Facts, way: Way, sids: tuple[str, ...]) -> Step:
    wait_s = (args.minutes or MINUTES) * 60
    node = teller(args, facts)
    argv = scripts.wait(args.node, way.way, wait_s=wait_s, sids=sids)
    title = WAIT.fill(minutes=wait_s // 60)
    lines = guard.guard(guard.host(node), *guard.conf(facts.views.name, _version(facts)))
    return Step(node, title, argv, lines, timeout_s=wait_s + scripts.SPARE_S, marker=scripts.DONE)


def _unchanged(args: Args, facts: Facts, way: Way) -> str:
    """On the node that tells it, right before: the same cluster, ring and services, and HA has not been told meanwhile."""
    node = teller(args, facts)
    return guard.guard(
        guard.host(node),
        *guard.conf(facts.views.name, _version(facts)),
        *guard.ring(facts.view(node)),
        "ha=$(ha-manager status)",
        guard.same("stale HA masters", _count("^master .*old timestamp"), 0),
        guard.same(
            "nodes in maintenance of this name",
            _count(f"^lrm {args.node} (maintenance mode"),
            int(facts.is_in(args.node)),
        ),
        guard.same("HA's services there", _services(args.node), " ".join(facts.placed(args.node))),
        *([guard.same("signs that HA is disarmed", _count("^fencing disarm"), 0)] if way is ENTER else []),
    )


def _count(pattern: str) -> str:
    return f"""printf '%s\\n' "$ha" | grep -c {quote(pattern)} || :"""


def _services(node: NodeName) -> str:
    """As `placed` has them: of each service, ha-manager prints where it is."""
    only = f"s/^service \\([a-z]*:[0-9]*\\) ({node}, .*/\\1/p"
    return f"""printf '%s\\n' "$ha" | sed -n {quote(only)} | LC_ALL=C sort | xargs echo"""


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    node = teller(args, facts)
    view = facts.view(node)
    return {
        "cluster": facts.views.name,
        "config_version": _version(facts),
        "node": args.node,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "services": [*facts.placed(args.node)],
        "in_maintenance": [*facts.others_in],
        "targets": [*facts.targets],
    }


def _version(facts: Facts) -> int:
    return facts.views.file.version if facts.views.file else 0


def votes(_args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """The same: the node goes on voting; a finding says what would be left when it goes off."""
    best = facts.views.best
    now = as_votes(best) if best else None
    return now, now


def back(line: str) -> Text:
    return UNDO.fill(line=words.typed(line))


WAIT = Text(
    en="Wait until HA has done it and each service is where it belongs, {minutes} min at most; HA goes on after that too",
    fr="Attendre que la HA l'ait fait et que chaque service soit à sa place, {minutes} min au plus ; la HA continue ensuite",
)
UNDO = Text(en="{line}; it goes the same way", fr="{line} ; par le même chemin")
