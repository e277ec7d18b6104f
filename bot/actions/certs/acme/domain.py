"""`certs acme domain DOMAIN… --node NODE`: set the domains of a node's ACME certificate."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from shlex import join

from bot.actions.certs import steps
from bot.actions.certs.acme import checks, messages
from bot.actions.certs.acme.args import AcmeId, Domain
from bot.actions.certs.acme.facts import Facts, acme_preconditions
from bot.actions.certs.facts import current_votes
from bot.cluster.certs.acme import DEFAULT_ACCOUNT, DIGEST_COMMAND, SLOTS, STANDALONE, NodeAcme
from bot.cluster.changes import guards
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName


@dataclass(frozen=True)
class Args:
    domain: tuple[Domain, ...]
    node: NodeName = field(kw_only=True)
    plugin: AcmeId = field(default=AcmeId(STANDALONE), kw_only=True)
    account: AcmeId = field(default=AcmeId(DEFAULT_ACCOUNT), kw_only=True)


def nodes_to_query(args: Args) -> tuple[NodeName, ...]:
    return (args.node,)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [
        *checks.check_node(args.node, facts),
        *checks.check_account(args.account, facts),
        *checks.check_plugin(args.plugin, facts),
        *_check_domains(args, facts),
        *_notes(args, facts),
    ]


def _check_domains(args: Args, facts: Facts) -> Iterator[Finding]:
    if len(args.domain) > SLOTS:
        yield blocker(checks.TOO_MANY_DOMAINS.format(count=len(args.domain)))
    for domain in sorted({name for name in args.domain if args.domain.count(name) > 1}):
        yield blocker(checks.DUPLICATE_DOMAIN.format(domain=domain))
    if _is_configured(args, facts):
        yield blocker(checks.NOTHING_CHANGES.format(node=args.node), ORDER.format(node=args.node))


def _is_configured(args: Args, facts: Facts) -> bool:
    acme = facts.acme.by_node.get(args.node)
    wanted = dict.fromkeys(map(str, args.domain), str(args.plugin))
    return acme is not None and (acme.account, dict(acme.plugin_of)) == (args.account, wanted)


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    acme = facts.acme.by_node.get(args.node)
    if acme and acme.plugin_of:
        yield Finding(Severity.NOTE, REPLACES.format(node=args.node, domains=format_domains(acme)))
    lost = (
        {domain: alias for domain, alias in acme.alias_of.items() if not _kept_alias(domain, args, acme)}
        if acme
        else {}
    )
    if lost:
        shown_ = ", ".join(f"{domain} (alias {alias})" for domain, alias in lost.items())
        yield Finding(Severity.WARNING, LOSES_ALIAS.format(aliases=shown_))
    if args.plugin == STANDALONE:
        yield Finding(Severity.WARNING, PORT_80.format(node=args.node))
    yield Finding(Severity.NOTE, ORDERS_NOTHING, ORDER.format(node=args.node))


def summarize(args: Args, _facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, domains=", ".join(args.domain), plugin=args.plugin)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    acme = facts.acme.by_node[args.node]
    held = guards.require_output("settings of the node", DIGEST_COMMAND, acme.digest, messages.CONFIG_UNCHANGED)
    guarded = guards.build_guard(*steps.node_guards(args.node, facts), held)
    return (Step(args.node, TITLE.format(node=args.node), _argv(args, acme), guarded),)


def _argv(args: Args, acme: NodeAcme) -> tuple[str, ...]:
    slots = {f"acmedomain{number}": domain for number, domain in enumerate(args.domain)}
    pairs = [(f"--{slot}", _domain_option(domain, args, acme)) for slot, domain in slots.items()]
    gone = ",".join(slot for slot in acme.slots if slot not in slots)
    named = [word for pair in pairs for word in pair]
    return (
        "pvenode",
        "config",
        "set",
        "--acme",
        f"account={args.account}",
        *named,
        *(("--delete", gone) if gone else ()),
    )


def _domain_option(domain: str, args: Args, acme: NodeAcme) -> str:
    alias = _kept_alias(domain, args, acme)
    return f"domain={domain},plugin={args.plugin}" + (f",alias={alias}" if alias else "")


def _kept_alias(domain: str, args: Args, acme: NodeAcme) -> str:
    """Return the DNS alias to keep for a domain. The HTTP challenge has no aliases (CertHelpers.pm)."""
    kept = domain in args.domain and args.plugin != STANDALONE
    return acme.alias_of.get(domain, "") if kept else ""


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    return acme_preconditions(args.node, facts, settings=facts.acme.by_node[args.node].digest)


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = current_votes(facts, args.node)
    return now, now


def describe_undo(args: Args, facts: Facts) -> Text:
    """Describe the command that restores the previous settings verbatim and deletes the new ones."""
    before = facts.acme.by_node[args.node].written
    new_keys = ("acme", *(f"acmedomain{number}" for number in range(len(args.domain))))
    gone = ",".join(key for key in new_keys if key not in before)
    named = [word for key, value in before.items() for word in (f"--{key}", value)]
    command = ("pvenode", "config", "set", *named, *(("--delete", gone) if gone else ()))
    return UNDO.format(node=args.node, command=join(command))


def format_domains(acme: NodeAcme) -> str:
    return ", ".join(f"{domain} ({plugin})" for domain, plugin in acme.plugin_of.items())


def report(args: Args, _before: Facts, after: Facts) -> Report:
    acme = after.acme.by_node.get(args.node)
    data: dict[str, Json] = {"node": args.node, "domains": dict(acme.plugin_of) if acme else {}}
    if acme is None:
        return Report(Severity.UNKNOWN, messages.NO_ANSWER.format(node=args.node), next=(messages.SEE_LIST,), data=data)
    if not _is_configured(args, after):
        return Report(Severity.BAD, messages.NOT_DONE, next=(messages.SEE_LIST,), data=data)
    following = (suggest(f"certs acme order --node {args.node}"),)
    return Report(Severity.GOOD, DONE.format(node=args.node, domains=format_domains(acme)), next=following, data=data)


def failure_report(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    return report(args, before, after)


SUMMARY = Text("Set the ACME domains of {node} to {domains} (plugin {plugin})")
TITLE = Text("Update the node config of {node}")
REPLACES = Text(
    "This replaces the current domains of {node}: {domains}", code="acme.domains-replaced", traits=FindingTrait.CAUTION
)
PORT_80 = Text(
    "Without --plugin, validation uses HTTP: port 80 of {node} must be reachable from the internet",
    code="acme.http-challenge",
)
ORDERS_NOTHING = Text("This does not order a certificate", code="acme.order-required")
ORDER = Text("Order the certificate: {suggestion}").suggest("certs acme order --node {node}")
UNDO = Text("On {node}: {command}")
LOSES_ALIAS = Text("These DNS validation aliases are removed: {aliases}", code="acme.alias-removed")
DONE = Text("ACME domains of {node}: {domains}")
