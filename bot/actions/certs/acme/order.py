"""`certs acme order --node NODE [--force]`: order a certificate and verify that port 8006 serves it."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from bot.actions.certs import messages, renew, steps
from bot.actions.certs.acme import checks
from bot.actions.certs.acme import messages as acme_messages
from bot.actions.certs.acme.domain import format_domains
from bot.actions.certs.acme.facts import Facts, acme_preconditions
from bot.actions.certs.facts import current_votes
from bot.actions.certs.status import format_date
from bot.cluster.certs.acme import DIGEST_COMMAND
from bot.cluster.certs.facts import CUSTOM
from bot.cluster.changes import guards
from bot.cluster.health.nodes.renewals import REPAIR_FIRST, failed_orders
from bot.cluster.task_failures.findings import quote_failures
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName

TIMEOUT_S = 900  # DNS propagation is slow, and pvenode keeps polling the CA
SETTLE_S = 20


@dataclass(frozen=True)
class Args:
    node: NodeName = field(kw_only=True)
    force: bool = field(default=False, kw_only=True)


def nodes_to_query(args: Args) -> tuple[NodeName, ...]:
    return (args.node,)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [
        *checks.check_node(args.node, facts),
        *_check_settings(args.node, facts),
        *_check_earlier_orders(args.node, facts),
        *_check_existing_certificate(args, facts),
        *_notes(args, facts),
    ]


def _check_settings(node: NodeName, facts: Facts) -> Iterator[Finding]:
    acme = facts.acme.by_node.get(node)
    if acme is None:
        return
    if not acme.plugin_of:
        yield blocker(checks.NO_DOMAINS.format(node=node), SET_FIRST.format(node=node))
        return
    yield from checks.check_account(acme.account, facts)
    for plugin in sorted({*acme.plugin_of.values()}):
        yield from checks.check_plugin(plugin, facts)


def _check_earlier_orders(node: NodeName, facts: Facts) -> Iterator[Finding]:
    tasks = facts.failures.on([node])
    for failure in failed_orders(tasks, facts.certificates.by_node):
        yield Finding(Severity.WARNING, quote_failures([failure]), REPAIR_FIRST)
    if node in tasks.history.errors and node not in facts.certificates.errors:
        yield Finding(Severity.NOTE, _ORDERS_UNREAD.format(why=tasks.history.errors[node]))


def _check_existing_certificate(args: Args, facts: Facts) -> Iterator[Finding]:
    custom = facts.certificate(args.node, CUSTOM)
    if (custom or facts.fault(args.node, CUSTOM)) and not args.force:
        yield blocker(checks.CERTIFICATE_EXISTS.format(node=args.node), FORCE.format(node=args.node))
    elif custom:
        yield Finding(Severity.WARNING, REPLACED.format(issuer=custom.issuer, until=format_date(custom.not_after_us)))


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    acme = facts.acme.by_node.get(args.node)
    if acme and acme.plugin_of:
        yield Finding(Severity.NOTE, ORDER_DETAILS.format(domains=format_domains(acme), account=acme.account))
    yield Finding(Severity.WARNING, renew.FINGERPRINT_CHANGES.format(node=args.node), renew.SEE_FINGERPRINT)
    yield Finding(Severity.NOTE, renew.SESSIONS_INTERRUPTED.format(node=args.node))
    yield Finding(Severity.NOTE, AUTO_RENEWAL)


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, domains=", ".join(facts.acme.by_node[args.node].plugin_of))


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    held = guards.require_output(
        "settings of the node", DIGEST_COMMAND, facts.acme.by_node[args.node].digest, acme_messages.CONFIG_UNCHANGED
    )
    guarded = guards.build_guard(*steps.node_guards(args.node, facts), held)
    argv = ("pvenode", "acme", "cert", "order", *(("--force", "1") if args.force else ()))
    return (
        Step(
            args.node,
            TITLE.format(node=args.node),
            argv,
            guarded,
            timeout_s=TIMEOUT_S,
            marker=acme_messages.DONE_MARKER,
        ),
    )


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    settings, custom = facts.acme.by_node[args.node].digest, facts.fingerprint(args.node, CUSTOM)
    return acme_preconditions(args.node, facts, settings=settings, custom=custom)


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = current_votes(facts, args.node)
    return now, now


def describe_undo(args: Args, _facts: Facts) -> Text:
    return UNDO.format(node=args.node)


def report(args: Args, before: Facts, after: Facts) -> Report:
    node = args.node
    level, text = _outcome(node, before, after)
    fix = messages.RESTART.format(node=node) if text is NOT_SERVED else acme_messages.SEE_LIST
    findings = [] if level is Severity.GOOD else [Finding(Severity.NOTE, fix)]
    if text is NOT_ORDERED:
        findings = [*_advise_on_challenges(node, before), *findings]
    data: dict[str, Json] = {"fingerprint": after.fingerprint(node, CUSTOM), "served": after.served_fingerprint(node)}
    tables = (renew.certificate_table((node,), before, after),)
    return Report(
        level,
        text.format(node=node),
        findings=tuple(findings),
        tables=tables,
        next=(suggest("certs"),),
        data=data,
    )


def _advise_on_challenges(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Say what each challenge needs, because pvenode prints only "status: invalid", without the CA's reason."""
    acme = facts.acme.by_node.get(node)
    if acme is None:
        return
    for plugin in sorted(set(acme.plugin_of.values())):
        domains = ", ".join(domain for domain, name in acme.plugin_of.items() if name == plugin)
        if api := facts.api_of.get(plugin):
            fix = acme_messages.REPLACE_CREDENTIALS.format(name=plugin, node=node, api=api)
            yield Finding(Severity.WARNING, _CHECK_DNS.format(domains=domains, name=plugin), fix)
        else:
            yield Finding(Severity.WARNING, _CHECK_HTTP.format(domains=domains, node=node))


