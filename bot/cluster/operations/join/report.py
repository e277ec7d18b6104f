"""Verification of a join, and recovery advice for each way in which it can stop halfway."""

from collections.abc import Iterator
from enum import StrEnum

from bot.cluster.certs.facts import NODE
from bot.cluster.host.leftovers import SHARED_CONF
from bot.cluster.links import state
from bot.cluster.operations.join import lockout
from bot.cluster.operations.join.facts import Args, Facts
from bot.cluster.operations.join.state import JoinState
from bot.cluster.operations.join.trust import key_comment
from bot.cluster.quorum.quorumtool import QuorumView
from bot.core.action import CodeBlock, Finding, Json, PerNode, Report, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.introspect import format_line

# The last steps of a join (pve-cluster 9.1.6, Setup.pm, finish_join). Without the reload, proxied API calls return 596.
_FINISH_JOIN = "pvecm updatecerts -f && systemctl reload-or-restart pvedaemon pveproxy"
# Back up outside /etc/pve, which the join replaces.
BACKUP_PATHS = {SHARED_CONF: "/root/corosync.conf.old"}


class JoinProgress(StrEnum):
    """How far a join got, judging by the current state of both sides."""

    NOTHING = "nothing changed"
    KEY = "only a key or file is left"
    LISTED = "listed, not begun"
    WAITING = "listed, waits for quorum"
    STRANGER = "begun, not listed"
    ELSEWHERE = "in another cluster"
    BARE = "joined, without certificate"
    JOINED = "joined"
    UNSEEN = "not seen"


def failure_report(args: Args, _before: Facts, after: Facts, number: int) -> Report:
    return describe_failure(JoinState(args, after), number, suggest(format_line("join", args)))


def describe_failure(now: JoinState, number: int, anew: Text) -> Report:
    """Describe the state of both sides and how to recover.

    Args:
        now: The state after the failure.
        number: The index of the failed step within this join.
        anew: The command that retries.
    """
    state = detect_progress(now)
    level = (
        Severity.WARNING if state in {JoinProgress.NOTHING, JoinProgress.JOINED, JoinProgress.BARE} else Severity.BAD
    )
    identity = now.facts.identity.by_node.get(now.new_node)
    values = {"node": now.new_node, "cluster": now.views.name, "other": identity.cluster if identity else ""}
    return Report(
        Severity.UNKNOWN if state is JoinProgress.UNSEEN else level,
        HEADLINES[state].format(**values),
        findings=(*_quorum_findings(now), *_advice(now, state), *_leftover_trust(now, number)),
        code=tuple(_manual_commands(now, state)),
        next=_recovery_commands(now, state, anew),
        data=_data(now, state, number),
    )


def detect_progress(now: JoinState) -> JoinProgress:
    facts, new = now.facts, now.new_node
    is_listed = new in now.views.ids
    if new not in facts.identity.by_node or not now.views.ids:
        return JoinProgress.UNSEEN
    if facts.identity.by_node[new].conf is None:
        if is_listed:
            return JoinProgress.LISTED
        files = facts.leftovers.by_node.get(new)
        return JoinProgress.UNSEEN if files is None else JoinProgress.KEY if files.files else JoinProgress.NOTHING
    if facts.identity.by_node[new].cluster != now.views.name:
        return JoinProgress.ELSEWHERE
    return _listed_node_progress(now) if is_listed else JoinProgress.STRANGER


def _listed_node_progress(now: JoinState) -> JoinProgress:
    """Classify a node that the cluster lists and that has the cluster's corosync.conf."""
    view = _new_node_view(now)
    if view is None or not view.quorate:
        return JoinProgress.WAITING
    certificates = now.facts.certificates.by_node.get(now.new_node)
    return JoinProgress.JOINED if certificates and NODE in certificates.by_file else JoinProgress.BARE


def _new_node_view(now: JoinState) -> QuorumView | None:
    quorum = now.facts.quorum.by_node.get(now.new_node)
    return quorum.view if quorum else None


