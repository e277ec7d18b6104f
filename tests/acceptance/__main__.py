"""`make acceptance`. Exits with 1 if a scenario failed, and with 2 if the inventory or a host was refused."""

# ruff: noqa: T201

import argparse
import signal
import sys
import time
from pathlib import Path

from tests.acceptance import (
    abandon_scenarios,
    affinity_scenarios,
    backup_scenarios,
    by_hand_scenarios,
    ceph_scenarios,
    cluster_scenarios,
    delegation_scenarios,
    failed_start_scenarios,
    force_scenarios,
    frozen_guest_scenarios,
    guest_scenarios,
    history_scenarios,
    hung_guest_scenarios,
    hung_snapshot_scenarios,
    leftover_scenarios,
    local_disk_scenarios,
    lost_step_scenarios,
    ordinary_day_scenarios,
    outage_scenarios,
    outside_scenarios,
    overview_scenarios,
    own_work_scenarios,
    repair_scenarios,
    restore_scenarios,
    result_scenarios,
    retention_scenarios,
    return_scenarios,
    room_scenarios,
    snapshot_scenarios,
    speed_scenarios,
    stopped_guest_scenarios,
    task_scenarios,
    thin_scenarios,
    vm_scenarios,
)
from tests.acceptance.hosts import HostError
from tests.acceptance.inventory import Inventory, InventoryError, load_inventory
from tests.acceptance.readiness import require_ready
from tests.acceptance.results import FAILED, describe_hosts, render_table
from tests.acceptance.runner import Runner
from tests.acceptance.safety import UnsafeHostError, require_disposable
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed

SCENARIOS = (
    *cluster_scenarios.SCENARIOS,
    *overview_scenarios.SCENARIOS,
    *speed_scenarios.SCENARIOS,
    *task_scenarios.SCENARIOS,
    *failed_start_scenarios.SCENARIOS,
    *result_scenarios.SCENARIOS,
    *stopped_guest_scenarios.SCENARIOS,
    *ordinary_day_scenarios.SCENARIOS,
    *history_scenarios.SCENARIOS,
    *outside_scenarios.SCENARIOS,
    *room_scenarios.SCENARIOS,
    *return_scenarios.SCENARIOS,
    *by_hand_scenarios.SCENARIOS,
    *outage_scenarios.SCENARIOS,
    *abandon_scenarios.SCENARIOS,
    *leftover_scenarios.SCENARIOS,
    *hung_snapshot_scenarios.SCENARIOS,
    *frozen_guest_scenarios.SCENARIOS,
    *lost_step_scenarios.SCENARIOS,
    *guest_scenarios.SCENARIOS,
    *delegation_scenarios.SCENARIOS,
    *affinity_scenarios.SCENARIOS,
    *repair_scenarios.SCENARIOS,
    *restore_scenarios.SCENARIOS,
    *retention_scenarios.SCENARIOS,
    *hung_guest_scenarios.SCENARIOS,
    *own_work_scenarios.SCENARIOS,
    *snapshot_scenarios.SCENARIOS,
    *force_scenarios.SCENARIOS,
    *backup_scenarios.SCENARIOS,
    *thin_scenarios.SCENARIOS,
    *local_disk_scenarios.SCENARIOS,
    *vm_scenarios.SCENARIOS,
    *ceph_scenarios.SCENARIOS,
)


def _parse_arguments(argv: list[str]) -> argparse.Namespace:
    names = [scenario.name for scenario in SCENARIOS]
    parser = argparse.ArgumentParser(prog="python -m tests.acceptance", description="See tests/acceptance/README.md.")
    parser.add_argument("inventory", type=Path)
    parser.add_argument("scenarios", nargs="*", default=names, help=f"default: {' '.join(names)}")
    parser.add_argument("--output", type=Path, default=Path("dist/acceptance"), help="gets a folder for each run")
    arguments = parser.parse_intermixed_args(argv)
    for name in arguments.scenarios:
        if name not in names:
            parser.error(f"unknown scenario {name}. Choose from: {' '.join(names)}")
    return arguments


def _print_progress(message: str) -> None:
    print(time.strftime("%H:%M:%S"), message, file=sys.stderr, flush=True)


def _keys_in_use(scenarios: list[Scenario], inventory: Inventory) -> set[str]:
    keys = set()
    for scenario in scenarios:
        if not all(map(inventory.has, scenario.needs)):
            continue
        keys.update(scenario.needs)
        if scenario.stage == Stage.VMS:
            keys.update(filter(inventory.has, ("storage", "ceph_disk")))
        elif scenario not in cluster_scenarios.SCENARIOS:
            keys.update(("storage", "template"))
        if scenario.stage == Stage.MIXED:
            keys.update(filter(inventory.has, ("zfs_pool",)))
    return keys


def main(argv: list[str]) -> int:
    arguments = _parse_arguments(argv)
    scenarios = [scenario for scenario in SCENARIOS if scenario.name in arguments.scenarios]
    try:
        bed = Testbed(load_inventory(arguments.inventory), _print_progress)
        require_disposable(bed.nodes, bed.qdevice)
        require_ready(bed, _keys_in_use(scenarios, bed.inventory))
        heading = describe_hosts(bed)
    except (InventoryError, UnsafeHostError, HostError) as error:
        print(f"Cannot use {arguments.inventory}. Nothing was changed.\n{error}", file=sys.stderr)
        return 2
    folder = arguments.output / time.strftime("%Y%m%d-%H%M%S")
    folder.mkdir(mode=0o700, parents=True)
    results = Runner(bed, folder).run(scenarios)
    table = render_table(heading, results)
    (folder / "result.md").write_text(table)
    print(f"\n{table}", flush=True)
    _print_progress(f"saved in {folder}")
    return int(any(result.outcome == FAILED for result in results))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(main(sys.argv[1:]))
