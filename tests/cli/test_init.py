"""`init` with the real ssh client and sshd, and the local Slack."""

import io
import json
import re
import socket
from unittest.mock import patch
from urllib.parse import parse_qs, urlsplit

import pytest

from bot.cli.init.template import HEADER
from bot.cli.options import CONFIG_VARIABLE
from bot.commands.policy import OPT_INS, RISKS
from bot.config.loader import load
from bot.config.open_changes import check_open_changes
from bot.demo.slack.people import TEAM
from bot.demo.slack.server import LocalSlack
from bot.slack.api.manifest import manifest
from tests.cli.init_cluster import ADDRESSES, running_cluster
from tests.cli.node import skip_reason
from tests.cli.server import serving
from tests.cli.shell import NODES, SLACK, Shell

SKIP = skip_reason()
pytestmark = [pytest.mark.integration, pytest.mark.skipif(SKIP is not None, reason=str(SKIP))]
CHOICES = ("--channel", "ops", "--operator", "alice", "--operator", "bob")


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("cluster")) as cluster:
        yield cluster


@pytest.fixture
def cluster(running):
    running.reset()
    return running


@pytest.fixture(scope="module")
def slack():
    with LocalSlack() as slack:
        yield slack


@pytest.fixture
def shell(tmp_path):
    return Shell(tmp_path / "bot")


@pytest.fixture
def init(cluster, slack, shell, tmp_path, monkeypatch, capsys):
    """Run init with typed `answers`, or unattended without them."""
    for name in ("SSH_AUTH_SOCK", "SLACK_BOT_TOKEN", "SLACK_APP_TOKEN", CONFIG_VARIABLE):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    (tmp_path / "ssh_config").write_text(cluster.ssh_config(tmp_path / "known_hosts"))

    def run(*words, answers=None, host="node"):
        monkeypatch.setattr("sys.stdin", io.StringIO("".join(f"{answer}\n" for answer in answers or ())))
        flags = ("--yes", "--host-key", cluster.fingerprint()) if answers is None else ()
        local = ("-F", str(tmp_path / "ssh_config"), "--slack-url", f"{slack.url}/api")
        return shell.here(capsys, "init", host, *local, *flags, *words)

    return run


def contents(shell):
    return {
        path.name: path.read_bytes()
        for path in shell.folder.iterdir()
        if ".db" not in path.name and path.suffix != ".jsonl"
    }


def nodes(shell, name="pve-prod"):
    return {node.name: (node.host, node.port) for node in load(shell.config).clusters[name].nodes}


def test_the_key_copy_takes_no_piped_answer_and_can_be_added_and_removed_later(init, cluster, shell, capsys):
    assert init("--no-slack", answers=["y", "y", "y"]).code == 0
    assert not cluster.key_copy.exists()
    assert shell.here(capsys, "init", "--key-copy", "--read-only").code == 2
    assert shell.here(capsys, "init", "--key-copy").code == 0
    (copy,) = cluster.key_copy.read_text().splitlines()
    assert copy.split()[:3] == cluster.authorized_keys.read_text().splitlines()[-1].split()[:3]
    assert shell.here(capsys, "init", "--no-key-copy").code == 0
    assert shell.here(capsys, "init", "--read-only").code == 0
    assert shell.here(capsys, "init", "--key-copy").code == 1
    assert cluster.key_copy.read_text() == ""


def test_interactive_setup_gives_a_bot_that_only_operators_can_use_for_changes(init, cluster, slack, shell):
    tokens = [slack.app_token, "xoxb-wrong", slack.bot_token, slack.app_token]
    result = init(answers=["y", "y", *tokens, "opps", "#ops", "alice, dave", "@alice, Bob Dupont"])
    assert result.code == 0, result
    assert "votes" in result.stdout
    assert "Socket Mode is available" in result.stdout
    link = re.search(r"https://api.slack.com/\S+", result.stderr)[0]
    assert json.loads(parse_qs(urlsplit(link).query)["manifest_json"][0]) == manifest(None)
    assert nodes(shell) == {name: (host, cluster.sshd.port) for name, host in ADDRESSES.items()}
    assert load(shell.config).groups["operators"].people == {f"{TEAM}/U0ALICE", f"{TEAM}/U0BOB"}
    assert cluster.roots_keys.is_symlink()
    assert cluster.authorized_keys.read_text() == (
        f'{(cluster.folder / "admin.pub").read_text()}from="127.0.0.1",restrict {contents(shell)["id_ed25519.pub"].decode()}'
    )
    assert {path.stat().st_mode & 0o077 for path in shell.folder.iterdir()} == {0}
    for token in (slack.bot_token, slack.app_token):
        assert token not in result.stdout + result.stderr + shell.config.read_text()
    shell.configure(shell.config.read_text(), "[http]\nport = 0\n")
    with serving(shell):
        assert "votes" in str(slack.run(slack.acts.slash("U0CAROL", "C0OPS", "status")))
        assert "operators" in str(slack.run(slack.acts.slash("U0CAROL", "C0OPS", "remove pve04")))


