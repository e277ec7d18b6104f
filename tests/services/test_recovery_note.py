"""`impact` names the guests that `recover` moved and that are stopped."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from bot.approvals.repository import StoredMeasures
from bot.approvals.request import Progress, State, StepRun
from bot.commands.syntax.parser import parse
from bot.core.i18n import UserError, verbatim
from bot.services.recovery_note import with_recoveries
from tests.actions.impact import site as impact_site
from tests.actions.recover.helpers import DEAD, RECOVER, Site
from tests.support.builders import make_request
from tests.support.in_process import ACTIONS, now_us, run


@pytest.fixture(scope="module")
def recovered():
    """Return the plan that starts only 133, and the report of `impact` after it has run."""
    site = Site(impact_site.Site().cluster)
    site.cluster.power(DEAD, "off")
    plan = run(site, f"{RECOVER} --start 133").plan
    site.execute(plan.steps)
    return plan, run(site, f"impact {DEAD}").report


def mark(report, find):
    """Derive the record from the request that `find` returns, as if all its steps had run."""

    def get(_id):
        (request,) = find()
        runs = (StepRun(number, Progress.DONE, exit=0) for number in range(len(request.plan.steps)))
        return replace(request, steps=tuple(runs))

    requests = SimpleNamespace(
        load_measures=lambda cluster: StoredMeasures(cluster, 0, 0, "", 1, 0),
        find_claims=lambda *_: [(1, "r1", "recover")],
        find=lambda *_, **__: [],
        get=get,
        store_measures=lambda _stored: True,
    )
    return with_recoveries(requests, parse(f"impact {DEAD}", ACTIONS), "lab", report)


def test_guest_that_was_moved_but_not_started_comes_first(recovered):
    plan, report = recovered
    marked = mark(report, lambda: [make_request(state=State.SUCCEEDED, made=plan, created_us=now_us() + 10**9)])
    assert (marked.findings[0].code, marked.findings[0].subject.guests) == ("impact.left-stopped", (131, 132))
    assert [(one["id"], one["from"]) for one in marked.data["left_stopped"]] == [(131, DEAD), (132, DEAD)]
    assert marked.data.keys() == {"nodes", "left_stopped"}


def test_recovery_from_an_earlier_failure_is_ignored(recovered):
    plan, report = recovered
    marked = mark(report, lambda: [make_request(state=State.SUCCEEDED, made=plan, created_us=1)])
    assert (marked.findings, marked.data["left_stopped"]) == (report.findings, [])


def test_unreadable_database_is_reported(recovered):
    def fail():
        raise UserError(verbatim("locked"))

    assert mark(recovered[1], fail).findings[-1].code == "impact.recoveries-unknown"
