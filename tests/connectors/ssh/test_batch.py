"""Batched reads against a real sshd, shell, Perl and sudo."""

import gc
import os
import shutil
import signal
import socket
import subprocess
import time
import weakref
from contextlib import closing, contextmanager
from dataclasses import replace

import pytest

from bot.connectors.ssh.batch_protocol import GREETING, MAX_LINE_BYTES, MAX_READS, SLOT_S, SLOTS, Frame, batch_line
from bot.connectors.ssh.nodes import SshNodes
from bot.connectors.ssh.session import _ERRORS_WITHOUT_SECRETS, MAX_OUTPUT_BYTES
from bot.core.action import CommandResult
from bot.services.clock import now_us
from tests.connectors.ssh.sshd import PVE01, RecordingConnector, call, nodes_of, reason, running_sshd, until
from tests.support.unsafe_sudo import per_command_rule

pytestmark = pytest.mark.usefixtures("sshd")  # skips where there is none
ECHOES = [call("echo", word) for word in "abc"]
ECHOED = ["a\n", "b\n", "c\n"]


class Server:
    """An sshd whose forced command counts execs and can run a script first."""

    def __init__(self, sshd):
        self.sshd = sshd

    @contextmanager
    def nodes(self, first="", connect=None, **login):
        (self.sshd.folder / "execs").write_text("")
        (self.sshd.folder / "wrapper").write_text(f'echo >>~/execs\n{first}\neval "$SSH_ORIGINAL_COMMAND"\n')
        with closing(SshNodes({PVE01: self.sshd.login(**login)}, now_us=now_us, connect=connect)) as nodes:
            yield nodes

    @property
    def execs(self):
        return len((self.sshd.folder / "execs").read_text())


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_sshd(tmp_path_factory.mktemp("batch"), "ForceCommand exec sh ~/wrapper") as sshd:
        yield Server(sshd)


def sh(script, timeout_s=20):
    return call("sh", "-c", script, timeout_s=timeout_s)


def printed(answers):
    return [answer.stdout for answer in answers]


def untimed(answer):
    return replace(answer, sent_at_us=0, took_us=0) if isinstance(answer, CommandResult) else reason(answer)


def is_running(command):
    return subprocess.run(["pgrep", "-xf", command], capture_output=True, check=False).returncode == 0


def test_one_exec_gives_the_same_answers_as_single_reads(server):
    calls = [
        sh("echo out; echo err >&2; exit 3"),
        sh("exit 124"),
        sh("exit 255"),
        sh("kill -9 $$"),
        sh(r"printf '\377\0ok'; printf '\200' >&2"),
        sh("yes | head -1"),
        sh("exec >&- 2>&-; sleep 0.1; exit 7"),
        call("printf", "%s|", "", "$HOME", "'\"\\", "\n", "-e", "é", "`id`"),
        call("echo injected; true"),
        call("/etc/passwd"),
        call("printenv", "LC_ALL"),
        call("ls", "/proc/self/fd"),
        call("cat"),
    ]
    with server.nodes() as nodes:
        batched = nodes.ask(calls)
        assert server.execs == 1
        assert [untimed(answer) for answer in batched] == [untimed(nodes.ask([one])[0]) for one in calls]


def test_each_stream_of_each_read_has_its_own_cap(server):
    flood = "head -c 3000000 /dev/zero"
    with server.nodes() as nodes:
        answers = nodes.ask(
            [sh(f"{flood}; exit 5"), sh(f"{flood} >&2; echo"), sh(f"head -c {MAX_OUTPUT_BYTES} /dev/zero")]
        )
    assert [(len(a.stdout), len(a.stderr), a.truncated, a.exit) for a in answers] == [
        (MAX_OUTPUT_BYTES, 0, True, 5),
        (1, MAX_OUTPUT_BYTES, True, 0),
        (MAX_OUTPUT_BYTES, 0, False, 0),
    ]
    assert server.execs == 1


