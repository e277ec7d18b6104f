"""Parsing and validation of command lines."""

from collections.abc import Mapping
from dataclasses import dataclass, field

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from bot.actions import load_actions
from bot.app.factories.base import all_actions
from bot.commands.replies.help import with_help
from bot.commands.syntax.aliases import ALIASES
from bot.commands.syntax.parser import Command, parse
from bot.commands.syntax.tokenizer import tokenize, truncate_line
from bot.core.action import Action
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, NodeName
from tests.support.stub_actions import stub_action, stub_subcommand


@dataclass(frozen=True)
class LogArgs:
    node: NodeName | None = None
    lines: int = field(default=50, kw_only=True)
    all: bool = field(default=False, kw_only=True)


ACTIONS: Mapping[str, Action] = with_help(
    {
        **load_actions(),
        "links": stub_action("links", stub_subcommand("status")),
        "certs": stub_action("certs", stub_subcommand("status"), stub_subcommand("update")),
        "corosync": stub_action(
            "corosync",
            stub_subcommand("show"),
            stub_subcommand("lint"),
            stub_subcommand("log", LogArgs),
            stub_subcommand("restart"),
        ),
    }
)


def parsed_names(line: str) -> tuple[str, str]:
    command = parse(line, ACTIONS)
    return command.action.name, command.subcommand.name


def refusal(line: str) -> str:
    with pytest.raises(UserError) as caught:
        parse(line, ACTIONS)
    assert caught.value.text.render("fr")
    return caught.value.text.render("en")


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("status", ("status", "status")),
        ("/pve-cluster status", ("status", "status")),
        ("  Status  ", ("status", "status")),
        ("status —cluster pve-prod", ("status", "status")),
        ("status\u00a0–cluster\u202fpve-prod", ("status", "status")),
        ("“status”", ("status", "status")),
        ("sta\u200btus", ("status", "status")),
        ("links", ("links", "status")),
        ("corosync log pve01 —lines 5", ("corosync", "log")),
        ("corosync", ("corosync", "show")),
        ("qdevice", ("qdevice", "status")),
    ],
)
def test_phone_autocorrections_are_normalized(line: str, expected: tuple[str, str]) -> None:
    assert parsed_names(line) == expected


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("pvecm status", ("status", "status")),
        ("pvecm nodes", ("nodes", "nodes")),
        ("pvecm expected", ("expected", "expected")),
        ("cat /etc/pve/corosync.conf", ("corosync", "show")),
        ("corosync-cfgtool -s", ("links", "status")),
        ("corosync-quorumtool -s", ("status", "status")),
        ("corosync-quorumtool -siH", ("status", "status")),
        ("expected", ("expected", "expected")),
        ("corosync-quorumtool -e", ("expected", "expected")),
    ],
)
def test_quick_commands_that_read_are_reachable(line: str, expected: tuple[str, str]) -> None:
    assert parsed_names(line) == expected


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("expected 3", ("expected", "set")),
        ("pvecm expected 3", ("expected", "set")),
        ("corosync-quorumtool -e 1", ("expected", "set")),
        ("reset pve04 —dry-run", ("reset", "reset")),
        ("pvecm create prod --node pve01", ("create", "create")),
        ("create pve-prod –link0 10.0.1.11 —node pve01", ("create", "create")),
        ("pvecm delnode pve04", ("remove", "remove")),
        ("delnode pve04 —cleanup", ("remove", "remove")),
        ("pvecm updatecerts", ("certs", "update")),
        ("pvecm qdevice setup 10.0.1.100", ("qdevice", "setup")),
        ("pvecm qdevice remove", ("qdevice", "remove")),
        ("systemctl restart corosync", ("corosync", "restart")),
        ("—wizard", ("wizard", "wizard")),
    ],
)
def test_change_commands_are_normalized_too(line: str, expected: tuple[str, str]) -> None:
    assert parsed_names(line) == expected


@pytest.mark.parametrize(
    ("line", "topic"),
    [
        ("", None),
        ("   ", None),
        ("help", None),
        ("help nodes", "nodes"),
        ("nodes --help", "nodes"),
        ("--help", None),
        ("qdevice setup —help", "qdevice"),
        ("help quorum", "quorum"),
        ("links -h", "links"),
        ("pvecm status --help", "status"),
    ],
)
def test_help_is_everywhere(line: str, topic: str | None) -> None:
    command = parse(line, ACTIONS)
    assert (command.action.name, command.args.topic) == ("help", topic)


def test_slack_links_are_read_as_their_label() -> None:
    assert tokenize("join <http://pve.example.com|pve.example.com>") == ["join", "pve.example.com"]
    assert tokenize("x <mailto:mail@example.com|mail@example.com>") == ["x", "mail@example.com"]
    assert tokenize("x <@U012AB3CD|alice>") == ["x", "@alice"]