def _quorum_findings(now: JoinState) -> Iterator[Finding]:
    """Report the votes as seen by the cluster and by the new node."""
    rest, new_view = now.views.best, _new_node_view(now)
    for who, view in ((now.views.name, rest), (now.new_node, new_view)):
        if view is not None:
            text = QUORATE if view.quorate else INQUORATE
            level = Severity.NOTE if view.quorate else Severity.BAD
            values = {"who": who, "count": len(view.members), "present": view.total, "expected": view.expected}
            yield Finding(level, text.format(**values, needed=view.needed))


def _advice(now: JoinState, state: JoinProgress) -> Iterator[Finding]:
    new, rest = now.new_node, now.views.best
    if state is JoinProgress.WAITING:
        ports = ", ".join(f"UDP {5405 + link}" for link in now.links)
        networks = ", ".join(str(link.network) for link in now.links.values() if link.network)
        yield Finding(
            Severity.WARNING,
            BLOCKED.format(node=new, ports=ports),
            CHECK_NETWORK.format(networks=networks or "?", command=_FINISH_JOIN),
        )
    if state in {JoinProgress.WAITING, JoinProgress.STRANGER}:
        yield Finding(Severity.WARNING, INCOMPLETE.format(node=new), RESET.format(node=new))
    error = now.facts.logins.errors.get(new)
    is_gone = error is not None and error.code in _NO_CONNECTION  # a missing key fails only the login
    if state is JoinProgress.UNSEEN and not is_gone:
        yield Finding(Severity.WARNING, LOGINS_FAIL.format(node=new), ON_CONSOLE.format(node=new))
    yield from _warn_locked_out(now, state)
    if (
        state in {JoinProgress.LISTED, JoinProgress.WAITING, JoinProgress.UNSEEN}
        and new in now.views.ids
        and rest
        and not rest.quorate
    ):
        fix = RESET_THEN_EXPECTED if state is JoinProgress.WAITING else EXPECTED
        yield Finding(Severity.BAD, QUORUM_LOST.format(node=new), fix.format(node=new, n=rest.total))
    if state in {JoinProgress.LISTED, JoinProgress.WAITING}:
        yield Finding(Severity.NOTE, LOCK)


def _warn_locked_out(now: JoinState, state: JoinProgress) -> Iterator[Finding]:
    new, logins = now.new_node, now.facts.logins
    is_refused = new in logins.errors and logins.errors[new].code == "ssh.login-refused"
    has_no_keys = new in logins.by_node and not logins.by_node[new].keys
    is_stuck = state in {JoinProgress.WAITING, JoinProgress.STRANGER, JoinProgress.UNSEEN}
    if is_stuck and (is_refused or has_no_keys) and (fix := lockout.restore_login(new, logins)):
        yield Finding(Severity.WARNING, LOCKED_OUT.format(node=new), fix)


def _leftover_trust(now: JoinState, number: int) -> Iterator[Finding]:
    """Report temporary SSH trust that was not revoked."""
    if not now.use_ssh:
        return
    member = now.member or now.args.member
    if _has_temporary_login(now, number):
        values = {"node": now.new_node, "member": member, "tag": key_comment(now.new_node)}
        yield Finding(Severity.NOTE, TRUST_LEFT.format(**values), REVOKE_MANUALLY.format(**values))
    yield Finding(Severity.NOTE, HOST_KEYS_LEFT.format(node=now.new_node, member=member, tag=key_comment(now.new_node)))


def _has_temporary_login(now: JoinState, number: int) -> bool:
    """Check the member's authorized_keys or, if that is unreadable, infer the answer from the failed step."""
    logins = now.facts.logins.by_node.get(now.member) if now.member else None
    return any(key.comment == key_comment(now.new_node) for key in logins.keys) if logins else number in {1, 2, 3}


