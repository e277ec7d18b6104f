"""Pytest plugin that explains failures: it adds the end of each bot's log to the report of a failed test.

`--results FOLDER` also keeps the whole logs and the report, and the duration of every test.
Everything is written at once, so a run that is killed at its time limit leaves its results too.
"""

import re
from collections import Counter
from contextlib import suppress
from pathlib import Path
from zlib import crc32

import pytest

from tests.support import bot_logs

_SLOWEST_FILES = 10


def pytest_addoption(parser):
    parser.addoption("--results", type=Path, help="keep the durations, and the logs of failed tests, in this folder")


def pytest_configure(config):
    if (folder := _results_folder(config)) and not hasattr(config, "workerinput"):
        config.pluginmanager.register(_Durations(folder))


def _results_folder(config):
    """Tests change the working directory, so the path must be absolute."""
    folder = config.getoption("results")
    return folder and config.invocation_params.dir / folder


def pytest_runtest_logstart():
    bot_logs.forget_ended()


@pytest.hookimpl(wrapper=True, tryfirst=True)  # outermost, so that an expected failure no longer counts as one
def pytest_runtest_makereport(item):
    report = yield
    if report.failed:
        logs = _read_logs(item)
        report.sections += [(f"End of {path}", bot_logs.tail(log)) for path, log in logs.items()]
        if folder := _results_folder(item.config):
            try:
                _keep(report, logs, folder)
            except OSError as error:
                report.sections.append(("The logs could not be kept", str(error)))
    return report


def _read_logs(item):
    paths = bot_logs.paths()
    if tmp_path := item.funcargs.get("tmp_path"):
        paths += sorted(tmp_path.glob("*.log"))
    logs = {}
    for path in dict.fromkeys(paths):
        with suppress(OSError):
            if path.is_file() and (log := path.read_bytes()):
                logs[path] = log
    return logs


def _keep(report, logs, results):
    name = re.sub(r"[^\w.]+", "-", report.nodeid, flags=re.ASCII)[:150]
    folder = results / f"{name}-{crc32(report.nodeid.encode()):08x}"
    folder.mkdir(parents=True, exist_ok=True)
    sections = [f"--- {title}\n{text}" for title, text in report.sections]
    text = "\n\n".join([report.nodeid, report.longreprtext, *sections])
    (folder / f"{report.when}.txt").write_text(text, encoding="utf-8", errors="replace")
    for number, (path, log) in enumerate(logs.items(), 1):
        (folder / f"{report.when}-{number}-{path.name}").write_bytes(log)


class _Durations:
    """Runs in the main process, which receives the reports of all workers."""

    def __init__(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        self._folder = folder
        self._table = (folder / "durations.tsv").open("w", encoding="utf-8", buffering=1)
        self._table.write("seconds\tstart\tphase\toutcome\ttest\n")
        self._seconds_by_file = Counter()

    def pytest_runtest_logreport(self, report):
        row = (f"{report.duration:.3f}", f"{report.start:.3f}", report.when, report.outcome, report.nodeid)
        self._table.write("\t".join(row) + "\n")
        self._seconds_by_file[report.fspath] += report.duration

    def pytest_terminal_summary(self, terminalreporter, exitstatus):
        if exitstatus == pytest.ExitCode.OK or not self._seconds_by_file:
            return
        terminalreporter.section("slowest files")
        for file, seconds in self._seconds_by_file.most_common(_SLOWEST_FILES):
            terminalreporter.write_line(f"{seconds:7.1f} s  {file}")
        terminalreporter.write_line(f"Logs and durations: {self._folder}")

    def pytest_unconfigure(self):
        self._table.close()
