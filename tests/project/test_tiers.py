"""`scripts/test` on a miniature project: which tests a tier selects, which are retried, and what a failure leaves."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration
ROOT = Path(__file__).parents[2]
TEST = """
import pathlib, pytest
pytestmark = [getattr(pytest.mark, name) for name in {markers}]
def test_it():
    runs = pathlib.Path(__file__).with_suffix(".runs")
    with runs.open("a") as file:
        file.write("x")
    assert len(runs.read_text()) > {failures}
"""


@pytest.fixture
def project(tmp_path):
    plugins = ("tests/__init__.py", "tests/tiers.py", "tests/results.py", "tests/support/bot_logs.py")
    for name in ("scripts/test", "pyproject.toml", *plugins):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / ".venv").symlink_to(sys.prefix)
    return tmp_path


def add(project, name, *markers, failures=0):
    path = project / "tests" / f"{name}.py"
    path.parent.mkdir(exist_ok=True)
    path.write_text(TEST.format(markers=markers, failures=failures))


def run(project, *args, workers=0):
    env = {"PATH": os.environ["PATH"], "WORKERS": str(workers)}
    result = subprocess.run([project / "scripts/test", *args], env=env, capture_output=True, text=True, check=False)
    return result, {path.stem: len(path.read_text()) for path in (project / "tests").rglob("*.runs")}


def test_every_test_is_in_exactly_one_tier(project):
    add(project, "test_plain")
    add(project, "test_postgres", "postgres")
    add(project, "test_smoke", "lab", "smoke")
    add(project, "chaos/test_kill")
    add(project, "chaos/test_lab", "lab")
    add(project, "chaos/test_sweep", "postgres", "exhaustive")
    fast = {"test_plain": 1}
    ci = {"test_postgres": 1, "test_smoke": 1, "test_kill": 1}
    assert run(project, "--tier", "fast")[1] == fast
    assert run(project, "--tier", "ci")[1] == fast | ci
    assert run(project, "--tier", "full")[1] == fast | ci | {"test_lab": 1, "test_sweep": 1}


def test_only_long_runs_can_opt_out_of_ci(project):
    add(project, "test_costly", "exhaustive")
    result, _ = run(project, "--tier", "ci")
    assert result.returncode == pytest.ExitCode.USAGE_ERROR
    assert "CI would not run tests/test_costly.py::test_it" in result.stderr


def add_skipped(project, name, *markers):
    add(project, name, *markers)
    with (project / "tests" / f"{name}.py").open("a") as file:
        file.write("pytestmark.append(pytest.mark.skip(reason='no server'))\n")


@pytest.mark.parametrize("workers", [0, 1])
def test_a_required_suite_must_run(project, workers):
    add(project, "test_good", "lab")
    add_skipped(project, "test_partly", "lab")
    add_skipped(project, "test_database", "postgres")
    assert run(project, "--require-suite=lab", workers=workers)[0].returncode == 0
    result, _ = run(project, "--require-suite=postgres", workers=workers)
    assert result.returncode == 1
    assert "FAILED: the postgres suite did not run: no server\n" in result.stdout


def test_a_retry_does_not_hide_a_suite_that_did_not_run(project):
    add(project, "test_late", "lab", failures=1)
    result, runs = run(project, "--require-suite=browser")
    assert (result.returncode, runs) == (1, {"test_late": 1})
    assert "the browser suite did not run: no test was selected" in result.stdout


def test_a_retry_is_reported(project):
    add(project, "test_late", "lab", failures=1)
    add(project, "test_good", "lab")
    result, runs = run(project, workers=1)
    assert (result.returncode, runs) == (0, {"test_late": 2, "test_good": 1})
    assert result.stdout.endswith("Passed only on retry:\ntests/test_late.py::test_it\n")


SHARED_BOT = """
import pytest
pytestmark = pytest.mark.integration
@pytest.fixture(scope="module")
def bot():
    print("<start>")
    yield []
    print("<stop>")
@pytest.fixture
def broken_cleanup(bot):
    yield
    bot.append("paused")
    raise OSError
