"""What to say about a daemon that crashes at every start, in a report and on the card of another start."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from bot.cluster.host.daemon_crashes import Crash, find_crash
from bot.cluster.host.logs.daemon_starts import DaemonStarts
from bot.cluster.host.logs.error_log import ErrorLog
from bot.cluster.host.services import Service
from bot.core.action import NOT_QUERIED, FactGroup, Finding, FollowupReads, PerNode, Severity, followups_in
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName


@dataclass(frozen=True)
class CrashFacts(FactGroup):
    """The journal of a node on which a unit has failed, for a field named `crashes`."""

    errors: PerNode[ErrorLog] = NOT_QUERIED
    starts: PerNode[DaemonStarts] = NOT_QUERIED

    @staticmethod
    def followup_reads(node: NodeName) -> FollowupReads:
        return followups_in("crashes", {"errors": {node: ErrorLog.ARGV}, "starts": {node: DaemonStarts.ARGV}})

    def warn(self, node: NodeName, services: Mapping[str, Service]) -> Iterator[Finding]:
        """Do not refuse: only another start can show that a repair has worked."""
        log = self.errors.by_node.get(node)
        starts = self.starts.by_node.get(node, DaemonStarts())
        for unit, service in services.items():
            crash = find_crash(unit, service, log, starts) if log else None
            if crash and crash.is_repeated:
                text = _WOULD_CRASH.format(crashes=count_crashes(unit, crash))
                yield Finding(Severity.WARNING, text, advise_on_crashes(node, crash))


def count_crashes(unit: str, crash: Crash) -> Text:
    return (_CRASHED_IN if crash.file else _CRASHED).format(daemon=unit, starts=crash.failed_starts, file=crash.file)


def advise_on_crashes(node: NodeName, crash: Crash) -> Text:
    verify = _VERIFY_FILE.format(file=crash.file) if crash.file else _VERIFY_ALL
    return join_texts((verify.format(node=node), _IF_INTACT), ". ")


_CRASHED = Text("{daemon} has crashed at each of its last {starts} starts")
_CRASHED_IN = Text("{daemon} has crashed in {file} at each of its last {starts} starts")
_WOULD_CRASH = Text("{crashes}. Unless the cause has been fixed, it will crash again", code="daemon.crashes-at-start")
_VERIFY_FILE = Text(
    "On {node}, find the file's package (`dpkg -S {file}`), check it with `dpkg --verify`, and reinstall it if it is "
    "damaged"
)
_VERIFY_ALL = Text("On {node}, look for damaged packages with `dpkg --verify`, and reinstall them")
_IF_INTACT = Text("Otherwise, look for an incomplete upgrade, or test the node's memory")
