"""Scenarios in which people bypass the bot, and the health watch records that in the audit log."""

import json
import secrets
from collections.abc import Iterator
from contextlib import contextmanager

from bot.ledger.outside import GapCause, OutsideChange, OutsideGap, OutsideRecord, read_outside
from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.safety import CLUSTER
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed
from tests.acceptance.vms import create_vm
from tests.acceptance.web_api import API, log_in
from tests.demo.request_cards import until

_VM = 99962
_CT = 99963
_USER = "acceptance-erin@pve"
_TOKEN = f"{_USER}!script"
_ROOT = "root@pam"
_RECORD_TIMEOUT_S = 120
_OWN_EDIT = {"description": "Edit the test VM", "argv": ["qm", "set", str(_VM), "--cpuunits", "200"]}


def _outside_changes(bed: Testbed) -> None:
    home, target, _ = bed.nodes
    bed.add_shared_storage()
    with bed.team.reconfigured(_configure):
        _prepare(bed, home)
        bed.create_container(home, _CT, SHARED_STORAGE)
        _await_marker(bed, home)
        earlier = len(_read_records(bed))

        bed.team.begin_change(f"run edit-test-vm {home}").becomes("done", _RECORD_TIMEOUT_S)
        for line in (f"migrate {_VM} {target}", f"migrate {_VM} {home}", f"migrate {_CT} {target}", f"reboot {_CT}"):
            bed.team.change(f"guest {line}")
        with bed.team.stopped_bot():
            secret = _bypass(home)
        bed.team.change(f"guest start {_VM}")
        _expect_bypasses(bed, home, earlier, secret)
    bed.destroy_container(target, _CT)
    home.run(f"qm stop {_VM}; qm destroy {_VM} --purge")


def _outside_changes_read_only(bed: Testbed) -> None:
    home = bed.nodes[0]
    bed.add_shared_storage()
    with _read_only_login(bed), bed.team.reconfigured(_poll_often):
        _prepare(bed, home)
        _await_marker(bed, home)
        earlier = len(_read_records(bed))
        _expect_bypasses(bed, home, earlier, _bypass(home))
    home.run(f"qm destroy {_VM} --purge")


def _poll_often(config: dict) -> None:
    config["clusters"][CLUSTER]["watch"]["every_s"] = 15


def _configure(config: dict) -> None:
    _poll_often(config)
    config["commands"] = {"edit-test-vm": _OWN_EDIT}
    config["policy"].append(
        {"actions": ["run edit-test-vm"], "groups": ["operators"], "approvals": [{"group": "operators"}]}
    )


@contextmanager
def _read_only_login(bed: Testbed) -> Iterator[None]:
    host = f"root@{bed.nodes[0].address}"
    with bed.team.stopped_bot():
        bed.team.init(host, "--read-only")
    try:
        yield
    finally:
        with bed.team.stopped_bot():
            bed.team.init(host, "--no-read-only")


def _prepare(bed: Testbed, home: Node) -> None:
    def has_started() -> bool:
        gaps = [record for record in _read_records(bed) if isinstance(record, OutsideGap)]
        return {gap.node for gap in gaps if gap.cause is GapCause.FIRST_START} >= {node.name for node in bed.nodes}

    create_vm(home, _VM, SHARED_STORAGE, disk_format="qcow2")
    until(lambda: has_started() or None, lambda: "the watch has not read every node", _RECORD_TIMEOUT_S)


def _bypass(home: Node) -> str:
    """Stop the VM through the API, edit it twice with a token and snapshot it in a shell. Return the edits' secret."""
    secret = f"s3cr{secrets.token_hex(8)}"
    guest = f"{API}/nodes/{home}/qemu/{_VM}"
    home.run(f"pveum user add {_USER}")
    try:
        home.run(f"pveum acl modify /vms/{_VM} --users {_USER} --roles PVEVMAdmin")
        token = json.loads(home.run(f"pveum user token add {_USER} script --privsep 0 --output-format json"))["value"]
        curl = f"curl -fsSk -H 'Authorization: PVEAPIToken={_TOKEN}={token}'"
        _await_task(home, home.run(f"# stop\ncurl -fsSk -X POST {log_in(home, _USER)} {guest}/status/stop"))
        notes = f"password {secret}\n -{secret} x\n\n{secret} é"
        home.run(f"# edit\n{curl} -X PUT --data-urlencode 'description={notes}' -d onboot=0 {guest}/config")
        _await_task(home, home.run(f"# edit in a task\n{curl} -X POST -d ciuser={secret} {guest}/config"))
        home.run(f"qm snapshot {_VM} by_hand")
    finally:
        home.run(f"pveum user delete {_USER}")
    return secret


def _await_task(node: Node, answer: str) -> None:
    node.wait_for(f"grep -q '^{json.loads(answer)['data']} .* OK$' /var/log/pve/tasks/active")


def _await_marker(bed: Testbed, node: Node) -> None:
    """Wait until the watch has recorded an edit that follows everything else."""

    def count_markers() -> int:
        return sum(isinstance(record, OutsideChange) and record.keys == ("tablet",) for record in _read_records(bed))

    bed.progress("waiting for the health watch")
    before = count_markers()
    node.run(f"qm set {_VM} --tablet 0")
    until(lambda: count_markers() > before or None, lambda: "the watch has not recorded an edit", _RECORD_TIMEOUT_S)


def _expect_bypasses(bed: Testbed, home: Node, earlier: int, secret: str) -> None:
    _await_marker(bed, home)
    records = _read_records(bed)[earlier:]
    listed = []
    for record in records:
        assert isinstance(record, OutsideChange), f"unexpected: {record}"
        listed.append((record.operation, record.account, record.keys, record.node, record.guests))
    expected = [
        ("stop", _USER, ()),
        ("edit", _TOKEN, ("description", "onboot")),
        ("edit", _TOKEN, ("ciuser",)),
        ("snapshot", _ROOT, ()),
        ("edit", _ROOT, ("tablet",)),
    ]
    assert sorted(listed) == sorted((*change, home.name, (_VM,)) for change in expected), f"the log has {listed}"
    assert secret in home.run("journalctl --no-pager --all --since -1h --grep 'update VM'"), "Proxmox logs no values"
    assert not bed.team.find_files_with(secret), f"the secret is in {bed.team.find_files_with(secret)}"
    bed.team.verify_export()


def _read_records(bed: Testbed) -> list[OutsideRecord]:
    return [record for event in bed.team.read_events() if (record := read_outside(event["kind"], event["detail"]))]


SCENARIOS = (
    Scenario(
        _outside_changes, Stage.CLUSTER, "Bypasses are logged once, and the bot's own work is not", needs=("vms",)
    ),
    Scenario(_outside_changes_read_only, Stage.CLUSTER, "The read-only login logs bypasses too", needs=("vms",)),
)
