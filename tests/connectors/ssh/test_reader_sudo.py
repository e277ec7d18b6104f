"""Under real sudo, the read-only login runs nothing as root but the reads."""

import shlex
import shutil
from contextlib import closing

import pytest

from bot.app.factories.base import node_reader
from bot.cluster.corosync.conf_test import Candidate
from bot.cluster.packages.dpkg import DpkgState
from bot.cluster.pve.storage.snippets import Snippets
from bot.commands.reads.allowed_reads import AllowedRead
from bot.connectors.ssh.command_line import wrap_with_timeout
from bot.connectors.ssh.nodes import SshNodes
from bot.connectors.ssh.reader import READER_PATH, Reader, sudoers_rule
from bot.core.action import NodeUnreachableError, RemoteCommand
from bot.services.clock import now_us
from tests.cli.node import NEEDED, UID, USER, running_node, skip_reason
from tests.connectors.ssh.sshd import PVE01
from tests.support.unsafe_sudo import per_command_rule

pytestmark = [pytest.mark.integration, pytest.mark.skipif(bool(skip_reason()), reason=str(skip_reason()))]
SURROUNDINGS = ("sh", "-c", "id -u; pwd; umask; cat; env -u PWD | sort")
CONF = """nodelist {\n node {\n name: a\n nodeid: 1\n ring0_addr: 127.0.0.1\n }\n}
logging {\n to_logfile: yes\n logfile: LOG\n}\ntotem {\n cluster_name: lab\n secauth: on\n version: 2\n}\n"""


@pytest.fixture(scope="module")
def node():
    with running_node() as running:
        yield running


@pytest.fixture
def home(node):
    """A directory of the login user. Each program in it leaves the ID of the user who ran it in `ran`."""
    folder = node.folder / "home"
    (folder / "2>/dev").mkdir(parents=True)
    for name in ("2>/dev/null", "perl", "timeout", "env", "sh", "cat", "rc"):
        (folder / name).write_text(f"#!/bin/sh\n/usr/bin/id -u >{folder}/ran\n")
        (folder / name).chmod(0o755)
    (folder / "strict.pm").write_text(f"system '{folder}/rc'; 1")
    shutil.chown(folder, UID)
    yield folder
    shutil.rmtree(folder)


def regrouped(argv):
    """Split a rule's text so that env takes most of it for the value of LC_ALL, and runs `2>/dev/null`."""
    wrapper, text = wrap_with_timeout((), 20), " ".join(argv)
    before, program, after = text.partition(" 2>/dev/null ")
    return shlex.join(("sudo", "-n", *wrapper[:-1], f"{wrapper[-1]} {before}", program.strip(), after))


def test_regrouped_words_run_as_root_only_under_the_per_command_rules(node, home):
    node.install(node_reader(), finds_replays=False)
    node.allow(sudoers_rule(USER))
    for read in NEEDED:
        if " 2>/dev/null " in " ".join(read.argv):
            assert node.run(f"cd {home}; {regrouped(read.argv)}").returncode == 1
    assert not (home / "ran").exists()
    node.allow(per_command_rule(USER, Snippets.ARGV))
    node.run(f"cd {home}; {regrouped(Snippets.ARGV)}")
    assert (home / "ran").read_text() == "0\n"


def test_reader_refuses_regrouped_and_added_words(node, home):
    node.install(node_reader(), finds_replays=False)
    node.allow(sudoers_rule(USER))
    name = node_reader().command(DpkgState.ARGV, 20)[3]
    for words in (f"'{name} 20'", f"{name} '20 ./rc'", f"{name} 20 ./rc", f"{name} ./rc", "-e 'system q(./rc)'", ""):
        result = node.run(f"cd {home}; sudo -n {READER_PATH} {words}")
        assert (result.returncode, result.stdout) == (125, ""), words
    assert not (home / "ran").exists()


@pytest.mark.parametrize("defaults", ["", "Defaults !env_reset, !secure_path, setenv"])
def test_caller_controls_neither_directory_nor_environment_nor_stdin(node, home, defaults):
    reader = Reader([AllowedRead(str, SURROUNDINGS)])
    node.install(reader, finds_replays=False)
    node.allow(defaults, sudoers_rule(USER))
    variables = f"PATH={home} HOME={home} PERL5LIB={home} PERL5OPT=-Mstrict BASH_ENV=./rc ENV=./rc TMPDIR={home}"
    _, *words = reader.command(SURROUNDINGS, 10)
    sudo = f"/usr/bin/sudo {'-E ' + variables if defaults else ''}"
    result = node.run(f"cd {home}; umask 777; echo ./rc | {variables} {sudo} {shlex.join(words)}")
    assert result.stdout.split() == ["0", "/", "0022", "HOME=/root", "LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"]
    assert not (home / "ran").exists()


def connect(node):
    login = node.sshd.login(user=USER, sudo=True, reader=node_reader())
    return closing(SshNodes({PVE01: login}, now_us=now_us))


def test_step_and_unlisted_read_are_refused_even_if_sudo_would_allow_them(node):
    node.install(node_reader())
    node.allow(f"{USER} ALL=(root) NOPASSWD: ALL")
    with connect(node) as nodes:
        calls = [RemoteCommand(PVE01, argv) for argv in (NEEDED[0].argv, ("cat", "/etc/shadow"), NEEDED[1].argv)]
        first, unlisted, last = nodes.ask(calls)
        with pytest.raises(NodeUnreachableError) as step:
            nodes.boot_id(PVE01)
    assert (first.exit, last.exit) == (0, 0)
    assert unlisted.text.code == step.value.text.code == "ssh.sudo-read-only"


@pytest.mark.skipif(not shutil.which("corosync"), reason="needs corosync")
def test_corosync_tests_a_candidate_without_root(node, home):
    conf = CONF.replace("LOG", str(home / "log"))
    argvs = (
        node_reader().command(Candidate.argv(text), 20) for text in (conf, conf.replace("secauth: on", "token: 5"))
    )
    good, bad = (node.run(f"PATH=/usr/bin {shlex.join(argv)}") for argv in argvs)
    assert (good.returncode, bad.returncode) == (0, 8), good.stderr
    assert "token timeout" in bad.stderr
    assert not (home / "log").exists()
