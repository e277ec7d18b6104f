"""What a node needs to run changes: a POSIX shell, systemd-run, a writable state directory and an accurate clock."""

from __future__ import annotations

from collections.abc import Iterator

from bot.connectors.ssh.login import Login
from bot.core.action import CommandResult
from bot.core.i18n import Text
from bot.core.step_ticket import NODE_STATE_DIR

MAX_CLOCK_SKEW_S = 30  # half of a ticket's start deadline (docs/adr/0004)
_QUOTING = "quoting"
# Within single quotes, fish turns two backslashes into one, and tcsh rejects a newline.
_SCRIPT = rf"""pair='\\'
[ ${{#pair}} -eq 2 ] || echo {_QUOTING}
command -v systemd-run >/dev/null || echo systemd-run
kept={NODE_STATE_DIR}
[ -e "$kept" ] || kept=${{kept%/*}}
[ -w "$kept" ] || echo "$kept"
date +%s
"""
PREREQUISITES_COMMAND = ("sh", "-c", _SCRIPT)


def check_prerequisites(login: Login, output: CommandResult) -> Iterator[Text]:
    """Yield a message for each unmet prerequisite in the output of `PREREQUISITES_COMMAND`."""
    *missing, clock = output.stdout.splitlines() or [""]
    if _QUOTING in missing or "Unmatched" in output.stderr:
        yield NOT_POSIX.format(user=login.user, host=login.host)
        return
    if output.exit != 0 or not clock.isdecimal():
        yield CHECK_FAILED.format(host=login.host, said=(output.stderr or output.stdout).strip()[:200])
        return
    for item in missing:
        yield (NOT_WRITABLE if item.startswith("/") else NO_PROGRAM).format(host=login.host, what=item)
    if abs(skew_s := int(clock[:12]) - (output.sent_at_us + output.took_us // 2) // 1_000_000) > MAX_CLOCK_SKEW_S:
        yield (CLOCK_AHEAD if skew_s > 0 else CLOCK_BEHIND).format(host=login.host, seconds=abs(skew_s))


CHECK_FAILED = Text("Cannot check whether {host} can run changes: “{said}”", code="ssh.capability-unknown")
NOT_POSIX = Text(
    "The login shell of {user} on {host} alters quoted commands: use a POSIX shell, such as bash",
    code="ssh.shell-not-posix",
)
NO_PROGRAM = Text("{host} has no {what}", code="ssh.program-missing")
NOT_WRITABLE = Text("{what} on {host} cannot be written", code="ssh.directory-not-writable")
CLOCK_AHEAD = Text(
    "The clock of {host} is {seconds} s ahead of this machine's: the node may reject a change as expired",
    code="ssh.clock-ahead",
)
CLOCK_BEHIND = Text(
    "The clock of {host} is {seconds} s behind this machine's: the node may start a change after its deadline",
    code="ssh.clock-behind",
)