def _manual_commands(now: JoinState, state: JoinProgress) -> Iterator[CodeBlock]:
    """Offer commands for repairs that no action performs."""
    if state is JoinProgress.BARE:
        yield CodeBlock(RUN_ON.format(node=now.new_node), _FINISH_JOIN)
    if state is JoinProgress.KEY:
        files = now.facts.leftovers.by_node[now.new_node].files
        yield CodeBlock(
            RUN_ON.format(node=now.new_node),
            "\n".join(f"mv {each} {BACKUP_PATHS.get(each, f'{each}.old')}" for each in files),
        )
    if state is JoinProgress.UNSEEN:
        yield CodeBlock(
            RUN_ON.format(node=now.new_node), "systemctl status corosync pve-cluster; corosync-quorumtool -s"
        )


def _recovery_commands(now: JoinState, state: JoinProgress, retry: Text) -> tuple[Text, ...]:
    """Return the recovery commands in order. A listed node must be powered off and removed before a retry."""
    new, rest = now.new_node, now.views.best
    restore = (_slash_command(f"expected {rest.total}"),) if rest and not rest.quorate and rest.total else ()
    removal = (*restore, POWER_OFF.format(node=new), _slash_command(f"remove {new}"), POWER_ON.format(node=new), retry)
    return {
        JoinProgress.NOTHING: (retry,),
        JoinProgress.KEY: (retry,),
        JoinProgress.LISTED: removal,
        JoinProgress.WAITING: (_slash_command(f"corosync log {new}"), _slash_command(f"reset {new}"), *removal),
        JoinProgress.STRANGER: (_slash_command(f"reset {new}"), retry),
        JoinProgress.ELSEWHERE: (_slash_command("status"),),
        JoinProgress.BARE: (_slash_command("status"),),
        JoinProgress.JOINED: (_slash_command("status"),),
        JoinProgress.UNSEEN: (_slash_command("status"), *restore),
    }[state]


def _slash_command(words: str) -> Text:
    return suggest(words)


def _data(now: JoinState, state: JoinProgress, number: int) -> dict[str, Json]:
    return {"state": state.value, "step": number + 1, "listed": now.new_node in now.views.ids, "node": now.new_node}


def report(args: Args, _before: Facts, after: Facts) -> Report:
    now = JoinState(args, after)
    if not now.views.by_node:
        return Report(Severity.UNKNOWN, NO_NODE_ANSWERED.format(node=now.new_node), data={"joined": None})
    missing = tuple(verify_join(now))
    level = _level(missing)
    text = JOINED if level is Severity.GOOD else JOINED_WITH_WARNINGS if level is Severity.WARNING else NOT_JOINED
    best = now.views.best
    votes = {"present": best.total, "expected": best.expected} if best else {"present": 0, "expected": 0}
    return Report(
        level,
        text.format(node=now.new_node, cluster=now.views.name, **votes),
        findings=missing,
        next=(suggest("status"), suggest("links status")),
        data={"joined": level is not Severity.BAD, "missing": [finding.text.render("en") for finding in missing]},
    )


def _level(missing: tuple[Finding, ...]) -> Severity:
    """Rate the join. It has failed if any node, including the new one, does not see the new member."""
    if any(finding.level is Severity.BAD for finding in missing):
        return Severity.BAD
    return Severity.WARNING if missing else Severity.GOOD


def verify_join(now: JoinState) -> Iterator[Finding]:
    """Yield the problems with the new node's membership, links, login and certificate."""
    yield from _verify_membership(now)
    yield from _verify_links(now)
    yield from _verify_usable(now)
    yield from _warn_unreachable_members(now)


def _warn_unreachable_members(now: JoinState) -> Iterator[Finding]:
    """Warn of unreachable members. One that missed the new corosync.conf stays isolated (observed)."""
    for node in now.members:
        if node in now.views.quorum.errors:
            reason = now.views.quorum.errors[node]
            fix = COPY_CONF.format(node=node, other=now.member or now.new_node)
            yield Finding(Severity.WARNING, MAY_BE_BEHIND.format(node=node, why=reason, new=now.new_node), fix)


