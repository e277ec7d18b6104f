"""Serve login and join on port 8006, one request per process."""

import _socket
import os

from . import served
from .files import AUTHKEY, CONF, read


def run(args: list[str]) -> None:
    if args == ["--load"]:
        served.load()
    elif _socket.socket(fileno=os.dup(0)).recv(1, _socket.MSG_PEEK):  # otherwise just a port probe
        _serve()


def _serve() -> None:
    import socket
    import ssl

    if not os.path.exists(served.LOADED):
        served.load()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(served.LOADED)
    os.dup2(os.open("/dev/null", os.O_RDWR), 1)
    connection = context.wrap_socket(socket.socket(fileno=0), server_side=True)
    status, text = _answer(*_request(connection.makefile("rb")))
    size = len(text.encode())
    head = f"HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {size}\r\nConnection: close\r\n\r\n"
    connection.sendall(f"{head}{text}".encode())
    connection.close()


def _request(stream) -> tuple[str, dict[str, str], dict[str, str]]:
    """Return the request line, headers and form parameters."""
    import urllib.parse

    line, headers = stream.readline().decode(), {}
    while header := stream.readline().strip().decode():
        key, _, value = header.partition(":")
        headers[key.lower()] = value.strip()
    body = stream.read(int(headers.get("content-length", 0))).decode()
    return line, headers, dict(urllib.parse.parse_qsl(body))


def _answer(line: str, headers: dict[str, str], values: dict[str, str]) -> tuple[str, str]:
    """The status and the body."""
    import json

    from .settings import setting

    if headers.get("authorization") != setting("password"):
        return "401 authentication failure", json.dumps({"data": None})
    if not line.startswith("POST /api2/json/cluster/config/nodes "):
        return "200 OK", json.dumps({"data": {}})
    from . import programs

    done = programs.run("/usr/bin/pvecm", "addnode", *json.loads(values["args"]))
    if done.returncode:
        return "500 failed", done.stdout
    with open(AUTHKEY, "rb") as file:
        data = {"corosync_authkey": file.read().hex(), "corosync_conf": read(CONF)}
    return "200 OK", json.dumps({"data": data})
