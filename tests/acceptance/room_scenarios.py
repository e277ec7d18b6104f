"""HA's copies of a container between thin pools that queue their writes when full, as LVM does by default."""

from collections.abc import Iterator
from contextlib import contextmanager

from tests.acceptance import apt_repository, thin_pool
from tests.acceptance.cleanup import remove_storage
from tests.acceptance.guest_checks import read_tasks, without_ha_failure
from tests.acceptance.hosts import Node, on_each
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import LOCAL_CT, Stage, Testbed
from tests.acceptance.writers import Writer
from tests.demo.request_cards import until

_NEEDS = ("volume_group", "test_repository")
_SID = f"ct:{LOCAL_CT}"
_DISK_MIB = 128
_DATA_MIB = 48
_LEAVE_NO_ROOM = thin_pool.occupy_script(free_mib=40)  # below the warning at 90%, which would fail a soak first
_OPTIONS = "--no-reboot --soak 10s"
_HA_ROUNDS_S = 35
_COPY_S = 150


def _thin_rollout(bed: Testbed) -> None:
    *others, home = bed.nodes
    with _ha_container(bed) as writer:
        _offer_update(bed)
        started = home.run("date +%s")
        for node in bed.nodes:
            node.planned_boots += 1
        line = "update --all --reboot --soak 10s"
        bed.team.wait_until_allowed(line)
        bed.team.change(line)

        assert all(map(apt_repository.is_upgraded, bed.nodes)), "a node was not upgraded"
        has_run_elsewhere = any("vzstart" in read_tasks(node, LOCAL_CT, started) for node in others)
        assert has_run_elsewhere, f"{writer} did not run on another node meanwhile"
        _expect_only_on(bed, writer, home)


def _no_room_for_ha(bed: Testbed) -> None:
    """The room is missing at the request, then vanishes during the rollout, then while the container is away."""
    *others, home = bed.nodes
    with _ha_container(bed) as writer:
        _offer_update(bed)
        started = home.run("date +%s")
        on_each(others, lambda node: node.run(_LEAVE_NO_ROOM))
        for line in (f"update --all {_OPTIONS}", f"reboot {home}", f"maintenance enter {home}"):
            bed.team.expect_refusal(line, str(LOCAL_CT), "--accept space")
        on_each(others, lambda node: node.run(thin_pool.FREE))

        first = others[0]
        apt_repository.before_upgrade(first, _LEAVE_NO_ROOM)
        _expect_halt(bed, f"update {first},{home} {_OPTIONS}")
        assert not apt_repository.is_upgraded(home), f"{home} was upgraded"
        assert "vzmigrate" not in read_tasks(home, LOCAL_CT, started), f"HA has tried to copy {writer}"
        _expect_only_on(bed, writer, home)
        first.run(thin_pool.FREE)

        apt_repository.before_upgrade(home, _LEAVE_NO_ROOM)
        _expect_halt(bed, f"update {home} {_OPTIONS}")
        home.run(f"sleep {_HA_ROUNDS_S}")
        host = writer.locate()
        assert host is not home, f"{writer} has returned to a pool without room"
        assert "vzmigrate" not in read_tasks(host, LOCAL_CT, started), f"HA has tried to copy {writer} back"
        _expect_only_on(bed, writer, host)
        for line in (f"maintenance leave {home}", f"return {home}"):
            bed.team.expect_refusal(line, str(LOCAL_CT), "--accept space")

        home.run(thin_pool.FREE)
        bed.team.wait_until_allowed(f"return {home}")
        bed.team.change(f"return {home}")
        _expect_only_on(bed, writer, home)


def _damaged_ha_copy(bed: Testbed) -> None:
    """The pool fills after the last measurement. A bandwidth limit prolongs the copy."""
    *others, home = bed.nodes
    line = f"maintenance enter {home}"
    writer = _add_container(bed)
    home.run(f"pvesm set {thin_pool.STORAGE} --bwlimit migration={_DISK_MIB * 1024 // _COPY_S}")
    bed.team.wait_until_allowed(line)
    card = bed.team.begin_change(line)

    def find_target() -> Node | None:
        return next((node for node in others if thin_pool.read_volumes(node, LOCAL_CT)), None)

    target = until(find_target, lambda: f"HA does not copy {writer}", _COPY_S)
    target.run(thin_pool.occupy_script(free_mib=4))
    home.run(f"pvesm set {thin_pool.STORAGE} --delete bwlimit")  # HA relocates a container that does not start
    result = bed.team.await_result(line, card, "failed")
    assert not thin_pool.read_volumes(home, LOCAL_CT), "Proxmox VE has kept the original disk"
    assert f"guest {LOCAL_CT} may be damaged" in result.text, f"the result does not name the loss\n{result.text}"

    target.run(thin_pool.FREE)
    _remove_container(bed, writer)
    home.run(f"ha-manager crm-command node-maintenance disable {home}")
    for node in others:
        node.run(f"systemctl reset-failed 'pve-container@{LOCAL_CT}*'")


def _expect_halt(bed: Testbed, line: str) -> None:
    bed.team.wait_until_allowed(line)
    result = bed.team.attempt_change(line, "halted")
    assert str(LOCAL_CT) in result.text, f"the result does not name the container\n{result.text}"


@contextmanager
def _ha_container(bed: Testbed) -> Iterator[Writer]:
    writer = _add_container(bed)
    with without_ha_failure(bed):
        yield writer
    _remove_container(bed, writer)


def _add_container(bed: Testbed) -> Writer:
    """Give each node a pool, and the third a container under HA."""
    home = bed.nodes[2]
    for node in bed.nodes:
        thin_pool.create(node, bed.inventory.volume_group, thin_pool.SMALL_POOL_MIB, queues_when_full=True)
    bed.add_thin_storage()
    bed.create_container(home, LOCAL_CT, thin_pool.STORAGE, size_gib=_DISK_MIB / 1024)
    writer = Writer(LOCAL_CT, False, bed.nodes)
    writer.prepare()
    writer.write_file("data", _DATA_MIB)
    home.run(f"ha-manager add {_SID}")
    bed.wait_for_ha(home, _SID)
    return writer


def _remove_container(bed: Testbed, writer: Writer) -> None:
    host = writer.locate()
    host.run(f"ha-manager remove {_SID}")
    bed.destroy_container(host, LOCAL_CT)
    remove_storage(host, thin_pool.STORAGE)
    for remove in (thin_pool.remove, apt_repository.remove):
        on_each(bed.nodes, remove)


def _offer_update(bed: Testbed) -> None:
    on_each(bed.nodes, apt_repository.create)
    bed.team.change_alone("updates refresh")


def _expect_only_on(bed: Testbed, writer: Writer, host: Node) -> None:
    bed.wait_for_ha(host, _SID)
    writer.expect_intact(host)
    holders = [node for node in bed.nodes if thin_pool.read_volumes(node, LOCAL_CT)]
    assert holders == [host], f"{holders} have a disk of {writer}"


SCENARIOS = (
    Scenario(_thin_rollout, Stage.CLUSTER, "`update --all` takes an HA container on LVM-thin there and back", _NEEDS),
    Scenario(_no_room_for_ha, Stage.CLUSTER, "No rollout lets HA copy a container into a pool without room", _NEEDS),
    Scenario(
        _damaged_ha_copy,
        Stage.CLUSTER,
        "A pool fills during HA's copy: the run fails and names the container",
        needs=("volume_group",),
    ),
)
