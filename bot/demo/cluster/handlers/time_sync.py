"""Answer as a synchronized chronyd."""

from __future__ import annotations

from bot.cluster.health.time_sync import TimeSync
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput

_TRACKING = (
    "C0000201,192.0.2.1,3,{at:.9f},-0.000001385,-0.000000070,0.000000226,-0.041,-0.001,0.127,"
    "0.000005856,0.000000818,64.0,Normal\n"
)


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    return ProcessOutput(_TRACKING.format(at=host.clock)) if argv == TimeSync.ARGV else None


HANDLER = ReadHandler(_answer)
