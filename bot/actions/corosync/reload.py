"""`corosync reload`: make corosync on every node load the existing corosync.conf."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.actions.corosync.conf_change import SHOW, node_table, warn_stale_timers
from bot.cluster.changes import conf_update, guards
from bot.cluster.changes.conf_lock import HELD_MIN, LOCK
from bot.cluster.changes.conf_outcome import STATE_UNKNOWN, UpdateOutcome
from bot.cluster.changes.conf_refusals import (
    NO_CLUSTER,
)
from bot.cluster.changes.conf_reload import RELOAD_COMMAND, TIMEOUT_S, ReloadScript
from bot.cluster.changes.conf_swap import IN_FORCE
from bot.cluster.changes.conf_update import ConfUpdate
from bot.cluster.conf.files import config_version
from bot.cluster.conf.lint.engine import lint
from bot.cluster.conf.parser import parse, render, with_version_bumped
from bot.cluster.corosync.conf_test import ConfTest
from bot.cluster.corosync.loaded_conf import incompatible_settings
from bot.cluster.host.identity import CONF
from bot.cluster.operations.corosync_service import checks
from bot.cluster.operations.corosync_service.checks import INCOMPATIBLE_SETTING, difference_values
from bot.cluster.operations.corosync_service.messages import LINT, RESTORE_SETTING, RETRY
from bot.cluster.quorum.votes import as_votes, predict_reload
from bot.core.action import Finding, Json, NoArgs, PerNode, Report, Severity, Step, Votes, blocker, inconclusive_blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.preconditions import precondition

SHARED_CONF = "/etc/pve/corosync.conf"
# A stale lock from a crashed change remains until it is taken over, and must not block a reload.
_NOT_LOCKED = f"""[ -z "$(find {LOCK} -maxdepth 0 -mmin -{HELD_MIN} 2>/dev/null)" ] || {{ echo "somebody holds {LOCK}" >&2; exit 1; }}"""


@dataclass(frozen=True, kw_only=True)
class Facts(conf_update.ConfUpdateFacts):
    tried: PerNode[ConfTest]


def build_update(facts: Facts) -> ConfUpdate:
    """Model the reload as an update that leaves the file unchanged."""
    return ConfUpdate(facts, facts.text)


def summarize(_args: NoArgs, facts: Facts) -> Text:
    conf = build_update(facts).conf
    return SUMMARY.format(version=conf.version, cluster=conf.name)


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    update = build_update(facts)
    node, view = update.executor, update.ring[update.executor]
    argv = ReloadScript(update.conf.version, len(view.members), update.ha.will_disarm).argv
    files = [
        line
        for path in (CONF, SHARED_CONF)
        for line in guards.require_conf(update.conf.name, update.conf.version, path)
    ]
    lines = guards.build_guard(
        guards.require_hostname(node), *files, *guards.require_ring(view), precondition(UNLOCKED, _NOT_LOCKED)
    )
    return (Step(node, LOAD, argv, lines, timeout_s=TIMEOUT_S, marker=IN_FORCE, key_commands=(RELOAD_COMMAND,)),)


def preconditions(_args: NoArgs, facts: Facts) -> dict[str, Json]:
    return {
        **build_update(facts).preconditions(),
        "loaded": {node: loaded.version for node, loaded in facts.loaded.by_node.items()},
    }


def predict_votes(_args: NoArgs, facts: Facts) -> tuple[Votes, Votes]:
    """Predict the votes. A reload recounts them from the file, undoing any `expected` (votequorum.c)."""
    update = build_update(facts)
    return update.votes[0], as_votes(predict_reload(update.ring[update.executor], update.conf))


def attestation(_args: NoArgs, facts: Facts) -> Text | None:
    return build_update(facts).ha.attestation


def describe_undo(_args: NoArgs, _facts: Facts) -> Text:
    return UNDO


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    update = build_update(facts)
    if not update.old or not update.ring:
        return [inconclusive_blocker(NO_CLUSTER)]
    issues = [*checks.lint_findings(lint(facts.text), LINT_ERROR, is_new=_is_new_version(update, facts))]
    if update.parse_error:
        unreadable = blocker(LINT_ERROR.format(what=update.parse_error), LINT)
        return issues if any(issue.blocks for issue in issues) else [*issues, unreadable]
    return [
        *update.check_cluster(),
        *issues,
        *_check_conf_test(facts),
        *_check_loaded_conf(update, facts),
        *update.ha.findings(),
        *_notes(update, facts),
    ]


def _is_new_version(update: ConfUpdate, facts: Facts) -> bool:
    """Return whether no node has loaded this version yet."""
    return not update.parse_error and all(
        loaded.version != update.conf.version for loaded in facts.loaded.by_node.values()
    )


def _check_conf_test(facts: Facts) -> Iterator[Finding]:
    yield from (
        blocker(CONF_REJECTED.format(node=node, why=result.why), LINT)
        for node, result in facts.tried.by_node.items()
        if result.why
    )
    for node, reason in facts.tried.errors.items():
        if node in facts.quorum.by_node:
            yield blocker(NOT_KNOWN.format(node=node, why=reason), RETRY)


def _check_loaded_conf(update: ConfUpdate, facts: Facts) -> Iterator[Finding]:
    """Refuse a file that is older than the loaded one or changes settings that a reload cannot apply."""
    for node, loaded in facts.loaded.by_node.items():
        if loaded.version is None:
            continue
        if loaded.version > update.conf.version:
            yield blocker(CONF_OUTDATED.format(node=node, loaded=loaded.version, version=update.conf.version), BUMP)
        for difference in incompatible_settings(loaded, update.conf.root):
            yield blocker(INCOMPATIBLE_SETTING.format(node=node, **difference_values(difference)), RESTORE_SETTING)


def _notes(update: ConfUpdate, facts: Facts) -> Iterator[Finding]:
    version = update.conf.version
    late = [
        node for node, loaded in facts.loaded.by_node.items() if loaded.version is not None and loaded.version < version
    ]
    if late:
        yield Finding(Severity.NOTE, NODES_BEHIND.format(nodes=", ".join(sorted(late)), version=version))
    else:
        yield Finding(Severity.NOTE, NOTHING_NEW.format(version=version))
    yield Finding(Severity.NOTE, NOT_A_LINK_CHECK, LINKS)


@dataclass(frozen=True)
class _UnchangedConf:
    """A change that leaves the file's settings untouched, used to evaluate a reload."""

    what: str = "corosync-cfgtool -R"

    def candidate(self, old: str) -> str:
        return render(with_version_bumped(parse(old)))


