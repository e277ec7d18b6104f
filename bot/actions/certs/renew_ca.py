"""`certs renew-ca`: replace the cluster CA and issue a new certificate to every node."""

from collections.abc import Iterable
from dataclasses import replace

from bot.actions.certs import archive, checks, messages, renew, steps
from bot.actions.certs.checks import NODE_OFFLINE
from bot.actions.certs.facts import Facts, current_votes
from bot.actions.certs.renew import certificate_table, was_renewed
from bot.actions.certs.status import format_date
from bot.cluster.certs.ca import DIGEST_COMMAND
from bot.cluster.certs.checks import format_days
from bot.cluster.certs.facts import CA, CUSTOM
from bot.cluster.changes import guards
from bot.cluster.quorum.quorumtool import QuorumView
from bot.core.action import CodeBlock, Finding, Json, NoArgs, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.script_files import load_script
from bot.core.step_ticket import NODE_STATE_DIR

CA_FILES = ("pve-root-ca.pem", "priv/pve-root-ca.key")
ARCHIVE_PREFIX = f"{NODE_STATE_DIR}/ca-"

_ARCHIVE_SCRIPT = load_script(
    __name__, "remove_ca.sh", ARCHIVE_PREFIX=ARCHIVE_PREFIX, CA_FILES=" ".join(CA_FILES), NODE_STATE_DIR=NODE_STATE_DIR
)

SETTLE_S = 30
ARCHIVE_S = 60

_RETRY = suggest("certs renew-ca")


def restore_commands(files: Iterable[str]) -> tuple[str, ...]:
    """Return one restore command per CA file, given by its absolute path.

    Each command restores a complete file or nothing, so a wrong archive name is harmless. tar cannot extract in
    place because /etc/pve rejects changes of owner and mode.
    """
    return tuple(_restore_command(file.removeprefix("/etc/pve/")) for file in files)


def _restore_command(file: str) -> str:
    out = f"/root/{file.rpartition('/')[2]}.back"
    return f"(umask 077; tar -xOf ARCHIVE {file} >{out} && cp {out} /etc/pve/{file} && rm {out})"


def archive_and_remove() -> tuple[str, ...]:
    return ("sh", "-c", _ARCHIVE_SCRIPT, "remove-ca")


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    nodes = facts.queried_members
    findings = [*checks.check_cluster(facts), *checks.check_nodes(nodes, facts), *_check_all_online(nodes, facts)]
    return [
        *findings,
        *(warning for node in nodes for warning in archive.warn_archived(node, facts)),
        *_warn_custom_certificates(facts),
        *_impact(facts),
    ]


def _warn_custom_certificates(facts: Facts) -> list[Finding]:
    """Return at most one warning, so that the card of a large cluster stays short."""
    nodes = [
        node for node in facts.queried_members if facts.certificate(node, CUSTOM) and not facts.fault(node, CUSTOM)
    ]
    if len(nodes) > 1:
        return [Finding(Severity.WARNING, CUSTOM_UNCHANGED.format(nodes=", ".join(nodes)))]
    return [finding for node in nodes for finding in renew.warn_custom_certificate(node, facts)]


def _check_all_online(nodes: tuple[NodeName, ...], facts: Facts) -> list[Finding]:
    """Refuse if a node is outside the quorate partition: it would keep a certificate from the old CA."""
    views = [view for node in nodes if (view := facts.view(node)) and view.quorate]
    gone = sorted(facts.member_names - _member_names(views[0], facts)) if views else []
    return [blocker(NODE_OFFLINE.format(node=node), BRING_BACK) for node in gone if node in facts.identity.by_node]


def _member_names(view: QuorumView, facts: Facts) -> frozenset[NodeName]:
    confs = (identity.conf for identity in facts.identity.by_node.values() if identity.conf)
    ids = {name: node.id for conf in confs for name, node in conf.nodes.items()}
    return frozenset(name for name, id_ in ids.items() if id_ in view.member_ids)


def _impact(facts: Facts) -> list[Finding]:
    """Describe the impact for approvers."""
    remaining = min(
        (days_left for node in facts.nodes if (days_left := facts.days_left(node)) is not None), default=None
    )
    notes = [
        Finding(Severity.WARNING, FINGERPRINTS_CHANGE, SEE_FINGERPRINTS),
        Finding(Severity.WARNING, TRUST_NEW_CA),
        Finding(Severity.NOTE, MIXED_CAS),
        *([Finding(Severity.NOTE, OLD_CA_ARCHIVED.format(archives=ARCHIVE_PREFIX))] if _has_ca(facts) else []),
    ]
    return (
        notes
        if remaining is None or remaining < 0
        else [*notes, Finding(Severity.NOTE, REMAINING_VALIDITY.format(days=format_days(remaining)))]
    )


def _has_ca(facts: Facts) -> bool:
    """Return whether any node reports CA files to archive. All nodes share /etc/pve."""
    return any(authority.files for authority in facts.authority.by_node.values())


