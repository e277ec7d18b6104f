"""Help output and unknown commands."""

import pytest
from typer.testing import CliRunner

from bot.cli import app


def run(line):
    return CliRunner().invoke(app, line, env={"LC_ALL": "C.UTF-8"})


@pytest.mark.parametrize("line", ["--help", "help", "do --help", "help audit export"])
def test_help_shows_no_value_for_flags(line):
    result = run(line)
    assert result.exit_code == 0
    assert "Options" in result.output
    assert "<bool>" not in result.output


def test_an_action_points_to_do():
    result = run("status")
    assert result.exit_code == 2
    assert "do status" in result.output


@pytest.mark.parametrize("line", ["audit run", "db remove"])
def test_a_different_word_is_not_steered_to_a_change(line):
    result = run(line)
    assert result.exit_code == 2
    assert "Did you mean" not in result.output
