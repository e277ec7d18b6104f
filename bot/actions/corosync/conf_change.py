"""MERGED

What forbids `corosync set` and `replace`, beside what forbids any change of corosync.conf.

corosync set KEY=VALUE…: some lines of the file.

corosync replace TEXT: the whole file, as the form of `corosync edit` sends it.

What a change of corosync.conf is, whether single settings are given or the whole file: its plan, and what it rests on.

What forbids a change of corosync.conf, all of it at once, and what its approvers must know.

What is told after a change of corosync.conf: what every node runs now; and, where it broke off, which file is in force.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from shlex import join
from typing import Protocol

from bot.cluster.changes.conf_outcome import LIST_BACKUPS, UpdateOutcome
from bot.cluster.changes.conf_refusals import (
    COPIES_DIFFER,
    HAS_KEY,
    INVALID,
    LOADED_VERSION_MISMATCH,
    LOCKED,
    MIXED_COROSYNC,
    NO_CLUSTER,
    NO_QUORUM,
    NODE_OFFLINE,
    NODE_UNREACHABLE,
    NOT_CONFIGURED,
    NOTHING_CHANGES,
    REJECTED,
    UNTESTED,
)
from bot.cluster.changes.conf_swap import BACKUPS
from bot.cluster.changes.conf_update import ConfUpdate, ConfUpdateFacts, failed_edit_blockers
from bot.cluster.conf import diff
from bot.cluster.conf.diff import KeyPath, changed_keys
from bot.cluster.conf.edit import NO_SECTION, NO_VERSION, KeyValue, edit_text, with_next_version
from bot.cluster.conf.model import digest
from bot.cluster.conf.packed import Digest, PackedConf
from bot.cluster.conf.parser import ConfSyntaxError, parse, value_at
from bot.cluster.corosync.cmap import stale_ping_timeouts
from bot.core.action import Finding, Json, Report, Severity, Step, Table, Votes, blocker
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import NodeName

__all__ = [
    "COPIES_DIFFER",
    "FOR_GOOD",
    "HAS_KEY",
    "INVALID",
    "LOADED_VERSION_MISMATCH",
    "LOCKED",
    "MIXED_COROSYNC",
    "NEEDS_RESTART",
    "NODE_OFFLINE",
    "NODE_UNREACHABLE",
    "NOTHING_CHANGES",
    "NOT_CONFIGURED",
    "NOT_HERE",
    "NO_CLUSTER",
    "NO_QUORUM",
    "NO_SECTION",
    "NO_VERSION",
    "REJECTED",
    "STALE",
    "UNTESTED",
]
FOR_GOOD = Text(
    code="conf.immutable-key",
    en="{key} holds from the start of corosync on: nodes with the old and with the new value do not talk to each other",
    fr="{key} vaut dès le démarrage de corosync : des nœuds avec l'ancienne et la nouvelle valeur ne se parlent pas",
)
NOT_HERE = Text(
    code="conf.managed-key",
    en="{key} is not set by hand: it says who is in the cluster, and whose vote counts",
    fr="{key} ne se règle pas à la main : il dit qui est dans le cluster, et quelles voix comptent",
)
NEEDS_RESTART = Text(
    code="conf.restart-required",
    en="{key} holds only from the next start of corosync on: written now, it changes nothing yet",
    fr="{key} ne vaut qu'au prochain démarrage de corosync : écrit maintenant, il ne change encore rien",
)
STALE = Text(
    code="conf.edit-stale",
    en="Somebody changed the file after this form was opened, and that would be lost: /pve-cluster corosync edit opens it anew",
    fr="Quelqu'un a changé le fichier après l'ouverture du formulaire, et ce serait perdu : /pve-cluster corosync edit le rouvre",
)


@dataclass(frozen=True)
class SetArgs:
    """*at_restart*: also what holds only from the next start of corosync on."""

    settings: tuple[KeyValue, ...]
    at_restart: bool = field(default=False, kw_only=True)

    @property
    def what(self) -> str:
        return ", ".join(self.settings)

    @property
    def words(self) -> Text:
        return SET_SUMMARY.format(settings=self.what)

    def candidate(self, old: str) -> str:
        """The whole new file. Raise `Refused` or `BadCorosyncConf` where there is none."""
        return edit_text(old, self.settings)

    def back(self, old: str) -> str:
        root = parse(old)
        before = [(setting.path, value_at(root, setting.path)) for setting in self.settings]
        if not all(value for _, value in before):  # no line is taken away by `set`
            return ""
        words = [f"{'.'.join(path)}={value}" for path, value in before]
        return join(["corosync", "set", *words, *(["--at-restart"] if self.at_restart else [])])

    def objection(self, _old: str) -> Text | None:
        return None


SET_SUMMARY = Text(en="Set {settings} in corosync.conf", fr="Régler {settings} dans corosync.conf")


@dataclass(frozen=True)
class ReplaceArgs:
    """*since*: the digest of the file that was edited. *at_restart*: also what holds only from the next start on."""

    text: PackedConf
    since: Digest = field(kw_only=True)
    at_restart: bool = field(default=False, kw_only=True)

    @property
    def what(self) -> str:
        return f"corosync.conf {digest(self.text.text)[:8]}"

    @property
    def words(self) -> Text:
        return REPLACE_SUMMARY

    def candidate(self, old: str) -> str:
        """With the version after that of *old*, whatever it was edited to. Raise `Refused` or `BadCorosyncConf`."""
        return with_next_version(old, self.text.text)

    def back(self, _old: str) -> str:
        return ""

    def objection(self, old: str) -> Text | None:
        """What was changed meanwhile by somebody else would be lost."""
        return None if digest(old) == self.since else STALE


REPLACE_SUMMARY = Text(
    en="Replace corosync.conf by the edited one", fr="Remplacer corosync.conf par le fichier modifié"
)


class ConfChangeArgs(Protocol):
    """*what*: in a few words, for reports. *words*: what will be done. *objection*: why not, on the file as it is.
    *back*: the line that gives the content of before, "" for none.
    """

    @property
    def what(self) -> str: ...
    @property
    def words(self) -> Text: ...
    @property
    def at_restart(self) -> bool: ...
    def candidate(self, old: str) -> str: ...
    def objection(self, old: str) -> Text | None: ...
    def back(self, old: str) -> str: ...


def build_update(args: ConfChangeArgs, facts: ConfUpdateFacts) -> ConfUpdate:
    """Raise `Refused` or `BadCorosyncConf` where there is no file that it could give; `check` asks first."""
    return ConfUpdate(facts, args.candidate(facts.text))


def followup_facts(args: ConfChangeArgs, facts: ConfUpdateFacts) -> Mapping[str, Mapping[NodeName, tuple[str, ...]]]:
    try:
        return build_update(args, facts).followup_facts()
    except (UserError, ConfSyntaxError):
        return {}


def summarize(args: ConfChangeArgs, facts: ConfUpdateFacts) -> Text:
    return SUMMARY.format(what=args.words, cluster=build_update(args, facts).conf.name)


def plan(args: ConfChangeArgs, facts: ConfUpdateFacts) -> tuple[Step, ...]:
    return (build_update(args, facts).step(SWAP),)


def preconditions(args: ConfChangeArgs, facts: ConfUpdateFacts) -> dict[str, Json]:
    return build_update(args, facts).preconditions()


def attestation(args: ConfChangeArgs, facts: ConfUpdateFacts) -> Text | None:
    return build_update(args, facts).ha.attestation


def predict_votes(args: ConfChangeArgs, facts: ConfUpdateFacts) -> tuple[Votes, Votes]:
    return build_update(args, facts).votes


def describe_undo(args: ConfChangeArgs, facts: ConfUpdateFacts) -> Text:
    back = args.back(facts.text)
    return UNDO.format(back=back, backups=BACKUPS) if back else UNDO_BY_HAND.format(backups=BACKUPS)


SUMMARY = Text(en="{what}, of the cluster {cluster}", fr="{what}, du cluster {cluster}")
SWAP = Text(
    en="Put the new file in the place of the old one on all nodes, and go back by itself if it does not hold",
    fr="Mettre le nouveau fichier à la place de l'ancien sur tous les nœuds, et revenir de soi-même s'il ne tient pas",
)
UNDO = Text(
    en="/pve-cluster {back}; the whole old file is in {backups}… on the node that the output names",
    fr="/pve-cluster {back} ; tout l'ancien fichier est dans {backups}… sur le nœud que la sortie nomme",
)
UNDO_BY_HAND = Text(
    en="/pve-cluster corosync edit, where the lines that came are taken out and the others put back; the whole old file is in {backups}… "
    "on the node that the output names",
    fr="/pve-cluster corosync edit, en ôtant les lignes ajoutées et en remettant les autres ; tout l'ancien fichier est dans {backups}… "
    "sur le nœud que la sortie nomme",
)


def check(args: ConfChangeArgs, facts: ConfUpdateFacts) -> list[Finding]:
    if not facts.text:
        return [blocker(NO_CLUSTER)]
    objection = args.objection(facts.text)
    objected = [blocker(objection)] if objection else []
    try:
        made = build_update(args, facts)
        keys = changed_keys(parse(made.old), parse(made.new))
    except (UserError, ConfSyntaxError) as why:
        return [*objected, *failed_edit_blockers(facts, why)]
    return [
        *objected,
        *made.findings(),
        *_check_keys(args, keys),
        *(_notes(made) if made.ring and not made.parse_error else ()),
    ]


def _check_keys(args: ConfChangeArgs, keys: list[KeyPath]) -> Iterator[Finding]:
    for path in keys:
        key = ".".join(path)
        if diff.is_immutable(path):
            yield blocker(FOR_GOOD.format(key=key))
        elif path[0] in {"nodelist", "quorum"}:
            yield blocker(NOT_HERE.format(key=key), USE_OTHER_COMMANDS)
        elif diff.needs_restart(path):
            late = NOT_LIVE.format(key=key)
            yield (
                Finding(Severity.WARNING, late, RESTART)
                if args.at_restart
                else blocker(NEEDS_RESTART.format(key=key), USE_AT_RESTART)
            )


def _notes(made: ConfUpdate) -> Iterator[Finding]:
    yield made.diff_finding
    old, new = made.conf.timeouts, made.candidate.timeouts
    if old != new:
        values = {"token": old.effective_token_ms, "consensus": old.consensus_ms}
        after = {"new_token": new.effective_token_ms, "new_consensus": new.consensus_ms}
        yield Finding(Severity.NOTE, TIMEOUTS.format(**values, **after))
    if made.stale_timer_nodes:
        yield Finding(Severity.NOTE, RELOADS_TWICE.format(nodes=", ".join(made.stale_timer_nodes)))


USE_OTHER_COMMANDS = Text(
    en="Nodes: create, join and remove. Links and the QDevice have actions of their own",
    fr="Les nœuds : create, join et remove. Les liens et le QDevice ont leurs propres actions",
)
USE_AT_RESTART = Text(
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
RELOADS_TWICE = Text(
    code="conf.reloaded-twice",
    en="It is loaded twice: before corosync 3.1.10-pve1 the timers of the links go on by the old token until a second reload: {nodes}",
    fr="Il est chargé deux fois : avant corosync 3.1.10-pve1, les minuteries des liens suivent l'ancien token jusqu'à un second rechargement : {nodes}",
)


def report(args: ConfChangeArgs, before: ConfUpdateFacts, after: ConfUpdateFacts) -> Report:
    outcome = UpdateOutcome(args, before, after)
    level, headline = outcome.headline
    if after.views.best is None:
        return Report(level, headline, data=outcome.data)
    timers = tuple(warn_stale_timers(after))
    told = Report(level, headline, findings=(*outcome.findings, *timers), next=(SHOW,), data=outcome.data)
    return replace(
        told, level=Severity.WARNING if timers and level is Severity.GOOD else level, tables=(node_table(outcome),)
    )


def failure_report(args: ConfChangeArgs, before: ConfUpdateFacts, after: ConfUpdateFacts, _number: int) -> Report:
    outcome = UpdateOutcome(args, before, after)
    level, headline = outcome.failure_headline
    if not after.text or after.views.best is None:
        return Report(level, headline, data=outcome.data)
    found, tables = (*outcome.findings, *warn_stale_timers(after)), (node_table(outcome),)
    return Report(level, headline, findings=found, tables=tables, code=(LIST_BACKUPS,), next=(SHOW,), data=outcome.data)


def node_table(outcome: UpdateOutcome) -> Table:
    """Of each node: which version it runs, with which timeouts, and what it sees."""
    after = outcome.after
    rows = tuple(
        (
            node,
            outcome.version_cell(node),
            _timeout_cell(after, node, "token"),
            _timeout_cell(after, node, "consensus"),
            *outcome.view_cells(node),
        )
        for node in after.views.ids
    )
    return Table((NODE, LOADED_VERSION, TOKEN, CONSENSUS, QUORATE, MEMBERS), rows)


def warn_stale_timers(facts: ConfUpdateFacts) -> Iterator[Finding]:
    """Where a link is taken for down no sooner than the token is lost."""
    for node, running in sorted(facts.running.by_node.items()):
        for link, ms in sorted(stale_ping_timeouts(running).items()):
            yield Finding(Severity.WARNING, LATE_TIMERS.format(node=node, link=link, ping=ms), RELOAD)


def _timeout_cell(facts: ConfUpdateFacts, node: NodeName, key: str) -> str:
    own = facts.running.by_node.get(node)
    return str((own.totem or {}).get(key, "–")) if own else "–"


RELOAD = verbatim("/pve-cluster corosync reload")
LATE_TIMERS = Text(
    code="conf.link-timers-outdated",
    en="{node} takes link {link} for down after {ping} ms only, by an older token: a member would be lost before another link carries",
    fr="{node} ne tient le lien {link} pour coupé qu'après {ping} ms, d'après un ancien token : un membre serait perdu avant qu'un autre lien porte",
)
SHOW = verbatim("/pve-cluster corosync show")
NODE = Text(en="Node", fr="Nœud")
LOADED_VERSION = Text(en="Runs version", fr="Version utilisée")
TOKEN = verbatim("Token (ms)")
CONSENSUS = verbatim("Consensus (ms)")
QUORATE = Text(en="Quorum", fr="Quorum")
MEMBERS = Text(en="Members", fr="Membres")
