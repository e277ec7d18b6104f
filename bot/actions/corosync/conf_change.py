"""`corosync set` and `corosync replace`: change individual settings or the whole corosync.conf.

The two differ only in how they produce the new file. They share their checks, plan and report.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from shlex import join
from typing import Protocol

from bot.cluster.changes.conf_outcome import LIST_BACKUPS, UpdateOutcome
from bot.cluster.changes.conf_refusals import (
    NO_CLUSTER,
)
from bot.cluster.changes.conf_swap import BACKUPS
from bot.cluster.changes.conf_update import ConfUpdate, ConfUpdateFacts, failed_edit_blockers
from bot.cluster.conf import diff
from bot.cluster.conf.diff import KeyPath, changed_keys
from bot.cluster.conf.edit import KeyValue, edit_text, with_next_version
from bot.cluster.conf.model import digest
from bot.cluster.conf.packed import Digest, PackedConf
from bot.cluster.conf.parser import ConfSyntaxError, parse, value_at
from bot.cluster.corosync.cmap import stale_ping_timeouts
from bot.core.action import Finding, Json, Report, Severity, Step, Table, Votes, blocker, inconclusive_blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, suggest, verbatim
from bot.core.names import NodeName


@dataclass(frozen=True)
class SetArgs:
    """Arguments of `corosync set`.

    Attributes:
        at_restart: Also accept settings that take effect only when corosync restarts.
    """

    settings: tuple[KeyValue, ...]
    at_restart: bool = field(default=False, kw_only=True)

    @property
    def what(self) -> str:
        return ", ".join(self.settings)

    @property
    def words(self) -> Text:
        return SET_SUMMARY.format(settings=self.what)

    def candidate(self, old: str) -> str:
        """Return the complete new file.

        Raises:
            UserError, ConfSyntaxError: No valid file can be produced.
        """
        return edit_text(old, self.settings)

    def back(self, old: str) -> str:
        root = parse(old)
        before = [(setting.path, value_at(root, setting.path)) for setting in self.settings]
        if not all(value for _, value in before):  # `set` cannot remove a key that it added
            return ""
        words = [f"{'.'.join(path)}={value}" for path, value in before]
        return join(["corosync", "set", *words, *(["--at-restart"] if self.at_restart else [])])

    def objection(self, _old: str) -> Text | None:
        return None


@dataclass(frozen=True)
class ReplaceArgs:
    """Arguments of `corosync replace`.

    Attributes:
        text: The complete new file.
        since: The digest of the file that was opened in the editor.
        at_restart: Also accept settings that take effect only when corosync restarts.
    """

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
        """Return the new file with the next config_version, ignoring any edit of that value.

        Raises:
            UserError, ConfSyntaxError: No valid file can be produced.
        """
        return with_next_version(old, self.text.text)

    def back(self, _old: str) -> str:
        return ""

    def objection(self, old: str) -> Text | None:
        """Refuse if the file changed after the editor was opened, because that change would be lost."""
        return None if digest(old) == self.since else STALE


class ConfChangeArgs(Protocol):
    """Arguments that describe a change to corosync.conf."""

    @property
    def what(self) -> str:
        """A short label for reports."""
        ...

    @property
    def words(self) -> Text:
        """The summary shown to approvers."""
        ...

    @property
    def at_restart(self) -> bool: ...
    def candidate(self, old: str) -> str: ...
    def objection(self, old: str) -> Text | None:
        """Return the reason why the change cannot apply to the current file, or None."""
        ...

    def back(self, old: str) -> str:
        """Return the command that restores the previous content, or "" if there is none."""
        ...


def build_update(args: ConfChangeArgs, facts: ConfUpdateFacts) -> ConfUpdate:
    """Build the configuration update.

    Raises:
        UserError, ConfSyntaxError: No valid file can be produced. `check` reports this before planning.
    """
    return ConfUpdate(facts, args.candidate(facts.text))


def followup_facts(args: ConfChangeArgs, facts: ConfUpdateFacts) -> Mapping[str, Mapping[NodeName, tuple[str, ...]]]:
    try:
        return build_update(args, facts).followup_facts()
    except UserError, ConfSyntaxError:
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


def check(args: ConfChangeArgs, facts: ConfUpdateFacts) -> list[Finding]:
    if not facts.text:
        return [inconclusive_blocker(NO_CLUSTER)]
    objection = args.objection(facts.text)
    objected = [blocker(objection)] if objection else []
    try:
        update = build_update(args, facts)
        keys = changed_keys(parse(update.old), parse(update.new))
    except (UserError, ConfSyntaxError) as why:
        return [*objected, *failed_edit_blockers(facts, why)]
    return [
        *objected,
        *update.findings(),
        *_check_keys(args, keys),
        *(_notes(args, update) if update.ring and not update.parse_error else ()),
    ]


def _check_keys(args: ConfChangeArgs, keys: list[KeyPath]) -> Iterator[Finding]:
    for path in keys:
        key = ".".join(path)
        if diff.is_immutable(path):
            yield blocker(IMMUTABLE_KEY.format(key=key))
        elif path[0] in {"nodelist", "quorum"}:
            yield blocker(MEMBERSHIP_KEY.format(key=key), USE_OTHER_COMMANDS)
        elif diff.needs_restart(path):
            late = NOT_LIVE.format(key=key)
            yield (
                Finding(Severity.WARNING, late, RESTART)
                if args.at_restart
                else blocker(NEEDS_RESTART.format(key=key), USE_AT_RESTART)
            )


def _notes(args: ConfChangeArgs, update: ConfUpdate) -> Iterator[Finding]:
    # Only the diff says what an edited file changes, and cards may omit notes.
    yield replace(update.diff_finding, level=Severity.WARNING) if isinstance(args, ReplaceArgs) else update.diff_finding
    old, new = update.conf.timeouts, update.candidate.timeouts
    if old != new:
        values = {"token": old.effective_token_ms, "consensus": old.consensus_ms}
        after = {"new_token": new.effective_token_ms, "new_consensus": new.consensus_ms}
        yield Finding(Severity.NOTE, TIMEOUTS.format(**values, **after))
    if update.stale_timer_nodes:
        yield Finding(Severity.NOTE, RELOADS_TWICE.format(nodes=", ".join(update.stale_timer_nodes)))


def report(args: ConfChangeArgs, before: ConfUpdateFacts, after: ConfUpdateFacts) -> Report:
    outcome = UpdateOutcome(args, before, after)
    level, headline = outcome.headline
    if after.views.best is None:
        return Report(level, headline, data=outcome.data)
    timers = tuple(warn_stale_timers(after))
    result = Report(level, headline, findings=(*outcome.findings, *timers), next=(SHOW,), data=outcome.data)
    return replace(
        result, level=Severity.WARNING if timers and level is Severity.GOOD else level, tables=(node_table(outcome),)
    )


def failure_report(args: ConfChangeArgs, before: ConfUpdateFacts, after: ConfUpdateFacts, _number: int) -> Report:
    outcome = UpdateOutcome(args, before, after)
    level, headline = outcome.failure_headline
    if not after.text or after.views.best is None:
        return Report(level, headline, data=outcome.data)
    findings, tables = (*outcome.findings, *warn_stale_timers(after)), (node_table(outcome),)
    return Report(
        level, headline, findings=findings, tables=tables, code=(LIST_BACKUPS,), next=(SHOW,), data=outcome.data
    )


def node_table(outcome: UpdateOutcome) -> Table:
    """Tabulate each node's loaded version, timeouts and membership."""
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
    """Warn about links whose failure would not be detected before the token times out."""
    for node, running in sorted(facts.running.by_node.items()):
        for link, ms in sorted(stale_ping_timeouts(running).items()):
            yield Finding(Severity.WARNING, LATE_TIMERS.format(node=node, link=link, ping=ms), RELOAD)


