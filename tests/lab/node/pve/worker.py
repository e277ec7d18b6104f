"""Run a long task like a Proxmox API worker."""

import os
import sys
import time

from .command import CommandError, warn
from .files import NODE


def run_task(kind: str, subject: str, task, *values) -> None:
    """Run a task. All output goes to stdout except the final error, and the exit code is 0 even on failure."""
    start = f"{os.getpid():08X}:{int(time.monotonic() * 100):08X}:{int(time.time()):08X}"
    result = _result(task, *values)
    with open("/var/log/pve/tasks/index", "a") as index:
        index.write(f"UPID:{NODE}:{start}:{kind}:{subject}:root@pam: {int(time.time()):08X} {result}\n")


def _result(task, *values) -> str:
    result, error = "OK", ""
    sys.stderr.flush()
    stderr = os.dup(2)
    os.dup2(1, 2)
    try:
        task(*values)
    except CommandError as failure:
        error = str(failure)
        result = error.strip().splitlines()[-1]
    except BrokenPipeError:  # the caller disconnected, leaving the task half done
        result = "broken pipe "
    os.dup2(stderr, 2)
    if error:
        warn(error)
    return result
