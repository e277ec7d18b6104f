"""The CPU time of `status` and of plans on the cluster of `scale`, with 10,000 stored requests, against a release.

Each version has its own process, simulated nodes and copy of the database.
"""

from collections.abc import Iterator

from benchmarks.figure import Figure
from benchmarks.release import LIMIT_RATIO, exported
from benchmarks.scale import ROUND_TRIP_S
from benchmarks.stored import create_database
from benchmarks.turns import ROOT, cpu_ratio, own_script, take_turns, worker

ROUNDS = 12
LIMIT_MB = 3
_PLANS = ("reboot pve02", "update pve02")
# "first" deletes the record of open measures, so the command has to derive it from the stored requests.
_WORKER = """
import gc, shutil, sys, time
from dataclasses import replace
from benchmarks.cluster import ALICE, LARGEST, simulated
from bot import store
from bot.app.factories import approvals
from bot.services.clock import now_us
from bot.services.request_history import StoredRequestHistory
from bot.store.db import tables
from bot.store.db.engine import write_tx
gc.freeze()  # as `serve` does after its imports
with simulated(LARGEST, float(sys.argv[1])) as cluster, cluster.processor() as processor:
    url = f"sqlite:///{shutil.copy(sys.argv[2], cluster.folder)}"
    store.upgrade(url, now_us)
    engine = store.open_checked_engine(url)
    requests = approvals.RequestsHandler(store.SqlRequestRepository(engine, now_us), None, None)
    history = StoredRequestHistory(requests.requests)
    processor = replace(processor, clusters=history.attach(processor.clusters), history=history)
    processor = approvals.with_snoozes(approvals.with_local_handlers(processor, requests, None), engine, now_us, None)
    for line in sys.stdin:
        command = line.strip().removeprefix("first ")
        for _attempt in range(10):  # on a busy machine, reads time out until the nodes have cached their answers
            if line.startswith("first "):
                with write_tx(engine) as connection:
                    assert connection.execute(tables.open_measures.delete()).rowcount, "no record was stored"
            cpu_s, wall_s = time.process_time(), time.perf_counter()
            answer = processor.process(command, ALICE)
            result = answer.report if command == "status" else answer.proposal
            if result and all(read.exit is not None for read in answer.outputs):
                break
            time.sleep(10)
        else:
            sys.exit(f"no complete answer to {line}")
        megabytes = sum(read.bytes for read in answer.outputs) / 1e6
        print(time.process_time() - cpu_s, time.perf_counter() - wall_s, megabytes, flush=True)
"""


def run() -> Iterator[Figure]:
    with exported() as export:
        arguments = (*own_script("plans"), str(ROUND_TRIP_S), str(create_database(export)))
        with worker(ROOT, *arguments) as current, worker(export, *arguments) as released:
            for line in ("status", "first status", *_PLANS):
                new, old = take_turns(current, released, line, ROUNDS)
                yield cpu_ratio(line, new, old, LIMIT_RATIO)
                if line in _PLANS:
                    yield Figure(f"{line}: output read", new.megabytes, "MB", LIMIT_MB, f"against {old.megabytes:.1f}")