def _verify_membership(now: JoinState) -> Iterator[Finding]:
    id_ = now.views.ids.get(now.new_node)
    if id_ is None:
        yield Finding(Severity.BAD, NOT_LISTED.format(node=now.new_node, cluster=now.views.name))
        return
    for node, quorum in now.facts.quorum.by_node.items():
        view = quorum.view if node in now.views.ids else None
        if view and (id_ not in view.member_ids or not view.quorate):
            yield Finding(Severity.BAD, NOT_IN_MEMBERSHIP.format(node=node, new=now.new_node))
    new_quorum = now.facts.quorum.by_node.get(now.new_node)
    if new_quorum is None or new_quorum.view is None:
        yield Finding(Severity.BAD, NOT_RUNNING.format(node=now.new_node))


def _verify_links(now: JoinState) -> Iterator[Finding]:
    """Report the new node's links that are known to be down."""
    if now.conf is None or now.new_node not in now.conf.nodes:
        return
    ends = state.LinkFacts(now.facts.conf, now.facts.stats, PerNode({}, {}))
    down_pairs = [
        pair
        for pair in state.link_pairs(ends, now.conf)
        if now.new_node in {pair.a, pair.b} and pair.connected is False
    ]
    for link in sorted({pair.link for pair in down_pairs}):
        others = sorted(
            {name for pair in down_pairs if pair.link == link for name in (pair.a, pair.b)} - {now.new_node}
        )
        yield Finding(Severity.WARNING, LINK_DOWN.format(link=link, node=now.new_node, others=", ".join(others)))


def _verify_usable(now: JoinState) -> Iterator[Finding]:
    facts, new = now.facts, now.new_node
    members, logins, certificates = (
        facts.members.by_node.get(new),
        facts.logins.by_node.get(new),
        facts.certificates.by_node.get(new),
    )
    if members is None or not members.quorate:
        yield Finding(Severity.WARNING, READ_ONLY.format(node=new))
    if logins is None or not logins.has_bot:
        yield Finding(Severity.WARNING, NO_LOGIN.format(node=new))
    if certificates is None or NODE not in certificates.by_file:
        yield Finding(
            Severity.WARNING, NO_CERTIFICATE.format(node=new), UPDATECERTS.format(node=new, command=_FINISH_JOIN)
        )


