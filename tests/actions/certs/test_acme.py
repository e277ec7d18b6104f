"""`certs acme`: facts, refusals, commands and protection of credentials."""

import subprocess
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.actions.certs import checks as cert_checks
from bot.actions.certs.acme import account, domain
from bot.actions.certs.acme import args as acme_args
from bot.actions.certs.acme.facts import Facts
from bot.cluster.certs.acme import AcmeAccounts, AcmePlugins, NodeAcme
from bot.cluster.host.identity import Identity
from bot.commands.syntax.parser import parse
from bot.core.action import CommandResult, ParseError, PerNode, Step
from bot.core.i18n import UserError
from bot.core.names import NodeName
from tests.actions.certs.acme_helpers import ACTIONS, A, C, found, having_custom
from tests.support.healthy_cluster import (
    ADD_PLUGIN,
    DOMAIN,
    ORDER,
    REGISTER,
    THREE,
    HealthyNodes,
    gather_facts,
    with_acme,
)
from tests.support.refusals import refusal_codes


def command_result(stdout: str, exit_: int = 0, stderr: str = "") -> CommandResult:
    return CommandResult(A, exit_, stdout, stderr)


def refused(line: str, seen: Any = None, **without: str) -> list[str]:
    facts = seen if seen is not None else with_acme(line, **without)
    return [one.code for one in found(line, facts) if one.blocks]


def steps(line: str) -> tuple[Step, ...]:
    command = parse(line, ACTIONS)
    assert command.subcommand.change is not None
    made: tuple[Step, ...] = command.subcommand.change.plan(command.args, with_acme(line))
    return made


SEVEN = " ".join(f"n{number}.example.com" for number in range(7))
CASES = {
    "acme.account-exists": refused("certs acme account register default ops@example.com"),
    "acme.plugin-exists": refused("certs acme plugin add cloudflare --api cf"),
    "acme.unknown-account": refused(ORDER, without="priv/acme/default"),
    "acme.unknown-plugin": refused(DOMAIN, without="priv/acme/plugins.cfg"),
    "acme.no-domains": refused(ORDER, without="nodes/pve03/config"),
    "acme.too-many-domains": refused(f"certs acme domain {SEVEN} --node pve01 --plugin cloudflare"),
    "acme.duplicate-domain": refused("certs acme domain a.example.com A.example.com --node pve01 --plugin cloudflare"),
    "acme.no-change": refused("certs acme domain pve03.example.com --node pve03 --plugin cloudflare"),
    "acme.certificate-exists": refused(ORDER, having_custom(ORDER)),
}


@pytest.mark.parametrize("code", CASES)
def test_each_refusal_is_triggered_by_its_scenario(code: str) -> None:
    assert CASES[code] == [code]


def test_every_refusal_has_a_test_case() -> None:
    assert CASES.keys() == refusal_codes("certs") - refusal_codes("certs", "update", "renew", "renew-ca")


@pytest.mark.parametrize("line", [REGISTER, ADD_PLUGIN])
def test_refused_when_no_node_responds(line: str) -> None:
    seen = gather_facts(line, HealthyNodes(silent=frozenset(THREE.nodes)))
    assert cert_checks.UNREACHABLE.code in refused(line, seen)


@pytest.mark.parametrize("line", [REGISTER, ADD_PLUGIN])
def test_standalone_host_does_not_run_cluster_wide_acme_steps(line: str) -> None:
    seen = with_acme(line)
    alone = Identity(host="alone", conf=None)
    seen = replace(seen, identity=PerNode({**seen.identity.by_node, NodeName("alone"): alone}, {}))
    assert (seen.executor, refused(line, seen)) == (A, [])


# What runs


