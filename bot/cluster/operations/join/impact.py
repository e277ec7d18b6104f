"""Warnings and notes for the approvers of a join."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.certs import faults
from bot.cluster.certs.facts import CUSTOM
from bot.cluster.changes.conf_update import OFFLINE_NODE_OUTDATED
from bot.cluster.conf.lint.totem import WATCHDOG_FIX, WATCHDOG_MS
from bot.cluster.conf.model import compute_timeouts
from bot.cluster.conf.parser import Section
from bot.cluster.links.args import links_from_args
from bot.cluster.operations.join.state import JoinState, votes_after_join
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def describe_impact(joining: JoinState) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, REPLACED.format(node=joining.new_node), BACKUP)
    if joining.use_ssh and not joining.args.use_ssh:
        yield Finding(Severity.NOTE, NO_PASSWORD)
    yield from _quorum_findings(joining)
    yield from _warn_lost_keys(joining)
    yield from _warn_lost_certificate(joining)
    yield from _warn_unchecked_members(joining)
    yield from _version_findings(joining)
    yield from _warn_ignored_priorities(joining)
    yield from _warn_token_timeout(joining)


def _quorum_findings(joining: JoinState) -> Iterator[Finding]:
    """Describe the effect on quorum. From being listed until it is up, the node's votes are missing."""
    predicted = votes_after_join(joining)
    if predicted is None or not predicted.quorate:
        return
    present = predicted.present - joining.votes
    if present < predicted.needed:
        values = {"node": joining.new_node, "present": present, "needed": predicted.needed}
        yield Finding(Severity.WARNING, QUORUM_GAP.format(**values), QUORUM_GAP_FIX)
    text = EVEN if predicted.expected % 2 == 0 else ODD
    yield Finding(
        Severity.NOTE, text.format(expected=predicted.expected, needed=predicted.needed, survives=predicted.survives)
    )


def _warn_lost_keys(joining: JoinState) -> Iterator[Finding]:
    """Warn of keys that lose access. The join keeps root's key, and the bot's is checked separately."""
    logins, member = joining.facts.logins, joining.member
    mine, theirs = logins.by_node.get(joining.new_node), logins.by_node.get(member) if member else None
    if mine is None or theirs is None:
        return
    root_key = joining.facts.own_key.by_node.get(joining.new_node)
    kept = root_key.key.blob if root_key and root_key.key else ""
    gone = [key for key in mine.keys if theirs.lacks(key) and key.blob not in {kept, *mine.bot.split()}]
    if gone:
        names = ", ".join(key.name for key in gone)
        yield Finding(
            Severity.WARNING, KEYS_REPLACED.format(node=joining.new_node, names=names), KEEP_KEYS.format(member=member)
        )


def _warn_lost_certificate(joining: JoinState) -> Iterator[Finding]:
    certificates = joining.facts.certificates.by_node.get(joining.new_node)
    if certificates is None:
        return
    for custom in filter(None, (certificates.by_file.get(CUSTOM), faults.external_certificate(certificates))):
        values = {"node": joining.new_node, "file": custom.file, "issuer": custom.issuer}
        yield Finding(Severity.WARNING, _CERTIFICATE_LOST.format(**values), _KEEP_CERTIFICATE)


def _warn_unchecked_members(joining: JoinState) -> Iterator[Finding]:
    """Warn of members that could not be read. Online ones still receive the new corosync.conf."""
    version = joining.conf.version if joining.conf else "?"
    for node in joining.views.ids:
        fix = None if joining.views.online(node) else OFFLINE_NODE_OUTDATED.format(other=node, version=version)
        if node not in joining.facts.nodes:
            yield Finding(Severity.WARNING, NOT_CONFIGURED.format(node=node), fix or joining.views.enrollment_fix(node))
        elif node in joining.views.quorum.errors:
            yield Finding(Severity.WARNING, UNREACHABLE.format(node=node, why=joining.views.quorum.errors[node]), fix)


def _version_findings(joining: JoinState) -> Iterator[Finding]:
    """Point out version differences. Only a different major version blocks, in a separate check."""
    facts, new = joining.facts, joining.new_node
    for queried, level, text in (
        (facts.versions, Severity.NOTE, OTHER_MINOR),
        (facts.corosync, Severity.WARNING, OTHER_COROSYNC),
    ):
        ours = queried.by_node.get(new)
        for node in joining.members:
            theirs = queried.by_node.get(node)
            if ours and theirs and theirs.version != ours.version:
                values = {"node": new, "version": ours.version, "other": node, "theirs": theirs.version}
                yield Finding(level, text.format(**values))