HEADLINES = {
    JoinProgress.NOTHING: Text(
        "{node} did not join {cluster}, and nothing changed on either side. See the step's output"
    ),
    JoinProgress.KEY: Text("{node} did not join {cluster} and has leftover cluster files"),
    JoinProgress.LISTED: Text("{cluster} lists {node} and expects its vote, but {node} has not started joining"),
    JoinProgress.WAITING: Text("{cluster} lists {node}, but {node} cannot reach the cluster and is waiting for quorum"),
    JoinProgress.STRANGER: Text("{node} has the config of a cluster that does not list it"),
    JoinProgress.ELSEWHERE: Text(
        "{node} is in cluster {other}, not {cluster}. This join did not cause that, so there is nothing to undo"
    ),
    JoinProgress.BARE: Text("{node} is a member of {cluster}, but the join failed before its certificate was issued"),
    JoinProgress.JOINED: Text(
        "{node} is a member of {cluster} and has its certificate; the failure came after the join"
    ),
    JoinProgress.UNSEEN: Text("The join state of {node} is unknown: the node or the cluster does not respond"),
}
QUORATE = Text(
    "{who} is quorate: {present} of {expected} votes, {count} {count:member|members}", code="join.side-quorate"
)
INQUORATE = Text(
    "{who} has no quorum: {present} of {expected} votes, {needed} needed, {count} {count:member|members}",
    code="join.side-inquorate",
)
BLOCKED = Text(
    "Likely cause: {ports} is blocked between {node} and the members, in one or both directions",
    code="join.check-firewall",
)
CHECK_NETWORK = Text(
    "Check firewalls and cabling on {networks}. Once fixed, corosync reconnects within seconds; then, on the "
    "new node: {command}"
)
QUORUM_LOST = Text(
    "The cluster lost quorum because it expects the vote of {node}: /etc/pve is read-only everywhere",
    code="join.quorum-lost",
)
EXPECTED = Text("Restore quorum with {suggestion}, then remove the node").suggest("expected {n}")
RESET_THEN_EXPECTED = Text("Open the ports. Or reset {node} first, then restore quorum with `expected {n}`")
LOCK = Text(
    "The next change may fail with “got lock request timeout”: a failed join's lock expires after 120 s",
    code="join.lock-held",
)
POWER_OFF = Text("Power off {node}: a running node cannot be removed")
POWER_ON = Text("Power {node} on again")
INCOMPLETE = Text("{node} has the cluster's config but is not a working member", code="join.incomplete")
RESET = Text("Make it standalone before joining again: {suggestion}").suggest("reset {node}")
_NO_CONNECTION = frozenset({"ssh.connection-refused", "ssh.connect-timeout", "ssh.no-route", "ssh.connect-failed"})
LOGINS_FAIL = Text(
    "SSH logins to {node} fail during a join until it is quorate, because authorized_keys is in /etc/pve",
    code="join.login-unavailable",
)
LOCKED_OUT = Text(
    "Root has no authorized SSH keys on {node} until it is quorate or reset. The bot can reach it only over an open "
    "connection, which ends after 10 idle minutes or a restart",
    code="join.locked-out",
)
ON_CONSOLE = Text("Wait a minute before retrying, because sshd penalizes failed logins. Or use the console of {node}")
TRUST_LEFT = Text(
    "root on {node} may still log in to {member} with the temporary key “{tag}”, which expires within an hour",
    code="join.leftover-authorized-key",
)
REVOKE_MANUALLY = Text(
    "To revoke it now, delete the line ending in “{tag}” from /root/.ssh/authorized_keys on {member}"
)
HOST_KEYS_LEFT = Text(
    "/root/.ssh/known_hosts on {node} may still have harmless entries for {member}, ending in “{tag}”",
    code="join.leftover-known-hosts",
)
RUN_ON = Text("Run on {node}")

NO_NODE_ANSWERED = Text("Cannot verify that {node} joined: no member reported its state")
JOINED = Text(
    "{node} is a member of {cluster}: {present} of {expected} votes, connected to all reachable nodes on every link"
)
JOINED_WITH_WARNINGS = Text("{node} is a member of {cluster} ({present} of {expected} votes), with warnings")
NOT_JOINED = Text("Not all reachable nodes see {node} as a member of {cluster}")
NOT_LISTED = Text("{cluster} does not list {node}", code="join.result-not-listed")
NOT_IN_MEMBERSHIP = Text("{node} does not see {new} in a quorate partition", code="join.result-not-in-membership")
NOT_RUNNING = Text("corosync is not running on {node}", code="join.result-corosync-stopped")
LINK_DOWN = Text("Link {link} between {node} and {others} is not connected", code="join.result-link-down")
MAY_BE_BEHIND = Text(
    "{node} does not respond ({why}) and cannot rejoin if its corosync.conf lacks {new}",
    code="join.result-peer-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
COPY_CONF = Text(
    "Only while {node} is outside the cluster: run `{suggestion}`. Without a quorate member, copy "
    "/etc/corosync/corosync.conf from {other} to it, then run there: systemctl restart corosync pve-cluster"
).suggest("corosync restore --node {node}", has_button=False)
READ_ONLY = Text("/etc/pve cannot be written on {node} yet", code="join.result-pmxcfs-read-only")
NO_LOGIN = Text(
    "The bot's key is not in authorized_keys on {node}: new logins will fail", code="join.result-bot-key-missing"
)
NO_CERTIFICATE = Text("{node} has no certificate yet", code="join.result-certificate-missing")
UPDATECERTS = Text("If it persists, on {node}: {command}")
