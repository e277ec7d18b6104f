"""A delegate's requests, with the pools and tags that Proxmox VE itself writes."""

import re

from bot.cluster.changes import guards, guest_guards
from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.delegate import Delegate
from tests.acceptance.hosts import Node
from tests.acceptance.safety import GUEST_TAG
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, PLAIN_CT, Stage, Testbed

_POOL = "pve-cluster-bot-acceptance"
_NESTED = f"{_POOL}/web"
_TAG = "team-web"  # sorts after the suite's own tag, as the cleanup expects
_UNKNOWN = "This cluster has no guest"
_NEIGHBOR, _NEIGHBOR_NAME = 99970, "payroll-db"
_OWN_VM, _OWN_NAME = 99971, "shop-web"
_MISSING_DISK = "does not exist"
_BAD_DEVICE = "'no-such-device' is not a valid device model name"
_HARDWARE = f"--kvm 0 --cpu qemu64 --memory 32 --tablet 0 --tags {GUEST_TAG}"


def _delegation(bed: Testbed) -> None:
    home = bed.nodes[2]
    actions = ["guest reboot", "guest start"]
    by_pool = {"pools": [_POOL], "actions": actions, "confirm_alone": actions}
    by_tag = {"tags": [_TAG], "actions": ["guest reboot"]}
    _remove_labels(home)
    try:
        home.run(f"pveum pool add {_POOL}; pveum pool add {_NESTED} --comment 'web: {HA_CT}, too'")
        with bed.team.delegating(by_pool, by_tag) as delegate:
            _reboot_by_pool(bed, home)
            _reboot_by_tag(bed, home)
            _work_beside_a_failed_neighbor(bed, home, delegate)
    finally:
        _remove_labels(home)


def _reboot_by_pool(bed: Testbed, home: Node) -> None:
    line = f"guest reboot {PLAIN_CT}"
    bed.team.expect_reply(line, _UNKNOWN)
    home.run(f"pveum pool modify {_NESTED} --vms {PLAIN_CT}")
    bed.team.expect_reply(f"{line},{HA_CT}", f"{_UNKNOWN} {HA_CT}")
    assert not _passes(home, guest_guards.require_pool(HA_CT, _NESTED)), "the guard took the comment for a member"

    process = _find_process(home, PLAIN_CT)
    bed.team.change(line, "waiting for confirmation", f"in pool {_NESTED}")
    assert _find_process(home, PLAIN_CT) != process, f"container {PLAIN_CT} did not restart"

    process = _find_process(home, PLAIN_CT)
    with bed.team.superseded_change(line):
        home.run(f"pveum pool modify {_NESTED} --vms {PLAIN_CT} --delete 1")
    assert _find_process(home, PLAIN_CT) == process, f"container {PLAIN_CT} restarted after it had left the pool"
    assert not _passes(home, guest_guards.require_pool(PLAIN_CT, _NESTED)), "the guard passed outside the pool"


def _reboot_by_tag(bed: Testbed, home: Node) -> None:
    line = f"guest reboot {PLAIN_CT}"
    home.run(f"pct set {PLAIN_CT} --tags '{GUEST_TAG};{_TAG}'")
    process = _find_process(home, PLAIN_CT)
    bed.team.change(line, "waiting for approval", _TAG)
    assert _find_process(home, PLAIN_CT) != process, f"container {PLAIN_CT} did not restart"

    process = _find_process(home, PLAIN_CT)
    with bed.team.superseded_change(line):
        home.run(f"pct set {PLAIN_CT} --tags {GUEST_TAG}")
    assert _find_process(home, PLAIN_CT) == process, f"container {PLAIN_CT} restarted after it had lost the tag"
    assert not _passes(home, guest_guards.require_tag(PLAIN_CT, "lxc", home.name, _TAG)), "the guard passed untagged"


def _work_beside_a_failed_neighbor(bed: Testbed, home: Node, delegate: Delegate) -> None:
    """Another team's VM fails to start on another node, because of the storage that has the delegate's disks."""
    other = bed.nodes[1]
    home.run(f"pveum pool modify {_NESTED} --vms {PLAIN_CT}")
    try:
        _fail_neighbor(other)
        _reboot_alone(bed, home, delegate)
        _fail_own_start(home, delegate)
        for line in ("guests", f"guests {PLAIN_CT}", "requests mine", "history"):
            delegate.ask(line)
        delegate.open_home()
        leak = re.search(rf"\b{_NEIGHBOR}\b|{_NEIGHBOR_NAME}|{_MISSING_DISK}", delegate.transcript)
        assert leak is None, f"the delegate read “{leak[0]}”\n{delegate.transcript}"
    finally:
        for node, vmid in ((other, _NEIGHBOR), (home, _OWN_VM)):
            bed.team.ask(f"tasks dismiss {vmid} --reason intended")
            node.run(f"! qm status {vmid} || qm destroy {vmid} --purge 1")


def _fail_neighbor(node: Node) -> None:
    """Only a failure that persists is mentioned on cards, so start it twice."""
    node.run(f"qm create {_NEIGHBOR} --name {_NEIGHBOR_NAME} {_HARDWARE} --virtio0 {SHARED_STORAGE}:{4 / 1024}")
    volume = node.run(f"grep -o '{SHARED_STORAGE}:[^,]*' /etc/pve/local/qemu-server/{_NEIGHBOR}.conf")
    node.run(f"pvesm free {volume}")
    for _ in range(2):
        node.run(f"! qm start {_NEIGHBOR}")


def _reboot_alone(bed: Testbed, home: Node, delegate: Delegate) -> None:
    line = f"guest reboot {PLAIN_CT}"
    bed.team.expect_reply(f"{line} --dry-run", f"qmstart {_NEIGHBOR} failed")  # whoever has access is warned
    process = _find_process(home, PLAIN_CT)
    delegate.change_alone(line, "done")
    assert _find_process(home, PLAIN_CT) != process, f"container {PLAIN_CT} did not restart"
    delegate.expect_reply(f"who rebooted {PLAIN_CT}?", "requested by grace")


def _fail_own_start(home: Node, delegate: Delegate) -> None:
    disk = f"--virtio0 {SHARED_STORAGE}:{4 / 1024}"
    home.run(
        f"qm create {_OWN_VM} --name {_OWN_NAME} --pool {_NESTED} {_HARDWARE} {disk} --args '-device no-such-device'"
    )
    result = delegate.change_alone(f"start {_OWN_NAME}", "failed")
    assert _BAD_DEVICE in result, f"the result lacks the cause\n{result}"
    delegate.expect_reply(f"why does {_OWN_NAME} not start?", _BAD_DEVICE)


def _find_process(node: Node, vmid: int) -> str:
    return node.run(f"lxc-info -pHn {vmid}")


def _passes(node: Node, line: str) -> bool:
    """Run a guard by itself, because the bot's own recheck stops such a request before its step."""
    return "passed" in node.run(f"sh <<'GUARD' || true\n{guards.build_guard(line)}echo passed\nGUARD")


def _remove_labels(node: Node) -> None:
    node.run(f"pct set {PLAIN_CT} --tags {GUEST_TAG}")
    node.run(f"pveum pool modify {_NESTED} --vms {PLAIN_CT} --delete 1 || true")
    for pool in (_NESTED, _POOL):
        node.run(f"pveum pool delete {pool} || true")


SCENARIOS = (
    Scenario(
        _delegation,
        Stage.GUESTS,
        "A delegate reboots by pool and by tag, but not a guest that has left. Beside a neighbor's failed task, "
        "they confirm alone, read nothing of it, and learn why their own start failed",
        needs=("vms",),
    ),
)
