"""Key formats, user certificates, ssh-agent and restrictive sshd settings."""

import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from types import SimpleNamespace

import pytest
from cryptography.hazmat.primitives import serialization

from bot.connectors.ssh import persistent
from bot.core.action import NodeUnreachableError
from tests.connectors.ssh.credentials import ask, code, needs_sshd, public, running_agent, sign
from tests.connectors.ssh.sshd import RecordingConnector, call, new_key, nodes_of, reason, run_one, running_sshd

pytestmark = needs_sshd
KEY_TYPES = pytest.mark.parametrize("type_", ["ed25519", "ecdsa", "rsa"])


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder = tmp_path_factory.mktemp("login")
    with running_sshd(folder, f"TrustedUserCAKeys {new_key(folder / 'ca')}.pub") as sshd:
        yield sshd


def authorize(server, key):
    (server.folder / "user.pub").write_text(public(key))
    return key


@KEY_TYPES
def test_pkcs8_keys_are_accepted(server, tmp_path, type_):
    key = authorize(server, new_key(tmp_path / "key", type_))
    pkcs8 = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    key.write_bytes(serialization.load_ssh_private_key(key.read_bytes(), None).private_bytes(*pkcs8))
    assert code(ask(server.login(key=key))) == "ok"


def test_an_expired_certificate_is_named_unless_the_key_is_authorized(server, tmp_path):
    login = server.login(key=new_key(tmp_path / "key"))
    sign(server.folder / "ca", login.key, "-n", login.user)
    assert code(ask(login)) == "ok"
    sign(server.folder / "ca", login.key, "-n", login.user, "-V", "-2d:-1d")
    assert code(ask(login)) == "ssh.user-certificate-invalid"
    authorize(server, login.key)
    assert code(ask(login)) == "ok"


@KEY_TYPES
def test_a_certificate_in_the_agent_logs_in(server, tmp_path, type_):
    key = new_key(tmp_path / "key", type_)
    sign(server.folder / "ca", key, "-n", server.login().user)
    with running_agent(key) as path:
        answer = ask(server.login(agent=True, agent_socket=path, any_agent_key=True))
    assert answer.key.split() == public(key).split()[:2]


def test_the_configured_key_is_chosen_from_a_full_agent(server, tmp_path, monkeypatch):
    keys = [new_key(tmp_path / f"key{n}") for n in range(8)]
    key = authorize(server, keys[-1])
    with running_agent(*keys) as path:
        monkeypatch.setenv("SSH_AUTH_SOCK", str(path))
        subprocess.run(["ssh-keygen", "-q", "-p", "-P", "", "-N", "secret", "-f", key], check=True)
        assert "protected by a passphrase" in reason(ask(server.login(key=key)))
        assert code(ask(server.login(agent=True, key=key))) == "ok"
        assert code(ask(server.login(agent=True, key=key.with_suffix(".pub")))) == "ok"
        assert "5 of 8" in reason(ask(server.login(agent=True, any_agent_key=True)))
        authorize(server, keys[4])
        assert code(ask(server.login(agent=True, any_agent_key=True))) == "ok"


def test_agent_failures_are_told_apart(server, tmp_path, monkeypatch):
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    key = new_key(tmp_path / "key")

    def failure(path, key=key):
        return code(ask(server.login(agent=True, agent_socket=path, key=key)))

    assert failure(None) == "ssh.agent-not-configured"
    with running_agent() as path:
        assert failure(path) == "ssh.agent-empty"
    assert failure(path) == "ssh.agent-unavailable"
    with running_agent("-c", key) as path:
        assert failure(path) == "ssh.agent-refused"
        assert failure(path, server.folder / "ca") == "ssh.agent-key-missing"
        assert failure(path, tmp_path / "typo") == "ssh.public-key-unreadable"


@pytest.mark.parametrize(
    ("setting", "expected"),
    [
        ("KexAlgorithms curve25519-sha256", "ok"),
        ("Ciphers chacha20-poly1305@openssh.com", "ssh.no-common-algorithm"),
        (
            "Match Address 127.0.0.1\nPasswordAuthentication yes\nAuthenticationMethods publickey,password",
            "ssh.second-factor-required",
        ),
        ("Match Address 127.0.0.1\nPasswordAuthentication yes\nPubkeyAuthentication no", "ssh.publickey-disabled"),
    ],
)
def test_restrictive_settings_work_or_are_named(tmp_path, setting, expected):
    with running_sshd(tmp_path, setting) as sshd:
        assert code(ask(sshd.login())) == expected


def test_commands_queue_for_longer_than_the_connect_timeout(tmp_path):
    with (
        running_sshd(tmp_path, "MaxSessions 1") as sshd,
        closing(nodes_of(pve01=sshd.login(connect_timeout_s=1))) as nodes,
        ThreadPoolExecutor(4) as threads,
    ):
        assert list(threads.map(lambda _: run_one(nodes, "sleep", "0.6").exit, range(4))) == [0] * 4


def test_a_refused_login_is_retried_only_after_its_penalty_has_passed(server, tmp_path, monkeypatch):
    now = time.monotonic()
    monkeypatch.setattr(persistent, "time", SimpleNamespace(monotonic=lambda: now))
    key, connect = new_key(tmp_path / "key"), RecordingConnector()
    with closing(nodes_of(connect, pve01=server.login(key=key))) as nodes:
        for wait_s, attempts in [(0, 1), (0, 1), (5, 1), (2, 2), (11, 2), (2, 3), (16, 4)]:
            now += wait_s
            assert code(nodes.ask([call("true")])[0]) == "ssh.login-refused"
            assert len(connect.sockets) == attempts
        authorize(server, key)
        now += 16
        assert run_one(nodes, "true").exit == 0


def test_a_probe_retries_a_refused_login_as_soon_as_one_penalty_has_passed(server, tmp_path, monkeypatch):
    now = time.monotonic()
    monkeypatch.setattr(persistent, "time", SimpleNamespace(monotonic=lambda: now))
    key, connect = new_key(tmp_path / "key"), RecordingConnector()
    with closing(nodes_of(connect, pve01=server.login(key=key))) as nodes:
        for wait_s, attempts in [(0, 1), (5, 1), (2, 2), (5, 2), (2, 3)]:
            now += wait_s
            with pytest.raises(NodeUnreachableError):
                nodes.probe("pve01", ("true",), "")
            assert len(connect.sockets) == attempts
        authorize(server, key)
        now += 7
        with pytest.raises(NodeUnreachableError, match="SHA256:other"):
            nodes.probe("pve01", ("touch", str(tmp_path / "ran")), "SHA256:other")
        assert not (tmp_path / "ran").exists()
        result = nodes.probe(
            "pve01", ("sh", "-c", "[ $BOT_TIME -ge 0 ] && echo 'a  b'; exit 75"), nodes.host("pve01").fingerprint
        )
        assert (result.exit, result.stdout) == (75, "a  b\n")


def test_a_connection_closed_before_the_banner_names_the_likely_settings(server):
    near, far = socket.socketpair()
    with far:
        far.sendall(b"Not allowed at this time\r\n")  # OpenSSH 10.5, to a penalised address
        far.shutdown(socket.SHUT_WR)
        assert code(ask(server.login(), lambda *_: near)) == "ssh.closed-before-banner"