def _outcome(node: NodeName, before: Facts, after: Facts) -> tuple[Severity, Text]:
    if node not in after.certificates.by_node or node not in after.served.by_node:
        return Severity.UNKNOWN, acme_messages.NO_ANSWER
    if after.fingerprint(node, CUSTOM) in {"", before.fingerprint(node, CUSTOM)}:
        return Severity.BAD, NOT_ORDERED
    return (Severity.GOOD, ORDERED) if after.serves_current_certificate(node) else (Severity.BAD, NOT_SERVED)


def failure_report(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    """Report from the certificate file: the CA may have issued it even though the step failed."""
    return report(args, before, after)


_ORDERS_UNREAD = Text("Not checked: whether an earlier order failed. {why}", code="acme.orders-not-checked")
SUMMARY = Text("Order an ACME certificate for {node}: {domains}")
TITLE = Text("Order pveproxy-ssl.pem for {node} and reload pveproxy")
ORDER_DETAILS = Text("Domains and plugins: {domains}; account {account}", code="acme.order-summary")
SET_FIRST = Text("/pve-cluster certs acme domain DOMAIN --node {node}")
FORCE = Text("To replace it: {suggestion}").suggest("certs acme order --node {node} --force")
REPLACED = Text(
    "The current pveproxy-ssl.pem (issuer {issuer}, expires {until}) and its key are overwritten without a backup",
    code="acme.certificate-replaced",
)
AUTO_RENEWAL = Text(
    "pve-daily-update.timer renews the certificate before it expires. CAs rate-limit orders",
    code="acme.automatic-renewal",
    traits=FindingTrait.INFORMATIONAL,
)
UNDO = Text("On {node}: pvenode acme cert revoke. Port 8006 then serves pve-ssl.pem again")
ORDERED = Text("{node} serves its new ACME certificate on port 8006")
NOT_ORDERED = Text("{node} has no new certificate")
_CHECK_HTTP = Text(
    "If the challenge failed, check that DNS resolves {domains} to {node}, and that the CA can reach its port 80",
    code="acme.check-http-challenge",
)
_CHECK_DNS = Text(
    "If the challenge for {domains} failed, check the credentials and the validation delay of plugin {name}",
    code="acme.check-dns-challenge",
)
NOT_SERVED = Text("{node} has a new certificate, but port 8006 does not serve it")
