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

from bot.config.cross_checks import check_action_names, cross_check
from bot.config.errors import describe_error
from bot.config.schema import (
    NAMED_REFERENCES,
    REFERENCE,
    AuditTable,
    BreakGlassTable,
    ClusterTable,
    DatabaseTable,
    FeedName,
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
    name_validator,
)
from bot.config.user_files import read_text
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, Secret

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
    clusters: Annotated[dict[Annotated[str, name_validator(ClusterName)], ClusterTable], Field(min_length=1)]

    folder: Path = Field(default=Path(), exclude=True)


class ConfigError(UserError):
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
        raise ConfigError((NO_FILE.format(path=path, why=error.strerror),)) from None
    except UnicodeDecodeError as error:
        raise ConfigError((NOT_UTF8.format(path=path, line=error.object.count(b"\n", 0, error.start) + 1),)) from None
    except tomllib.TOMLDecodeError as error:
        raise ConfigError((NOT_TOML.format(path=path, why=_syntax_error(text, error)),)) from None
    return parse(document, path.absolute().parent, actions)


def _syntax_error(text: str, error: tomllib.TOMLDecodeError) -> Text | str:
    """Name a character that is easy to overlook, such as a no-break space or a curly quote pasted from a web page."""
    at = re.search(r"\(at line (\d+), column (\d+)\)$", str(error))
    character = text.split("\n")[int(at[1]) - 1][int(at[2]) - 1 :][:1] if at else ""
    if character.isascii():
        return str(error)
    return NOT_ASCII.format(error=error, character=f"U+{ord(character):04X} {unicodedata.name(character, '')}".strip())


def parse(document: Mapping[str, Any], folder: Path, actions: Collection[str] | None = None) -> Config:
    """Raise `BadConfig` with every mistake. Relative paths are taken from *folder*."""
    mistakes: list[Text] = []
    try:
        config = Config.model_validate({"ssh": {}, **document, "folder": folder}, context={"folder": folder})
    except ValidationError as error:
        mistakes += [describe_error(one, Config) for one in error.errors(include_input=False, include_url=False)]
    mistakes += cross_check(document)
    mistakes += check_action_names(document, actions) if actions is not None else ()
    if mistakes:
        raise ConfigError(tuple(mistakes))
    return config


def resolve_secret(reference: str, folder: Path) -> Secret:
    """The first line of what *reference* points to, as it is: a password may begin and end with blanks.

    Of several references, each on its line as NAME=REFERENCE, lines NAME=SECRET.
    Raise `BadConfig` if there is nothing.
    """
    if NAMED_REFERENCES.fullmatch(reference):
        named = (line.partition("=") for line in reference.splitlines())
        return Secret("".join(f"{name}={resolve_token(each, folder).reveal()}\n" for name, _, each in named))
    kind, _, name = reference.partition(":")
    places = {"file": folder, "credential": Path(os.environ.get("CREDENTIALS_DIRECTORY", CREDENTIALS))}
    try:
        value = os.environ[name] if kind == "env" else read_text(places[kind] / name)
    except (KeyError, OSError, ValueError):  # ValueError: not UTF-8, or a name that no file can have
        raise ConfigError((NO_SECRET.format(reference=reference),)) from None
    first = value.partition("\n")[0].removesuffix("\r")
    if not first.strip():
        raise ConfigError((NO_SECRET.format(reference=reference),))
    return Secret(first)


def resolve_token(reference: str, folder: Path) -> Secret:
    """As `secret`, for what no service ever gave out with blanks around it: they came in by copying."""
    return Secret(resolve_secret(reference, folder).reveal().strip())


def database_url(config: Config) -> str:
    """The URL itself, its reference resolved; an SQLite file is relative to the configuration."""
    return resolve_database_url(config.database.url, config.folder)


def resolve_database_url(url: str, folder: Path) -> str:
    """The same of any *url* of a database, or reference to one."""
    if REFERENCE.fullmatch(url):
        url = resolve_token(url, folder).reveal()
    scheme, slashes, rest = url.partition(":///")
    if scheme.startswith("sqlite") and rest and rest != ":memory:" and not rest.startswith(("/", "file:")):
        return f"{scheme}{slashes}{folder / rest}"
    return url


def secret_references(config: Config) -> Iterator[tuple[str, str]]:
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
