"""Generate config.toml, and fill in its blanks later without disturbing manual edits."""

from __future__ import annotations

import codecs
import json
import os
import re
import tomllib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import tomlkit

from bot.app.factories import base
from bot.cli.init import files
from bot.cli.init.prompts import tell
from bot.config.loader import Config, parse
from bot.config.user_files import read_text
from bot.connectors.ssh.enrollment import DiscoveredNode
from bot.core.i18n import Text, UserError

HEADER = "# Created by pve-cluster-bot init."
SLACK_URL = "https://slack.com/api/"
TEMPLATE = """\
{header} You can edit this file; config.example.toml lists all settings.

[slack]
bot_token = "file:bot_token"
app_token = "file:app_token"
base_url = "{slack_url}"

[ssh]
key = "id_ed25519"
known_hosts = "known_hosts"

[database]
url = "sqlite:///pve-cluster-bot.db"

[audit]
key = "file:audit.key"

# Operators, as WORKSPACE_ID/MEMBER_ID. While this list is empty, nobody can request a change.
[groups.operators]
people = []

# Only operators can request a change, and a second operator must approve it.
[[policy]]
risks = ["change", "destructive"]
groups = ["operators"]
approvals = [{{ group = "operators" }}]

[clusters.{cluster}]
channels = []
nodes = [
{nodes}
]
"""


def load_existing(path: Path) -> Config | None:
    """Load the config of an earlier run. Raise `UserError` for a file that init did not create."""
    if not os.path.lexists(path):
        return None
    if HEADER not in read_text(path, errors="replace"):
        raise UserError(FOREIGN.format(path=path))
    return base.load_config(path)


def render(cluster: str, nodes: Iterable[DiscoveredNode]) -> str:
    lines = "\n".join(f"  {render_node(node)}," for node in nodes)
    return TEMPLATE.format(header=HEADER, slack_url=SLACK_URL, cluster=cluster, nodes=lines)


def render_node(node: DiscoveredNode) -> str:
    port = "" if node.port == 22 else f", port = {node.port}"
    return f'{{ name = "{node.name}", host = {_quote(node.host)}{port} }}'


def validate(path: Path, text: str) -> Config:
    return parse(tomllib.loads(text), path.absolute().parent)


@contextmanager
def edit(path: Path) -> Iterator[tomlkit.TOMLDocument]:
    """Yield the document to change, then save it with its comments, encoding and line endings.

    Raises:
        ConfigError: The file is invalid before or after the change. It is left as it was.
    """
    base.load_config(path)
    content, before = path.read_bytes(), read_text(path)
    document = tomlkit.parse(before)
    yield document
    text = document.as_string()
    if text != before:
        validate(path, text)
        if path.read_bytes() != content:
            raise UserError(CHANGED_MEANWHILE.format(path=path))
        files.update_bytes(path, _encode_like(content, text))


def _encode_like(original: bytes, text: str) -> bytes:
    marks = {codecs.BOM_UTF8: "utf-8", codecs.BOM_UTF16_LE: "utf-16-le", codecs.BOM_UTF16_BE: "utf-16-be"}
    mark = next((mark for mark in marks if original.startswith(mark)), b"")
    encoding = marks.get(mark, "utf-8")
    newline = "\r\n" if "\r\n" in original.decode(encoding) else "\n"
    return mark + text.replace("\n", newline).encode(encoding)


def fill_list(path: Path, table: str, key: str, comments: Mapping[str, str]) -> None:
    """Fill an empty list with the keys of `comments`."""
    lines = "".join(f"  {_quote(value)},  # {comment}\n" for value, comment in comments.items())
    _fill(path, table, key, "[]", f"[\n{lines}]")
    tell(FILLED.format(key=f"{table}.{key}", path=path, value=", ".join(comments.values())))


def fill_slack_url(path: Path, url: str) -> None:
    _fill(path, "slack", "base_url", _quote(SLACK_URL), _quote(url))
    tell(FILLED.format(key="slack.base_url", path=path, value=url))


def _fill(path: Path, table: str, key: str, blank: str, value: str) -> None:
    """Replace the template's `blank` value. Raise `UserError` if the key has any other."""
    text = read_text(path)
    pattern = rf"^\[{re.escape(table)}\].*\n(?:(?![ \t]*\[).*\n)*?{key} *= *({re.escape(blank)})"
    found = re.search(pattern, text, re.MULTILINE)
    if found is None:
        raise UserError(ALREADY_SET.format(path=path, table=table, key=key, value=value))
    text = text[: found.start(1)] + value + text[found.end(1) :]
    validate(path, text)
    files.update(path, text)


def _quote(value: str) -> str:
    return json.dumps(value, ensure_ascii=False)


FOREIGN = Text(
    "{path} already exists and was not created by init. Nothing was changed. Use --config with another directory."
)
CHANGED_MEANWHILE = Text("{path} was changed by someone else meanwhile. Run the same command again.")
FILLED = Text("Set {key} in {path}: {value}")
ALREADY_SET = Text(
    "init does not replace existing settings. To change this one, edit [{table}] in {path}:\n{key} = {value}"
)
