"""`status` names the problem before the figures."""

from bot.actions import status
from bot.cli.output import print_report
from bot.commands.reads.gather import FactCollector
from bot.demo.cluster import SimulatedCluster
from bot.slack.outbound.replies import render_report
from tests.support.simulated_nodes import SimulatedNodes


def test_the_offline_node_comes_first_in_slack_and_in_the_shell(capsys):
    facts = FactCollector(SimulatedNodes(SimulatedCluster())).gather(status.Facts)
    report = status.report(status.StatusArgs(), facts, facts)
    print_report(report, "en")
    for text in (capsys.readouterr().out, "\n".join(block.text for block in render_report(report, "en", ""))):
        assert text.index("pve04 is offline") < text.index("has quorum")
        assert text.count("pve04 is offline") == 1
