"""Takes secrets out of what a program printed, before anybody keeps or reads it; all else stays to the letter. Pure."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Iterable, Iterator
from urllib.parse import quote

from bot.core.names import Secret

MASK = "***"
MIN_SECRET_LENGTH = 4  # a shorter word is in every line


def redact(text: str, known: Iterable[Secret] = ()) -> str:
    """*known*: secrets that go wherever they stand, also where nothing says that they are some."""
    for word in sorted(set(_encodings(known)), key=len, reverse=True):
        text = text.replace(word, MASK)
    for secret in _SECRETS:
        text = secret.sub(_mask, text)
    return text


def _encodings(known: Iterable[Secret]) -> Iterator[str]:
    """Each as a program may print it: plain, in JSON, in a URL, in base64."""
    for value in (value for secret in known for value in _values(secret.reveal()) if len(value) >= MIN_SECRET_LENGTH):
        yield from (value, json.dumps(value)[1:-1], quote(value, safe=""), b64encode(value.encode()).decode())


def _values(secret: str) -> tuple[str, ...]:
    """Of several, in lines NAME=SECRET (`config.secret`), each, and all together."""
    return (secret, *(line.partition("=")[2] for line in secret.splitlines())) if "\n" in secret else (secret,)


def _mask(found: re.Match[str]) -> str:
    """What comes *before* a secret says what it was, and stays."""
    return f"{found['before']}{MASK}"


_BASE64 = r"[A-Za-z0-9+/=\s\\]"  # also with its line ends escaped
_BLOCK = r"(?:[A-Z0-9]+[ ])*PRIVATE[ ]KEY(?:[ ]BLOCK)?-----"
# Between a name and its value: NAME=, "NAME": and \"NAME\":, NAME (str) = as corosync-cmapctl has it.
_ASSIGNMENT = r"(?:[ ]\(\w{3}\))?\\?[\"']?[ \t]*[:=]"
_QUOTE = r"(?P<quote>\\?[\"'])?+"
_IN_QUOTES = r"(?:(?!(?P=quote))(?:\\.|[^\n]))+"
# Each begins with a character or a set of some: `re` looks for those 30 times as fast as for a word in any case.
_SECRETS = tuple(
    re.compile(one, re.VERBOSE)
    for one in (
        # A private key to its end; of one that is cut off, all that looks like it.
        rf"""(?P<before>-----BEGIN[ ]{_BLOCK})
        (?:(?:(?!-----BEGIN[ ])[\s\S])*?(?=-----END[ ]{_BLOCK}) | (?:\\n|\s)*[A-Za-z0-9+/=]{{24}}{_BASE64}*)""",
        rf"(?P<before>\A){_BASE64}+(?=-----END[ ]{_BLOCK})",
        # What is no text, as /etc/corosync/authkey.
        r"(?m)^(?P<before>)(?:[^\n\ufffd\udc80-\udcff]*[\ufffd\udc80-\udcff]){8}[^\n]*",
        rf"(?P<before>[AaCc](?i:uthorization|ookie|srfpreventiontoken){_ASSIGNMENT}[ \t]*[\"']?)[^\s\"'][^\r\n\"']*",
        # Of Proxmox VE: a ticket, and the token user@realm!name=uuid; of Slack; a password's hash; one within a URL.
        r"(?P<before>PVE\w*:[^\s:]{1,64}:[0-9A-F]{8}::)[\w+/=]+",
        r"(?P<before>@[\w.-]{1,64}![\w.-]{1,64}[=:])[0-9a-fA-F-]{8,}",
        r"(?P<before>x(?:ox[a-z]|app)-)[\w-]{8,}",
        r"(?P<before>\$(?:[156y]|2[aby])\$)[\w./$=]{20,}",
        r"(?P<before>://[^\s/:@]{0,64}:)[^\s/@]+(?=@)",
        # With a blank before it a value ends with its line. `/etc/pve/priv/ceph/a.secret: No such file` has none.
        rf"""(?P<before>[PpSs](?i:assword|assphrase|ecret|asswd(?=[\"']|[ \t]*=)){_ASSIGNMENT}(?P<blank>[ \t]++)?+{_QUOTE})
        (?!\s|No[ ]such[ ]file|Permission[ ]denied)
        (?(quote){_IN_QUOTES} | (?(blank)(?:(?![,;][ ]?[\w.-]+[:=])[^\r\n])+ | (?:(?![,;&][\w.-]+=)\S)+))""",
        rf"""(?P<before>-(?<![\w-]-)[\w-]{{0,40}}(?i:password|passphrase|secret|token)[\"']?,?[ \t]++{_QUOTE})(?![-<\[])
        (?(quote){_IN_QUOTES} | \S+)""",
        # corosync's `token: 3000` is no secret, nor is a path, a fingerprint or a public key.
        rf"""(?P<before>[AaPpSsTt](?i:oken|(?:pi|ccess|uth|rivate|ecret|hared)[ _-]?key){_ASSIGNMENT}[ \t]*+{_QUOTE})
        (?!/\w+/)(?=[^\s\"']*\d)[^\s\"',;:]{{8,}}""",
        rf"(?P<before>[Kk](?i:ey(?<!publickey)(?<!public[ _-]key)){_ASSIGNMENT}[ \t]*+{_QUOTE})(?!/\w+/)[^\s\"',;:]{{32,}}",
    )
)
