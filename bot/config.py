"""config.toml as a frozen `Config`; every mistake in the file is reported at once, by key."""

from __future__ import annotations

import os
import re
import tomllib
import unicodedata
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any

from pydantic import Field, ValidationError

from bot.config_agreement import disagreements, unknown_actions
from bot.config_mistakes import mistake
from bot.config_tables import (
    AuditTable,
    BreakGlassTable,
    ClusterTable,
    DatabaseTable,
    GroupTable,
    HttpTable,
    PersonTable,
    PolicyTable,
    RemindersTable,
    SlackTable,
    SshTable,
    SyslogTable,
    Table,
    WebhookTable,
)
from bot.config_values import NAMED, REFERENCE, FeedName, named
from bot.names import ClusterName, Secret
from bot.text import Refused, Text
from bot.user_files import read_text

CREDENTIALS = "/run/credentials/pve-cluster-bot.service"  # so that commands beside the service find its own


class Config(Table):
    slack: SlackTable
    http: HttpTable = HttpTable()
    database: DatabaseTable = DatabaseTable()
    syslog: dict[FeedName, SyslogTable] = Field(default={})
    webhook: dict[FeedName, WebhookTable] = Field(default={})
    ssh: SshTable
    people: dict[str, PersonTable] = Field(default={})
    groups: dict[str, GroupTable] = Field(default={})
    policy: tuple[PolicyTable, ...] = ()
    break_glass: BreakGlassTable | None = None
    audit: AuditTable = AuditTable()
    reminders: RemindersTable = RemindersTable()
    clusters: Annotated[dict[Annotated[str, named(ClusterName)], ClusterTable], Field(min_length=1)]

    folder: Path = Field(default=Path(), exclude=True)


class BadConfig(Refused):
    """The configuration cannot be used; *mistakes* says everything that is wrong with it."""

    def __init__(self, mistakes: tuple[Text, ...]) -> None:
        super().__init__(mistakes[0])
        self.mistakes = mistakes


def load(path: Path, actions: Collection[str] | None = None) -> Config:
    """Raise `BadConfig` with every mistake in the file. *actions*: those that a rule may speak of, if that is known."""
    try:
        text = read_text(path)
        document = tomllib.loads(text)
    except OSError as error:
        raise BadConfig((NO_FILE.fill(path=path, why=error.strerror),)) from None
    except UnicodeDecodeError as error:
        raise BadConfig((NOT_UTF8.fill(path=path, line=error.object.count(b"\n", 0, error.start) + 1),)) from None
    except tomllib.TOMLDecodeError as error:
        raise BadConfig((NOT_TOML.fill(path=path, why=_syntax_error(text, error)),)) from None
    return parse(document, path.absolute().parent, actions)


def _syntax_error(text: str, error: tomllib.TOMLDecodeError) -> Text | str:
    """Name a character that is easy to overlook, such as a no-break space or a curly quote pasted from a web page."""
    at = re.search(r"\(at line (\d+), column (\d+)\)$", str(error))
    character = text.split("\n")[int(at[1]) - 1][int(at[2]) - 1 :][:1] if at else ""
    if character.isascii():
        return str(error)
    return NOT_ASCII.fill(error=error, character=f"U+{ord(character):04X} {unicodedata.name(character, '')}".strip())


def parse(document: Mapping[str, Any], folder: Path, actions: Collection[str] | None = None) -> Config:
    """Raise `BadConfig` with every mistake. Relative paths are taken from *folder*."""
    mistakes: list[Text] = []
    try:
        config = Config.model_validate({"ssh": {}, **document, "folder": folder}, context={"folder": folder})
    except ValidationError as error:
        mistakes += [mistake(one, Config) for one in error.errors(include_input=False, include_url=False)]
    mistakes += disagreements(document)
    mistakes += unknown_actions(document, actions) if actions is not None else ()
    if mistakes:
        raise BadConfig(tuple(mistakes))
    return config


