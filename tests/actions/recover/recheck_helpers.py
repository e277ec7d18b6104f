"""What test_recheck.py shares with other tests."""

from bot.approvals.staleness import stale_reason
from bot.commands.cluster import Cluster
from bot.core.names import ClusterName
from tests.support import in_process
from tests.support.processors import make_processor


def recheck(site, asked):
    cluster = Cluster(ClusterName("lab"), site, executor=in_process._PlanningExecutor())
    processor = make_processor({cluster.name: cluster}, in_process.ACTIONS, in_process.OPT_IN_RULES)
    return stale_reason(asked.plan, processor.replanner.replan(asked.plan, asked.answer.proposal.requirements).plan)
