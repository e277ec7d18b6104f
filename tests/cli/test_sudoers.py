"""The `sudoers` command."""

import pytest
import typer

from bot.cli.sudoers import sudoers


def test_prints_rules_for_user(capsys):
    sudoers("reader")
    lines = capsys.readouterr().out.splitlines()
    assert any("corosync-quorumtool" in line for line in lines)
    assert all(line.startswith("reader ALL=(root) NOPASSWD: /usr/bin/") for line in lines)


@pytest.mark.parametrize("user", ["", "ALL", "%sudo", "two words", "bot\n"])
def test_rejects_invalid_user(user):
    with pytest.raises(typer.BadParameter):
        sudoers(user)
