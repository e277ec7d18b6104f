"""MERGED

The values of config.toml that are more than words and numbers: each is taken as it is meant, or refused.

The tables of config.toml, each checked by itself: what may stand under which key.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Annotated, Literal
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, ValidationInfo
from pydantic_core import PydanticCustomError

from bot.approvals.requirements import ApprovalRequirements
from bot.config.cross_checks import ACCOUNT
from bot.core import time_windows
from bot.core.action import Risk
from bot.core.i18n import UserError
from bot.core.names import NodeName
from bot.ledger.query import Scope

REFERENCE = re.compile(r"(env|file|credential):(.+)", re.DOTALL)
# Several of them, of which a step reads all: one on each line, by the name that it has there.
NAMED_REFERENCES = re.compile(r"(?:[A-Za-z_]\w*=(?:env|file|credential):[^\n]+(?:\n(?!$)|$))+", re.ASCII)
# As SQLAlchemy finds a password before the host, and libpq one among the parameters.
_HOLDS_PASSWORD = re.compile(r"[\w+]+://[^:/]*:[^@]+@|[?&](ssl)?password=")


def _validate_reference(value: str) -> str:
    if not REFERENCE.fullmatch(value):
        raise PydanticCustomError("literal_secret", "")
    return value


def _validate_url(value: str) -> str:
    if _HOLDS_PASSWORD.search(value):
        raise PydanticCustomError("password_in_url", "")
    return value


def _validate_account(value: str) -> str:
    if not ACCOUNT.fullmatch(value):
        raise PydanticCustomError("account", "")
    return value


def name_validator(kind: type[str]) -> AfterValidator:
    """Takes a value as *kind* does, and refuses it in its words."""

    def checked(value: str) -> str:
        try:
            return kind(value)
        except UserError as refused:
            raise PydanticCustomError("name", "", {"text": refused.text}) from None

    return AfterValidator(checked)


def _resolve_path(value: Path, info: ValidationInfo) -> Path:
    """A path is relative to the file it stands in, not to where the bot was started."""
    folder: Path = info.context["folder"] if info.context else Path()
    try:
        path = folder / value.expanduser()
    except RuntimeError:  # ~NAME, and nobody is called so here
        raise PydanticCustomError("no_home", "") from None
    if "\0" in str(path):
        raise PydanticCustomError("no_path", "")
    return path


REPEATED_GROUP = re.compile(r"\)[*+{]")  # takes exponential time on what nearly fits


def _validate_pattern(value: str) -> str:
    if REPEATED_GROUP.search(value):
        raise PydanticCustomError("repeated_group", "")
    try:
        re.compile(value)
    except re.error as error:
        raise PydanticCustomError("pattern", "", {"error": str(error)}) from None
    return value


def _validate_time_window(value: str) -> str:
    if value:
        try:
            time_windows.parse(value)
        except ValueError as error:
            raise PydanticCustomError("hours", "", {"error": str(error)}) from None
    return value


def _validate_zone(value: str) -> str:
    try:
        ZoneInfo(value)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        raise PydanticCustomError("zone", "") from None
    return value


Url = Annotated[str, AfterValidator(_validate_url)]
Pattern = Annotated[str, AfterValidator(_validate_pattern)]
ZoneName = Annotated[str, AfterValidator(_validate_zone)]
TimeWindowSpec = Annotated[str, AfterValidator(_validate_time_window)]
SecretRef = Annotated[str, AfterValidator(_validate_reference)]
AccountName = Annotated[str, AfterValidator(_validate_account)]
FilePath = Annotated[Path, AfterValidator(_resolve_path)]
FeedName = Annotated[str, Field(pattern=r"^[a-z0-9][a-z0-9_-]{0,39}$")]
Node = Annotated[str, name_validator(NodeName)]
Seconds = Annotated[float, Field(gt=0, le=600)]


class Table(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid", hide_input_in_errors=True)


class SlackTable(Table):
    """`[slack]`: how to reach Slack, and who speaks which language there."""

    transport: Literal["socket", "http"] = "socket"
    bot_token: SecretRef
    app_token: SecretRef | None = None
    signing_secret: SecretRef | None = None
    language: Literal["en", "fr"] = "en"
    teams: frozenset[str] = frozenset()
    base_url: str = "https://slack.com/api/"


class HttpTable(Table):
    """`[http]`: where /healthz, /readyz, /metrics and, over HTTP, Slack's requests are served."""

    host: str = "127.0.0.1"
    port: Annotated[int, Field(ge=0, le=65535)] = 8080


