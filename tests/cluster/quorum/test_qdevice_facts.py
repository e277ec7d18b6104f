"""Parsing of QDevice certificates, SSH trust and qnetd's cluster list."""

import subprocess
from pathlib import Path

import pytest

from bot.cluster.host.ssh_trust import SCRIPT, LoginStatus, SshTrust
from bot.cluster.quorum.qdevice import NSS_DB, TRANSFER_FILES, QdeviceStore
from bot.cluster.quorum.qnetd import STORE, Qnetd, QnetdCertificates
from bot.core.action import CommandResult, ParseError
from bot.core.names import NodeName
from tests.cluster.quorum.helpers import LISTED

PVE01 = NodeName("pve01")
NO_SOCKET = "corosync-qnetd-tool: Can't connect to qnetd socket (is QNetd running?): No such file or directory\n"


def command_result(stdout: str = "", stderr: str = "", exit_: int = 0) -> CommandResult:
    return CommandResult(PVE01, exit_, stdout, stderr)


def test_certificates_and_temporary_files_are_distinguished() -> None:
    absent = "".join(f"ls: cannot access '{path}': No such file or directory\n" for path in TRANSFER_FILES)
    assert QdeviceStore.parse(command_result(f"{NSS_DB}\n", absent, 2)).paths == (NSS_DB,)
    assert QdeviceStore.parse(command_result(f"{TRANSFER_FILES[1]}\n", absent, 2)).paths == (TRANSFER_FILES[1],)
    assert QdeviceStore.parse(command_result("", absent, 2)).paths == ()


@pytest.mark.parametrize(
    "output",
    [
        command_result("", "ls: cannot open directory: Permission denied\n", 2),
        command_result("/etc/other\n"),
        command_result("", "", 127),
        command_result(f"{NSS_DB}\n", "Transport endpoint is not connected\n", 2),
    ],
)
def test_ls_failure_is_not_treated_as_no_files(output: CommandResult) -> None:
    with pytest.raises(ParseError):
        QdeviceStore.parse(output)


def test_qnetd_lists_the_clusters_that_are_connected() -> None:
    assert Qnetd.parse(command_result(LISTED + LISTED.replace("lab", "other"))) == Qnetd(
        running=True, clusters=("lab", "other")
    )
    assert Qnetd.parse(command_result()) == Qnetd(running=True)
    assert Qnetd.parse(command_result("", "sh: 1: corosync-qnetd-tool: not found\n", 127)) == Qnetd(
        running=False, installed=False
    )
    assert Qnetd.parse(command_result("", NO_SOCKET, 3)) == Qnetd(running=False)


@pytest.mark.parametrize("output", [command_result("Clusters:\n"), command_result("", "Permission denied\n", 1)])
def test_unrecognized_qnetd_output_is_rejected(output: CommandResult) -> None:
    with pytest.raises(ParseError):
        Qnetd.parse(output)


def test_a_signed_certificate_outlives_its_cluster() -> None:
    assert QnetdCertificates.parse(command_result(f"{STORE}/cluster-b.crt\n{STORE}/cluster-a.crt\n")).clusters == (
        "a",
        "b",
    )
    assert (
        QnetdCertificates.parse(command_result("", f"find: ‘{STORE}’: No such file or directory\n", 1)).clusters == ()
    )
    with pytest.raises(ParseError):
        QnetdCertificates.parse(command_result("/etc/passwd\n"))


def test_login_result_is_derived_from_ssh_output() -> None:
    lines = (
        "10.0.0.1 0|\n"
        "10.0.0.2 255|No ED25519 host key is known for 10.0.0.2 and you have requested strict checking.\r|Host key verification failed.\r\n"
        "10.0.0.3 255|root@10.0.0.3: Permission denied (publickey,password).\n"
        "10.0.0.4 255|ssh: connect to host 10.0.0.4 port 22: No route to host\n"
        "10.0.0.5 124|\n"
    )
    ways = {address: tried.way for address, tried in SshTrust.parse(command_result(lines)).tried.items()}
    assert list(ways.values()) == [
        LoginStatus.OPEN,
        LoginStatus.UNKNOWN_HOST,
        LoginStatus.REFUSED,
        LoginStatus.OTHER,
        LoginStatus.OTHER,
    ]
    with pytest.raises(ParseError):
        SshTrust.parse(command_result("what\n"))


def test_each_host_is_tried_once_and_a_node_by_its_name(tmp_path: Path) -> None:
    """The stub ssh logs its arguments, and knows a node only by its name."""
    ssh = tmp_path / "ssh"
    ssh.write_text(
        f'#!/bin/sh\necho "$*" >>{tmp_path}/calls\ncase "$*" in *HostKeyAlias=pve02*) exit 0;; esac\n'
        "echo 'Host key verification failed.' >&2; exit 255\n"
    )
    ssh.chmod(0o755)
    argv = SshTrust.argv({"10.0.0.2": "pve02", "10.0.0.9": ""})
    assert argv[:3] == ("bash", "-c", SCRIPT)
    ran = subprocess.run(
        argv, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, capture_output=True, text=True, check=True, timeout=60
    )
    found = SshTrust.parse(command_result(ran.stdout))
    assert (found.can_log_in("10.0.0.2"), found.can_log_in("10.0.0.9"), found.can_log_in("10.0.0.7")) == (
        True,
        False,
        False,
    )
    calls = (tmp_path / "calls").read_text().splitlines()
    assert len(calls) == 2
    assert all("BatchMode=yes" in call and "StrictHostKeyChecking=yes" in call for call in calls)