def test_the_commands_are_those_that_pvenode_has() -> None:
    assert steps(ADD_PLUGIN)[0].argv == (
        "pvenode",
        "acme",
        "plugin",
        "add",
        "dns",
        "second",
        "--api",
        "cf",
        "--data",
        "/dev/stdin",
    )
    first, second = "domain=pve01.example.com,plugin=cloudflare", "domain=pve.example.com,plugin=cloudflare"
    assert steps(DOMAIN)[0].argv == (
        *("pvenode", "config", "set", "--acme", "account=default"),
        *("--acmedomain0", first, "--acmedomain1", second),
    )
    assert steps(ORDER)[0].argv == ("pvenode", "acme", "cert", "order")
    assert steps(f"{ORDER} --force")[0].argv[-2:] == ("--force", "1")
    assert steps(REGISTER)[0].argv[3:] == ("register-acme", "second", "ops@example.com", account.LETS_ENCRYPT)


def test_an_order_and_a_registration_must_print_that_the_task_is_ok() -> None:
    assert [steps(line)[0].marker for line in (REGISTER, ADD_PLUGIN, DOMAIN, ORDER)] == ["Task OK", "", "", "Task OK"]


def test_plugin_secrets_are_passed_by_reference_on_stdin() -> None:
    assert [steps(line)[0].secret for line in (REGISTER, ADD_PLUGIN, DOMAIN, ORDER)] == ["", "acme.second", "", ""]


MIXED = (
    "acme: account=le,domains=old.example.com\n"
    "acmedomain0: domain=a.example.com,plugin=cloudflare,alias=proof.example.net\n"
    "acmedomain3: b.example.com\n"
)


def with_node_config(text: str) -> Facts:
    facts: Facts = with_acme("certs acme domain one.example.com --node pve03")
    return replace(facts, acme=PerNode({C: NodeAcme.parse(command_result(text))}, {}))


def domain_args(*domains: str, plugin: str = "cloudflare") -> domain.Args:
    return domain.Args(tuple(map(acme_args.Domain, domains)), node=C, plugin=acme_args.AcmeId(plugin))


def test_domain_validation_alias_is_kept() -> None:
    (step,) = domain.plan(domain_args("b.example.com", "A.example.com"), with_node_config(MIXED))
    assert "domain=b.example.com,plugin=cloudflare" in step.argv
    assert "domain=a.example.com,plugin=cloudflare,alias=proof.example.net" in step.argv


@pytest.mark.parametrize("args", [domain_args("b.example.com"), domain_args("a.example.com", plugin="standalone")])
def test_removed_alias_is_reported(args: domain.Args) -> None:
    texts = [one.text.render("en") for one in domain.check(args, with_node_config(MIXED))]
    assert "These DNS validation aliases are removed: a.example.com (alias proof.example.net)" in texts
    (step,) = domain.plan(args, with_node_config(MIXED))
    assert "alias" not in " ".join(step.argv)
    assert not any(
        "These DNS validation aliases" in one.text.render("en")
        for one in domain.check(domain_args("a.example.com"), with_node_config(MIXED))
    )


def test_undo_command_restores_every_setting() -> None:
    """No bot command can express several plugins, an alias or the legacy format."""
    undone = domain.describe_undo(domain_args("b.example.com", "c.example.com"), with_node_config(MIXED)).render("en")
    assert undone == (
        "On pve03: pvenode config set --acme account=le,domains=old.example.com "
        "--acmedomain0 domain=a.example.com,plugin=cloudflare,alias=proof.example.net "
        "--acmedomain3 b.example.com --delete acmedomain1"
    )
    assert domain.describe_undo(domain_args("b.example.com"), with_node_config("")).render("en") == (
        "On pve03: pvenode config set --delete acme,acmedomain0"
    )
    assert "'account=le,domains=a.example.com;b.example.com'" in domain.describe_undo(
        domain_args("c.example.com"), with_node_config("acme: account=le,domains=a.example.com;b.example.com\n")
    ).render("en")


