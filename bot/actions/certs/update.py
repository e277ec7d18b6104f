"""`certs update [--node NODE]`: run `pvecm updatecerts`, which only acts locally, on each selected node."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field

from bot.actions.certs import checks, messages, steps
from bot.actions.certs.facts import Facts, current_votes
from bot.cluster.certs import faults
from bot.cluster.certs.checks import check_expiry
from bot.cluster.certs.facts import CA, CUSTOM, NODE
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName

SETTLE_S = 20  # after a new certificate, the pveproxy reload returns before all workers are replaced


@dataclass(frozen=True)
class Args:
    node: NodeName | None = field(default=None, kw_only=True)


def nodes_to_query(args: Args) -> tuple[NodeName, ...] | None:
    return (args.node,) if args.node else None


def targets(args: Args, facts: Facts) -> tuple[NodeName, ...]:
    return nodes_to_query(args) or facts.queried_members


def check(args: Args, facts: Facts) -> list[Finding]:
    nodes = targets(args, facts)
    bare = [node for node in nodes if _lacks_certificate(node, facts)]
    reissued = [node for node in nodes if _is_from_replaced_ca(node, facts)]
    refusals = [
        *(() if args.node else checks.check_cluster(facts)),
        *checks.check_nodes(nodes, facts, messages.ONE_BY_ONE if len(nodes) > 1 else messages.FIX_CONNECTION),
        *checks.check_ca_intact(facts),
        *(checks.check_ca_expiry(facts) if bare else ()),
        *(checks.check_ca_key(facts) if bare or reissued else ()),
        *(refusal for node in bare for refusal in _check_creation(node, facts)),
    ]
    return refusals or [
        *_notes(nodes, facts),
        *(Finding(Severity.NOTE, CREATES_CERTIFICATE.format(node=node)) for node in bare),
        *(finding for node in reissued for finding in _describe_reissue(node, facts)),
    ]


def _check_creation(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Refuse if creating the missing certificate, or the reload after it, would fail on another file."""
    files = faults.files_to_archive(facts.certificates.by_node[node])
    if files:
        yield blocker(_NEEDS_RENEWAL.format(node=node, files=", ".join(files)), RENEW.format(node=node))


def _describe_reissue(node: NodeName, facts: Facts) -> Iterator[Finding]:
    is_served = not facts.certificate(node, CUSTOM)
    fix = _UPDATE_PINS if is_served else None
    yield Finding(Severity.WARNING if is_served else Severity.NOTE, _REISSUES.format(node=node), fix)


def _warn_unrepaired(node: NodeName, facts: Facts) -> Iterator[Finding]:
    fault = facts.fault(node, CUSTOM) or facts.fault(node)
    if fault and not _lacks_certificate(node, facts):
        yield Finding(Severity.WARNING, _NOT_REPAIRED.format(node=node, fault=fault), RENEW.format(node=node))


def _notes(nodes: tuple[NodeName, ...], facts: Facts) -> Iterator[Finding]:
    yield Finding(Severity.NOTE, RUNS_PER_NODE.format(nodes=", ".join(nodes)))
    yield Finding(Severity.NOTE, KEEPS_CERTIFICATES, RENEW.format(node=nodes[0] if len(nodes) == 1 else "NODE"))
    yield Finding(Severity.NOTE, messages.MAY_RENEW_CA)
    for node in nodes:
        yield from _warn_unrepaired(node, facts)
        certificate = facts.certificate(node)
        if certificate:
            yield from check_expiry(node, certificate, facts.certificates.by_node[node])


def summarize(args: Args, facts: Facts) -> Text:
    nodes = targets(args, facts)
    return SUMMARY.format(nodes=", ".join(nodes), count=messages.node_count(len(nodes)))


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    return tuple(step for node in targets(args, facts) for step in _steps(node, facts))


def _steps(node: NodeName, facts: Facts) -> Iterator[Step]:
    yield steps.update(node, facts)
    if _needs_reload(node, facts):
        yield steps.reload(node)


def _needs_reload(node: NodeName, facts: Facts) -> bool:
    """Return whether the node may get a new certificate. With an unusable file, a reload would end pveproxy."""
    if _is_from_replaced_ca(node, facts):
        return not (facts.fault(node, CUSTOM) or facts.fault(node))
    return _lacks_certificate(node, facts)


