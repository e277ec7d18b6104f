"""`certs acme`: notes for approvers and reports."""

from dataclasses import replace

import pytest

from bot.actions.certs.acme import account, args, domain, listing, order, plugin
from bot.actions.certs.acme.facts import Facts
from bot.cluster.certs.acme import AcmeAccounts, AcmePlugins
from bot.cluster.certs.facts import CUSTOM, ServedCertificate
from bot.commands.syntax.parser import parse
from bot.core.action import NoArgs, PerNode, Severity
from bot.core.i18n import UserError, verbatim
from tests.actions.certs.acme_helpers import ACTIONS, A, C, found, having_custom
from tests.support.healthy_cluster import DOMAIN, ORDER, REGISTER, with_acme

# What is told


def test_account_confirmation_mentions_terms_of_service() -> None:
    assert account.TERMS.code in [
        one.code for one in found(REGISTER, with_acme(REGISTER)) if one.level is Severity.WARNING
    ]


def test_order_names_the_certificate_it_replaces() -> None:
    line = f"{ORDER} --force"
    levels = {one.code: one.level for one in found(line, having_custom(line))}
    assert levels[order.REPLACED.code] is Severity.WARNING


def test_domains_without_a_plugin_warn_of_port_80() -> None:
    line = "certs acme domain one.example.com --node pve01"
    assert domain.PORT_80.code in [one.code for one in found(line, with_acme(line))]
    assert domain.PORT_80.code not in [one.code for one in found(DOMAIN, with_acme(DOMAIN))]


def test_succeeds_when_new_certificate_is_served() -> None:
    args, before = order.Args(node=C), with_acme(ORDER)
    new = having_custom(ORDER)
    shown = replace(new, served=PerNode({C: ServedCertificate("CC:CC")}, {}))
    assert order.report(args, before, shown).headline.en == order.ORDERED.en
    assert order.report(args, before, new).headline.en == order.NOT_SERVED.en
    assert order.failure_report(args, before, before, 0).headline.en == order.NOT_ORDERED.en
    silent = replace(before, served=PerNode({}, {C: verbatim("no")}))
    assert order.report(args, before, silent).level is Severity.UNKNOWN


def test_success_requires_the_change_to_be_observed() -> None:
    before: Facts = with_acme(REGISTER)
    registered = account.Args(args.AcmeId("second"), args.EmailAddress("ops@example.com"))
    there = replace(before, accounts=PerNode({A: AcmeAccounts(("default", "second"))}, {}))
    assert account.report(registered, before, there).level is Severity.GOOD
    assert account.report(registered, before, before).level is Severity.BAD
    added = plugin.Args(args.AcmeId("second"), api=args.DnsProvider("cf"))
    plugins = {"standalone": "", "second": "cf"}
    assert (
        plugin.report(added, before, replace(before, plugins=PerNode({A: AcmePlugins(plugins)}, {}))).level
        is Severity.GOOD
    )
    assert plugin.report(added, before, before).level is Severity.BAD
    wanted = domain.Args((args.Domain("pve03.example.com"),), node=C, plugin=args.AcmeId("cloudflare"))
    assert domain.report(wanted, before, before).level is Severity.GOOD
    assert domain.report(replace(wanted, node=A), before, before).level is Severity.BAD
    assert domain.report(wanted, before, replace(before, acme=PerNode({}, {}))).level is Severity.UNKNOWN


def test_list_hides_tokens_and_reports_renewal_problems() -> None:
    facts = having_custom("certs acme list")
    report = listing.report(NoArgs(), facts, facts)
    assert report.level is Severity.GOOD
    assert "c2VjcmV0" not in str(report)
    assert report.data["plugins"] == {"standalone": "", "cloudflare": "cf"}
    broken = with_acme("certs acme list", without="priv/acme/plugins.cfg")
    assert [one.code for one in listing.report(NoArgs(), broken, broken).findings] == [listing.NO_PLUGIN.code]
    broken = with_acme("certs acme list", without="priv/acme/default")
    assert [one.code for one in listing.report(NoArgs(), broken, broken).findings] == [listing.NO_ACCOUNT.code]


