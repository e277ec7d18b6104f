"""A rollout on two real `serve` processes and PostgreSQL's job queue, although both processes are killed."""

from contextlib import closing

import pytest

from bot.approvals.request import State
from bot.demo.nodes import SimulatedNodes
from bot.services.clock import now_us
from bot.store import SqlLedger, SqlRequestRepository
from tests.chaos.kill_server import server_environment, shut_down
from tests.chaos.recording_cluster import RecordingCluster
from tests.chaos.target_cluster import TargetCluster
from tests.cli.server import start_server
from tests.demo.demo_process import Site
from tests.demo.request_cards import submit_request, until
from tests.support.deadlines import scaled
from tests.support.rollout_harness import CLUSTER, three_nodes

pytestmark = [
    pytest.mark.postgres,
    pytest.mark.exhaustive,
    pytest.mark.parametrize("empty_url", ["postgres"], indirect=True),
]
RUN_S = scaled(100)


def test_replicas_finish_a_rollout_and_repeat_no_step(tmp_path, url):
    cluster = RecordingCluster(three_nodes(), tmp_path / "nodes.json")
    with closing(SimulatedNodes.start(tmp_path, cluster)) as nodes:
        ports = {node: endpoint.port for node, endpoint in nodes.endpoints.items()}
        target = TargetCluster(CLUSTER, ports, cluster.sent, cluster.ran)
        with server_environment(tmp_path, url, target, "http") as world:
            requests = SqlRequestRepository(world.engine, now_us)
            with start_server(world.shell) as first, start_server(world.shell):
                world.hears(first)
                card = submit_request(Site(tmp_path), "reboot --all --soak 1s")
                id_ = card.request_id
                assert card.approve("U0BOB", typed=CLUSTER)["errors"] == {}

                def is_draining_the_second_node():
                    return any(len(cluster.ran(child.id)) > 1 for child in requests.children(id_)[1:]) or None

                until(is_draining_the_second_node, lambda: card.text, RUN_S)
            assert requests.get(id_).state is State.ACTIVE
            with start_server(world.shell) as third, start_server(world.shell) as fourth:
                card.becomes("done", RUN_S)
                card.tells("Nodes done: 3 of 3")
                shut_down(third)
                shut_down(fourth)

            children = requests.children(id_)
            assert [child.state for child in children] == [State.SUCCEEDED] * 3
            assert children[1].fence > 1
            for child in children:
                commands = [step for step in child.plan.steps if not step.wait]
                assert len(cluster.sent(child.id)) == len({*cluster.sent(child.id)}) == len(commands)
            assert SqlLedger(world.engine, now_us).verify().is_intact