def summarize(_args: NoArgs, facts: Facts) -> Text:
    old = facts.certificate(facts.first_member, CA)
    until = format_date(old.not_after_us) if old else messages.NONE
    count = messages.node_count(len(facts.queried_members))
    return SUMMARY.format(cluster=facts.identity.by_node[facts.first_member].cluster, until=until, count=count)


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    """Renew node by node, so that a failure leaves the earlier nodes complete. The first node creates the CA."""
    nodes = (facts.first_member, *(node for node in facts.queried_members if node != facts.first_member))
    planned = [*_removal_steps(facts)]
    for node in nodes:
        planned += [*archive.archive_steps(node, facts), steps.renew(node, facts), steps.reload(node)]
    return tuple(planned)


def _removal_steps(facts: Facts) -> tuple[Step, ...]:
    """Build the step that removes the CA, guarded by its digest in case it was replaced after approval."""
    node = facts.first_member
    if not facts.authority.by_node[node].files:
        return ()
    guarded = guards.build_guard(
        *steps.node_guards(node, facts),
        guards.require_output("SHA-256 of pve-root-ca.pem", DIGEST_COMMAND, facts.digest.by_node[node].sha256, SAME_CA),
    )
    title = REMOVE.format(node=node)
    return (Step(node, title, archive_and_remove(), guarded, timeout_s=ARCHIVE_S, key_files=CA_FILES),)


def preconditions(_args: NoArgs, facts: Facts) -> dict[str, Json]:
    nodes = facts.queried_members
    return {
        "cluster": facts.identity.by_node[facts.first_member].cluster,
        "config_version": facts.version(facts.first_member),
        "nodes": [*nodes],
        "ca": facts.digest.by_node[facts.first_member].sha256,
        "ca_files": [*facts.authority.by_node[facts.first_member].files],
        "certificates": [facts.fingerprint(node) for node in nodes],
    }


