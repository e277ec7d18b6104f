"""A scenario in which people act in Proxmox VE itself, and `history` says who did what."""

import json

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed
from tests.acceptance.vms import create_vm
from tests.acceptance.web_api import API, log_in
from tests.demo.request_cards import until

_VM = 99960  # no other scenario may add to its history
_CT = 99961
_USER = "acceptance-dana@pve"
_TOKEN = f"{_USER}!script"
_ROOT = "root@pam"


def _who_stopped(bed: Testbed) -> None:
    home, target, _ = bed.nodes
    bed.add_shared_storage()
    create_vm(home, _VM, SHARED_STORAGE)
    home.run(f"pveum user add {_USER}")
    try:
        home.run(f"pveum acl modify /vms/{_VM} --users {_USER} --roles PVEVMAdmin")
        session = log_in(home, _USER)
        _stop_by_hand_and_start_by_bot(bed, home, session)
        _migrate_and_stop_through_ha(bed, home, target, session)
    finally:
        home.run(f"pveum user delete {_USER}")
    _migrate_container(bed, home, target)


def _stop_by_hand_and_start_by_bot(bed: Testbed, home: Node, session: str) -> None:
    _post(home, session, "status/stop")
    home.wait_for(f"grep -q '/{_VM}:.*:stopped:' /etc/pve/.rrd", 60)
    bed.team.change(f"guest start {_VM}")
    for line in (f"who stopped vm {_VM}?", f"history {_VM}"):
        reply = _ask(bed, line).partition(f"Creation of VM {_VM}")[0]  # the lists outlive earlier runs
        for quote in (f"Stop of VM {_VM}: {_USER}", "Requested by alice", f"Start of VM {_VM}: {_ROOT}"):
            assert reply.count(quote) == 1, f"the reply to `{line}` does not have “{quote}” once\n{reply}"
    _expect_latest(bed, _VM, ("create", _ROOT, "user"), ("start", _ROOT, "user"), ("stop", _USER, "user"))


def _migrate_and_stop_through_ha(bed: Testbed, home: Node, target: Node, session: str) -> None:
    secret = json.loads(home.run(f"pveum user token add {_USER} script --privsep 0 --output-format json"))["value"]
    token = f"-H 'Authorization: PVEAPIToken={_TOKEN}={secret}'"
    _post(home, token, f"migrate -d target={target} -d online=1")
    target.run(f"qm stop {_VM}; ha-manager add vm:{_VM}")
    bed.wait_for_ha(target, f"vm:{_VM}")
    _post(target, session, "status/stop")
    target.wait_for(f"ha-manager status | grep -qF 'vm:{_VM} ({target}, stopped)'")
    target.run(f"qm destroy {_VM} --purge")
    _expect_latest(
        bed,
        _VM,
        ("migrate", _TOKEN, "user"),
        ("stop", _ROOT, "user"),
        ("start", _ROOT, "ha"),
        ("stop", _USER, "user"),
        ("destroy", _ROOT, "user"),
    )
    reply = _ask(bed, f"who deleted vm {_VM}?")
    assert f"{_USER}, through HA" in reply, f"the stop through HA is not attributed\n{reply}"


def _migrate_container(bed: Testbed, home: Node, target: Node) -> None:
    bed.create_container(home, _CT, SHARED_STORAGE)
    home.run(f"pct migrate {_CT} {target} --restart")
    target.wait_for(f"grep -q '/{_CT}:.*:running:' /etc/pve/.rrd", 60)
    bed.team.change(f"guest reboot {_CT}")
    _expect_latest(bed, _CT, ("migrate", _ROOT, "user"), ("start", _ROOT, "user"))
    reply = _ask(bed, f"history {target}")
    assert f"during the migration from {home}" in reply, f"the start on {target} is not explained\n{reply}"
    bed.destroy_container(target, _CT)


def _post(node: Node, credentials: str, request: str) -> None:
    answer = node.run(f"# POST {request}\ncurl -fsSk -X POST {credentials} {API}/nodes/{node}/qemu/{_VM}/{request}")
    node.wait_for(f"grep -q '^{json.loads(answer)['data']} .* OK$' /var/log/pve/tasks/active")


def _ask(bed: Testbed, line: str) -> str:
    """Return the stored rows and the message with the tasks."""
    earlier = len(bed.team.transcript)
    bed.team.ask(line)

    def read_both() -> str | None:
        reply = "\n".join(bed.team.transcript[earlier:])
        return reply if "The task lists" in reply else None

    return until(read_both, lambda: f"no tasks follow the reply to `{line}`")


def _expect_latest(bed: Testbed, vmid: int, *expected: tuple[str, str, str]) -> None:
    rows = json.loads(bed.team.shell("history", str(vmid), "--tasks", "--json"))["proxmox_tasks"]["rows"]
    listed = [(row["operation"], row["user"], row["origin"]) for row in reversed(rows)]
    assert tuple(listed[-len(expected) :]) == expected, f"`history {vmid}` lists {listed}"


SCENARIOS = (
    Scenario(
        _who_stopped, Stage.CLUSTER, "`history` attributes the tasks of users, HA and the bot, once", needs=("vms",)
    ),
)
