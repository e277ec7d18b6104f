"""Redfish through pyghmi's HTTPS client, with a pinned certificate and Basic authentication.

pyghmi's `Command` is not used: it opens sessions that it never closes, logs in again after a refusal, caches reads,
and hides the HTTP status. Its health summary also omits fans and power supplies.
"""

from __future__ import annotations

import hashlib
import json
import re
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import datetime
from typing import Any

from pyghmi.util.webclient import SecureHTTPConnection

from bot.connectors.bmc import session
from bot.connectors.bmc._sockets import closed_before_exit
from bot.connectors.bmc.session import MALFORMED, MAX_EVENTS, TIMEOUT, BmcBusyError, Endpoint, Login, System
from bot.core.bmc import BmcError, BmcEvent, BmcUnconfirmedError, Power
from bot.core.hardware_id import HardwareId
from bot.core.i18n import Text

_CONNECT_S = 2.0
_MAX_BYTES = 8 << 20
_MAX_MEMBERS = 64
_SEGMENT_BYTES = 1456  # as pyghmi sets it, for BMC networks with a smaller MTU
# "Not ready" from iDRAC and iLO (sushy, connector.py), and in DMTF's Base registry.
_NOT_READY = re.compile(rb"SYS518|InvalidOperationForSystemState|ServiceTemporarilyUnavailable")
_PATH = re.compile(r"/redfish/[!-~]{1,500}")
_POWER = {"on": Power.ON, "off": Power.OFF} | dict.fromkeys(("poweringon", "poweringoff", "paused"), Power.CHANGING)
# The other types ask the operating system, or toggle the power.
_RESET_TYPES = {Power.ON: ("On", "ForceOn"), Power.OFF: ("ForceOff",)}
# The hardware logs of HPE, Dell, Lenovo, OpenBMC and Supermicro. Their other logs record logins and settings.
_LOGS = ("iml", "sel", "platformlog", "standardlog", "eventlog", "log1", "log")


def read_fingerprint(endpoint: Endpoint) -> str:
    """Return the fingerprint of the certificate that the BMC presents. No request is sent."""
    with _connect(endpoint, _reach(endpoint), lambda _certificate: True) as connection:
        return _fingerprint(connection.sock.getpeercert(binary_form=True))