@pytest.mark.parametrize(("channel", "is_public"), [("general", True), ("ops", False)])
def test_public_channel_is_reported_when_chosen_and_by_the_final_check(init, slack, channel, is_public):
    result = init(answers=["y", "y", slack.bot_token, slack.app_token, channel, "alice, bob"])
    assert result.code == 0, result
    assert ("is public, so it gives its members no access" in result.stderr) is is_public
    assert ("is public, so it gives its members no access" in result.stdout) is is_public
    assert ("the members of channel" in result.stdout) is not is_public


def test_command_option_reaches_the_config_the_manifest_and_the_hints(init, slack, shell):
    result = init("--command", "/pve-test", answers=["y", "y", slack.bot_token, slack.app_token, "#ops", "alice, bob"])
    assert result.code == 0, result
    assert load(shell.config).slack.command == "/pve-test"
    assert "%2Fpve-test" in result.stderr
    assert "/pve-test status" in result.stdout + result.stderr
    assert not re.search(r"/pve-cluster\s", result.stdout + result.stderr)


def test_reruns_finish_the_setup_and_replace_nothing(init, cluster, slack, shell, monkeypatch):
    with patch("bot.app.factories.database.upgrade", side_effect=KeyboardInterrupt):
        assert init().code == 130
    config, installed = load(shell.config), cluster.authorized_keys.read_text()
    assert not config.groups["operators"].people
    assert not list(check_open_changes(config, RISKS, OPT_INS))
    shell.configure(shell.config.read_text(), "[http]\nport = 9000  # edited\n")
    monkeypatch.setenv("SLACK_BOT_TOKEN", slack.bot_token)
    monkeypatch.setenv("SLACK_APP_TOKEN", "xapp-wrong")
    assert "Cannot use SLACK_APP_TOKEN" in init(*CHOICES).stderr
    monkeypatch.setenv("SLACK_APP_TOKEN", slack.app_token)
    assert init(*CHOICES).code == 0
    finished = contents(shell)
    assert b"port = 9000  # edited" in finished["config.toml"]
    assert init(*CHOICES).code == 0
    assert (contents(shell), cluster.authorized_keys.read_text()) == (finished, installed)
    assert init("--operator", "carol").code == 0
    assert load(shell.config).groups["operators"].people == {f"{TEAM}/U0{name}" for name in ("ALICE", "BOB", "CAROL")}


@pytest.mark.parametrize(
    ("words", "answers", "message"),
    [
        ((), [""], "not confirmed"),
        ((), [], "needs --host-key"),
        (("--yes",), ["y"], "needs --host-key"),
        (("--yes", "--host-key", "SHA256:" + "A" * 43), [], "does not match --host-key"),
        (("--node", "pve09=127.0.0.19"), None, "pve09 is not in this cluster"),
        (("--name", "no spaces"), None, "--name"),
    ],
)
def test_early_refusals_write_nothing(init, shell, words, answers, message):
    result = init(*words, answers=answers)
    assert result.code == 1
    assert message in result.stderr
    assert not shell.folder.exists()


@pytest.mark.parametrize(
    ("quorate", "answers", "message"),
    [(1, ["y", "n"], "was not changed"), (1, ["y"], "needs --yes"), (0, None, "not quorate")],
)
def test_the_key_needs_confirmation_and_quorum(init, cluster, quorate, answers, message):
    cluster.set_members(quorate=quorate)
    result = init(answers=answers)
    assert result.code == 1
    assert message in result.stderr
    assert "restrict" not in cluster.authorized_keys.read_text()