def test_list_offers_the_first_order_to_a_node_with_domains() -> None:
    facts = with_acme("certs acme list")
    report = listing.report(NoArgs(), facts, facts)
    assert report.level is Severity.WARNING
    assert [(finding.code, finding.command) for finding in report.findings] == [("acme.certificate-missing", ORDER)]


@pytest.mark.parametrize("damage", [{"asked_at_us": 2**62}, {"by_file": {}, "unusable": {CUSTOM: "empty"}}])
def test_list_warns_of_an_expired_or_unusable_certificate(damage: dict) -> None:
    facts = having_custom("certs acme list")
    facts = replace(facts, certificates=PerNode({C: replace(facts.certificates.by_node[C], **damage)}, {}))
    (finding,) = listing.report(NoArgs(), facts, facts).findings
    assert finding.code == "acme.certificate-unusable"


def test_list_is_not_ok_if_a_certificate_was_not_read() -> None:
    facts = replace(with_acme("certs acme list"), certificates=PerNode({}, {C: verbatim("timeout")}))
    assert listing.report(NoArgs(), facts, facts).level is Severity.WARNING


def test_failed_order_says_what_each_challenge_needs() -> None:
    facts = with_acme(ORDER)
    acme = replace(facts.acme.by_node[C], plugin_of={"a.example.com": "cloudflare", "b.example.com": "standalone"})
    facts = replace(facts, acme=PerNode({C: acme}, {}))
    dns, http, _ = order.failure_report(order.Args(node=C), facts, facts, 0).findings
    assert (dns.code, http.code) == ("acme.check-dns-challenge", "acme.check-http-challenge")
    assert "pvenode acme plugin remove cloudflare" in dns.fix.render("en")
    assert "resolves b.example.com to pve03" in http.text.render("en")


@pytest.mark.parametrize(("name", "is_removable"), [("cloudflare", True), ("standalone", False)])
def test_existing_dns_plugin_can_get_new_credentials(name: str, *, is_removable: bool) -> None:
    line = f"certs acme plugin add {name} --api cf"
    (refusal,) = (finding for finding in found(line, with_acme(line)) if finding.code == "acme.plugin-exists")
    assert (f"pvenode acme plugin remove {name}" in refusal.fix.render("en")) == is_removable


def test_shell_commands_map_to_bot_commands() -> None:
    for typed_, subcommand in {
        "pvenode acme cert list": "status",
        "pvenode acme cert order --node pve01": "acme order",
        "pvenode acme account list": "acme list",
        "pvenode acme plugin add ab --api cf": "acme plugin add",
        "certs acme list": "acme list",
    }.items():
        assert parse(typed_, ACTIONS).subcommand.name == subcommand


@pytest.mark.parametrize("words", ["certs acme renew", "pvenode acme cert renew"])
def test_renew_points_to_a_forced_order(words: str) -> None:
    line = f"{words} --node pve03"
    (refusal,) = (finding for finding in found(line, having_custom(line)) if finding.blocks)
    assert refusal.fix.render("en").endswith(f"{ORDER} --force")


def test_partial_subcommand_lists_its_completions() -> None:
    with pytest.raises(UserError) as why:
        parse("certs acme", ACTIONS)
    assert "acme" in why.value.text.render("en")


def test_the_eab_limit_is_stated_for_other_cas_before_approval_and_after_a_failure() -> None:
    facts = with_acme(REGISTER)
    default = account.Args(args.AcmeId("second"), args.EmailAddress("ops@example.com"))
    other = replace(default, directory=args.DirectoryUrl("https://acme.example.com/directory"))
    assert "acme.eab-unsupported" not in [each.code for each in account.check(default, facts)]
    assert "acme.eab-unsupported" in [each.code for each in account.check(other, facts)]
    assert [each.code for each in account.failure_report(other, facts, facts, 0).findings] == ["acme.eab-unsupported"]