class RedfishSession:
    def __init__(self, endpoint: Endpoint, login: Login) -> None:
        self._endpoint, self._login = endpoint, login
        self._ip = _reach(endpoint)
        self._systems: dict[str, dict[str, Any]] = {}

    def close(self) -> None:
        """Do nothing: each request has its own connection, and there is no session to end."""

    def read_systems(self, path: str, *, with_serial: bool) -> list[System]:
        paths = [path] if path else self._members(_link(self._get("/redfish/v1/", is_login=True), "Systems"))
        self._systems = {each: self._get(each, is_login=True) for each in paths}
        return [
            System(
                each,
                HardwareId(_text(system, "UUID"), _text(system, "SerialNumber")),
                _POWER.get(_text(system, "PowerState").lower()),
            )
            for each, system in self._systems.items()
        ]

    def prepare_switch(self, system: System, power: Power) -> Callable[[], None]:
        action = _at(self._systems[system.path], "Actions", "#ComputerSystem.Reset")
        allowed = _list(action, "ResetType@Redfish.AllowableValues")
        if not allowed and (info := _text(action, "@Redfish.ActionInfo")):
            parameters = [one for one in _list(self._get(info), "Parameters") if _text(one, "Name") == "ResetType"]
            allowed = _list(parameters, 0, "AllowableValues")
        usable = [kind for kind in _RESET_TYPES[power] if kind in allowed or not allowed]
        if not usable or not _PATH.fullmatch(target := _text(action, "target")):
            raise self._endpoint.error(_RESET_NOT_ALLOWED, kind=_RESET_TYPES[power][0])
        return lambda: self._reset(target, usable[0])

    def _reset(self, target: str, kind: str) -> None:
        status, body = self._request("POST", target, json.dumps({"ResetType": kind}))
        if status in {401, 403}:
            raise self._endpoint.error(session.LOGIN_REFUSED if status == 401 else session.FORBIDDEN)
        is_not_ready = status >= 500 and _NOT_READY.search(body)
        if 400 <= status < 500 or status in {301, 307, 308} or is_not_ready:
            raise self._endpoint.error(session.REJECTED, why=self._describe_status(status, body))
        if not 200 <= status < 300:  # another server error or redirect does not show that nothing happened
            raise BmcUnconfirmedError(self._endpoint.describe(session.UNCONFIRMED))

    def read_faults(self, system: System) -> tuple[str, ...] | None:
        own = self._systems[system.path]
        health = list(_find_health(own, "System"))
        try:
            for name, resource in self._read_components(own):
                health += _find_health(resource, name)
        except BmcError as error:
            if error.text.code == session.LOGIN_REFUSED.code or all(state == "OK" for _, state in health):
                raise
        faults = [f"{name}: {state}" for name, state in health if state != "OK"]
        return self._login.clean_faults(faults) if health else None

    def _read_components(self, system: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
        if path := _link(system, "Links", "Chassis", 0):
            chassis = self._get(path)
            yield "Chassis", chassis
            for name in ("Power", "Thermal"):
                if path := _link(chassis, name) or _link(chassis, f"{name}Subsystem"):
                    yield name, self._get(path)
        if _health(system) not in {"OK", ""} and (path := _link(system, "Storage")):
            for controller in self._members(path):
                yield "Storage", self._get(controller)

    def read_events(self, system: System) -> tuple[BmcEvent, ...] | None:
        own = self._systems[system.path]
        manager = self._get(path) if (path := _link(own, "Links", "ManagedBy", 0)) else {}
        for owner in (own, manager):
            paths = self._members(path) if (path := _link(owner, "LogServices")) else []
            logs = {path.rstrip("/").rpartition("/")[2].lower(): path for path in paths}
            if log := next((logs[name] for name in _LOGS if name in logs), None):
                entries = self._read_newest(_link(self._get(log), "Entries"))
                now = _text(manager, "DateTime")
                return self._login.clean_events(
                    BmcEvent(_text(entry, "Message"), _age_s(_text(entry, "Created"), now)) for entry in entries
                )
        return None

    def _read_newest(self, path: str) -> list[Any]:
        """Read both ends of a paged log, because vendors differ in its order."""
        page = self._get(path)
        entries, count = _list(page, "Members"), page.get("Members@odata.count")
        if entries and isinstance(count, int) and count > len(entries):
            last = _list(self._get(f"{path}?$skip={max(count - len(entries), len(entries))}"), "Members")
            if last[:1] == entries[:1]:
                raise self._endpoint.error(MALFORMED, why="$skip")
            entries = [*entries, *last]
        if all(_text(entry, "Id").isdecimal() or not _text(entry, "Created") for entry in entries):
            entries.sort(key=_entry_number)  # the clock may have been set back
        else:
            entries.sort(key=lambda entry: _text(entry, "Created"))
        if any(_text(entry, "Message") for entry in entries):
            return entries[::-1]
        return [self._get(_link(entry)) for entry in entries[::-1][:MAX_EVENTS]]  # older BMCs list only links

    def _members(self, path: str) -> list[str]:
        members = _list(self._get(path), "Members")
        return [_link(member) for member in members[:_MAX_MEMBERS]]

    def _get(self, path: str, *, is_login: bool = False) -> dict[str, Any]:
        if not _PATH.fullmatch(path):
            raise self._endpoint.error(MALFORMED, why="@odata.id")
        status, body = self._request("GET", path)
        if status == 401 or (status == 403 and is_login):
            raise self._endpoint.error(session.LOGIN_REFUSED)
        if status != 200:
            text = self._endpoint.describe(session.REJECTED, why=self._describe_status(status, body))
            is_busy = status >= 500 or status in {409, 429} or _NOT_READY.search(body)
            raise BmcBusyError(text) if is_busy else BmcError(text)
        if not isinstance(document := _parse(body), dict):
            raise self._endpoint.error(MALFORMED, why="JSON")
        return document

    def _request(self, method: str, path: str, body: str | None = None) -> tuple[int, bytes]:
        pinned = self._endpoint.fingerprint.upper()
        with _connect(self._endpoint, self._ip, lambda certificate: _fingerprint(certificate) == pinned) as connection:
            connection.set_basic_credentials(self._login.user, self._login.password.reveal())
            for header in ("Accept", "Content-Type"):
                connection.set_header(header, "application/json")
            connection.set_header("OData-Version", "4.0")
            try:
                with _time_limit(connection.sock):
                    connection.request(method, path, body)
                    with connection.getresponse() as response:
                        return response.status, response.read(_MAX_BYTES)
            except Exception as error:  # noqa: BLE001 - pyghmi also parses the cookies
                if body:
                    raise BmcUnconfirmedError(self._endpoint.describe(session.UNCONFIRMED)) from None
                if isinstance(error, ConnectionError):
                    raise BmcBusyError(self._endpoint.describe(MALFORMED, why=type(error).__name__)) from None
                text = TIMEOUT if isinstance(error, TimeoutError) else MALFORMED
                raise self._endpoint.error(text, why=type(error).__name__) from None

    def _describe_status(self, status: int, body: bytes) -> str:
        error = _at(_parse(body), "error")
        message = _text(error, "@Message.ExtendedInfo", 0, "Message") or _text(error, "message")
        return self._login.clean(f"HTTP {status} {message}")


def _reach(endpoint: Endpoint) -> str:
    """Return the IP address that accepts a connection. This tells an absent BMC from a slow one early."""
    try:
        with socket.create_connection((endpoint.host, endpoint.port), _CONNECT_S) as probe:
            return socket.getnameinfo(probe.getpeername(), socket.NI_NUMERICHOST)[0]
    except TimeoutError:
        raise endpoint.error(TIMEOUT) from None
    except ConnectionRefusedError:
        raise endpoint.error(_CONNECTION_REFUSED) from None
    except (OSError, UnicodeError) as error:
        raise endpoint.error(session.UNREACHABLE, why=getattr(error, "strerror", None) or error) from None


@contextmanager
def _connect(endpoint: Endpoint, ip: str, accepts: Callable[[bytes], bool]) -> Iterator[Any]:
    tls = SecureHTTPConnection(ip, endpoint.port, verifycallback=accepts, timeout=session.ANSWER_S)
    with ExitStack() as stack, closing(tls):
        try:
            tls.sock = _handshake(ip, endpoint.port, stack)
            certificate = tls.sock.getpeercert(binary_form=True)
        except TimeoutError:
            raise endpoint.error(TIMEOUT) from None
        except ssl.SSLError as error:
            raise endpoint.error(_NO_TLS, why=error.reason or type(error).__name__) from None
        except OSError as error:
            raise endpoint.error(_NO_TLS, why=type(error).__name__) from None
        if not accepts(certificate):
            raise endpoint.error(_CERTIFICATE_CHANGED)
        yield tls


def _handshake(ip: str, port: int, stack: ExitStack) -> ssl.SSLSocket:
    """Connect without verification, which the caller's pin replaces. pyghmi's own handshake cannot be interrupted."""
    plain = stack.enter_context(socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET))
    plain.settimeout(session.ANSWER_S)
    with suppress(OSError):
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, _SEGMENT_BYTES)
    plain.connect(socket.getaddrinfo(ip, port)[0][4])  # keeps the zone of a link-local address
    stack.enter_context(closed_before_exit(plain))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context.wrap_socket(plain)


