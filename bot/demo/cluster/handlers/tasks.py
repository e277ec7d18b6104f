"""Answer the reads of a node's task index and task logs."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.pve.task_activity import RecentTasks
from bot.cluster.pve.task_history import DIRECTORY, TaskHistory
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput

_HOUR_S = 3600


def _upid(node: str, pid: int, started_s: int, type_: str, id_: str) -> str:
    return f"UPID:{node}:{pid:08X}:{pid * 100:08X}:{started_s:08X}:{type_}:{id_}:root@pam:"


def _starts(host: HostContext, flag: str) -> Iterator[str]:
    for number, (vmid, node, at_s, status) in enumerate(host.now.start_tasks):
        if node == host.node:
            type_ = "vzstart" if host.now.layout.guest(vmid).kind == "lxc" else "qmstart"
            yield f"{_upid(node, 5000 + number, at_s, type_, str(vmid))}{flag} {at_s:08X} {status}\n"


def _history(host: HostContext, *, with_index: bool) -> ProcessOutput:
    hour_s = int(host.clock) // _HOUR_S * _HOUR_S
    running = [
        f"{_upid(node, 4000 + number, hour_s, type_, id_)} 0\n"
        for number, (node, type_, id_) in enumerate(host.now.tasks)
        if node == host.node
    ]
    started_s = hour_s - 9 * _HOUR_S
    finished = f"{_upid(host.node, 2000, started_s, 'aptupdate', '')} {started_s + 4:08X} OK\n"
    missing = f"grep: {DIRECTORY}/index.1: No such file or directory\n"
    return ProcessOutput(
        "".join([*running, *_starts(host, flag="" if with_index else " 1")]) + finished * with_index, missing, 2
    )


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv in {TaskHistory.ARGV, RecentTasks.ARGV}:
        return _history(host, with_index=argv == TaskHistory.ARGV)
    if argv[:1] == ("stat",) and argv[-1].startswith(DIRECTORY):
        return ProcessOutput("".join(f"{int(host.clock)} {path}\n" for path in argv[3:]))
    if argv[:2] == ("grep", "-aHE") and argv[-1].startswith(DIRECTORY):
        return ProcessOutput(exit=1)
    return None


HANDLER = ReadHandler(_answer)
