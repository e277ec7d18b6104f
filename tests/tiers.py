"""Pytest plugin that assigns every test to one tier and lists the failures that may be retried.

fast  needs only Python; `make test`
ci    marked `integration`, `postgres` or `smoke`; `make ci`
full  marked `lab`, `browser`, `peer` or `exhaustive`, unless also marked `smoke`; `make test-all`

Only the long model, chaos and drill runs may be marked `exhaustive`.
`--require-suite MARKER` fails the run if no test with that marker ran.
After a failure outside the fast tier, the file's next test gets new fixtures: a new lab, demo or bot.
"""

from pathlib import Path
from zlib import crc32

import pytest

INTEGRATION_DIRECTORIES = {"chaos", "charts", "dispatch", "drills", "model", "ssh"}
LONG_RUN_DIRECTORIES = {"chaos", "drills", "model"}
# These check that a step never runs twice and a request is never lost: a single failure counts.
NEVER_RETRIED = {"chaos", "model"}
# These take minutes. Started late, they would end after all others.
START_FIRST = (
    "tests/lab/test_acceptance_suite.py",
    "tests/project/test_pipx.py",
    "tests/project/test_contributing.py",
    "tests/drills/test_drills.py",
    "tests/demo/test_approval.py",
    "tests/demo/test_safety_wiring.py",
    "tests/chaos/test_kill.py",
    "tests/chaos/test_frozen.py",
    "tests/drills/test_review.py",
    "tests/drills/test_way_out.py",
    "tests/services/test_rollout_postponement.py",
    "tests/project/test_lowest_versions.py",
    "tests/field/test_overview_buttons.py",
)
START_FIRST_IN_FULL = ("tests/model/", "tests/chaos/test_rollout_nights.py")  # each takes a quarter of an hour
_HAS_FAILED = pytest.StashKey[bool]()


def pytest_configure(config):
    config.addinivalue_line("markers", "exhaustive: a long model, chaos or drill run, which CI leaves out")


def pytest_addoption(parser):
    parser.addoption("--tier", choices=("fast", "ci", "full"), help="run only the tests of this tier")
    parser.addoption("--retry-list", type=Path, help="write the failed tests here, if all of them may be retried")
    parser.addoption("--require-suite", action="append", default=[], help="fail if no test with this marker ran")


def tier_of(markers):
    if "smoke" in markers:
        return "ci"
    if markers & {"lab", "browser", "peer", "exhaustive"}:
        return "full"
    return "ci" if markers & {"integration", "postgres"} else "fast"


def pytest_itemcollected(item):
    if item.path.parent.name in INTEGRATION_DIRECTORIES:
        item.add_marker(pytest.mark.integration)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    wanted, selected, deselected = config.getoption("tier"), [], []
    for item in items:
        markers = {marker.name for marker in item.iter_markers()}
        if "exhaustive" in markers and item.path.parent.name not in LONG_RUN_DIRECTORIES:
            raise pytest.UsageError(f"CI would not run {item.nodeid}. Mark it `integration` instead of `exhaustive`.")
        if markers & {"lab", "browser"} and item.path.parent.name not in NEVER_RETRIED:
            item.user_properties.append(("may_retry", True))
        item.user_properties += [("suite", name) for name in config.getoption("require_suite") if name in markers]
        (selected if wanted in {None, tier_of(markers)} else deselected).append(item)
    config.hook.pytest_deselected(items=deselected)
    if wanted == "full":
        selected.sort(key=lambda item: not item.nodeid.startswith(START_FIRST_IN_FULL))
    items[:] = sorted(selected, key=_start_order) if wanted == "ci" else selected


def _start_order(item):
    """Mix the directories in a fixed order, so that files that wait run beside files that compute."""
    file = item.nodeid.partition("::")[0]
    return START_FIRST.index(file) if file in START_FIRST else len(START_FIRST) + crc32(file.encode())


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if report.failed and call.when == "call":
        item.stash[_HAS_FAILED] = True
    return report


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_teardown(item):
    """Discard what a failed test shared with its file. It may have left a bot killed, a node off or a run open."""
    is_spoiled = True
    try:
        yield
        is_spoiled = _HAS_FAILED in item.stash
    finally:
        is_slow = tier_of({marker.name for marker in item.iter_markers()}) != "fast"
        state, module = item.session._setupstate, item.getparent(pytest.Module)  # pytest has no public way
        if is_spoiled and is_slow and module in state.stack:
            state.teardown_exact(module.parent)


def _is_worker(config):
    """An xdist worker sees only its share of the results."""
    return hasattr(config, "workerinput")


def _suites_not_run(config):
    """Map each required suite that did not run to the reasons for which its tests were skipped."""
    if _is_worker(config):
        return {}
    reporter = config.pluginmanager.get_plugin("terminalreporter")

    def reports(suite, *outcomes):
        found = (report for outcome in outcomes for report in reporter.getreports(outcome))
        return [report for report in found if ("suite", suite) in getattr(report, "user_properties", ())]

    return {
        suite: sorted({report.longrepr[2].removeprefix("Skipped: ") for report in reports(suite, "skipped")})
        for suite in config.getoption("require_suite")
        if not reports(suite, "passed", "failed", "error")
    }


def pytest_sessionfinish(session, exitstatus):
    if exitstatus == pytest.ExitCode.OK and _suites_not_run(session.config):
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def pytest_terminal_summary(terminalreporter, exitstatus, config):
    if _is_worker(config):
        return
    if not_run := _suites_not_run(config):
        for suite, reasons in not_run.items():
            why = "; ".join(reasons) or "no test was selected"
            terminalreporter.write_line(f"FAILED: the {suite} suite did not run: {why}", red=True)
        return  # a successful retry would hide this
    failed = [*terminalreporter.getreports("failed"), *terminalreporter.getreports("error")]
    may_retry = all(("may_retry", True) in getattr(report, "user_properties", ()) for report in failed)
    if (path := config.getoption("retry_list")) and exitstatus == pytest.ExitCode.TESTS_FAILED and may_retry:
        path.write_text("".join(f"{name}\n" for name in dict.fromkeys(report.nodeid for report in failed)))
