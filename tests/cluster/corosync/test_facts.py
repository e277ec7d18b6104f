"""Parsing of corosync's runtime state, its log and certificate files."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from bot.cluster.certs.facts import Certificates
from bot.cluster.conf.files import SharedConf
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.conf.parser import parse
from bot.cluster.corosync.cmap import LoadedTotem, RunningConfig
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.links.state import LinkStats
from bot.core.action import CommandResult, ParseError
from bot.core.names import NodeName

DATA = Path(__file__).parents[2] / "data/corosync"
RUNNING = json.loads((DATA / "running-3.1.7.json").read_text(encoding="utf-8"))
PVE01 = NodeName("pve01")
NOON = datetime(2026, 1, 1, 12, tzinfo=UTC)


def recorded(situation: str, command: str, node: str = "pve01") -> CommandResult:
    output = next(r for r in RUNNING[situation] if (r["command"], r["node"]) == (command, node))
    return CommandResult(NodeName(node), output["exit"], output["stdout"], output["stderr"])


def command_result(stdout: str, exit_: int = 0, stderr: str = "") -> CommandResult:
    return CommandResult(PVE01, exit_, stdout, stderr, sent_at_us=int(NOON.timestamp()) * 1_000_000)


def test_the_timeouts_in_force_are_read_with_the_coefficient_in_them() -> None:
    running = RunningConfig.parse(recorded("healthy-3", "corosync-cmapctl runtime.config"))
    assert running.totem is not None
    assert (running.totem["token"], running.totem["consensus"]) == (3650, 4380)


def test_the_loaded_version_is_read() -> None:
    assert LoadedTotem.parse(recorded("healthy-3", "corosync-cmapctl totem")).version == 1


def test_the_settings_of_the_section_are_read_as_text() -> None:
    settings = LoadedTotem.parse(recorded("healthy-3", "corosync-cmapctl totem")).settings
    assert (settings["cluster_name"], settings["version"], settings["link_mode"]) == ("pve-lab", "2", "passive")
    assert not any("." in key for key in settings)


@pytest.mark.parametrize("fact", [RunningConfig, LoadedTotem, LinkStats])
def test_stopped_corosync_is_a_valid_result(fact: type[RunningConfig | LoadedTotem | LinkStats]) -> None:
    command = "corosync-cmapctl -m stats stats.knet" if fact is LinkStats else " ".join(fact.ARGV)
    assert fact.parse(recorded("corosync-stopped", command, "pve03")) == fact(None)


def test_a_link_that_is_down_is_seen_from_the_node_it_is_down_for() -> None:
    stats = LinkStats.parse(recorded("dual-link-one-link-down", "corosync-cmapctl -m stats stats.knet"))
    assert stats.links is not None
    assert {at for at, link in stats.links.items() if not link.connected} == {(2, 0)}
    assert (stats.links[2, 0].latency_us, stats.links[2, 0].mtu, stats.links[2, 0].down_count) == (249, 1397, 2)


@pytest.mark.parametrize("fact", [RunningConfig, LoadedTotem, LinkStats])
@pytest.mark.parametrize("line", ["<html>", "totem.config_version (u64) = many", "no equals (u8)"])
def test_malformed_key_line_is_named(fact: type[RunningConfig | LoadedTotem | LinkStats], line: str) -> None:
    with pytest.raises(ParseError, match="line 2"):
        fact.parse(command_result(f"totem.version (u32) = 2\n{line}\n"))


def test_statistics_without_a_counter_are_not_taken_for_zero() -> None:
    with pytest.raises(ParseError, match=r"node2\.link0"):
        LinkStats.parse(command_result("stats.knet.node2.link0.connected (u8) = 1\n"))


def test_config_nodes_links_and_timeouts_are_parsed() -> None:
    conf = CorosyncConf.parse(recorded("dual-link-healthy", "cat /etc/pve/corosync.conf"))
    assert (conf.name, conf.version, conf.links) == ("pve-lab", 1, (0, 1))
    assert conf.nodes[NodeName("pve02")].addresses == {0: "10.0.1.12", 1: "10.0.2.12"}
    assert (conf.timeouts.effective_token_ms, conf.timeouts.consensus_ms) == (3650, 4380)


@pytest.mark.parametrize("situation", [name for name in RUNNING if name not in {"corosync-stopped", "standalone"}])
def test_the_timeouts_computed_from_a_file_are_those_that_corosync_uses(situation: str) -> None:
    conf = CorosyncConf.parse(recorded(situation, "cat /etc/pve/corosync.conf"))
    totem = RunningConfig.parse(recorded(situation, "corosync-cmapctl runtime.config")).totem
    assert totem is not None
    assert (conf.timeouts.effective_token_ms, conf.timeouts.consensus_ms) == (totem["token"], totem["consensus"])


def test_priorities_and_the_quorum_device_are_read() -> None:
    text = (
        "totem {\n interface {\n  linknumber: 1\n  knet_link_priority: 9\n }\n}\nnodelist {\n node {\n  name: a\n"
        "  nodeid: 1\n  ring0_addr: 10.0.0.1\n  ring1_addr: 10.0.1.1\n }\n}\nquorum {\n device {\n  model: net\n"
        "  votes: 2\n  net {\n   host: 10.0.9.9\n   algorithm: lms\n  }\n }\n}\n"
    )
    conf = CorosyncConf.from_tree(parse(text))
    assert conf.priorities == {0: 1, 1: 9}
    assert conf.device is not None
    assert (conf.device.model, conf.device.votes, conf.device.host, conf.device.algorithm) == (
        "net",
        2,
        "10.0.9.9",
        "lms",
    )


@pytest.mark.parametrize(("broken", "line"), [("nodeid: two", 4), ("quorum_votes: lots", 4)])
def test_invalid_number_error_names_the_line(broken: str, line: int) -> None:
    with pytest.raises(ParseError, match=f"line {line}"):
        CorosyncConf.parse(command_result(f"nodelist {{\n node {{\n  name: a\n  {broken}\n }}\n}}\n"))


def test_missing_file_is_valid_and_unreadable_file_is_an_error() -> None:
    assert (
        SharedConf.parse(command_result("", 1, "cat: /etc/pve/corosync.conf: No such file or directory")).text is None
    )
    with pytest.raises(ParseError, match="Transport endpoint"):
        SharedConf.parse(command_result("", 1, "cat: /etc/pve/corosync.conf: Transport endpoint is not connected"))


def entry(at_us: int, message: object) -> str:
    return json.dumps({"__REALTIME_TIMESTAMP": str(at_us), "MESSAGE": message})


def test_link_state_change_time_comes_from_the_log() -> None:
    lines = [
        entry(1, "  [KNET  ] rx: host: 3 link: 0 is up"),
        entry(2, "  [KNET  ] link: host: 2 link: 1 is down"),
        entry(3, "  [KNET  ] host: host: 2 has no active links"),
        entry(4, None),
        entry(5, list(b"caf\xc3\xa9")),
    ]
    log = CorosyncLog.parse(command_result("\n".join(lines) + "\n"))
    assert [(t.at_us, t.peer_id, t.link, t.up) for t in log.link_events] == [(1, 3, 0, True), (2, 2, 1, False)]
    assert [line.text for line in log.lines[3:]] == ["…", "café"]


@pytest.mark.parametrize("at_us", [10**30, 10**16, -1])
def test_invalid_timestamp_is_named(at_us: int) -> None:
    with pytest.raises(ParseError, match="line 2"):
        CorosyncLog.parse(command_result(f"{entry(1, 'x')}\n{entry(at_us, 'y')}\n"))


@pytest.mark.parametrize("line", ["garbage", "{}", "[]", '{"__REALTIME_TIMESTAMP": "soon", "MESSAGE": ""}'])
def test_malformed_log_line_is_named(line: str) -> None:
    with pytest.raises(ParseError, match="line 2"):
        CorosyncLog.parse(command_result(f"{entry(1, 'x')}\n{line}\n"))


def certificate(name: str, days: int, issuer: str = "PVE Cluster CA") -> str:
    key = ec.generate_private_key(ec.SECP256R1())
    named = [x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, each)]) for each in (name, issuer)]
    made = (
        x509.CertificateBuilder(named[1], named[0], key.public_key(), 77)
        .not_valid_before(NOON - timedelta(days=1000))
        .not_valid_after(NOON + timedelta(days=days, hours=1))
        .sign(key, hashes.SHA256())
    )
    return made.public_bytes(serialization.Encoding.PEM).decode()


def shown(**files: str) -> str:
    paths = {
        "ca": "/etc/pve/pve-root-ca.pem",
        "own": "/etc/pve/local/pve-ssl.pem",
        "custom": "/etc/pve/local/pveproxy-ssl.pem",
    }
    return "\n".join(f"==> {paths[name]} <==\n{content}" for name, content in files.items())


@pytest.mark.parametrize("custom", [True, False])
def test_the_custom_certificate_is_served_before_the_nodes_own(*, custom: bool) -> None:
    files = {"ca": certificate("CA", 900), "own": certificate("pve01", 20)}
    files |= {"custom": certificate("pve.example.com", 90)} if custom else {}
    missing = (
        "" if custom else "head: cannot open '/etc/pve/local/pveproxy-ssl.pem' for reading: No such file or directory"
    )
    found = Certificates.parse(command_result(shown(**files), 0 if custom else 1, missing))
    assert found.served is not None
    assert found.served.subject == ("pve.example.com" if custom else "pve01")


def test_days_and_fingerprint_are_those_of_the_certificate() -> None:
    pem = certificate("pve01", 20)
    found = Certificates.parse(command_result(shown(own=pem)))
    own = found.by_file["pve-ssl.pem"]
    assert found.days_left(own) == 20
    digest = x509.load_pem_x509_certificate(pem.encode()).fingerprint(hashes.SHA256())
    assert own.fingerprint == ":".join(f"{byte:02X}" for byte in digest)


def test_expired_certificate_has_negative_days_left() -> None:
    found = Certificates.parse(command_result(shown(own=certificate("pve01", -3))))
    assert found.days_left(found.by_file["pve-ssl.pem"]) == -3


@pytest.mark.parametrize("content", ["garbage", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"])
def test_invalid_certificate_file_is_named(content: str) -> None:
    assert Certificates.parse(command_result(shown(own=content))).unusable == {"pve-ssl.pem": "invalid"}


def test_a_file_that_may_not_be_read_is_not_taken_for_missing() -> None:
    with pytest.raises(ParseError, match="Permission denied"):
        Certificates.parse(
            command_result("", 1, "head: cannot open '/etc/pve/local/pve-ssl.pem' for reading: Permission denied")
        )