class DatabaseTable(Table):
    """`[database]`: a SQLAlchemy URL without a password, or a reference to one that may hold it."""

    url: Url = Field(default="sqlite:///pve-cluster-bot.db", repr=False)


Host = Annotated[str, Field(min_length=1, max_length=253, pattern=r"^[^\s/@\[\]]+$")]
SshPort = Annotated[int, Field(ge=1, le=65535)]
Fingerprints = frozenset[Annotated[str, Field(pattern=r"^SHA256:[A-Za-z0-9+/]{43}$")]]


class JumpHostTable(Table):
    """`[ssh.jump_hosts.<name>]`: login settings default to those of `[ssh]`. *jump*: the hop before this one."""

    host: Host
    port: SshPort = 22
    fingerprints: Fingerprints = frozenset()
    user: str | None = None
    key: FilePath | None = None
    known_hosts: FilePath | None = None
    agent: bool | None = None
    jump: str = ""


class SshTable(Table):
    """`[ssh]`: the login on the nodes, unless a cluster says otherwise."""

    user: str = "root"
    key: FilePath = Field(default=Path("id_ed25519"), validate_default=True)
    known_hosts: FilePath | None = Field(default=Path("known_hosts"), validate_default=True)
    sudo: bool = False
    connect_timeout_s: Seconds = 5
    login_timeout_s: Seconds = 10
    keepalive_s: Seconds = 15
    max_sessions: Annotated[int, Field(ge=1, le=64)] = 8
    agent: bool = False
    agent_socket: FilePath | None = None
    jump: str = ""
    jump_hosts: dict[str, JumpHostTable] = {}


class ClusterSshTable(Table):
    """`[clusters.<name>.ssh]`: what differs from `[ssh]` for this cluster."""

    user: str | None = None
    key: FilePath | None = None
    known_hosts: FilePath | None = None
    sudo: bool | None = None
    agent: bool | None = None
    jump: str | None = None


class NodeTable(Table):
    """One of a cluster's `nodes`. *fingerprints* pins its host keys: `SHA256:…` as ssh-keygen -l prints them."""

    name: Node
    host: Host
    port: SshPort = 22
    fingerprints: Fingerprints = frozenset()


class QnetdTable(Table):
    """`[clusters.<name>.qnetd]`: the login on the QDevice's host; what is not given is as for the cluster's nodes."""

    name: Node
    host: Host
    port: SshPort = 22
    fingerprints: Fingerprints = frozenset()
    user: str | None = None
    key: FilePath | None = None
    known_hosts: FilePath | None = None
    sudo: bool | None = None
    agent: bool | None = None
    jump: str | None = None


class ApiTable(Table):
    """`[clusters.<name>.api]`: a Proxmox VE API token, a second way to see whether a node lives."""

    token_id: Annotated[str, Field(pattern=r"^[^@!\s]+@[^@!\s]+![A-Za-z][\w.-]+$")]
    token_secret: SecretRef
    fingerprints: dict[Node, Annotated[str, Field(pattern=r"^([0-9A-Fa-f]{2}:){31}[0-9A-Fa-f]{2}$")]] = {}


class WatchTable(Table):
    """`[clusters.<name>.watch]`: how often it is looked at, and who is told what is worse than before.

    *channel*: without it the cluster's own. *hours*: when a message may begin there, "" for always.
    """

    channel: Annotated[str, Field(pattern=r"^[CG][A-Z0-9]+$")] | None = None
    every_s: Annotated[float, Field(ge=1, le=3600)] = 60
    hours: TimeWindowSpec = ""


PluginId = Annotated[str, Field(pattern=r"^[A-Za-z][A-Za-z0-9_-]{1,62}$")]
Variable = Annotated[str, Field(pattern=r"^[A-Za-z_][A-Za-z0-9_]{0,63}$")]
OneLine = Annotated[SecretRef, Field(pattern=r"^[^\n]+$")]


class ClusterTable(Table):
    """`[clusters.<name>]`: its nodes, and the Slack channels where it is meant when none is named.

    *default*: also where the channel says nothing.
    *root_password*: of root on its nodes, for a `join` without `--use_ssh`.
    *watch*: whether it is looked at all the time.
    *acme*: what ACME's DNS plugins need to know, by their ids and the names that the values have there.
    *qnetd*: the QDevice's host, for `qdevice setup --prepare` and `qdevice remove --server`.
    """

    nodes: tuple[NodeTable, ...]
    channels: frozenset[str] = frozenset()
    default: bool = False
    ssh: ClusterSshTable = ClusterSshTable()
    api: ApiTable | None = None
    root_password: SecretRef | None = None
    qnetd: QnetdTable | None = None
    watch: WatchTable | None = None
    acme: dict[PluginId, Annotated[dict[Variable, OneLine], Field(min_length=1)]] = {}