@pytest.mark.parametrize("count", [1, 2], ids=["single", "batched"])
def test_a_read_can_raise_its_own_cap(server, count):
    flood = sh("head -c 3000000 /dev/zero")
    with server.nodes() as nodes:
        answers = nodes.ask([replace(flood, max_bytes=3_000_000), flood][:count])
    assert [(len(a.stdout), a.truncated) for a in answers] == [(3_000_000, False), (MAX_OUTPUT_BYTES, True)][:count]


def test_outputs_are_freed_without_a_garbage_collection(server):
    gc.disable()
    try:
        with server.nodes() as nodes:
            output = weakref.ref(nodes.ask(ECHOES)[0])
            until(lambda: output() is None, 10)
    finally:
        gc.enable()


def test_output_cannot_forge_a_frame(server):
    forged = (GREETING + Frame(1, 0, 0, b"forged", b"").encode()).decode()
    with server.nodes() as nodes:
        answers = nodes.ask([sh(f"printf '{forged}'; printf '{forged}' >&2"), sh("sleep 0.2; echo real; exit 1")])
    assert [(a.stdout, a.stderr, a.exit) for a in answers] == [(forged, forged, 0), ("real\n", "", 1)]
    assert server.execs == 1


def test_hung_reads_hold_back_no_other(server, tmp_path):
    hung = [sh(f"until [ -e {tmp_path}/go ]; do sleep 0.2; done; echo late")] * (2 * SLOTS)
    with server.nodes(channels=1) as nodes:
        *waiting, quick = nodes.submit([*hung, call("echo", "quick")])
        assert quick.result().stdout == "quick\n"
        assert not any(answer.done() for answer in waiting)
        (tmp_path / "go").touch()
        assert {answer.result().stdout for answer in waiting} == {"late\n"}


def test_each_read_has_its_own_timeout_even_if_it_cannot_be_killed(server, tmp_path):
    # Outside its process group no signal reaches it, like a process stuck in the kernel.
    unkillable = f"echo $$ >{tmp_path}/pid; exec perl -e 'alarm 0; setpgrp 0, getpgrp getppid; sleep 60'"
    calls = [sh(unkillable, 1), sh("trap '' TERM; sleep 61.5 & wait", 1), sh("sleep 1.5; echo slow")]
    with server.nodes(channels=1) as nodes:
        stuck, stubborn, slow = nodes.ask(calls)
        assert printed(nodes.ask(ECHOES)) == ECHOED
    os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)  # raises if it has ended
    assert [stuck.text.code, stubborn.text.code, slow.stdout] == [*["ssh.command-timeout"] * 2, "slow\n"]
    assert server.execs == 2
    until(lambda: not is_running("sleep 61.5"), 10)


def test_the_node_enforces_timeouts_after_the_bot_is_gone(server, tmp_path):
    with server.nodes() as nodes:
        nodes.submit([sh(f"sleep 62.5 & : >{tmp_path}/started; wait", 2), call("sleep", "1")])
        until((tmp_path / "started").exists)
    until(lambda: not is_running("sleep 62.5"), 15)


def test_a_queued_read_waits_for_a_slot_and_reports_when_it_ran(server):
    with server.nodes() as nodes:
        first, *_, clock = nodes.ask([*[call("sleep", "0.5")] * SLOTS, call("date", "+%s%6N")])
    assert clock.sent_at_us - first.sent_at_us >= 0.9 * SLOT_S * 1e6
    assert clock.sent_at_us <= int(clock.stdout) <= clock.sent_at_us + clock.took_us