def predict_votes(_args: NoArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = current_votes(facts, facts.first_member)
    return now, now


def describe_undo(_args: NoArgs, facts: Facts) -> Text:
    if not _has_ca(facts):
        return NO_UNDO
    back = "; ".join(restore_commands(facts.authority.by_node[facts.first_member].files))
    return UNDO.format(node=facts.first_member, archives=ARCHIVE_PREFIX, back=back)


def confirmation_word(_args: NoArgs, facts: Facts) -> str:
    return facts.identity.by_node[facts.first_member].cluster


def report(_args: NoArgs, before: Facts, after: Facts) -> Report:
    unseen = _unreachable_nodes(before, after)
    if unseen:
        return _build_report(before, after, Severity.UNKNOWN, NODE_STATE_UNKNOWN.format(nodes=", ".join(unseen)))
    pending = [node for node in before.queried_members if not _is_done(node, before, after)]
    if pending:
        return _build_report(before, after, Severity.BAD, PARTLY_RENEWED.format(nodes=", ".join(pending)))
    return _build_report(before, after, Severity.GOOD, ALL_RENEWED)


def failure_report(args: NoArgs, before: Facts, after: Facts, _number: int) -> Report:
    """Report the intermediate state after a failed step. Nothing is restored automatically and no key is shown."""
    first = before.first_member
    if any(first not in fact.by_node for fact in (after.authority, after.certificates, after.digest)):
        return _build_report(before, after, Severity.UNKNOWN, CA_UNKNOWN.format(node=first), messages.CHECK_LATER)
    if _is_ca_unchanged(first, before, after):
        return _build_report(
            before,
            after,
            Severity.BAD,
            CA_UNCHANGED if before.authority.by_node[first].files else STILL_NO_CA,
            _RETRY,
        )
    if not after.authority.by_node[first].is_complete:
        return replace(
            _build_report(before, after, Severity.BAD, CA_MISSING, _RETRY),
            code=(restore_instructions(first, before.authority.by_node[first].files),),
        )
    result = report(args, before, after)
    return (
        result
        if result.level is not Severity.GOOD
        else _build_report(before, after, Severity.WARNING, DONE_DESPITE_ERROR)
    )


def _is_ca_unchanged(node: NodeName, before: Facts, after: Facts) -> bool:
    if before.authority.by_node[node] != after.authority.by_node[node]:
        return False
    return before.digest.by_node[node] == after.digest.by_node[node]


def restore_instructions(node: NodeName, files: tuple[str, ...]) -> CodeBlock:
    return CodeBlock(RESTORE.format(node=node), "\n".join((f"ls {ARCHIVE_PREFIX}*.tar", *restore_commands(files))))


def _build_report(before: Facts, after: Facts, level: Severity, text: Text, *following: Text) -> Report:
    nodes = before.queried_members
    pending = [node for node in nodes if not _is_done(node, before, after)]
    is_begun = any(after.fingerprint(node, CA) not in {"", before.fingerprint(node, CA)} for node in nodes)
    again = following or tuple(suggest(f"certs renew --node {node}") for node in pending if is_begun)
    data: dict[str, Json] = {
        "ca": after.fingerprint(before.first_member, CA),
        "done": [node for node in nodes if node not in pending],
        "left": [*pending],
    }
    return Report(
        level,
        text,
        findings=tuple(_incomplete_finding(node, before, after) for node in pending if is_begun),
        tables=(certificate_table(nodes, before, after),),
        next=(*again, suggest("certs")),
        data=data,
    )


def _is_done(node: NodeName, before: Facts, after: Facts) -> bool:
    """Return whether the node has a certificate from the new CA and serves it, or serves its custom one."""
    certificates, ca = after.certificates.by_node.get(node), after.fingerprint(before.first_member, CA)
    is_of_it = certificates is not None and certificates.signed is True and after.fingerprint(node, CA) == ca
    is_another = ca not in {"", before.fingerprint(before.first_member, CA)}
    return is_another and is_of_it and was_renewed(node, before, after) and after.serves_current_certificate(node)


def _unreachable_nodes(before: Facts, after: Facts) -> list[NodeName]:
    answered = {*after.certificates.by_node} & {*after.served.by_node}
    return [node for node in before.queried_members if node not in answered]


def _incomplete_finding(node: NodeName, before: Facts, after: Facts) -> Finding:
    if node not in after.certificates.by_node:
        return Finding(Severity.UNKNOWN, NO_ANSWER.format(node=node))
    if not was_renewed(node, before, after):
        return Finding(Severity.WARNING, SIGNED_BY_OLD_CA.format(node=node))
    if after.fingerprint(node, CUSTOM):
        return Finding(Severity.WARNING, CUSTOM_NOT_SERVED.format(node=node), messages.RESTART.format(node=node))
    return Finding(Severity.WARNING, OLD_SERVED.format(node=node), messages.RESTART.format(node=node))


SUMMARY = Text("Replace the CA of {cluster} ({count}, expiry: {until})")
REMOVE = Text("Archive and remove the CA on {node}")
FINGERPRINTS_CHANGE = Text(
    "Every node's fingerprint changes. Update clients that pin one (PBS, Datacenter "
    "Manager, Terraform, this bot's [clusters.NAME.api])",
    code="cert.all-fingerprints-change",
)
SEE_FINGERPRINTS = Text("New fingerprints: {suggestion}").suggest("certs")
TRUST_NEW_CA = Text(
    "Clients that trust the old CA need the new one: {suggestion}", code="cert.ca-trust-update"
).suggest("certs backup")
MIXED_CAS = Text(
    "Nodes switch to the new CA one at a time. Web sessions and API calls are briefly interrupted. Guests and "
    "corosync are not affected",
    code="cert.ca-rolling-renewal",
    traits=FindingTrait.DOWNTIME | FindingTrait.CAUTION,
)
OLD_CA_ARCHIVED = Text(
    "The old CA and its private key stay in {archives}… on the first node. Delete the archive when you no "
    "longer need it",
    code="cert.ca-archived",
)
REMAINING_VALIDITY = Text("The current CA expires in {days}", code="cert.ca-still-valid")
BRING_BACK = Text("Bring the node online or remove it from the cluster")
NO_UNDO = Text("There is no previous CA to restore")
UNDO = Text(
    "Restore the archived CA and renew every node's certificate. Fingerprints change again\n"
    "On {node} (ARCHIVE is {archives}….tar): {back}; then {suggestion} for each node"
).suggest("certs renew")

ALL_RENEWED = Text("Every node has a certificate from the new CA, and port 8006 serves the expected one")
PARTLY_RENEWED = Text("The switch to the new CA is incomplete on {nodes}")
NODE_STATE_UNKNOWN = Text("Cannot verify the certificates on {nodes}")
CA_UNKNOWN = Text("Cannot read the state of the CA on {node}")
CA_MISSING = Text(
    "The CA was removed and no new one was created. Nodes keep serving their certificates, but none can be signed"
)
RESTORE = Text("To restore the old CA, run this on {node}. Replace ARCHIVE with the file that the first command lists")
CA_UNCHANGED = Text("The CA is unchanged. Fix the cause and try again")
STILL_NO_CA = Text("The cluster still has no CA. Fix the cause and try again")
DONE_DESPITE_ERROR = Text(
    "The step did not finish cleanly, but every node has a certificate from the new CA and serves the expected one"
)
NO_ANSWER = Text("Cannot read the certificate of {node}", code="cert.renewal-unverified")
SIGNED_BY_OLD_CA = Text("{node} still has a certificate from the old CA", code="cert.signed-by-old-ca")
OLD_SERVED = Text(
    "{node} has a certificate from the new CA, but port 8006 does not serve it", code="cert.renewed-not-served"
)
CUSTOM_NOT_SERVED = Text(
    "{node} has a certificate from the new CA, but port 8006 does not serve its pveproxy-ssl.pem",
    code="cert.custom-not-served",
)
CUSTOM_UNCHANGED = Text(
    "These nodes keep serving pveproxy-ssl.pem, which this does not renew: {nodes}", code="cert.custom-kept-on-nodes"
)
SAME_CA = Text("the CA is unchanged")
