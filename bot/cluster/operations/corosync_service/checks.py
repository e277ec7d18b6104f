"""Checks and refusals shared by `corosync start`, `stop` and `restart`."""

from collections.abc import Iterable, Iterator
from typing import Any

from bot.cluster.changes.conf_lock import LOCK, STAGING_PATH
from bot.cluster.changes.conf_refusals import LOADED_VERSION_MISMATCH
from bot.cluster.changes.conf_update import DIAGNOSE, WAIT
from bot.cluster.conf.files import check_copies
from bot.cluster.conf.lint.engine import lint
from bot.cluster.conf.lint.issue import LintIssue
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.corosync.loaded_conf import (
    TotemDifference,
    incompatible_settings,
    pending_restart_settings,
    unbound_links,
)
from bot.cluster.host.leftovers import KEY
from bot.cluster.operations.corosync_service import messages
from bot.cluster.operations.corosync_service.facts import Facts
from bot.cluster.quorum.restore_offer import with_restore_offer
from bot.cluster.quorum.views import errors_by_node
from bot.core.action import Finding, ParseError, PerNode, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName
from bot.core.output.redact import redact


def check_member(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Check that the node is a cluster member."""
    if facts.ids and node not in facts.ids:
        yield blocker(NO_SUCH_NODE.format(node=node, known=", ".join(facts.ids)))


def check_host(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Check that the node is reachable and has the expected hostname."""
    if node in facts.identity.errors and (why := _find_damage(node, facts)):
        yield _refuse_files(node, why, facts)
    elif node in facts.identity.errors:
        yield blocker(UNREACHABLE.format(node=node, why=facts.identity.errors[node]), messages.FIX_CONNECTION)
    elif node not in facts.identity.by_node:
        yield blocker(NOT_CONFIGURED.format(node=node), facts.views.enrollment_fix(node))
    elif (identity := facts.identity.by_node[node]).host != node:
        yield blocker(OTHER_HOST.format(node=node, host=identity.host), messages.CHECK_CONFIG)


def _find_damage(node: NodeName, facts: Facts) -> str:
    """Return why the node's local corosync.conf cannot be parsed, or an empty string."""
    local = facts.local.by_node.get(node)
    try:
        if local and local.text:
            CorosyncConf.from_text(local.text)
    except ParseError as error:
        return redact(str(error))
    return ""


def _refuse_files(node: NodeName, why: str, facts: Facts) -> Finding:
    """Offer a restore only if it would change something: corosync also rejects a good file on a wrong network."""
    refusal = blocker(CONF_REJECTED.format(node=node, why=why), messages.LINT)
    is_bad_key = KEY in why or "Could only read" in why  # corosync 3.1, read_keyfile in totemconfig.c
    return with_restore_offer(refusal, node, facts.views) if is_bad_key or _has_odd_file(node, facts) else refusal


def _has_odd_file(node: NodeName, facts: Facts) -> bool:
    """Return whether the node's local corosync.conf is unlike the one that the members have in /etc/pve."""
    local = facts.local.by_node.get(node)
    copies = {**facts.local.by_node, **facts.shared.by_node}
    texts = {copies[member].text for member in facts.views.ring if member in copies}
    return local is not None and local.text not in texts


def check_can_start(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Check that the unit is not masked and that corosync accepts the local file."""
    unit, tried = facts.unit.by_node.get(node), facts.tried.by_node.get(node)
    if unit is not None and unit.is_masked:
        yield blocker(MASKED.format(node=node), messages.UNMASK.format(node=node))
    if tried is not None and tried.why:
        yield _refuse_files(node, tried.why, facts)
    yield from require_fact(node, facts.unit, messages.FACT_UNIT)
    yield from require_fact(node, facts.tried, messages.FACT_FILE)


def check_conf(facts: Facts) -> Iterator[Finding]:
    """Check that all nodes have the same, usable corosync.conf."""
    for finding in check_copies(facts.copies):
        refusal = blocker(COPIES_DIFFER.format(finding=finding.text), finding.fix)
        odd = [node for node in finding.subject.nodes or facts.ids if _has_odd_file(node, facts)]
        yield with_restore_offer(refusal, odd[0], facts.views) if odd else refusal
    for text in facts.copies.texts.values():
        yield from lint_findings(lint(text), LINT_ERROR)


def lint_findings(found: Iterable[LintIssue], refusal: Text, *, is_new: bool = False) -> Iterator[Finding]:
    """Convert lint errors to findings, refusing only those that stop corosync.

    Refusing more would keep a stopped node from rejoining peers that run with the same file. If `is_new` is set, no
    node has loaded the file yet and every error is refused.
    """
    for issue in (issue for issue in found if issue.level is Severity.BAD):
        if issue.prevents_start or is_new:
            yield blocker(refusal.format(what=issue.what), issue.fix)
        else:
            yield Finding(Severity.WARNING, issue.what, issue.fix)


def require_conf_facts(node: NodeName, *asked: PerNode[Any]) -> Iterator[Finding]:
    """Refuse if the node's configuration files or lock could not be read, once per distinct error."""
    for reason in errors_by_node(*asked).get(node, ()):
        yield blocker(NOT_KNOWN.format(node=node, what=messages.FACT_FILES, why=reason), messages.RETRY)


def check_no_pending_change(facts: Facts) -> Iterator[Finding]:
    for node, change in facts.change.by_node.items():
        if change.locked or change.prepared:
            yield blocker(CHANGING.format(node=node, what=LOCK if change.locked else STAGING_PATH), WAIT)


def require_fact(node: NodeName, asked: PerNode[Any], what: Text) -> Iterator[Finding]:
    """Refuse the change if a required fact could not be read from the node."""
    if node in asked.errors:
        yield blocker(NOT_KNOWN.format(node=node, what=what, why=asked.errors[node]), messages.RETRY)


def check_loaded_conf(nodes: Iterable[NodeName], facts: Facts) -> Iterator[Finding]:
    """Compare the running configuration with the file: a node that starts with other settings is isolated.

    Nodes where corosync is stopped are skipped. Unreachable nodes produce a warning.
    """
    file = facts.views.file
    if file is None:
        return
    for node in nodes:
        if node in facts.identity.errors:
            yield Finding(Severity.WARNING, LOADED_CONF_UNKNOWN.format(node=node))
        elif facts.runs(node) is not False:
            yield from require_fact(node, facts.loaded, messages.FACT_LOADED)
            yield from require_fact(node, facts.sockets, messages.FACT_LOADED)
            # The newest file may be that of a node outside the quorum.
            yield from _check_differences(node, facts.conf.by_node.get(node, file), facts)


def pending_setting_notes(nodes: Iterable[NodeName], facts: Facts) -> Iterator[Finding]:
    """List the compatible settings that take effect when corosync starts on these nodes."""
    file = facts.views.file
    differences = {
        difference for node in nodes for difference in (_pending_settings(node, file, facts) if file else ())
    }
    for difference in sorted(differences, key=lambda difference: difference.key):
        yield Finding(Severity.WARNING, TAKES_EFFECT.format(**difference_values(difference)))


def _pending_settings(node: NodeName, file: CorosyncConf, facts: Facts) -> Iterator[TotemDifference]:
    loaded = facts.loaded.by_node.get(node)
    if loaded is not None and loaded.version is not None:
        yield from pending_restart_settings(loaded, file.root)


def _check_differences(node: NodeName, file: CorosyncConf, facts: Facts) -> Iterator[Finding]:
    loaded, sockets = facts.loaded.by_node.get(node), facts.sockets.by_node.get(node)
    if loaded is not None and loaded.version is not None:
        if loaded.version != file.version:
            fix = messages.RELOAD if all(map(facts.in_ring, facts.ids)) else DIAGNOSE
            yield blocker(LOADED_VERSION_MISMATCH.format(node=node, loaded=loaded.version, version=file.version), fix)
        for difference in incompatible_settings(loaded, file.root):
            yield blocker(
                INCOMPATIBLE_SETTING.format(node=node, **difference_values(difference)), messages.RESTORE_SETTING
            )
    if sockets is not None and facts.view(node) is not None:
        for link, address, port in unbound_links(node, sockets, file):
            yield blocker(
                OTHER_SOCKET.format(node=node, link=link, address=address, port=port), messages.RESTORE_SETTING
            )


def difference_values(one: TotemDifference) -> dict[str, str | Text]:
    """Return the message placeholders for a differing setting."""
    return {
        "key": one.key,
        "runs": verbatim(one.runs) if one.runs else NONE,
        "file": verbatim(one.file) if one.file else NONE,
    }


NO_SUCH_NODE = Text(
    "This cluster has no node “{node}”. Nodes: {known}",
    code="corosync.service-unknown-node",
    traits=FindingTrait.UNKNOWN_NODE | FindingTrait.ABOUT_MEMBERSHIP,
)
UNREACHABLE = Text(
    "{node} does not respond: {why}",
    code="corosync.service-node-unreachable",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.READ_FAILED | FindingTrait.ABOUT_MEMBERSHIP,
)
NOT_CONFIGURED = Text(
    "{node} is a cluster member but is missing from the bot's config",
    code="corosync.service-node-not-configured",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
OTHER_HOST = Text(
    "The host configured as {node} is named {host}",
    code="corosync.service-hostname-mismatch",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
MASKED = Text(
    "corosync is masked on {node}: systemd will not start it",
    code="corosync.service-masked",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
CONF_REJECTED = Text(
    "corosync would not start on {node} with its current config: {why}",
    code="corosync.service-conf-rejected",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
LINT_ERROR = Text(
    "corosync would read an invalid corosync.conf at startup: {what}",
    code="corosync.service-conf-invalid",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
COPIES_DIFFER = Text(
    "The copies of corosync.conf differ, and each node starts with its own: {finding}",
    code="corosync.service-conf-mismatch",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
CHANGING = Text(
    "Another change to corosync.conf is in progress: {node} has {what}",
    code="corosync.service-conf-locked",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
INCOMPATIBLE_SETTING = Text(
    "{node} runs with totem.{key} {runs}, but its file has {file}. A node started with this file could not "
    "communicate with the others.",
    code="corosync.service-incompatible-setting",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
OTHER_SOCKET = Text(
    "corosync on {node} is not listening on {address}, port {port}, as configured for link {link}. A node "
    "started with this config could not reach it there.",
    code="corosync.service-socket-mismatch",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
NOT_KNOWN = Text(
    "Cannot check {what} on {node}: {why}",
    code="corosync.service-read-failed",
    traits=FindingTrait.READ_FAILED | FindingTrait.ABOUT_MEMBERSHIP,
)

NONE = Text("(none)")
TAKES_EFFECT = Text(
    "A pending change to totem.{key} takes effect at startup: {runs} → {file}",
    code="corosync.setting-applied-at-start",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
LOADED_CONF_UNKNOWN = Text(
    "{node} does not respond, so its running config is unknown",
    code="corosync.runtime-settings-unknown",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
