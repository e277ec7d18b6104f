"""Whether the Proxmox VE daemons respond. systemd reports a daemon that hangs as active."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.perl_read import perl_read
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.script_files import load_script

PORTS = {"pvedaemon": 85, "pveproxy": 8006, "spiceproxy": 3128}
PROBED = (*PORTS, "pvescheduler")
WAIT_S = 15  # a healthy daemon answers in milliseconds; one whose workers are all busy can take seconds
_TIMED_OUT, _REFUSED = 124, 2

# A worker rejects HEAD at once, before TLS or authentication (pve-http-server 6.0.5, AnyEvent.pm).
# The addresses come from ss because of LISTEN_IP. Proxmox VE does not depend on curl. sudoers needs a single line.
_REQUEST = f'exec 3<>"/dev/tcp/$1/$2" || exit {_REFUSED}; {{ echo "HEAD / HTTP/1.0"; echo; }} >&3; read -r _ <&3'
_SCRIPT = (
    f"ps -C {','.join(PROBED)} -o ppid=,stat=,etimes=,comm=; [ $? -le 1 ] || exit; "
    f'sockets=$(ss -Hltn "{" or ".join(f"sport = :{port}" for port in PORTS.values())}") || exit; '
    'while read -r _ _ _ at _; do [ -n "$at" ] || continue; host=${at%:*}; host=${host#"["}; host=${host%"]"}; '
    '[ "$host" != "*" ] || host=127.0.0.1; '
    f'{{ timeout {WAIT_S} bash -c "$1" request "$host" "${{at##*:}}" 2>/dev/null; echo "port ${{at##*:}} $?"; }} & '
    'done <<<"$sockets"; wait'
)
_PROCESS = re.compile(r"\s*(\d+) (\S+) +(\d+) (.+)")
_PORT = re.compile(r"port (\d+) (\d+)")

_PERL = perl_read(
    "daemon-probe",
    load_script(__name__, "daemon_probe.pl"),
    PROBED=",".join(PROBED),
    FILTER=" or ".join(f"sport = :{port}" for port in PORTS.values()),
    REFUSED=_REFUSED,
    TIMED_OUT=_TIMED_OUT,
    WAIT_S=WAIT_S,
)


@dataclass(frozen=True)
class DaemonProcess:
    """The main process of a daemon.

    Attributes:
        is_suspended: Whether a signal such as SIGSTOP has stopped it.
        answers: Whether its port answered within `WAIT_S`. None if it has no port, or is not listening.
    """

    age_s: int
    is_suspended: bool = False
    answers: bool | None = None

    @property
    def is_hung(self) -> bool:
        return self.is_suspended or self.answers is False


@dataclass(frozen=True)
class DaemonProbe:
    """The daemons among `PROBED` that have a process, by name."""

    ARGV: ClassVar[tuple[str, ...]] = ("bash", "-c", _SCRIPT, "daemon-probe", _REQUEST)
    REPLACEMENT_ARGV: ClassVar[tuple[str, ...]] = _PERL
    MASKS: ClassVar[Masks] = NO_SECRETS

    by_name: Mapping[str, DaemonProcess] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[:200]!r}")
        answers: dict[int, bool] = {}
        main: list[tuple[int, str, str]] = []
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if port := _PORT.fullmatch(line):
                if int(port[2]) != _REFUSED:  # a connection that ALLOW_FROM closes is an answer
                    answers[int(port[1])] = int(port[2]) != _TIMED_OUT
            elif not (process := _PROCESS.fullmatch(line)):
                raise ParseError(f"line {number}: {line[:200]!r}")
            elif process[1] == "1" and "s" in process[2] and process[4] in PROBED:
                main.append((int(process[3]), process[4], process[2]))
        # The oldest comes last and wins: the command that reloads a daemon has the same name and parent.
        return cls(
            {
                unit: DaemonProcess(age_s, state.startswith("T"), answers.get(PORTS.get(unit, 0)))
                for age_s, unit, state in sorted(main)
            }
        )


def hang_pattern(unit: str) -> str:
    """Return an extended regular expression for the lines of the probe's output that show that a daemon hangs."""
    suspended = f"^ *1 T[^ ]*s[^ ]* +[0-9]+ {unit}$"
    return f"{suspended}|^port {PORTS[unit]} {_TIMED_OUT}$" if unit in PORTS else suspended