@contextmanager
def _time_limit(connection: socket.socket) -> Iterator[None]:
    """Raise `TimeoutError` for an answer that trickles in. A socket's own timeout restarts with each byte."""
    expired = threading.Event()

    def expire() -> None:
        expired.set()
        with suppress(OSError):
            socket.socket.shutdown(connection, socket.SHUT_RDWR)

    timer = threading.Timer(session.ANSWER_S, expire)
    timer.daemon = True
    timer.start()
    try:
        yield
    finally:
        timer.cancel()
        if expired.is_set():
            raise TimeoutError


def _fingerprint(certificate: bytes) -> str:
    return hashlib.sha256(certificate).digest().hex(":").upper()


def _parse(body: bytes) -> object:
    try:
        return json.loads(body.decode(errors="replace"))
    except (ValueError, RecursionError):
        return None


def _at(value: Any, *keys: str | int) -> Any:
    """Return a nested value, or None. Any property may be absent, null or of another type."""
    try:
        for key in keys:
            value = value[key]
    except (LookupError, TypeError):
        return None
    return value


def _text(value: Any, *keys: str | int) -> str:
    return found if isinstance(found := _at(value, *keys), str) else ""


def _list(value: Any, *keys: str | int) -> list[Any]:
    return found if isinstance(found := _at(value, *keys), list) else []


def _link(value: Any, *keys: str | int) -> str:
    return _text(value, *keys, "@odata.id")


def _health(resource: Any) -> str:
    reported = {_text(resource, "Status", key) for key in ("Health", "HealthRollup", "HealthRollUp")}
    worst = next((state for state in ("Critical", "Warning", "OK") if state in reported), "")
    return "" if _text(resource, "Status", "State") == "Absent" else worst


def _find_health(value: Any, name: str, depth: int = 0) -> Iterator[tuple[str, str]]:
    """Yield the name and health of a resource and of the components that it embeds."""
    if depth and isinstance(value, dict):
        name = _text(value, "Name") or _text(value, "FanName") or name.removesuffix("Summary")
    if state := _health(value):
        yield name, state
    if depth < 5 and isinstance(value, dict | list):
        for key, part in value.items() if isinstance(value, dict) else ((name, each) for each in value):
            yield from _find_health(part, key, depth + 1)


def _entry_number(entry: Any) -> int:
    number = re.search(r"(\d{1,18})/?$", _text(entry, "Id") or _link(entry))
    return int(number[1]) if number else 0


def _age_s(created: str, now: str) -> int | None:
    try:
        then, current = datetime.fromisoformat(created), datetime.fromisoformat(now)
        age_s = int((current - then).total_seconds())
    except (ValueError, TypeError):  # TypeError: only one has a time zone
        return None
    return max(age_s, 0) if age_s > -60 and (then.year > 2000) == (current.year > 2000) else None  # set since 1970


_CONNECTION_REFUSED = Text("The BMC of {node} refuses connections at {address}", code="bmc.connection-refused")
_NO_TLS = Text("The TLS handshake with the BMC of {node} at {address} failed ({why})", code="bmc.tls-failed")
_CERTIFICATE_CHANGED = Text(
    "The BMC of {node} presents another certificate, so the login was not sent. "
    "If it was renewed, run `pve-cluster-bot bmc add {node}`",
    code="bmc.certificate-changed",
)
_RESET_NOT_ALLOWED = Text("The BMC of {node} does not offer the reset type {kind}", code="bmc.reset-not-allowed")
