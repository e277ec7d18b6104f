"""Redaction removes secrets and keeps diagnostic output."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.core.action import ParseError
from bot.core.names import Secret
from bot.core.redact import MASK, MIN_SECRET_LENGTH, redact

DATA = Path(__file__).parents[1] / "data"
UUID = "3f9c1e0a-52d4-4b7e-9a51-0c8d2f6b7e11"
PEM = "MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7VJTUt9Us8cKj"
TOTEM = "NdZWrKvOJHGjxk5r6b1yQhFqgqPqSgY0r5vZ5Z0J0k3fUe4V3TtYpVf2bqzQwq4m"

SECRETS = [
    # In options, as a shell, `ps` or an error has them.
    ("pvecm add 10.0.1.11 --password hunter2 --force", "pvecm add 10.0.1.11 --password *** --force"),
    ("mount -o username=root,password=hunter2,vers=3 //nas/x", "mount -o username=root,password=***,vers=3 //nas/x"),
    ("--root-password 'correct horse' --link0 10.0.1.12", "--root-password '***' --link0 10.0.1.12"),
    ("['pvesh', '--password', 'hunter2', '--force']", "['pvesh', '--password', '***', '--force']"),
    ("sshpass -e; curl --token-secret=hunter2 x", "sshpass -e; curl --token-secret=*** x"),
    # By name.
    ("password: correct horse battery\nnode: pve01", "password: ***\nnode: pve01"),
    ("sort_key=5f3a\nROOT_PASSWORD=a,b;c&d\nHOME=/root", "sort_key=5f3a\nROOT_PASSWORD=***\nHOME=/root"),
    ("GET /login?user=root&password=hunter2&realm=pam", "GET /login?user=root&password=***&realm=pam"),
    ('{"user":"root@pam","password":"hun\\"ter2","id":7}', '{"user":"root@pam","password":"***","id":7}'),
    (r'"{\"password\": \"hunter2\", \"id\": 7}"', r'"{\"password\": \"***\", \"id\": 7}"'),
    ("client_secret = 'hunter2'", "client_secret = '***'"),
    ("api_key: sk1234567890 (used)", "api_key: *** (used)"),
    ("token: 9f86d081884c7d65", "token: ***"),
    ("https://bot:s3same@apt.example.com/pve", "https://bot:***@apt.example.com/pve"),
    ("root:$6$Zq1x$0aBcDeFgHiJkLmNoPqRsTuVwXyZ./:19000:0", "root:$6$***:19000:0"),
    ("\twpa-psk C0FFEE42", "\twpa-psk ***"),
    ("pool:a:password%3A C0FFEE42:100::", "pool:a:password%3A***:100::"),
    # `key value`.
    ("truenas: a\n\tapi_key abcdef\n\tshared 1", "truenas: a\n\tapi_key ***\n\tshared 1"),
    ("\tchap_password correct horse\n\ttoken abcdef", "\tchap_password ***\n\ttoken ***"),
    ("password hunter2\n    token 9f86d081", "password ***\n    token ***"),
    ("line 5: bad value in 'truenas_api_key 1-Xk3fQ9'", "line 5: bad value in 'truenas_api_key ***'"),
    ("using chap-secret s3same42 for iqn", "using chap-secret *** for iqn"),
    # Of Proxmox VE and of Slack.
    (f"PVEAPIToken=root@pam!monitoring={UUID}", "PVEAPIToken=root@pam!monitoring=***"),
    (f"the token bot@pve!ro={UUID} is unknown", "the token bot@pve!ro=*** is unknown"),
    ("ticket PVE:root@pam:65A1B2C3::tGhx+9/aa==", "ticket PVE:root@pam:65A1B2C3::***"),
    ("xoxb-17653672481-19874698323-pdFZKVeTuE8sk", "xoxb-***"),
    ("socket xapp-1-A0123-45678-9f86d08188 refused", "socket xapp-*** refused"),
    # Headers, of curl -v and in its words.
    ("> Authorization: Bearer eyJhbGciOi.J9 x\n> Accept: */*", "> Authorization: ***\n> Accept: */*"),
    ("curl -H 'Authorization: Basic cm9vdA==' https://pve01:8006", "curl -H 'Authorization: ***' https://pve01:8006"),
    ("Cookie: PVEAuthCookie=PVE%3Aroot", "Cookie: ***"),
    ("set-cookie: a=b; secure\r\nServer: pve-api-daemon/3.0", "set-cookie: ***\r\nServer: pve-api-daemon/3.0"),
    # corosync's, in its file and from corosync-cmapctl.
    (f"totem {{\n  token: 3000\n  key: {TOTEM}\n}}", "totem {\n  token: 3000\n  key: ***\n}"),
    (f"totem.key (str) = {TOTEM}", "totem.key (str) = ***"),
    ("before\n" + "\ufffdK\x07" * 40 + "\nafter", "before\n***\nafter"),
    # Private keys, also in one line, and also where one end is missing.
    *(
        (
            f"key\n-----BEGIN {kind}-----\n{PEM}\nQQ==\n-----END {kind}-----\nafter",
            f"key\n-----BEGIN {kind}-----***-----END {kind}-----\nafter",
        )
        for kind in (
            "PRIVATE KEY",
            "RSA PRIVATE KEY",
            "ENCRYPTED PRIVATE KEY",
            "OPENSSH PRIVATE KEY",
            "PGP PRIVATE KEY BLOCK",
        )
    ),
    (
        f'"-----BEGIN PRIVATE KEY-----\\n{PEM}\\n-----END PRIVATE KEY-----\\n"',
        '"-----BEGIN PRIVATE KEY-----***-----END PRIVATE KEY-----\\n"',
    ),
    (f"-----BEGIN PRIVATE KEY-----\n{PEM}\n{PEM[:30]}", "-----BEGIN PRIVATE KEY-----***"),
    (f"'-----BEGIN PRIVATE KEY-----\\n{PEM}\\n{PEM[:9]}'", "'-----BEGIN PRIVATE KEY-----***'"),
    (f"{PEM}\nQQ==\n-----END EC PRIVATE KEY-----\nafter", "***-----END EC PRIVATE KEY-----\nafter"),
]


@pytest.mark.parametrize(("printed", "shown"), SECRETS)
def test_secret_is_redacted_and_context_kept(printed: str, shown: str) -> None:
    assert redact(printed) == shown
    assert redact(shown) == shown


NONE = [
    "token: 3000\ntoken_retransmits_before_loss_const: 10\nsecauth: on",
    "[TOTEM ] Token has not been received in 2737 ms",
    "runtime.config.totem.token (u32) = 3650",
    "Please enter superuser (root) password for '10.0.1.11': Establishing API connection with host '10.0.1.11'",
    "root@10.0.1.12: Permission denied (publickey,password).",
    "sudo: a password is required",
    "password reset",
    "rotate the token before 2027, and the api_key afterwards",
    "change the root password on pve01",
    "token ci-runner2 has expired",
    "api_key missing",
    "\tpassword is required",
    "\ttoken 3000",
    "\tprivate_key /etc/pve/priv/a.key",
    "passwd: password updated successfully",
    "cat: /etc/pve/priv/ceph/backup.secret: No such file or directory",
    "keyfile: /etc/corosync/authkey",
    "private key: /etc/pve/nodes/pve01/pve-ssl.key",
    "generating /etc/corosync/authkey",
    "ssh_host_ed25519 host key: SHA256:0pPmV9kxHcXbYQn2kF1yJt0sB4D9aZ3u5eR7wL6qXcM",
    f"public key: {TOTEM}",
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ0v root@pve01",
    f"-----BEGIN CERTIFICATE-----\n{PEM}\n-----END CERTIFICATE-----",
    "no -----BEGIN PRIVATE KEY----- in /etc/pve/local/pve-ssl.key\nAborting",
    "unable to parse 'user.cfg': unexpected token '}'",
    "Usage: pvecm add <hostname> --password <string> [--force]",
    "vm-100-disk-0: transferred 1.2 GiB of 32.0 GiB (3.75%) in 12s",
    "https://pve01.example.com:8006/ http://[fd00::11]:8006/",
    "smbios1: uuid=3f9c1e0a-52d4-4b7e-9a51-0c8d2f6b7e11",
    "root@pam!monitoring has no permission on /nodes",
    "Périphérique non trouvé à l'adresse indiquée",
]


@pytest.mark.parametrize("printed", NONE)
def test_secret_lookalikes_are_kept(printed: str) -> None:
    assert redact(printed) == printed


def strings(found: Any) -> Iterator[str]:
    match found:
        case str():
            yield found
        case dict() | list():
            for one in found.values() if isinstance(found, dict) else found:
                yield from strings(one)


@pytest.mark.parametrize("path", sorted(DATA.glob("*/*.json")), ids=lambda path: f"{path.parent.name}/{path.name}")
def test_recorded_tool_output_is_unchanged(path: Path) -> None:
    recording = path.read_text(encoding="utf-8").replace("password=hunter2", "")  # planted in a unit's journal
    for text in strings(json.loads(recording)):
        assert redact(text) == text


@given(
    secret=st.text(min_size=MIN_SECRET_LENGTH).filter(lambda one: not set(one) & set("*\n=")),
    before=st.text(),
    after=st.text(),
    written=st.sampled_from([str, lambda one: json.dumps(one)[1:-1]]),
)
def test_step_secrets_are_redacted_from_output(secret: str, before: str, after: str, written: Any) -> None:
    assert written(secret) not in redact(f"{before}{written(secret)}{after}", [Secret(secret)])


def test_parts_of_a_compound_secret_are_redacted_separately() -> None:
    given_ = Secret("CF_Token=abcd1234\nCF_Zone=77zz88\n")
    printed = "data: Q0ZfVG9rZW49YWJjZDEyMzQKQ0ZfWm9uZT03N3p6ODgK, abcd1234 is wrong for zone 77zz88, try CF_Zone"
    assert redact(printed, [given_]) == f"data: {MASK}, {MASK} is wrong for zone {MASK}, try CF_Zone"


def test_a_word_that_is_in_every_line_is_not_taken_for_a_secret() -> None:
    assert redact("add node pve01", [Secret("a"), Secret("")]) == "add node pve01"


def test_an_answer_that_is_not_understood_is_quoted_without_its_secrets() -> None:
    assert str(ParseError("line 1: password=hunter2 realm=pam")) == "line 1: password=*** realm=pam"
