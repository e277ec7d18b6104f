"""What a login prints before or after a command is not part of the command's output."""

import shlex
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from bot.connectors.ssh.command_line import build_command_line, output_marks
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.probe import PREREQUISITES_COMMAND, check_prerequisites
from bot.connectors.ssh.session import MAX_OUTPUT_BYTES
from bot.core.action import CommandResult, ParseError
from bot.core.step_ticket import StepStatus, StepTicket
from tests.connectors.ssh.sshd import PVE01, SSHD, call, nodes_of, run_one, running_sshd
from tests.support.unsafe_sudo import per_command_rule

pytestmark = [pytest.mark.integration, pytest.mark.skipif(SSHD is None, reason="no sshd")]

BOOT_ID = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
TICKET = StepTicket("never-started-0", PVE01, ("true",), "", 10, "", 0)
RUN = 'sh -c "$SSH_ORIGINAL_COMMAND"'
LOGINS = {
    "quiet": RUN,
    "a line": f"echo Welcome; {RUN}",
    "no final newline": f"printf 'Welcome\\nto pve01'; {RUN}",
    "stderr": f"printf 'stty: not a terminal' >&2; {RUN}",
    "at logout": f"trap 'echo Goodbye; printf Goodbye >&2' EXIT; {RUN}",
    "the command line": f'echo "$SSH_ORIGINAL_COMMAND"; set -x; {RUN}',
    "a long banner": f"seq 50000; {RUN}",
    "no batches": f'echo Welcome; case "$SSH_ORIGINAL_COMMAND" in *perl*) exit 127;; esac; {RUN}',
}


@pytest.fixture(scope="module")
def sshd(tmp_path_factory):
    folder = tmp_path_factory.mktemp("login")
    with running_sshd(folder, "ForceCommand exec sh ~/login", path=f"{folder}:/usr/bin:/bin") as running:
        yield running


def log_in(sshd, login, systemctl="echo ActiveState=inactive; echo Job="):
    (sshd.folder / "login").write_text(login)
    (sshd.folder / "systemctl").write_text(f"#!/bin/sh\n{systemctl}\n")
    (sshd.folder / "systemctl").chmod(0o755)
    return closing(nodes_of(pve01=sshd.login()))


@pytest.mark.parametrize("login", LOGINS.values(), ids=LOGINS)
def test_reads_statuses_and_probes_ignore_login_output(sshd, login):
    with log_in(sshd, login) as nodes:
        output = run_one(nodes, "sh", "-c", "printf out; printf err >&2; exit 3")
        assert (output.exit, output.stdout, output.stderr) == (3, "out", "err")
        assert [answer.stdout for answer in nodes.ask([call("echo", "a"), call("echo", "b")])] == ["a\n", "b\n"]
        assert nodes.boot_id(PVE01) == BOOT_ID
        assert nodes.trace(TICKET) == StepStatus(BOOT_ID, spent=False, is_active=False, result="")
        nodes.check_status(TICKET)
        probe = nodes.probe(PVE01, ("sh", "-c", "echo waiting; exit 75"), nodes.host(PVE01).fingerprint)
        assert (probe.exit, probe.stdout, probe.stderr) == (75, "waiting\n", "")
        assert nodes.probes()[0].uid is not None


def test_a_command_cannot_forge_the_marks(sshd):
    forged = b"a".join(output_marks("stdout")).decode() * 2
    with log_in(sshd, LOGINS["at logout"]) as nodes:
        assert run_one(nodes, "printf", forged).stdout == forged


@pytest.mark.parametrize("excess", [0, 1])
def test_login_output_does_not_count_against_the_cap(sshd, excess):
    with log_in(sshd, LOGINS["a long banner"]) as nodes:
        output = run_one(nodes, "head", "-c", str(MAX_OUTPUT_BYTES + excess), "/dev/zero")
    assert (output.stdout, output.truncated) == ("\0" * MAX_OUTPUT_BYTES, bool(excess))


def test_a_command_that_ignores_term_is_still_killed(sshd):
    with log_in(sshd, RUN) as nodes:
        (answer,) = nodes.ask([call("sh", "-c", "trap '' TERM; exec sleep 63.5", timeout_s=1)])
        assert not isinstance(answer, CommandResult)
        assert run_one(nodes, "pgrep", "-xf", "sleep 63.5").exit == 1


def test_a_forced_command_with_a_list_of_exact_lines_refuses_once(sshd):
    allowed = shlex.quote(build_command_line(("echo", "a"), 10, sudo=False, reads=False, marked=False))
    with log_in(sshd, f'[ "$SSH_ORIGINAL_COMMAND" = {allowed} ] || {{ echo >>~/refused; exit 1; }}; {RUN}') as nodes:
        assert [run_one(nodes, "echo", "a").stdout for _ in range(3)] == ["a\n"] * 3
    assert (sshd.folder / "refused").read_text() == "\n"


def test_sudo_gets_the_words_of_the_per_command_rule():
    words = shlex.split(build_command_line(("id", "-u"), 20, sudo=True, reads=True, marked=True))
    rule = per_command_rule("pvebot", ("id", "-u")).replace("\\", "")
    assert rule.endswith("/usr/bin/" + " ".join(words[words.index("sudo") + 2 :]))


def test_an_unparsable_status_is_noticed_in_advance(sshd):
    with log_in(sshd, RUN, systemctl="exit 1") as nodes, pytest.raises(ParseError):
        nodes.check_status(TICKET)


@pytest.mark.parametrize(("backslashes", "is_posix"), [("\\\\", True), ("\\", False)], ids=["sh", "fish"])
def test_check_notices_a_shell_that_alters_quoted_words(backslashes, is_posix):
    arrived = [word.replace("\\\\", backslashes) for word in PREREQUISITES_COMMAND]
    output = CommandResult(PVE01, 0, subprocess.run(arrived, capture_output=True, text=True, check=True).stdout)
    codes = [text.code for text in check_prerequisites(Login("pve01", 22, "root", Path("key")), output)]
    assert ("ssh.shell-not-posix" not in codes) == is_posix