class PersonTable(Table):
    """`[people.<name>]`: the Slack accounts (`TEAM/USER`) and OS logins of one human."""

    accounts: frozenset[AccountName] = frozenset()
    logins: frozenset[str] = frozenset()


class GroupTable(Table):
    """`[groups.<name>]`: people by name or account, and Slack user groups by id (`S…`)."""

    people: frozenset[str] = frozenset()
    usergroups: frozenset[Annotated[str, Field(pattern=r"^S\w+$")]] = frozenset()


PublicKey = Annotated[str, Field(pattern=r"^([0-9a-f]{64}|[A-Za-z0-9+/]{43}=)$")]


class ReadingTable(Table):
    """`[audit.reading]`: who reads how much of the ledger: `own`, `clusters` or `all`. *groups*: in the place of *everybody*.

    *timezone*: of those for whom Slack says none.
    """

    everybody: Scope = Scope.CLUSTERS
    groups: dict[str, Scope] = {}
    timezone: ZoneName = "UTC"


class AuditTable(Table):
    """`[audit]`: who signs the ledger, and where its checkpoints go beside the database.

    *key*: 32 bytes in base64, on one line; without it nothing is signed. *former_keys*: public keys that signed before.
    *channel*, *file*, *webhook*: each optional. *owners*: the group whose people may run `audit recover`.
    """

    key: SecretRef | None = None
    former_keys: tuple[PublicKey, ...] = ()
    every_min: Annotated[int, Field(ge=1, le=24 * 60)] = 15
    channel: Annotated[str, Field(pattern=r"^[CG][A-Z0-9]+$")] | None = None
    file: FilePath | None = None
    webhook: SecretRef | None = None
    owners: str | None = None
    reading: ReadingTable = ReadingTable()


FeedFormat = Literal["jsonl", "ocsf", "cef"]


class SyslogTable(Table):
    """`[syslog.<name>]`: a receiver of the ledger's events, over TLS. *certificate*, *key*: ours, where it wants one."""

    host: Host
    port: Annotated[int, Field(ge=1, le=65535)] = 6514
    form: FeedFormat = "jsonl"
    ca: FilePath | None = None
    certificate: FilePath | None = None
    key: FilePath | None = None


class WebhookTable(Table):
    """`[webhook.<name>]`: a URL to which the ledger's events are posted. *authorization*: the header's whole value."""

    url: SecretRef
    form: FeedFormat = "jsonl"
    authorization: SecretRef | None = None


DEFAULT_REQUIREMENTS = ApprovalRequirements(
    ()
)  # a rule only ever asks for more: for less time than there is without it


class ApprovalTable(Table):
    """One of a policy's `approvals`: so many people of that group; `*` is any full member but the requester."""

    group: str
    count: Annotated[int, Field(ge=1, le=20)] = 1


class PolicyTable(Table):
    """One `[[policy]]`: what it speaks of (nothing named: everything), which groups may then ask, what it takes."""

    actions: frozenset[str] = frozenset()
    clusters: frozenset[str] = frozenset()
    risks: frozenset[Risk] = frozenset()
    groups: frozenset[str] = frozenset()
    approvals: tuple[ApprovalTable, ...] = ()
    reason: bool = False
    ticket: Pattern = ""
    typed: bool = False
    hours: TimeWindowSpec = ""
    approve_within_min: Annotated[int, Field(ge=1, le=DEFAULT_REQUIREMENTS.approve_within_s // 60)] | None = None
    execute_within_min: Annotated[int, Field(ge=1, le=DEFAULT_REQUIREMENTS.execute_within_s // 60)] | None = None
    cooldown_min: Annotated[int, Field(ge=0, le=24 * 60)] = 0
    escalate_to: str | None = None


Hours = Annotated[float, Field(gt=0, le=24 * 365)]


class RemindersTable(Table):
    """`[reminders]`: when people are told that what was asked for still lasts, as a node's maintenance; hours after its run."""

    first_h: Hours = 8
    then_every_h: Hours = 24


class BreakGlassTable(Table):
    """`[break_glass]`: who may run their own request alone, at night; without it, nobody. *channel*: who is told."""

    group: str
    channel: str