def test_fails(bot):
    bot.append("killed")
    raise OSError
def test_cleanup_fails(bot, broken_cleanup):
    assert bot == []
def test_passes(bot):
    assert bot == []
    bot.append("used")
def test_still_shares(bot):
    assert bot == ["used"]
"""


def test_a_failed_test_does_not_pass_its_bot_to_the_next(project):
    (project / "tests/test_shared.py").write_text(SHARED_BOT)
    output = run(project, "--capture=no", "--tb=no")[0].stdout
    assert "1 failed, 3 passed, 1 error" in output
    assert re.findall(r"<(start|stop)>", output) == ["start", "stop"] * 3


def test_a_second_failure_fails_the_run(project):
    add(project, "test_broken", "browser", failures=2)
    result, runs = run(project)
    assert (result.returncode, runs) == (1, {"test_broken": 2})


@pytest.mark.parametrize(
    ("name", "markers", "workers"),
    [("test_strict", (), 0), ("model/test_strict", ("exhaustive",), 0), ("chaos/test_strict", ("lab",), 2)],
)
def test_other_failures_are_never_retried(project, name, markers, workers):
    add(project, name, *markers, failures=1)
    add(project, "test_late", "lab", failures=1)
    result, runs = run(project, workers=workers)
    assert (result.returncode, runs) == (1, {"test_strict": 1, "test_late": 1})


LOGGING_BOTS = """
import os, pytest
from tests.support import bot_logs
def start(folder, name, is_running):
    (folder / "stderr").write_bytes(b"\\xff\\n" + "".join(f"{name} {n}.\\n" for n in range(200)).encode())
    bot_logs.register(folder / "stderr", lambda: is_running)
@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    start(tmp_path_factory.mktemp("bot"), "shared", True)
@pytest.fixture
def unready(tmp_path):
    start(tmp_path, "unready", False)
    raise OSError
def test_passes(shared, tmp_path):
    start(tmp_path, "earlier", False)
@pytest.mark.xfail
def test_expected(shared):
    raise OSError
@pytest.mark.parametrize("line", ['a/b: "c"' * 50])
def test_fails(shared, tmp_path, line):
    os.chdir(tmp_path)
    start(tmp_path, "own", False)
    bot_logs.register(tmp_path / "deleted", lambda: False)
    raise OSError
def test_setup_fails(unready):
    pass
"""


@pytest.mark.parametrize("workers", [0, 1])
def test_a_failed_test_leaves_its_logs_and_prints_their_end(project, workers):
    (project / "tests/test_bots.py").write_text(LOGGING_BOTS)
    result, _ = run(project, "--tier", "fast", workers=workers)
    assert result.returncode == 1
    assert set(re.findall(r"(\w+) 199\.", result.stdout)) == {"shared", "own", "unready"}
    assert "own 0." not in result.stdout
    assert re.search(r"\d s  tests/test_bots.py", result.stdout)

    durations, failed, unready = sorted((project / "dist/test-results/fast").iterdir())
    assert "\tcall\tpassed\ttests/test_bots.py::test_passes\n" in durations.read_text()
    assert "OSError" in (failed / "call.txt").read_text()
    assert b"shared 0." in (failed / "call-1-stderr").read_bytes()
    assert b"own 0." in (failed / "call-2-stderr").read_bytes()
    assert b"unready 0." in (unready / "setup-2-stderr").read_bytes()


def test_results_last_until_the_next_run_of_their_tier(project):
    add(project, "test_late", "lab", "smoke", failures=1)
    run(project, "--tier", "ci")
    run(project, "--tier=fast")
    results = project / "dist/test-results/ci"
    assert len(list(results.glob("*/call.txt"))) == 1
    assert "\tcall\tfailed\t" in (results / "durations.tsv").read_text()
    assert "\tcall\tpassed\t" in (results / "retry/durations.tsv").read_text()
    run(project, "--tier", "ci")
    assert [path.name for path in results.iterdir()] == ["durations.tsv"]
