"""What test_acme.py shares with other tests."""

from dataclasses import replace
from typing import Any

from bot.actions import load_actions
from bot.actions.certs.acme.facts import Facts
from bot.cluster.certs.facts import CUSTOM, NODE
from bot.commands.syntax.parser import parse
from bot.core.action import Finding, PerNode
from bot.core.names import NodeName
from tests.support.healthy_cluster import with_acme

A, C = NodeName("pve01"), NodeName("pve03")
ACTIONS = load_actions()


def found(line: str, seen: Any) -> list[Finding]:
    command = parse(line, ACTIONS)
    assert command.subcommand.change is not None
    return command.subcommand.change.check(command.args, seen)


def having_custom(line: str) -> Facts:
    facts: Facts = with_acme(line)
    read = facts.certificates.by_node[C]
    files = {**read.by_file, CUSTOM: replace(read.by_file[NODE], file=CUSTOM, fingerprint="CC:CC")}
    return replace(facts, certificates=PerNode({C: replace(read, by_file=files)}, {}))
