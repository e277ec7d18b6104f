"""Warnings and notes for the approvers of a join."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.changes.conf_update import OFFLINE_NODE_OUTDATED
from bot.cluster.changes.join.state import JoinState, votes_after_join
from bot.cluster.conf.lint.totem import WATCHDOG_FIX, WATCHDOG_MS
from bot.cluster.conf.model import compute_timeouts
from bot.cluster.conf.parser import Section
from bot.cluster.links.args import links_from_args
from bot.core.action import Finding, Severity
from bot.core.i18n import Text


def describe_impact(joining: JoinState) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, REPLACED.format(node=joining.new_node), BACKUP.format(node=joining.new_node))
    yield from _quorum_findings(joining)
    yield from _warn_lost_keys(joining)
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
    own = joining.facts.own_key.by_node.get(joining.new_node)
    kept = own.key.blob if own and own.key else ""
    gone = [key for key in mine.keys if theirs.lacks(key) and key.blob not in {kept, *mine.bot.split()}]
    if gone:
        names = ", ".join(key.name for key in gone)
        yield Finding(
            Severity.WARNING, KEYS_REPLACED.format(node=joining.new_node, names=names), KEEP_KEYS.format(member=member)
        )


def _warn_unchecked_members(joining: JoinState) -> Iterator[Finding]:
    """Warn of members that could not be read. Online ones still receive the new corosync.conf."""
    version = joining.conf.version if joining.conf else "?"
    for node in joining.views.ids:
        fix = None if joining.views.online(node) else OFFLINE_NODE_OUTDATED.format(other=node, version=version)
        if node not in joining.facts.nodes:
            yield Finding(Severity.WARNING, NOT_CONFIGURED.format(node=node), fix)
        elif node in joining.views.quorum.silent:
            yield Finding(Severity.WARNING, UNREACHABLE.format(node=node, why=joining.views.quorum.silent[node]), fix)


def _version_findings(joining: JoinState) -> Iterator[Finding]:
    """Point out version differences. Only a different major version blocks, in a separate check."""
    facts, new = joining.facts, joining.new_node
    for queried, level, text in (
        (facts.versions, Severity.NOTE, OTHER_MINOR),
        (facts.corosync, Severity.WARNING, OTHER_COROSYNC),
    ):
        own = queried.by_node.get(new)
        for node in joining.members:
            theirs = queried.by_node.get(node)
            if own and theirs and theirs.version != own.version:
                values = {"node": new, "version": own.version, "other": node, "theirs": theirs.version}
                yield Finding(level, text.format(**values))


def _warn_ignored_priorities(joining: JoinState) -> Iterator[Finding]:
    """Warn that `pvecm add` ignores priorities, which belong to the link and not to the node (Corosync.pm)."""
    own = joining.conf.priorities if joining.conf else {}
    for number, link in links_from_args(joining.args).items():
        if link.priority is not None and number in own and link.priority != own[number]:
            fix = SET_PRIORITY.format(link=number, priority=link.priority)
            yield Finding(Severity.WARNING, PRIORITY.format(link=number, priority=own[number]), fix)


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
    code="join.config-replaced",
    en="All of /etc/pve on {node} gives way to the cluster's: storage.cfg, users, tokens, jobs, firewall, ACME, certificates",
    fr="Tout /etc/pve sur {node} cède la place à celui du cluster : storage.cfg, utilisateurs, jetons, tâches, pare-feu, ACME, "
    "certificats",
)
BACKUP = Text(
    en="pvecm copies its database to /var/lib/pve-cluster/backup/config-….sql.gz on {node} first; nothing reads it back by itself",
    fr="pvecm copie d'abord sa base dans /var/lib/pve-cluster/backup/config-….sql.gz sur {node} ; rien ne la relit de soi-même",
)
QUORUM_GAP = Text(
    code="join.temporary-quorum-loss",
    en="From the moment that the cluster lists {node} until it is up there is no quorum: {present} of {needed} votes needed. If the "
    "join breaks there, that lasts",
    fr="Du moment où le cluster liste {node} jusqu'à son arrivée, il n'y a pas de quorum : {present} voix sur {needed} nécessaires. "
    "Si la jonction casse là, cela dure",
)
QUORUM_GAP_FIX = Text(
    en="About 6 s when all goes well; with HA armed, more than 60 s reset the nodes. What to do then is told if it happens",
    fr="Environ 6 s si tout va bien ; avec la HA armée, plus de 60 s réinitialisent les nœuds. Que faire est dit si cela arrive",
)
EVEN = Text(
    code="join.even-votes",
    en="{expected} votes afterwards, an even number: {needed} needed, {survives} more may fail. One more, or a QDevice, would help",
    fr="{expected} voix ensuite, nombre pair : il en faut {needed}, {survives} de plus {survives:peut|peuvent} tomber. Une de plus, ou un QDevice, "
    "aiderait",
)
ODD = Text(
    code="join.odd-votes",
    en="{expected} votes afterwards: {needed} needed, {survives} more may fail",
    fr="{expected} voix ensuite : il en faut {needed}, {survives} de plus {survives:peut|peuvent} tomber",
)
KEYS_REPLACED = Text(
    code="join.ssh-keys-replaced",
    en="The list of keys on {node} gives way to the cluster's; these could not log in any more: {names}",
    fr="La liste de clés de {node} cède la place à celle du cluster ; celles-ci ne pourraient plus se connecter : {names}",
)
KEEP_KEYS = Text(
    en="Who is to keep them adds them to /root/.ssh/authorized_keys on {member} first",
    fr="Pour les garder, ajoutez-les d'abord à /root/.ssh/authorized_keys sur {member}",
)
NOT_CONFIGURED = Text(
    code="join.peer-not-configured",
    en="The cluster lists {node}, of which the bot was not told: nothing was seen of it",
    fr="Le cluster liste {node}, que le bot ne connaît pas : rien n'a été vu de lui",
)
UNREACHABLE = Text(code="join.peer-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}")
OTHER_MINOR = Text(
    code="join.minor-version-mismatch",
    en="{node} runs Proxmox VE {version}, {other} {theirs}",
    fr="{node} est en Proxmox VE {version}, {other} en {theirs}",
)
OTHER_COROSYNC = Text(
    code="join.corosync-version-mismatch",
    en="{node} runs corosync {version}, {other} {theirs}",
    fr="{node} a corosync {version}, {other} a {theirs}",
)
PRIORITY = Text(
    code="join.priority-ignored",
    en="Link {link} keeps the priority {priority} that it has in the cluster: pvecm takes another one only for a new cluster",
    fr="Le lien {link} garde la priorité {priority} qu'il a dans le cluster : pvecm n'en prend une autre que pour un nouveau cluster",
)
SET_PRIORITY = Text(
    en="To change it for all nodes, afterwards: /pve-cluster links priority {link}={priority}",
    fr="Pour la changer sur tous les nœuds, ensuite : /pve-cluster links priority {link}={priority}",
)
TOKEN_TIMEOUT_HIGH = Text(
    code="join.token-timeout-high",
    en="With {node} it takes up to {seconds} s until a failure is noticed, and HA's watchdog resets nodes after 60",
    fr="Avec {node}, il faut jusqu'à {seconds} s pour constater une panne, et le watchdog HA redémarre les nœuds après 60",
)