def test_domains_that_are_no_longer_wanted_leave_their_slots() -> None:
    facts: Facts = with_acme("certs acme domain one.example.com --node pve03")
    had = replace(facts.acme.by_node[C], slots=("acmedomain0", "acmedomain1", "acmedomain4"))
    args = domain.Args((acme_args.Domain("one.example.com"),), node=C)
    (step,) = domain.plan(args, replace(facts, acme=PerNode({C: had}, {})))
    assert step.argv[-2:] == ("--delete", "acmedomain1,acmedomain4")


@given(st.text(max_size=40))
def test_arguments_cannot_inject_options_or_settings(word: str) -> None:
    for kind in (
        acme_args.Domain,
        acme_args.AcmeId,
        acme_args.DnsProvider,
        acme_args.EmailAddress,
        acme_args.DirectoryUrl,
    ):
        try:
            taken = kind(word)
        except UserError:
            continue
        assert not taken.startswith("-")
        assert not set(taken) & set(" ,;=\n\t'\"$`|&<>")


@pytest.mark.parametrize(
    "word", ["localhost", "-a.b", "a..b", "a b.c", "a.b,plugin=x", "*.example.com", "a.example.com."]
)
def test_invalid_domain_is_refused(word: str) -> None:
    with pytest.raises(UserError):
        acme_args.Domain(word)


def test_an_account_on_another_directory_takes_its_address() -> None:
    staging = "https://acme-staging-v02.api.letsencrypt.org/directory"
    assert steps(f"{REGISTER} --directory {staging}")[0].argv[-1] == staging
    for other in ("http://acme.example.com/d", "https://a b", "file:///etc/passwd"):
        with pytest.raises(UserError):
            acme_args.DirectoryUrl(other)


# What is read


def test_account_list_omits_deactivated_accounts() -> None:
    folder = "/etc/pve/priv/acme"
    lines = "".join(f"{folder}/{name}\n" for name in ("staging", "plugins.cfg", "_deactivated_old_0", "default"))
    assert AcmeAccounts.parse(command_result(lines)).names == ("default", "staging")
    assert AcmeAccounts.parse(command_result("", 1, f"find: '{folder}': No such file or directory\n")).names == ()
    with pytest.raises(ParseError):
        AcmeAccounts.parse(command_result("", 1, "find: Permission denied\n"))


def test_plugin_read_returns_id_and_provider_without_secrets() -> None:
    assert AcmePlugins.parse(command_result("dns: cf1\n\tapi cf\n\nstandalone: standalone\n\n")).api_of == {
        "standalone": "",
        "cf1": "cf",
    }
    assert AcmePlugins.parse(command_result("", 2, "grep: x: No such file or directory\n")).api_of == {"standalone": ""}
    text = "dns: my-data\n\tapi data-dns\n\tdata c2VjcmV0\n\ndns: data\n  api cf\n  data c2VjcmV0\n"
    *asked, _ = AcmePlugins.ARGV
    shown = subprocess.run(asked, input=text, capture_output=True, text=True, check=True).stdout
    assert "c2VjcmV0" not in shown
    assert AcmePlugins.parse(command_result(shown)).api_of == {"standalone": "", "my-data": "data-dns", "data": "cf"}
    with pytest.raises(ParseError):
        AcmePlugins.parse(command_result("<html>\n"))


def test_a_nodes_domains_are_read_in_the_old_and_the_new_form() -> None:
    text = "#notes: of ours\nacme: account=le,domains=a.example.com;b.example.com\nacmedomain2: C.example.com,plugin=cf1\nwakeonlan: 1\n"
    read = NodeAcme.parse(command_result(text))
    assert (read.account, read.slots) == ("le", ("acmedomain2",))
    assert read.plugin_of == {"a.example.com": "standalone", "b.example.com": "standalone", "c.example.com": "cf1"}
    none = NodeAcme.parse(command_result("", 1, "cat: /etc/pve/local/config: No such file or directory\n"))
    assert (none.account, dict(none.plugin_of)) == ("default", {})
    with pytest.raises(ParseError):
        NodeAcme.parse(command_result("what is this\n"))