def report(_args: NoArgs, before: Facts, after: Facts) -> Report:
    outcome = UpdateOutcome(_UnchangedConf(), before, after)
    level, headline = outcome.headline
    if before is after and level is Severity.GOOD:  # the bot restarted during the run, so the earlier facts are lost
        level, headline = Severity.WARNING, LOADED_EVERYWHERE.format(version=config_version(after.text))
    return _build_report(outcome, level, headline)


def failure_report(_args: NoArgs, before: Facts, after: Facts, _number: int) -> Report:
    """Report the version that each node runs. A reload writes no file."""
    outcome = UpdateOutcome(_UnchangedConf(), before, after)
    if not after.text or after.views.best is None:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN, data=outcome.data)
    text = STILL_BEHIND if outcome.lagging else DONE_DESPITE_ERROR
    result = _build_report(outcome, Severity.WARNING, text.format(version=config_version(after.text)))
    return replace(result, next=(LOG, *result.next))


def _build_report(outcome: UpdateOutcome, level: Severity, headline: Text) -> Report:
    if outcome.after.views.best is None:
        return Report(level, headline, data=outcome.data)
    timers: tuple[Finding, ...] = tuple(warn_stale_timers(outcome.after))
    worst = Severity.WARNING if timers and level is Severity.GOOD else level
    findings = (*outcome.findings, *timers)
    return Report(worst, headline, findings=findings, tables=(node_table(outcome),), next=(SHOW,), data=outcome.data)


LINT_ERROR = Text("Every node would load an invalid corosync.conf: {what}", code="corosync.reload-conf-invalid")
CONF_REJECTED = Text(
    "corosync on {node} rejects the current corosync.conf: {why}", code="corosync.reload-conf-rejected"
)
CONF_OUTDATED = Text(
    "{node} runs config version {loaded}, but its file is older (version {version})",
    code="corosync.reload-conf-outdated",
)
NOT_KNOWN = Text("Cannot test corosync.conf on {node}: {why}", code="corosync.reload-conf-untested")
SUMMARY = Text("Reload corosync.conf version {version} on all nodes of {cluster}")
LOAD = Text("Reload corosync.conf on all nodes and verify it on this node")
UNDO = Text("No file is changed. To revert a setting: {suggestion}").suggest("corosync set")

BUMP = Text("Restore the running config with a higher config_version: {suggestion}").suggest("corosync edit")
NODES_BEHIND = Text("Version {version} is not yet loaded on {nodes}", code="corosync.reload-pending")
NOTHING_NEW = Text(
    "Version {version} is already loaded on all nodes, so a reload only recalculates timers and votes",
    code="corosync.reload-no-change",
)
NOT_A_LINK_CHECK = Text(
    "`corosync-cfgtool -R` reloads the whole cluster; it does not show link status",
    code="corosync.reload-cluster-wide",
    traits=FindingTrait.INFORMATIONAL,
)
LINKS = Text("To check the links: {suggestion}").suggest("links status")

LOG = suggest("corosync log")
LOADED_EVERYWHERE = Text(
    "Version {version} of corosync.conf is loaded on all nodes; check the step output to confirm the reload"
)
STILL_BEHIND = Text("The step failed and some nodes have not loaded version {version}; no file was changed")
DONE_DESPITE_ERROR = Text("The step failed, but every node runs version {version}, which matches its file")

UNLOCKED = Text("corosync.conf is not locked")