def test_options_and_words_become_typed_values() -> None:
    assert parse("corosync log pve01 --lines=7 --all", ACTIONS).args == LogArgs(NodeName("pve01"), lines=7, all=True)
    assert parse("nodes pve01 --cluster prod", ACTIONS).cluster == ClusterName("prod")


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("statsu", "Did you mean “status”?"),
        ("corosync lgo", "Did you mean “log”?"),
        ("corosync log --linse 3", "Did you mean “--lines”?"),
        ("nodes bad_name", "not a node name"),
        ("nodes pve01 pve02", "Unexpected argument “pve02”. Usage: /pve-cluster nodes [NODE]"),
        ("corosync log --lines", "--lines needs a value"),
        ("corosync log --lines x", "“x” is not a valid LINES"),
        ("corosync log --all=yes", "takes no value"),
        ("corosync log --lines 1 --lines 2", "given twice"),
        ("status --cluster", "--cluster needs a value"),
        ("status --cluster a --cluster b", "given twice"),
        ("status --cluster a_b", "not a cluster name"),
        ("qdevice stauts", "Did you mean “status”?"),
        (
            "certs foo",
            "Unknown subcommand “foo”. Choose from: status, update. Help: /pve-cluster certs --help",
        ),
        ("status foo", "Unexpected argument “foo”"),
        ("wizard --foo", "“--foo”. The only option is --cluster. Usage: /pve-cluster wizard"),
        ("status 'oops", "quote is not closed"),
        ("status “oops", "quote is not closed"),
        ("status; rm -rf /", "“;” is not allowed"),
        ("nodes $(reboot)", "“$” is not allowed"),
        ("nodes pve01 && reboot", "“&” is not allowed"),
        ("status 🔥", "U+1F525"),
        ("status \u202egnp", "right-to-left"),
        ("nodes שלום", "right-to-left"),
        ("nodes pve\x0001", "control character (U+0000)"),
        ("nodes pvé01", "U+00E9"),
        ("x" * 100_000, "100000 characters long"),
    ],
)
def test_a_bad_line_is_refused_with_its_fix(line: str, expected: str) -> None:
    text = refusal(line)
    assert expected in text
    assert "  " not in text
    assert len(text) < 400


@pytest.mark.parametrize("length", [2001, 100_000])
def test_a_line_that_was_cut_to_be_kept_is_refused_with_its_true_length(length: int) -> None:
    kept = truncate_line("x" * length)
    assert len(kept) < 2050
    assert f"The command is {length} characters long" in refusal(kept)
    assert truncate_line("x" * 2000) == "x" * 2000


def test_unsupported_operation_error_is_correct_french() -> None:
    with pytest.raises(UserError) as caught:
        parse("corosync lgo", ACTIONS)
    assert caught.value.text.render("fr").startswith(
        "Sous-commande «\u00a0lgo\u00a0» inconnue. Vouliez-vous dire «\u00a0log\u00a0»\u00a0?"
    )


@pytest.mark.parametrize("name", sorted(ACTIONS))
@pytest.mark.parametrize(
    "attack", ["; rm -rf /", "x`reboot`", "$(reboot)", "| sh", "> /etc/passwd", "--cluster ;", "'; rm -rf /'"]
)
def test_shell_syntax_is_refused_in_every_argument(name: str, attack: str) -> None:
    assert "is not allowed" in refusal(f"{name} {attack}")


def test_every_alias_resolves() -> None:
    """An alias resolves to a subcommand, or to the first word of a multi-word one."""
    actions = with_help(all_actions())
    for first, *rest in ALIASES.values():
        names = [f"{subcommand.name} " for subcommand in actions[first].subcommands] if first in actions else []
        known = not rest or any(name.startswith(f"{' '.join(rest)} ") for name in names)
        assert first in actions
        assert known


def test_longest_multiword_subcommand_wins() -> None:
    actions = {
        "certs": stub_action(
            "certs", stub_subcommand("status"), stub_subcommand("acme"), stub_subcommand("acme plugin add")
        )
    }
    assert parse("certs acme plugin add", actions).subcommand.name == "acme plugin add"
    assert parse("certs ACME Plugin add", actions).subcommand.name == "acme plugin add"
    assert parse("certs acme", actions).subcommand.name == "acme"


WORDS = st.sampled_from(
    [*ACTIONS, "--help", "--cluster", "prod", "pve01", "show", "log", "—lines", "7", "'", "expected", "3"]
)


@given(st.text() | st.lists(WORDS | st.text(max_size=5)).map(" ".join))
@example("\ud800")
@example("nodes ²")
@example("expected ²")
def test_any_text_is_a_command_or_a_refusal(line: str) -> None:
    answer = _answer(line)
    assert _is_checked(answer) if isinstance(answer, Command) else answer.render("en") and answer.render("fr")


def _answer(line: str) -> Command | Text:
    try:
        return parse(line, ACTIONS)
    except UserError as refused:
        return refused.text


def _is_checked(command: Command) -> bool:
    values = [*vars(command.args).values(), command.cluster]
    return all(value is None or isinstance(value, bool | int) or value.replace("-", "").isalnum() for value in values)
