"""Load a cluster's record of open measures, and update it from what a command has read."""

from collections.abc import Callable, Sequence
from typing import Any

from bot.cluster.measures import NO_MEASURES, OpenMeasures
from bot.cluster.operations.measures.departures import with_baseline
from bot.cluster.operations.measures.observation import Baseline, Observation
from bot.cluster.operations.measures.observed_abandoned import wanted_abandoned_configs
from bot.cluster.operations.measures.observed_left_disks import find_given_up, with_left_disks
from bot.cluster.operations.measures.observed_measures import apply_observation, find_missing_reads
from bot.cluster.operations.measures.observed_outdated import wanted_configs
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.commands.cluster_access import LoadedMeasures, WithBaseline
from bot.commands.reads.read_runner import ReadRunner, results_by_fact
from bot.core.i18n import UserError
from bot.core.names import NodeName


def load_record(load: Callable[[], LoadedMeasures] | None) -> tuple[LoadedMeasures | None, OpenMeasures]:
    """Return the record, or None if there is none to update, and the measures that count for the command."""
    if load is None:
        return None, NO_MEASURES
    try:
        record = load()
    except UserError as error:  # the nodes' answers are still worth showing
        return None, OpenMeasures(unread=error.text)
    return record, record.with_running_step(record.measures)


def observe(record: LoadedMeasures, facts: Any, runner: ReadRunner, *, may_store: bool) -> OpenMeasures:
    """Return the measures that are open according to the facts, and to the further reads that the record needs."""
    results = results_by_fact(facts)
    configs: dict[NodeName, GuestConfigs | None] = {}
    seen = Observation(results, record.at_us, configs)  # it also shows what is added to both below
    earlier = record.baseline if isinstance(record, WithBaseline) else Baseline()

    missing = find_missing_reads(record.measures, earlier, seen)
    while True:
        runner.read_missing(results, missing)
        measures, baseline = apply_observation(record.measures, earlier, seen)
        # An entry that these reads have opened needs further reads, and counts for this command already.
        missing = find_missing_reads(measures, earlier, seen)
        unread_configs = sorted({*wanted_configs(measures, seen), *wanted_abandoned_configs(measures, seen)})
        if not (missing or unread_configs):
            break
        configs.update(_read_configs(unread_configs, runner))
    measures = with_left_disks(measures, seen, _read_volumes(measures, seen, runner))

    if may_store:
        if isinstance(record, WithBaseline) and baseline != earlier:
            record.store(measures, baseline)
        elif measures != record.measures:
            record.store(measures)
    return record.with_running_step(with_baseline(measures, baseline, seen))


def _read_configs(nodes: Sequence[NodeName], runner: ReadRunner) -> dict[NodeName, GuestConfigs | None]:
    if not nodes:
        return {}
    answers = runner.read_each([(GuestConfigs, node, GuestConfigs.argv(node)) for node in nodes])
    return {node: parsed.any for node, (_, parsed) in zip(nodes, answers, strict=True)}


def _read_volumes(measures: OpenMeasures, seen: Observation, runner: ReadRunner) -> dict[int, GuestVolumes]:
    """Read the volumes of the recovered guests that HA has given up, by VMID."""
    guests = [entry for entry in find_given_up(measures, seen) if entry.target in seen.readers]
    if not guests:
        return {}
    answers = runner.read_each([(GuestVolumes, entry.target, GuestVolumes.argv(entry.guest)) for entry in guests])
    return {entry.guest: parsed.any for entry, (_, parsed) in zip(guests, answers, strict=True) if parsed.any}
