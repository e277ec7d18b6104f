"""Run many drills in parallel, or replay one: `python -m tests.drills --help`."""

# ruff: noqa: T201
import argparse
import gc
import os
import re
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import nullcontext
from functools import partial
from multiprocessing import get_context

from bot.app.logs import log_to_stderr
from tests.drills.clusters import ALL
from tests.drills.drill import play
from tests.drills.guard_drills import store_guard_drills
from tests.drills.mutants import MUTANTS, remove_guard
from tests.drills.oracle import DrillFailedError, Limit
from tests.drills.search import BATCH, run_batch, shrink
from tests.drills.way_out import find_way_out, single_faults

FORK = get_context("fork")  # the workers inherit this module and the collector's settings


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.drills", description="Run outage drills.")
    parser.add_argument("--count", type=int, default=10_000, help="the number of drills")
    parser.add_argument("--seed", type=int, default=0, help=f"the first seed; each gives {BATCH} drills")
    parser.add_argument("--workers", type=int, default=os.cpu_count(), help="the number of processes")
    parser.add_argument("--no-shrink", action="store_true", help="print failed drills as they ran")
    parser.add_argument("--excused", action="store_true", help="also print the drills that end at a documented limit")
    parser.add_argument("--without", choices=MUTANTS, help="remove this guard from the bot in the random drills")
    parser.add_argument("--way-out", action="store_true", help="instead, follow the buttons after every single fault")
    parser.add_argument("--replay", metavar="SCRIPT", help="play one script, and print what the bot says")
    parser.add_argument(
        "--store-guard-drills", action="store_true", help="replace the outdated scripts in guard_drills.toml"
    )
    options = parser.parse_args()
    if min(options.count, options.workers) < 1:
        parser.error("--count and --workers must be at least 1")
    log_to_stderr()
    gc.freeze()
    gc.set_threshold(50_000, 10, 10)
    if options.replay:
        play(options.replay, print)
        return 0
    if options.store_guard_drills:
        store_guard_drills(print)
        return 0
    return _follow_buttons(options.workers) if options.way_out else _search(options)


def _follow_buttons(workers):
    clusters = (*ALL, *(f"{cluster} local" for cluster in ALL))
    cases = [(cluster, fault) for cluster in clusters for fault in single_faults(cluster)]
    failed = 0
    with ProcessPoolExecutor(workers, FORK) as pool:
        for error in filter(None, pool.map(_way_out_error, cases)):
            failed += 1
            print(error, flush=True)
    print(f"{len(cases)} single faults, {failed} failed")
    return int(bool(failed))


def _way_out_error(case):
    try:
        find_way_out(*case)
    except DrillFailedError as error:
        return str(error)
    return None


def _run_batch_without(guard, seed):
    with remove_guard(guard) if guard else nullcontext():
        return run_batch(seed)


def _search(options):
    seeds = range(options.seed, options.seed + (options.count + BATCH - 1) // BATCH)
    statistics = Counter({("documented limits", str(limit)): 0 for limit in Limit})
    failures = Counter()
    scripts = []
    with ProcessPoolExecutor(options.workers, FORK) as pool:
        for results in pool.map(partial(_run_batch_without, options.without), seeds):
            statistics.update(results.statistics)
            scripts += results.scripts
            for failure in results.failures:
                kind = re.sub(r"\d+| --[a-z-]+", "", failure.message)
                failures[kind] += 1
                must_shrink = failures[kind] == 1 and not (options.no_shrink or options.without)
                script = shrink(failure) if must_shrink else failure.script
                print(f"Drill {failure.number}: {failure.message}\n  --replay '{script}'", flush=True)
            for limit, script in results.excused if options.excused else ():
                print(f"Excused: {limit}\n  --replay '{script}'", flush=True)
            print(f"{len(scripts)} drills, {failures.total()} failed", flush=True)
    for topic in sorted({topic for topic, _ in statistics}):
        counts = [f"{name} {count}" for (other, name), count in statistics.most_common() if other == topic]
        print(f"{topic.capitalize()}: {', '.join(counts)}")
    print(f"{len(scripts)} drills, {len(set(scripts))} distinct, {failures.total()} failed")
    return int(bool(failures))


if __name__ == "__main__":
    raise SystemExit(main())
