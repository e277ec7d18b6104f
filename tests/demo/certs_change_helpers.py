"""What test_certs_change.py shares with other tests."""

import time
from functools import partial
from zlib import crc32

from bot.actions import load_actions
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import Report
from bot.core.names import Secret
from bot.core.step_ticket import StepOutcome, StepTicket
from bot.demo.cluster.simulated import SimulatedCluster
from tests.demo.tickets import run_ticket
from tests.support.healthy_cluster import HealthyNodes

SOON_S = 3600


def change(cluster: SimulatedCluster, line: str) -> Report:
    command = parse(line, load_actions())
    subcommand, args, nodes = command.subcommand, command.args, HealthyNodes(cluster)
    assert subcommand.change is not None
    look = partial(
        FactCollector(nodes, on=subcommand.on(args)).gather, subcommand.facts, partial(subcommand.followup_reads, args)
    )
    before = look()
    assert [found.text.render("en") for found in subcommand.change.check(args, before) if found.blocks] == []
    for number, step in enumerate(subcommand.change.plan(args, before)):
        id_ = f"{crc32(line.encode())}-{number}"
        secret = Secret("CF_Token=none\n") if step.secret else None
        last = int(time.time()) + SOON_S
        ticket = StepTicket(id_, step.on, step.argv, step.guard, step.timeout_s, "", last, secret)
        assert run_ticket(cluster, ticket).fate is StepOutcome.SUCCEEDED, step
    report: Report = subcommand.report(args, before, look())
    return report