def _timeout_cell(facts: ConfUpdateFacts, node: NodeName, key: str) -> str:
    running = facts.running.by_node.get(node)
    return str((running.totem or {}).get(key, "–")) if running else "–"


IMMUTABLE_KEY = Text(
    "{key} cannot be changed on a running cluster: nodes with different values cannot communicate",
    code="conf.immutable-key",
)
MEMBERSHIP_KEY = Text("{key} cannot be set directly because it controls membership or votes", code="conf.managed-key")
NEEDS_RESTART = Text("{key} has no effect until corosync restarts", code="conf.restart-required")
STALE = Text(
    "corosync.conf changed after this form was opened. To avoid overwriting that change, start again: {suggestion}",
    code="conf.edit-stale",
).suggest("corosync edit")

SET_SUMMARY = Text("Set {settings} in corosync.conf")

REPLACE_SUMMARY = Text("Replace corosync.conf with the edited file")

SUMMARY = Text("{what} (cluster {cluster})")
SWAP = Text("Apply the new corosync.conf to all nodes, with automatic rollback")
UNDO = Text("{suggestion}; the step saves a backup on its node as {backups}…").suggest("{back:words}")
UNDO_BY_HAND = Text("Revert the diff with {suggestion}; the step saves a backup on its node as {backups}…").suggest(
    "corosync edit"
)

USE_OTHER_COMMANDS = Text("Use create, join, remove, links or qdevice instead")
USE_AT_RESTART = Text("To save it for the next restart, add --at-restart")
NOT_LIVE = Text("{key} takes effect at the next restart of corosync on each node", code="conf.applies-at-restart")
RESTART = Text("Afterwards, one node at a time: {suggestion}").suggest("corosync restart")
TIMEOUTS = Text(
    "Effective timeouts: token {token} → {new_token} ms, consensus {consensus} → {new_consensus} ms",
    code="conf.timeouts-change",
)
RELOADS_TWICE = Text(
    "The config is reloaded twice, because corosync before 3.1.10-pve1 updates link timers only on the second "
    "reload: {nodes}",
    code="conf.reloaded-twice",
    traits=FindingTrait.INFORMATIONAL,
)

RELOAD = suggest("corosync reload")
LATE_TIMERS = Text(
    "{node} has outdated timers and needs {ping} ms to detect a failure of link {link}. A member would drop "
    "out before failover.",
    code="conf.link-timers-outdated",
)
SHOW = suggest("corosync show")
NODE = Text("Node")
LOADED_VERSION = Text("Loaded version")
TOKEN = verbatim("Token (ms)")
CONSENSUS = verbatim("Consensus (ms)")
QUORATE = Text("Quorum")
MEMBERS = Text("Members")
