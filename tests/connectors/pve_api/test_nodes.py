"""API responses and errors. The token never goes to an unverified server."""

from __future__ import annotations

import json
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from http.server import BaseHTTPRequestHandler, HTTPServer
from ipaddress import ip_address
from pathlib import Path
from threading import Thread
from typing import Any

import pytest
import requests
import responses
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from bot.cluster.pve.api_status import ApiStatus
from bot.commands.reads.first_round import NO_API
from bot.commands.reads.gather import FactCollector
from bot.connectors.pve_api.nodes import ApiLogin, ApiNodes
from bot.core.action import CommandResult, NodeUnreachableError, PerNode
from bot.core.names import NodeName, Secret
from tests.support.recorded_nodes import RecordedNodes

PVE01, PVE02 = NodeName("pve01"), NodeName("pve02")
STATUS = [
    {"type": "cluster", "id": "cluster", "name": "home", "nodes": 2, "version": 4, "quorate": 1},
    {"type": "node", "id": "node/pve01", "name": "pve01", "nodeid": 1, "local": 1, "online": 1, "ip": "10.0.1.11"},
    {"type": "node", "id": "node/pve02", "name": "pve02", "nodeid": 2, "local": 0, "online": 0, "ip": "10.0.1.12"},
]
TOKEN = Secret("11111111-2222-3333-4444-555555555555")


def login(host: str, **more) -> ApiLogin:
    return ApiLogin(host, "bot@pve!witness", TOKEN, **more)


def asked(logins: dict[NodeName, ApiLogin]) -> dict[NodeName, CommandResult | NodeUnreachableError]:
    return dict(zip(logins, ApiNodes(logins).get_all(list(logins), ApiStatus.PATH), strict=True))


@responses.activate
def test_quorate_node_reports_its_members() -> None:
    response = responses.get("https://10.0.1.11:8006/api2/json/cluster/status", json={"data": STATUS})
    answer = asked({PVE01: login("10.0.1.11")})[PVE01]
    assert isinstance(answer, CommandResult)
    assert ApiStatus.parse(answer) == ApiStatus(quorate=True, online=frozenset({"pve01"}))
    assert response.calls[0].request.headers["Authorization"] == f"PVEAPIToken=bot@pve!witness={TOKEN.reveal()}"


@responses.activate
def test_standalone_host_reports_no_quorum_state() -> None:
    responses.get("https://10.0.1.11:8006/api2/json/cluster/status", json={"data": STATUS[1:2]})
    answer = asked({PVE01: login("10.0.1.11")})[PVE01]
    assert isinstance(answer, CommandResult)
    assert ApiStatus.parse(answer).quorate is None


@responses.activate
@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ({"status": 401}, "rejected the request"),
        ({"status": 403}, "rejected the request"),
        ({"status": 500}, "rejected the request"),
        ({"body": requests.exceptions.ConnectTimeout()}, "does not respond (ConnectTimeout)"),
        ({"body": requests.exceptions.ConnectionError()}, "does not respond (ConnectionError)"),
    ],
)
def test_bad_response_is_reported_without_hiding_other_nodes(body: dict[str, Any], expected: str) -> None:
    responses.get("https://10.0.1.11:8006/api2/json/cluster/status", **body)
    responses.get("https://10.0.1.12:8006/api2/json/cluster/status", json={"data": STATUS})
    answers = asked({PVE01: login("10.0.1.11"), PVE02: login("10.0.1.12")})
    assert isinstance(answers[PVE01], NodeUnreachableError)
    assert expected in str(answers[PVE01])
    assert TOKEN.reveal() not in str(answers[PVE01])
    assert isinstance(answers[PVE02], CommandResult)


@pytest.mark.parametrize("garbage", ["", "[", '{"quorate": 1}', '[{"type": "cluster"}]', '["x"]', "null", "7"])
def test_garbage_response_is_not_parsed_as_quorum(garbage: str) -> None:
    with pytest.raises(ValueError, match="line 1"):
        ApiStatus.parse(CommandResult(PVE01, 0, garbage))


def certificate(folder: Path) -> tuple[Path, str]:
    """Create a self-signed certificate and key in one file. The fingerprint has the format of `pvenode cert info`."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "pve01")])
    now = datetime.now(UTC)
    made = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(1)
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))]), critical=False)
        .sign(key, hashes.SHA256())
    )
    secret = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    path = folder / "pve.pem"
    path.write_bytes(secret + made.public_bytes(serialization.Encoding.PEM))
    digest = sha256(made.public_bytes(serialization.Encoding.DER)).hexdigest().upper()
    return path, ":".join(digest[at : at + 2] for at in range(0, 64, 2))


@contextmanager
def pveproxy(pem: Path) -> Iterator[tuple[int, list[str]]]:
    """Run a real TLS server. Provide its port and the tokens that it received."""
    tokens: list[str] = []

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            tokens.append(self.headers["Authorization"])
            body = json.dumps({"data": STATUS}).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_args: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Answer)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(pem)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    thread = Thread(target=server.serve_forever)
    thread.start()
    try:
        yield server.server_port, tokens
    finally:
        server.shutdown()
        thread.join()
        server.server_close()


def test_pinned_certificate_is_accepted_from_any_issuer(tmp_path: Path) -> None:
    pem, fingerprint = certificate(tmp_path)
    with pveproxy(pem) as (port, tokens):
        answer = asked({PVE01: login("127.0.0.1", port=port, fingerprint=fingerprint)})[PVE01]
    assert isinstance(answer, CommandResult)
    assert len(tokens) == 1


@pytest.mark.parametrize("fingerprint", ["AB:" * 31 + "AB", ""])
def test_token_is_not_sent_to_untrusted_server(tmp_path: Path, fingerprint: str) -> None:
    """The certificate differs from the pinned one, or none is pinned and its issuer is unknown."""
    pem, _ = certificate(tmp_path)
    with pveproxy(pem) as (port, tokens):
        answer = asked({PVE01: login("127.0.0.1", port=port, fingerprint=fingerprint)})[PVE01]
    assert "was not sent" in str(answer)
    assert tokens == []


@dataclass(frozen=True)
class Facts:
    api: PerNode[ApiStatus]


def test_missing_token_makes_every_node_unreachable_with_reason() -> None:
    facts = FactCollector(RecordedNodes("healthy-3")).gather(Facts)
    assert {why.render("en") for why in facts.api.errors.values()} == {NO_API.render("en")}
