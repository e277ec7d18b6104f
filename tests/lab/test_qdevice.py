"""How the bot reports the loss of the QDevice, on two nodes and a real corosync-qnetd."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from bot.app.factories import base
from bot.commands.request_history import EmptyHistory
from bot.config.loader import load
from tests.lab.conftest import ALICE, READS, TOKEN_MS, LabReader, config_file
from tests.lab.lab import Lab
from tests.lab.network import connector
from tests.lab.qdevice import READY, set_up
from tests.lab.topology import QNETD


@pytest.fixture(scope="module")
def lab_reader(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabReader]:
    with Lab("bot-qdevice") as lab:
        lab.up(2, qnetd=True, token=TOKEN_MS)
        set_up(lab)
        config = load(config_file(lab, _folder(tmp_path_factory)))
        with base.open_clusters(config, connector(lab)) as clusters:
            processor = base.build_processor(config, clusters, EmptyHistory())
            yield LabReader(lab, config, lambda line: processor.process(line, ALICE, "C0OPS"))


def _folder(factory: pytest.TempPathFactory) -> Path:
    return factory.mktemp("bot")


def test_a_healthy_qdevice(lab_reader: LabReader) -> None:
    reply = lab_reader.ask("qdevice")
    assert "A,V,NMW" in reply
    assert "Connected" in reply
    assert "3 of 3 votes" in lab_reader.ask("status")


def test_a_daemon_that_does_not_run_on_one_node(lab_reader: LabReader) -> None:
    lab_reader.lab.exec("pve02", "systemctl", "stop", "corosync-qdevice", check=True)
    try:
        lab_reader.lab.wait_for("pve01", command="corosync-quorumtool -s | grep -q ' NR '")
        assert "NR" in lab_reader.ask("qdevice")
        status = lab_reader.ask("status")
        assert "The QDevice is not voting for pve02" in status
        assert "Tolerates no more failures" in status
    finally:
        lab_reader.lab.exec("pve02", "systemctl", "start", "corosync-qdevice", check=True)
        lab_reader.lab.wait_for("pve01", "pve02", command=READY)


@pytest.fixture(scope="module")
def qnetd_gone(lab_reader: LabReader) -> Iterator[LabReader]:
    lab_reader.lab.exec(QNETD, "systemctl", "stop", "corosync-qnetd", check=True)
    try:
        lab_reader.lab.wait_for("pve01", "pve02", command="corosync-quorumtool -s | grep -q 'A,NV,NMW'")
        lab_reader.lab.wait_for("pve01", "pve02", command="corosync-qdevice-tool -s | grep -q 'Connect failed'")
        yield lab_reader
    finally:
        lab_reader.lab.exec(QNETD, "systemctl", "start", "corosync-qnetd", check=True)
        lab_reader.lab.wait_for("pve01", "pve02", command=READY)


WITHOUT_QNETD = {
    "status": "2 of 3 votes",
    "expected": "Votes present: 2",
    "qdevice": "A,NV,NMW",
    "nodes": "2 of 2 nodes responded",
    "links": "All connected",
}


@pytest.mark.parametrize("line", READS)
def test_qnetd_gone_is_not_taken_for_healthy(qnetd_gone: LabReader, line: str) -> None:
    reply = qnetd_gone.ask(line)
    assert "cannot parse the output" not in reply
    assert WITHOUT_QNETD.get(line, "") in reply
