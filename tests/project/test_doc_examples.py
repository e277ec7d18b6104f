"""Command and configuration examples in the documentation are valid."""

import re
import shlex
import tomllib
from typing import Any

import pytest
import typer

from bot.app.factories.base import all_actions, build_processor
from bot.approvals.requirements import describe_approvers
from bot.cli import app
from bot.commands.policy import requirements_for
from bot.commands.replies.help import with_help
from bot.commands.request_history import EmptyHistory
from bot.commands.syntax.parser import parse
from bot.config.loader import parse as parse_config
from bot.core.names import ClusterName
from tests.project.helpers import PAGES, ROOT, blocks

UNIT = (ROOT / "deploy" / "pve-cluster-bot.service").read_text(encoding="utf-8")
ACTIONS = with_help(all_actions())
# At the shell, in a block or at the top of the unit; with sudo as who is meant.
TYPED = re.compile(r"^(?:#   )?(?:sudo (?:-u \S+ )?)?pve-cluster-bot (.+)$", re.MULTILINE)
# What the reader puts in the place of the word.
MEANT = {"ID": "k7m2x9qz4t", "SEQ": "7"}


def lines(program: str) -> list[tuple[str, str]]:
    """List each documented use of `program`, in a code block or inline, with its page."""
    found = re.compile(rf"(?:^ *|`){program} ([^`\n]+)", re.MULTILINE)
    return sorted({(page, typed) for page, text in PAGES.items() for typed in found.findall(text)})


@pytest.mark.parametrize(("page", "typed"), lines("/pve-cluster"))
def test_documented_slack_commands_parse(page: str, typed: str) -> None:
    words = re.sub(r"\b[A-Z]+\b", lambda word: MEANT.get(word[0], word[0]), typed)
    actions = ACTIONS
    if typed.startswith("run "):
        config = parse_config(with_piece(blocks(PAGES["commands/run.md"], "toml")[0]), ROOT)
        actions = build_processor(config, {}, EmptyHistory()).actions
    assert parse(words, actions).subcommand


def at_the_shell() -> list[tuple[str, str]]:
    shown = [(page, block) for page, text in PAGES.items() for block in blocks(text, "sh")]
    return [(page, typed) for page, text in [*shown, ("the unit", UNIT)] for typed in TYPED.findall(text)]


@pytest.mark.parametrize(("page", "typed"), at_the_shell())
def test_documented_shell_commands_parse(page: str, typed: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PVE_CLUSTER_BOT_CONFIG", "config.toml")
    command: Any = typer.main.get_command(app)
    words = shlex.split(typed.partition(" > ")[0].replace("$FINGERPRINT", "SHA256:" + "A" * 43), comments=True)
    while hasattr(command, "commands"):
        command = command.commands[words.pop(0)]
    assert command.make_context(command.name, words)


def test_manual_install_includes_all_extras() -> None:
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["optional-dependencies"]
    named = re.findall(r"'\.\[([\w,]+)\]'", "\n".join([UNIT, *PAGES.values()]))
    assert {frozenset(one.split(",")) for one in named} == {frozenset(extras)}


SMALLEST = tomllib.loads(blocks(PAGES["quick-start.md"], "toml")[0])
PIECES = [(page, block) for page, text in PAGES.items() for block in blocks(text, "toml")]


def with_piece(block: str) -> dict[str, Any]:
    """Return the quick start's configuration with this snippet added."""
    piece = tomllib.loads(block)
    clusters = {**SMALLEST["clusters"]}
    for name, table in piece.get("clusters", {}).items():
        clusters[name] = {**clusters.get(name, {}), **table}
    groups = {**SMALLEST.get("groups", {}), **piece.get("groups", {})}
    return {**SMALLEST, **piece, "clusters": clusters, "groups": groups}


@pytest.mark.parametrize(("page", "block"), PIECES)
def test_documented_config_snippets_are_valid(page: str, block: str) -> None:
    assert parse_config(with_piece(block), ROOT, ACTIONS).clusters


def policy_examples() -> list[tuple[str, str, str]]:
    """List the examples on the policies page: the snippet, a command and its required approvers."""
    parts = PAGES["policies.md"].split("\n## ")
    found = re.compile(r"^`/pve-cluster ([^`]+)` needs \*([^*]+)\*", re.MULTILINE)
    return [(blocks(part, "toml")[0], typed, who) for part in parts for typed, who in found.findall(part)]


@pytest.mark.parametrize(("block", "typed", "who"), policy_examples())
def test_documented_policies_require_stated_approvers(block: str, typed: str, who: str) -> None:
    rules = build_processor(parse_config(with_piece(block), ROOT), {}, EmptyHistory()).rules
    needed = requirements_for(parse(typed, ACTIONS), ClusterName("pve-prod"), rules)
    assert describe_approvers(needed).render("en") == who
