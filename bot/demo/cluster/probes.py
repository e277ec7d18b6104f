"""Answer the probes of waiting steps."""

import shlex
from collections.abc import Callable, Mapping

from bot.cluster.operations.evacuate.scripts import REPLICATION_NAME
from bot.cluster.operations.guests import force
from bot.cluster.operations.guests.scripts import RUNNING_NAME
from bot.cluster.operations.outage.scripts import SHUTDOWN_DONE_NAME
from bot.cluster.operations.restore import step as restore
from bot.core.step_ticket import BACKGROUND_WAIT_NAME
from bot.demo.cluster.handlers.guests import backup as guest_backup
from bot.demo.cluster.handlers.guests.power import check_running, shutdown_result
from bot.demo.cluster.handlers.guests.shutdown_tasks import answer_handover
from bot.demo.cluster.handlers.guests.timed_force import answer_cancel
from bot.demo.cluster.host import HostContext
from bot.demo.cluster.program import ProcessOutput

Probe = Callable[[HostContext, tuple[str, ...]], ProcessOutput]
PROBES: Mapping[str, Probe] = {
    REPLICATION_NAME: lambda _host, _words: ProcessOutput(),  # replication takes no time
    BACKGROUND_WAIT_NAME: guest_backup.follow,
    force.STOP_NAME: answer_handover,
    force.RESET_NAME: answer_handover,
    force.TIMED_NAME: answer_cancel,
    restore.SCRIPT_NAME: lambda _host, _words: ProcessOutput(),  # a Stop
    RUNNING_NAME: check_running,
    SHUTDOWN_DONE_NAME: shutdown_result,
}
"""The simulations of `sh -c SCRIPT NAME ARGS…`, by name."""
TIMEOUT_S = 10


def answer(host: HostContext, argv: tuple[str, ...], run_shell: Callable[[str, float], ProcessOutput]) -> ProcessOutput:
    """Run the probe's simulation if it has one. Otherwise run its real text like a guard, against stub tools."""
    match argv:
        case ("sh", "-c", _, name, *words) if name in PROBES:
            return PROBES[name](host, tuple(words))
    return run_shell(shlex.join(argv), TIMEOUT_S)
