"""Join through a member's API on port 8006, verifying its certificate fingerprint."""

import http.client
import json
import ssl
import sys
import urllib.parse

from .certificates import fingerprint_of
from .command import CommandError, echo, warn
from .files import NODE
from .links import addnode_args


class Peer:
    def __init__(self, host: str, password: str, fingerprint: str | None) -> None:
        self.host, self.password, self.fingerprint = host, password, fingerprint

    def admitted(self, links: dict[int, tuple[str, str]], wanted: list[str]) -> tuple[bytes, bytes]:
        """Request admission, and return the cluster's authkey and corosync.conf."""
        echo(f"Establishing API connection with host '{self.host}'")
        answer, _ = self._post("access/ticket", {"username": "root@pam"})
        if answer.status != 200:
            raise CommandError(f"{answer.status} {answer.reason}")
        echo("Login succeeded.\ncheck cluster join API version")
        args = [NODE, "--apiversion", "1", *wanted, *addnode_args(links)]
        echo("Request addition of this node")
        answer, body = self._post("cluster/config/nodes", {"args": json.dumps(args)})
        if answer.status != 200:
            warn(f"An error occurred on the cluster node: {body.strip()}")
            raise CommandError("Cluster join aborted!")
        echo("Join request OK, finishing setup locally")
        data = json.loads(body)["data"]
        return bytes.fromhex(data["corosync_authkey"]), data["corosync_conf"].encode()

    def _post(self, path: str, values: dict[str, str]) -> tuple[http.client.HTTPResponse, str]:
        connection = self._connection()
        headers = {"Content-Type": "application/x-www-form-urlencoded", "Authorization": self.password}
        connection.request("POST", f"/api2/json/{path}", urllib.parse.urlencode(values), headers)
        answer = connection.getresponse()
        return answer, answer.read().decode()

    def _connection(self) -> http.client.HTTPSConnection:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection(self.host, 8006, timeout=15, context=context)
        try:
            connection.connect()
        except OSError as error:
            raise CommandError(f"500 Can't connect to {self.host}:8006 ({error.strerror or error})") from None
        self._check(fingerprint_of(connection.sock.getpeercert(True) or b""))
        return connection

    def _check(self, shown: str) -> None:
        """Verify the fingerprint, prompting once if none was given."""
        if not self.fingerprint:
            echo(f"The authenticity of host '{self.host}' can't be established.")
            echo(f"X509 SHA256 key fingerprint is {shown}.")
            echo("Are you sure you want to continue connecting (yes/no)? ", end="")
            if sys.stdin.readline().strip().lower() != "yes":
                raise CommandError("Fingerprint not verified, abort!")
            self.fingerprint = shown
        if self.fingerprint.upper() != shown:
            raise CommandError(f"fingerprint '{shown}' not verified, abort!")
