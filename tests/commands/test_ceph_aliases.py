"""Ceph's own commands for its health lead to `ceph`."""

import pytest

from bot.commands.syntax.parser import parse
from tests.support.in_process import ACTIONS


@pytest.mark.parametrize("line", ["ceph status", "ceph health", "ceph health detail"])
def test_ceph_command_is_understood(line):
    assert parse(line, ACTIONS).action.name == "ceph"