def _warn_ignored_priorities(joining: JoinState) -> Iterator[Finding]:
    """Warn that `pvecm add` ignores priorities, which belong to the link and not to the node (Corosync.pm)."""
    priorities = joining.conf.priorities if joining.conf else {}
    for number, link in links_from_args(joining.args).items():
        if link.priority is not None and number in priorities and link.priority != priorities[number]:
            fix = SET_PRIORITY.format(link=number, priority=link.priority)
            yield Finding(Severity.WARNING, PRIORITY.format(link=number, priority=priorities[number]), fix)


def _warn_token_timeout(joining: JoinState) -> Iterator[Finding]:
    """Warn if failure detection gets too slow for HA. Each node from the third on extends the token timeout."""
    if joining.conf is None:
        return
    entries = (*joining.conf.root.entries, Section("nodelist", (Section("node"),)))
    after = compute_timeouts(replace(joining.conf.root, entries=entries))
    notices_ms = after.effective_token_ms + after.consensus_ms
    if notices_ms > WATCHDOG_MS // 2:
        yield Finding(
            Severity.WARNING, TOKEN_TIMEOUT_HIGH.format(node=joining.new_node, seconds=notices_ms // 1000), WATCHDOG_FIX
        )


REPLACED = Text(
    "All of /etc/pve on {node} is replaced: storage.cfg, users, tokens, jobs, firewall, ACME, certificates",
    code="join.config-replaced",
    traits=FindingTrait.LOSES_DATA | FindingTrait.OPTIONAL_ADVICE,
)
BACKUP = Text("pvecm saves /var/lib/pve-cluster/backup/config-….sql.gz first; restoring is manual")
NO_PASSWORD = Text("Joining over SSH with temporary trust, since no root_password is configured", code="join.over-ssh")
QUORUM_GAP = Text(
    "Quorum is lost while {node} joins ({present} of {needed} votes needed), and stays lost if the join fails",
    code="join.temporary-quorum-loss",
    traits=FindingTrait.DOWNTIME | FindingTrait.QUORUM_GAP,
)
QUORUM_GAP_FIX = Text("Normally about 6 s. With HA armed, nodes are fenced after 60 s")
EVEN = Text(
    "{expected} votes afterwards, an even number: {needed} needed, tolerates {survives} "
    "{survives:failure|failures}. Consider another node or a QDevice.",
    code="join.even-votes",
)
ODD = Text(
    "{expected} votes afterwards, {needed} needed: tolerates {survives} {survives:failure|failures}",
    code="join.odd-votes",
)
KEYS_REPLACED = Text("These SSH keys will lose access to {node}: {names}", code="join.ssh-keys-replaced")
KEEP_KEYS = Text("To keep them, add them to /root/.ssh/authorized_keys on {member} first")
NOT_CONFIGURED = Text("Member {node} is not in config.toml and was not checked", code="join.peer-not-configured")
UNREACHABLE = Text("{node} does not respond: {why}", code="join.peer-unreachable", traits=FindingTrait.NODE_ABSENT)
OTHER_MINOR = Text(
    "{node} runs Proxmox VE {version}, but {other} runs {theirs}",
    code="join.minor-version-mismatch",
    traits=FindingTrait.CAUTION,
)
OTHER_COROSYNC = Text(
    "{node} runs corosync {version}, but {other} runs {theirs}", code="join.corosync-version-mismatch"
)
PRIORITY = Text(
    "Link {link} keeps priority {priority}: pvecm ignores priorities when joining", code="join.priority-ignored"
)
SET_PRIORITY = Text("To change it for all nodes, afterwards: {suggestion}").suggest("links priority {link}={priority}")
TOKEN_TIMEOUT_HIGH = Text(
    "With {node}, failure detection takes up to {seconds} s; the HA watchdog fences nodes after 60 s",
    code="join.token-timeout-high",
    traits=FindingTrait.OPTIONAL_ADVICE,
)
_CERTIFICATE_LOST = Text(
    "The join discards the custom certificate of {node} ({file}, issuer {issuer})", code="join.custom-certificate-lost"
)
_KEEP_CERTIFICATE = Text("Copy it and its key out of /etc/pve/local first, and upload them again after the join")