def _is_from_replaced_ca(node: NodeName, facts: Facts) -> bool:
    """Return whether pve-cluster 9.1.8 and later reissue the node's certificate (Setup.pm, updatecerts_and_ssh)."""
    certificates = facts.certificates.by_node.get(node)
    return certificates is not None and certificates.signed is False and not certificates.is_external


def _lacks_certificate(node: NodeName, facts: Facts) -> bool:
    """Return whether `pvecm updatecerts` will create a missing certificate."""
    certificates = facts.certificates.by_node.get(node)
    return certificates is not None and NODE not in certificates.by_file and NODE not in certificates.unusable


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    nodes = targets(args, facts)
    return {
        "cluster": facts.identity.by_node[nodes[0]].cluster,
        "config_version": facts.version(nodes[0]),
        "nodes": [*nodes],
        "certificates": [facts.fingerprint(node) for node in nodes],
    }


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = current_votes(facts, targets(args, facts)[0])
    return now, now


def describe_undo(_args: Args, _facts: Facts) -> Text:
    return UNDO


def report(args: Args, before: Facts, after: Facts) -> Report:
    nodes = targets(args, before)
    silent = [node for node in nodes if node not in after.files.by_node]
    undone = [node for node in nodes if node not in silent and not _is_written(node, before, after, nodes)]
    unshown = [node for node in nodes if node not in silent and not _is_served(node, before, after)]
    if silent:
        level, text = Severity.UNKNOWN, NODE_STATE_UNKNOWN.format(nodes=", ".join(silent))
    elif undone or unshown:
        level, text = Severity.BAD, (NOT_DONE if undone else NOT_SERVED).format(nodes=", ".join(undone or unshown))
    else:
        level, text = Severity.GOOD, DONE.format(nodes=", ".join(nodes))
    findings = tuple(_certificate_note(node, before, after) for node in nodes if node not in silent)
    findings += tuple(describe_renewed_ca(nodes, before, after))
    data: dict[str, Json] = {"written": [node for node in nodes if node not in {*silent, *undone}]}
    return Report(level, text, findings=findings, next=(suggest("certs"),), data=data)