def secret(reference: str, folder: Path) -> Secret:
    """The first line of what *reference* points to, as it is: a password may begin and end with blanks.

    Of several references, each on its line as NAME=REFERENCE, lines NAME=SECRET.
    Raise `BadConfig` if there is nothing.
    """
    if NAMED.fullmatch(reference):
        named = (line.partition("=") for line in reference.splitlines())
        return Secret("".join(f"{name}={token(each, folder).reveal()}\n" for name, _, each in named))
    kind, _, name = reference.partition(":")
    places = {"file": folder, "credential": Path(os.environ.get("CREDENTIALS_DIRECTORY", CREDENTIALS))}
    try:
        value = os.environ[name] if kind == "env" else read_text(places[kind] / name)
    except (KeyError, OSError, ValueError):  # ValueError: not UTF-8, or a name that no file can have
        raise BadConfig((NO_SECRET.fill(reference=reference),)) from None
    first = value.partition("\n")[0].removesuffix("\r")
    if not first.strip():
        raise BadConfig((NO_SECRET.fill(reference=reference),))
    return Secret(first)


def token(reference: str, folder: Path) -> Secret:
    """As `secret`, for what no service ever gave out with blanks around it: they came in by copying."""
    return Secret(secret(reference, folder).reveal().strip())


def database_url(config: Config) -> str:
    """The URL itself, its reference resolved; an SQLite file is relative to the configuration."""
    return located(config.database.url, config.folder)


def located(url: str, folder: Path) -> str:
    """The same of any *url* of a database, or reference to one."""
    if REFERENCE.fullmatch(url):
        url = token(url, folder).reveal()
    scheme, slashes, rest = url.partition(":///")
    if scheme.startswith("sqlite") and rest and rest != ":memory:" and not rest.startswith(("/", "file:")):
        return f"{scheme}{slashes}{folder / rest}"
    return url


def references(config: Config) -> Iterator[tuple[str, str]]:
    """The key and the reference of every secret that is used, for `check`."""
    slack = config.slack
    other = ("app_token", slack.app_token) if slack.transport == "socket" else ("signing_secret", slack.signing_secret)
    yield from ((f"slack.{key}", value) for key, value in (("bot_token", slack.bot_token), other) if value)
    if REFERENCE.fullmatch(config.database.url):
        yield "database.url", config.database.url
    yield from ((f"audit.{name}", value) for name in ("key", "webhook") if (value := getattr(config.audit, name)))
    for name, hook in config.webhook.items():
        of_hook = (("url", hook.url), ("authorization", hook.authorization))
        yield from ((f"webhook.{name}.{key}", value) for key, value in of_hook if value)
    for name, cluster in config.clusters.items():
        if cluster.api:
            yield f"clusters.{name}.api.token_secret", cluster.api.token_secret
        if cluster.root_password:
            yield f"clusters.{name}.root_password", cluster.root_password
        for plugin, values in cluster.acme.items():
            yield from ((f"clusters.{name}.acme.{plugin}.{key}", value) for key, value in values.items())


NO_FILE = Text(en="{path}: {why}", fr="{path} : {why}")
NOT_TOML = Text(en="{path} is not TOML: {why}", fr="{path} n'est pas du TOML : {why}")
NO_SECRET = Text(
    en="{reference} holds no secret: set it, or point the key elsewhere",
    fr="{reference} ne contient aucun secret : définissez-le, ou changez la référence",
)
NOT_UTF8 = Text(
    en="{path}, line {line}: invalid text encoding. Save the file as UTF-8",
    fr="{path}, ligne {line} : encodage non valide. Enregistrez le fichier en UTF-8",
)
NOT_ASCII = Text(
    en="{error}. The character there is {character}; remove it or retype it in ASCII",
    fr="{error}. Le caractère à cet endroit est {character} ; supprimez-le ou ressaisissez-le en ASCII",
)
