"""What the approvers of a `join` must know: what is replaced, what it does to the quorum, what could not be seen."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level
from bot.cluster.corosync_conf import timeouts
from bot.cluster.corosync_document import Section
from bot.cluster.corosync_lint_totem import WATCHDOG_FIX, WATCHDOG_MS
from bot.cluster.joining.joining import Joining
from bot.cluster.joining.votes import after
from bot.cluster.link_address import links_of
from bot.cluster.old_conf import ALSO_OFF
from bot.text import Text


def consequences(joining: Joining) -> Iterator[Finding]:
    yield Finding(Level.WARNING, REPLACED.fill(node=joining.new), BACKUP.fill(node=joining.new))
    yield from _quorum(joining)
    yield from _keys(joining)
    yield from _members(joining)
    yield from _versions(joining)
    yield from _priorities(joining)
    yield from _token(joining)


def _quorum(joining: Joining) -> Iterator[Finding]:
    """From the moment that it is listed until it is there, its votes are expected and not present."""
    then = after(joining)
    if then is None or not then.quorate:
        return
    present = then.present - joining.votes
    if present < then.needed:
        values = {"node": joining.new, "present": present, "needed": then.needed}
        yield Finding(Level.WARNING, WINDOW.fill(**values), WINDOW_FIX)
    text = EVEN if then.expected % 2 == 0 else ODD
    yield Finding(Level.NOTE, text.fill(expected=then.expected, needed=then.needed, survives=then.survives))


def _keys(joining: Joining) -> Iterator[Finding]:
    """Root's own key is put into the cluster's list by the join itself, the bot's is checked by itself."""
    logins, member = joining.facts.logins, joining.member
    mine, theirs = logins.by_node.get(joining.new), logins.by_node.get(member) if member else None
    if mine is None or theirs is None:
        return
    own = joining.facts.own_key.by_node.get(joining.new)
    kept = own.key.blob if own and own.key else ""
    gone = [key for key in mine.keys if theirs.lacks(key) and key.blob not in {kept, *mine.bot.split()}]
    if gone:
        names = ", ".join(key.name for key in gone)
        yield Finding(Level.WARNING, KEYS_GO.fill(node=joining.new, names=names), KEEP_KEYS.fill(member=member))


def _members(joining: Joining) -> Iterator[Finding]:
    """Who is in the ring gets the new corosync.conf also where the bot hears nothing of it."""
    version = joining.conf.version if joining.conf else "?"
    for node in joining.views.ids:
        fix = None if joining.views.online(node) else ALSO_OFF.fill(other=node, version=version)
        if node not in joining.facts.nodes:
            yield Finding(Level.WARNING, NOT_CONFIGURED.fill(node=node), fix)
        elif node in joining.views.quorum.silent:
            yield Finding(Level.WARNING, SILENT.fill(node=node, why=joining.views.quorum.silent[node]), fix)


def _versions(joining: Joining) -> Iterator[Finding]:
    """The same major version is a condition of its own; what else differs mends itself with the next upgrade."""
    facts, new = joining.facts, joining.new
    for asked, level, text in (
        (facts.versions, Level.NOTE, OTHER_POINT),
        (facts.corosync, Level.WARNING, OTHER_COROSYNC),
    ):
        own = asked.by_node.get(new)
        for node in joining.members:
            theirs = asked.by_node.get(node)
            if own and theirs and theirs.version != own.version:
                values = {"node": new, "version": own.version, "other": node, "theirs": theirs.version}
                yield Finding(level, text.fill(**values))


def _priorities(joining: Joining) -> Iterator[Finding]:
    """A priority is the link's and not the node's: `pvecm add` takes one and leaves it out (Corosync.pm)."""
    own = joining.conf.priorities if joining.conf else {}
    for number, link in links_of(joining.args).items():
        if link.priority is not None and number in own and link.priority != own[number]:
            fix = SET_PRIORITY.fill(link=number, priority=link.priority)
            yield Finding(Level.WARNING, PRIORITY.fill(link=number, priority=own[number]), fix)


def _token(joining: Joining) -> Iterator[Finding]:
    """Nothing limits the number of nodes but this: from the third on, each makes the token longer."""
    if joining.conf is None:
        return
    entries = (*joining.conf.root.entries, Section("nodelist", (Section("node"),)))
    after = timeouts(replace(joining.conf.root, entries=entries))
    notices_ms = after.effective_token_ms + after.consensus_ms
    if notices_ms > WATCHDOG_MS // 2:
        yield Finding(Level.WARNING, LATE.fill(node=joining.new, seconds=notices_ms // 1000), WATCHDOG_FIX)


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
WINDOW = Text(
    code="join.temporary-quorum-loss",
    en="From the moment that the cluster lists {node} until it is up there is no quorum: {present} of {needed} votes needed. If the "
    "join breaks there, that lasts",
    fr="Du moment où le cluster liste {node} jusqu'à son arrivée, il n'y a pas de quorum : {present} voix sur {needed} nécessaires. "
    "Si la jonction casse là, cela dure",
)
WINDOW_FIX = Text(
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
KEYS_GO = Text(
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
SILENT = Text(code="join.peer-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}")
OTHER_POINT = Text(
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
LATE = Text(
    code="join.token-timeout-high",
    en="With {node} it takes up to {seconds} s until a failure is noticed, and HA's watchdog resets nodes after 60",
    fr="Avec {node}, il faut jusqu'à {seconds} s pour constater une panne, et le watchdog HA redémarre les nœuds après 60",
)
