"""`return` powers on, through their BMCs, the nodes that `poweroff` has shut down."""

from bot.approvals.request import State
from bot.core.bmc import Power, powered_on
from bot.demo.cluster.model.state import Power as NodePower
from tests.services.test_outage_runs import DOWN, NODES, UP, Site
from tests.support.builders import ALICE
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs
from tests.support.rollout_harness import CHANNEL


class Wired(dict):
    """BMC states that follow the simulated nodes, unless a test sets one."""

    def __init__(self, site, nodes):
        super().__init__(dict.fromkeys(nodes))
        self.site = site

    def __getitem__(self, node):
        return super().__getitem__(node) or (Power.OFF if self.site.state.power_of(node) is NodePower.OFF else Power.ON)


def wire(site, nodes=None):
    site.bmcs = FakeBmcs(Wired(site, nodes or site.nodes.names), on_switch=lambda node, _: site.power_on(node))
    site.restart()
    return site


def plain_site(engine, **options):
    return Site(engine, **{"ceph": (), "ha": False, **options})


def plan_of(site, line):
    return site.bot.runner.workflow.process(line, ALICE, CHANNEL).proposal.plan


def switched(site):
    return [node for node, power in site.bmcs.sent if power is Power.ON]


def test_the_cluster_comes_back_and_the_approval_survives_a_pressed_button(engine):
    site = wire(Site(engine))
    site.run(DOWN)
    assert set(site.findings(UP)) == {"return.undoes-outage", "return.powers-on", "return.nodes-awaited"}
    id_ = site.approved(UP)
    site.power_on("pve02")
    site.finish(id_)
    assert switched(site) == ["pve01", "pve03"]
    site.assert_restored()


def test_nodes_that_cannot_be_powered_on_do_not_block_the_others(engine):
    site = wire(plain_site(engine), ["pve01", "pve02"])
    site.run(DOWN)
    site.bmcs.states["pve02"] = TIMEOUT
    assert {"return.no-bmc": False, "return.bmc-unusable": False}.items() <= site.findings(UP).items()
    assert powered_on(plan_of(site, UP).steps) == {"pve01"}
    assert not powered_on(plan_of(site, f"{UP} --skip-nodes pve01").steps)


def test_a_node_that_was_off_before_stays_off(engine):
    site = wire(plain_site(engine))
    site.cluster.power("pve03", "off")
    site.tick(600)
    site.run(DOWN)
    site.run(UP)
    assert site.powered() == switched(site) == ["pve01", "pve02"]


def test_a_node_that_crashed_after_a_failed_power_off_stays_off(engine):
    site = wire(plain_site(engine))
    site.nodes.before_step = lambda ticket: ticket.node == "pve03" and site.cluster.power("pve01", "off")
    site.approved(DOWN)
    site.dispatch()
    assert site.findings(UP)["return.not-powered-off"] is False
    assert not powered_on(plan_of(site, UP).steps)


def test_a_node_that_is_still_shutting_down_is_not_taken_for_powered_on(engine):
    site = wire(plain_site(engine))
    site.run(DOWN)
    site.bmcs.states["pve03"] = Power.ON
    assert "return.nodes-not-off" in site.findings(UP)
    probe = site.nodes.probe
    site.nodes.probe = lambda *args: site.bmcs.states.update(pve03=None) or probe(*args)
    site.run(f"{UP} --minutes 1", State.FAILED)
    assert "return.nodes-off" in site.last_report()[1]
    site.run(UP)
    assert switched(site) == [*NODES]


def test_a_request_approved_without_bmcs_keeps_its_plan(engine):
    site = plain_site(engine)
    site.run(DOWN)
    id_ = site.approved(UP)
    wire(site).power_on()
    assert not powered_on(site.finish(id_).plan.steps)


def test_a_failure_after_the_power_on_names_the_storage_of_its_own_step(engine):
    site = wire(plain_site(engine))
    site.run(DOWN)
    plan, workflow = plan_of(site, UP), site.bot.runner.workflow
    site.power_on()
    site.tick(600)
    number = next(at for at, step in enumerate(plan.steps) if "wait-storages" in step.argv)
    outage = plan.preconditions["outage"]
    outage["storages"]["pve01"].append("tank")
    advice = [workflow.failure_report(plan, None, at).next[1].render("en") for at in (0, number)]
    assert [text.endswith("--skip-storages tank") for text in advice] == [False, True]