def failure_report(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    """Report the nodes that remain to be updated. Every step is safe to repeat."""
    nodes = targets(args, before)
    succeeded = {step.on for step in plan(args, before)[:_number]}
    done = [node for node in nodes if _is_written(node, before, after, succeeded) and _is_served(node, before, after)]
    rest = [node for node in nodes if node not in done]
    undone = [node for node in rest if node in after.files.by_node]
    if not rest:
        return Report(Severity.WARNING, DONE_DESPITE_ERROR.format(nodes=", ".join(done)), next=(suggest("certs"),))
    text = (PARTLY_DONE if done else NONE_DONE).format(done=", ".join(done), rest=", ".join(undone))
    findings = tuple(finding for node in rest for finding in _incomplete_findings(node, before, after, succeeded))
    again = (suggest(f"certs update --node {node}") for node in rest)
    level, headline = (
        (Severity.BAD, text) if undone else (Severity.UNKNOWN, NODE_STATE_UNKNOWN.format(nodes=", ".join(rest)))
    )
    return Report(level, headline, findings=findings, next=(*again, suggest("status")), data={"left": [*rest]})


def _incomplete_findings(
    node: NodeName, before: Facts, after: Facts, succeeded: Collection[NodeName]
) -> Iterator[Finding]:
    if node not in after.files.by_node:
        yield Finding(Severity.UNKNOWN, NODE_STATE_UNKNOWN.format(nodes=node))
    elif _is_written(node, before, after, succeeded):
        yield Finding(Severity.BAD, NOT_SERVED.format(nodes=node), messages.RESTART.format(node=node))


def _is_written(node: NodeName, before: Facts, after: Facts, succeeded: Collection[NodeName]) -> bool:
    """Return whether the node's files were rewritten. `succeeded` lists the nodes whose update step succeeded."""
    was, now = before.files.by_node.get(node), after.files.by_node.get(node)
    if was and now and was.written_us is None and now.written_us is None:
        # pve-cluster before 8.0.6 never writes ssh_known_hosts (changelog, #4886). Through a pipe the command
        # prints nothing either, which leaves its exit code.
        return node in succeeded
    return now is not None and now.written_us is not None and now.written_us > ((was and was.written_us) or 0)


def _is_served(node: NodeName, before: Facts, after: Facts) -> bool:
    """Return whether a new certificate is served on port 8006, or an existing one is still present."""
    has_changed = before.fingerprint(node) != after.fingerprint(node)
    if _lacks_certificate(node, before) or (has_changed and _needs_reload(node, before)):
        return after.serves_current_certificate(node)
    return bool(after.fingerprint(node)) or not before.fingerprint(node)


def describe_renewed_ca(nodes: Collection[NodeName], before: Facts, after: Facts) -> Iterator[Finding]:
    for node in nodes:
        old = before.fingerprint(node, CA)
        if old and after.fingerprint(node, CA) not in {"", old}:
            yield Finding(Severity.NOTE, _CA_RENEWED)
            return


def _certificate_note(node: NodeName, before: Facts, after: Facts) -> Finding:
    if warning := next(_warn_unrepaired(node, after), None):
        return warning
    if _is_from_replaced_ca(node, after):
        return Finding(Severity.WARNING, _NOT_REISSUED.format(node=node), RENEW.format(node=node))
    if before.fingerprint(node) == after.fingerprint(node):
        return Finding(Severity.NOTE, UNCHANGED.format(node=node))
    return Finding(Severity.NOTE, CHANGED.format(node=node, fingerprint=after.fingerprint(node)))


SUMMARY = Text("Run `pvecm updatecerts` on {count}: {nodes}")
RUNS_PER_NODE = Text(
    "`pvecm updatecerts` only affects the local node, so it runs on {nodes}",
    code="cert.update-per-node",
    traits=FindingTrait.INFORMATIONAL,
)
KEEPS_CERTIFICATES = Text(
    "Without --force, node certificates from the current CA are kept, even expired ones",
    code="cert.update-keeps-existing",
)
RENEW = Text("To renew one: {suggestion}").suggest("certs renew --node {node}")
CREATES_CERTIFICATE = Text(
    "{node} has no pve-ssl.pem. This creates one and reloads pveproxy", code="cert.update-creates-missing"
)
_REISSUES = Text(
    "The pve-ssl.pem of {node} is from a replaced CA. Since pve-cluster 9.1.8, this issues a new one",
    code="cert.update-reissues",
)
_UPDATE_PINS = Text("Afterwards, update the clients that pin its fingerprint")
_NOT_REISSUED = Text("{node} keeps its certificate from a replaced CA", code="cert.update-not-reissued")
_CA_RENEWED = Text(
    "Proxmox VE has renewed the cluster CA, with the same key. Clients that trust it need the new "
    "/etc/pve/pve-root-ca.pem before the old one expires",
    code="cert.ca-renewed",
)
_NOT_REPAIRED = Text("{node}: {fault}. An update does not repair that", code="cert.update-keeps-unusable")
_NEEDS_RENEWAL = Text(
    "{node} has no pve-ssl.pem, and an update would keep these unusable files: {files}",
    code="cert.update-needs-renewal",
)
UNDO = Text("Added files and keys need no undo. A certificate that Proxmox VE replaces is not kept")
DONE = Text("Node files were refreshed on {nodes}")
NOT_DONE = Text("Node files were not refreshed on {nodes}")
NOT_SERVED = Text(
    "Node files were refreshed, but port 8006 on {nodes} does not serve the new certificate",
    code="cert.update-not-served",
)
NODE_STATE_UNKNOWN = Text("Cannot verify the node files on {nodes}", code="cert.update-unverified")
UNCHANGED = Text("{node} keeps its certificate", code="cert.unchanged")
CHANGED = Text("{node} has a new certificate: {fingerprint}", code="cert.changed")
NONE_DONE = Text("Not updated: {rest}. Fix the cause and try again")
PARTLY_DONE = Text("Updated: {done}. Try again for {rest}")
DONE_DESPITE_ERROR = Text("The step did not finish cleanly, but node files were refreshed on {nodes}")