def test_the_admins_known_hosts_is_honored(init, cluster, tmp_path):
    known, host = tmp_path / "known_hosts", f"[127.0.0.1]:{cluster.sshd.port}"
    known.write_text(f"{host} {(cluster.folder / 'admin.pub').read_text()}")
    assert "does not match known_hosts" in init(answers=["y", "y"]).stderr
    known.write_text(f"@revoked * {cluster.sshd.public('ed25519')}\n")
    assert "revoked" in init().stderr
    known.write_text(f"{host} {cluster.sshd.public('rsa')}\n")
    result = init("--yes", answers=[])
    assert result.code == 0
    assert "manifest_json" in result.stderr
    assert known.read_text().count("\n") == 1


@pytest.mark.parametrize("name", ["id_ed25519", "audit.key", "pve-cluster-bot.db"])
def test_an_unrelated_file_stops_the_setup(init, cluster, shell, name):
    shell.folder.mkdir()
    (shell.folder / name).write_text(SLACK + NODES)
    result = init()
    assert result.code == 1
    assert name in result.stderr.splitlines()[-1]
    assert (shell.folder / name).read_text() == SLACK + NODES
    assert "restrict" not in cluster.authorized_keys.read_text()


def test_offline_nodes_and_address_overrides(init, cluster, shell):
    cluster.set_members(pve04={"id": 4, "online": 0}, pve05={"id": 5, "online": 0})
    result = init("--no-slack", "--node", "pve02=127.0.0.13", "--from", "127.0.0.0/8")
    assert result.code == 0
    assert "no host key for pve04" in result.stderr
    assert [nodes(shell)[name][0] for name in ("pve02", "pve04", "pve05")] == ["127.0.0.13", "127.0.1.14", "127.0.0.15"]
    assert 'from="127.0.0.0/8",restrict' in cluster.authorized_keys.read_text()


def test_standalone_node_with_its_own_authorized_keys(init, cluster, shell):
    cluster.set_members(standalone=True)
    cluster.roots_keys.unlink()
    cluster.roots_keys.write_text(cluster.authorized_keys.read_text())
    assert init("--no-slack").code == 0
    assert list(nodes(shell, "pve01")) == ["pve01"]
    assert cluster.roots_keys.read_text().count("restrict") == 1


def test_ipv6_entry_node_of_an_ipv4_cluster(init, cluster, shell):
    try:
        socket.create_connection(("::1", cluster.sshd.port)).close()
    except OSError:
        pytest.skip("no IPv6 loopback")
    assert init("--no-slack", host=f"root@[::1]:{cluster.sshd.port}").code == 0
    assert nodes(shell)["pve01"] == ("::1", cluster.sshd.port)
    assert 'from="127.0.0.1,::1"' in cluster.authorized_keys.read_text()


def test_another_cluster_with_the_same_names_does_not_get_the_key(init, cluster, shell):
    shell.folder.mkdir()
    shell.configure(HEADER, SLACK, NODES)
    (shell.folder / "known_hosts").write_text(f"[127.0.0.1]:9 {(cluster.folder / 'admin.pub').read_text()}")
    assert "choose another name with --name" in init().stderr
    assert "restrict" not in cluster.authorized_keys.read_text()


def test_refused_login(init):
    assert "Permission denied" in init(host="no-such-user@node").stderr


@pytest.mark.parametrize(
    "words",
    [
        ("--from", '*",command="id'),
        ("--node", "pve02"),
        ("--node", "pve02=127.0.0.1:0"),
        ("--host-key", "abc"),
        ("--slack-url", "ftp://127.0.0.1/"),
        ("--no-slack", *CHOICES),
    ],
)
def test_invalid_options(init, words):
    assert init(*words).code == 2


def test_a_declined_trial_changes_nothing(init, shell):
    result = init("--read-only", answers=["y", "n"])
    assert (result.code, shell.config.exists()) == (1, False)
    assert "pvebot ALL=(root) NOPASSWD: /usr/local/sbin/pve-cluster-bot-reader" in result.stderr


def test_an_interrupted_trial_stays_read_only(init, cluster, shell):
    """It stops before the nodes are changed: this sshd shares the machine's users. tests/lab/test_trial.py goes on."""
    with patch("bot.app.factories.database.upgrade", side_effect=KeyboardInterrupt):
        first = init("--read-only")
    assert (first.code, load(shell.config).read_only) == (130, True)
    assert load(shell.config).clusters["pve-prod"].ssh.reader
    assert "pve-cluster-bot" not in cluster.authorized_keys.read_text()
    assert (init("--no-read-only", host="127.0.0.1:9").code, load(shell.config).read_only) == (1, True)