@pytest.mark.parametrize(("count", "length"), [(MAX_READS + 2, 1), (4, MAX_LINE_BYTES // 3)])
def test_a_round_too_large_for_one_exec_is_split(server, count, length):
    texts = [str(number) * length for number in range(count)]
    with server.nodes() as nodes:
        assert printed(nodes.ask([call("printf", text) for text in texts])) == texts
    assert server.execs == 2


def test_sshd_accepts_the_longest_line(server):
    calls = [call("printf", letter * (MAX_LINE_BYTES // 2 - 1500)) for letter in "ab"]
    assert len(batch_line(calls, sudo=False, reader=None)) > MAX_LINE_BYTES - 1000
    with server.nodes() as nodes:
        assert printed(nodes.ask(calls)) == [read.argv[1] for read in calls]
    assert server.execs == 1


@pytest.mark.parametrize(
    "environment", ["printf 'Welcome\\n0 0 0 0 0\\nto pve01'", "ulimit -f 0", "export PERL_UNICODE=SDA PERLIO=:utf8"]
)
def test_the_login_environment_does_not_matter(server, environment):
    with server.nodes(environment) as nodes:
        assert printed(nodes.ask(ECHOES)) == ECHOED
    assert server.execs == 1


@pytest.mark.parametrize("refusal", ["echo denied >&2; exit 1", "exit 0", f"echo '{GREETING.decode()}9 0 0 0 0'; exit"])
def test_a_server_that_takes_only_single_commands_is_offered_one_batch(server, refusal):
    with server.nodes(f'case "$SSH_ORIGINAL_COMMAND" in "exec timeout "*) ;; *) {refusal};; esac', channels=1) as nodes:
        assert printed(nodes.ask(ECHOES) + nodes.ask(ECHOES)) == ECHOED * 2
    assert server.execs == 1 + 2 * len(ECHOES)


def test_only_unanswered_reads_are_repeated_after_a_lost_connection(server, tmp_path):
    connect = RecordingConnector()
    with server.nodes(connect=connect) as nodes:
        nodes.ask(ECHOES)
        quick, slow = nodes.submit([sh(f"echo >>{tmp_path}/runs"), sh("sleep 1; echo slow")])
        quick.result()
        connect.sockets[0].shutdown(socket.SHUT_RDWR)
        assert slow.result().stdout == "slow\n"
    assert ((tmp_path / "runs").read_text(), len(connect.sockets)) == ("\n", 2)


def test_a_login_that_hangs_times_out_each_read_under_its_own_name(server):
    begun = time.monotonic()
    with server.nodes("exec cat") as nodes:
        first, second = nodes.ask([call("true", timeout_s=1), call("false", timeout_s=1)])
    assert ("`true`" in reason(first), "`false`" in reason(second), server.execs) == (True, True, 1)
    assert time.monotonic() - begun < 15


def test_a_batch_under_restricted_sudo_works_on_a_read_only_disk(tmp_path):
    if not shutil.which("sudo") or subprocess.run(["unshare", "-m", "true"], check=False).returncode:
        pytest.skip("needs sudo and a mount namespace")
    sudoers = tmp_path / "sudoers"
    sudoers.write_text(per_command_rule("root", ("date", "+%s.%N")) + "\nDefaults !fqdn\n")
    sudoers.chmod(0o440)
    read_only = "mount --bind /tmp /tmp; mount -o remount,bind,ro /tmp; mount -o remount,bind,ro /"
    setup = f'mount --bind {sudoers} /etc/sudoers; {read_only}; exec "$@"'
    only_batches = 'ForceCommand case "$SSH_ORIGINAL_COMMAND" in *perl*) eval "$SSH_ORIGINAL_COMMAND";; esac'
    with (
        running_sshd(tmp_path, only_batches, inside=("unshare", "-m", "sh", "-ec", setup, "sh")) as sshd,
        closing(nodes_of(pve01=sshd.login(sudo=True))) as nodes,
    ):
        unlisted, listed = nodes.ask([call("id", timeout_s=20), call("date", "+%s.%N", timeout_s=20)])
    assert unlisted.text.code == "ssh.sudo-refused"
    assert float(listed.stdout) == pytest.approx(time.time(), abs=60)


def test_a_secret_in_stderr_is_masked_every_time_and_never_cached(server):
    calls = [sh("echo password=hunter2hunter2 >&2"), sh("echo no such file >&2")]
    with server.nodes() as nodes:
        for _ in range(2):
            with_secret, harmless = nodes.ask(calls)
            assert "hunter2" not in with_secret.stderr
            assert harmless.stderr == "no such file\n"
    assert harmless.stderr in _ERRORS_WITHOUT_SECRETS
    assert "hunter2" not in "".join(_ERRORS_WITHOUT_SECRETS)
