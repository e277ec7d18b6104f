"""The pydantic models and value types for the tables of config.toml."""

import re
from pathlib import Path
from typing import Annotated, Literal
from urllib.parse import urlsplit
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, ValidationInfo
from pydantic_core import PydanticCustomError

from bot.approvals.requirements import ApprovalRequirements
from bot.config.cross_checks import ACCOUNT, BMC_PORTS
from bot.config.proxy import has_credentials, normalize_proxy
from bot.core.action import Risk
from bot.core.i18n import UserError
from bot.core.names import NodeName
from bot.core.times import windows as time_windows
from bot.core.times.daily_time import DailyTime
from bot.core.wording.slash_command import DEFAULT_COMMAND, VALID_COMMAND
from bot.ledger.query import Scope

REFERENCE = re.compile(r"(env|file|credential):(.+)", re.DOTALL)
# Several secrets for one step, as lines of NAME=REFERENCE.
NAMED_REFERENCES = re.compile(r"(?:[A-Za-z_]\w*=(?:env|file|credential):[^\n]+(?:\n(?!$)|$))+", re.ASCII)
# SQLAlchemy accepts a password before the host, and libpq as a query parameter.
_HOLDS_PASSWORD = re.compile(r"[\w+]+://[^:/]*:[^@]+@|[?&](ssl)?password=")
_WEB_URL = re.compile(r"(?i:https?)://([\w-][\w.-]*|\[[0-9A-Fa-f:.]+])(:[1-9][0-9]*)?(/[\w.~%/-]*)?", re.ASCII)
_MAX_WEB_URL_LENGTH = 500


def _validate_reference(value: str) -> str:
    if not REFERENCE.fullmatch(value):
        raise PydanticCustomError("literal_secret", "")
    return value


def _validate_url(value: str) -> str:
    if _HOLDS_PASSWORD.search(value):
        raise PydanticCustomError("password_in_url", "")
    return value


def _validate_command(value: str) -> str:
    if not VALID_COMMAND.fullmatch(value):
        raise PydanticCustomError("slash_command", "")
    return value


def _validate_proxy(value: str) -> str:
    if not value or REFERENCE.fullmatch(value):
        return value
    if has_credentials(value):
        raise PydanticCustomError("password_in_proxy", "")
    if normalize_proxy(value) is None:
        raise PydanticCustomError("proxy", "")
    return value


def _validate_web_url(value: str) -> str:
    if has_credentials(value):
        raise PydanticCustomError("login_in_web_url", "")
    if "?" in value or "#" in value:
        raise PydanticCustomError("query_in_web_url", "")
    if value and not _is_web_url(value):
        raise PydanticCustomError("web_url", "")
    return value


def _is_web_url(value: str) -> bool:
    try:
        _ = urlsplit(value).port  # checks the port's range and an IPv6 address
    except ValueError:
        return False
    return len(value) <= _MAX_WEB_URL_LENGTH and _WEB_URL.fullmatch(value) is not None


def _validate_account(value: str) -> str:
    if not ACCOUNT.fullmatch(value):
        raise PydanticCustomError("account", "")
    return value


def name_validator(kind: type[str]) -> AfterValidator:
    """Build a validator that converts a value to `kind` and reports that type's own error message."""

    def checked(value: str) -> str:
        try:
            return kind(value)
        except UserError as refused:
            raise PydanticCustomError("name", "", {"text": refused.text}) from None

    return AfterValidator(checked)


def _resolve_path(value: Path, info: ValidationInfo) -> Path:
    """Resolve a path against the configuration file's directory, not the working directory."""
    folder: Path = info.context["folder"] if info.context else Path()
    try:
        path = folder / value.expanduser()
    except RuntimeError:  # ~NAME with an unknown user
        raise PydanticCustomError("no_home", "") from None
    if "\0" in str(path):
        raise PydanticCustomError("no_path", "")
    return path


REPEATED_GROUP = re.compile(r"\)[*+{]")  # can cause exponential backtracking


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


def _validate_daily_time(value: str) -> str:
    if value:
        try:
            DailyTime.parse(value)
        except ValueError:
            raise PydanticCustomError("daily_time", "") from None
    return value


def _validate_zone(value: str) -> str:
    try:
        ZoneInfo(value)
    except ZoneInfoNotFoundError, ValueError, OSError:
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
    """`[slack]`: the connection to Slack and the default language."""

    transport: Literal["socket", "http"] = "socket"
    bot_token: SecretRef
    app_token: SecretRef | None = None
    signing_secret: SecretRef | None = None
    command: Annotated[str, AfterValidator(_validate_command)] = DEFAULT_COMMAND
    language: Literal["en", "fr"] = "en"
    teams: frozenset[str] = frozenset()
    base_url: str = "https://slack.com/api/"
    proxy: Annotated[str, AfterValidator(_validate_proxy)] = ""


class HttpTable(Table):
    """`[http]`: the listener for /healthz, /readyz, /metrics and Slack's HTTP transport."""

    host: str = "127.0.0.1"
    port: Annotated[int, Field(ge=0, le=65535)] = 8080


class DatabaseTable(Table):
    """`[database]`: a SQLAlchemy URL without a password, or a reference to one that may hold it."""

    url: Url = Field(default="sqlite:///pve-cluster-bot.db", repr=False)


Host = Annotated[str, Field(min_length=1, max_length=253, pattern=r"^[^\s/@\[\]]+$")]
SshPort = Annotated[int, Field(ge=1, le=65535)]
Fingerprints = frozenset[Annotated[str, Field(pattern=r"^SHA256:[A-Za-z0-9+/]{43}$")]]


class JumpHostTable(Table):
    """`[ssh.jump_hosts.<name>]`: login settings default to those of `[ssh]`. `jump`: the hop before this one."""

    host: Host
    port: SshPort = 22
    fingerprints: Fingerprints = frozenset()
    user: str | None = None
    key: FilePath | None = None
    known_hosts: FilePath | None = None
    agent: bool | None = None
    jump: str = ""


class SshTable(Table):
    """`[ssh]`: the default SSH settings for all clusters."""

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
    reader: bool = False


class ClusterSshTable(Table):
    """`[clusters.<name>.ssh]`: per-cluster overrides of `[ssh]`."""

    user: str | None = None
    key: FilePath | None = None
    known_hosts: FilePath | None = None
    sudo: bool | None = None
    agent: bool | None = None
    jump: str | None = None
    reader: bool | None = None


class NodeTable(Table):
    """One of a cluster's `nodes`. `fingerprints` pins its host keys: `SHA256:…` as ssh-keygen -l prints them."""

    name: Node
    host: Host
    port: SshPort = 22
    fingerprints: Fingerprints = frozenset()


class QnetdTable(Table):
    """`[clusters.<name>.qnetd]`: the QDevice host. SSH settings default to those of the cluster."""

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
    reader: bool | None = None


class ApiTable(Table):
    """`[clusters.<name>.api]`: a Proxmox VE API token, used as a second liveness check."""

    token_id: Annotated[str, Field(pattern=r"^[^@!\s]+@[^@!\s]+![A-Za-z][\w.-]+$")]
    token_secret: SecretRef
    fingerprints: dict[Node, Annotated[str, Field(pattern=r"^([0-9A-Fa-f]{2}:){31}[0-9A-Fa-f]{2}$")]] = {}


class BmcTable(Table):
    """`[clusters.<name>.bmc.<node>]`: a node's BMC, as `bmc add` writes it.

    Attributes:
        port: Defaults to 443 for Redfish and 623 for IPMI.
        fingerprint: The SHA-256 of its certificate, which Redfish requires.
        system: The path of the node's Redfish system.
        identity: The node's `uuid:…` or `serial:…`, which the BMC must report.
    """

    host: Host
    port: SshPort | None = None
    protocol: Literal["redfish", "ipmi"] = "redfish"
    user: Annotated[str, Field(min_length=1)]
    password: SecretRef
    fingerprint: Annotated[str, Field(pattern=r"^([0-9A-Fa-f]{2}:){31}[0-9A-Fa-f]{2}$")] | None = None
    system: Annotated[str, Field(pattern=r"^/redfish/[!-~]+$")] | None = None
    identity: Annotated[str, Field(pattern=r"^(uuid|serial):[ -~]+$")]

    @property
    def effective_port(self) -> int:
        return self.port or BMC_PORTS[self.protocol]


class WatchTable(Table):
    """`[clusters.<name>.watch]`: health monitoring.

    Attributes:
        channel: Where incidents are posted; defaults to the cluster's channel.
        hours: The time window in which minor findings are posted; empty for always.
        mention: The group that severe alerts mention, or false for nobody; defaults to the cluster's operators.
        daily_overview: When to post the overview of the channel's clusters, such as `08:00 Europe/Paris`.
    """

    channel: Annotated[str, Field(pattern=r"^[CG][A-Z0-9]+$")] | None = None
    every_s: Annotated[float, Field(ge=1, le=3600)] = 60
    hours: TimeWindowSpec = ""
    mention: Annotated[str, Field(min_length=1)] | Literal[False] | None = None
    daily_overview: Annotated[str, AfterValidator(_validate_daily_time)] | None = None


PluginId = Annotated[str, Field(pattern=r"^[A-Za-z][A-Za-z0-9_-]{1,62}$")]
Variable = Annotated[str, Field(pattern=r"^[A-Za-z_][A-Za-z0-9_]{0,63}$")]
OneLine = Annotated[SecretRef, Field(pattern=r"^[^\n]+$")]


Vmid = Annotated[int, Field(strict=True, ge=100, le=999_999_999)]
GuestTag = Annotated[str, Field(pattern=r"^[A-Za-z0-9_][A-Za-z0-9_+.-]*$")]
PoolName = Annotated[str, Field(pattern=r"^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+)*$")]


class BackupExemptTable(Table):
    """`[clusters.<name>.backup_exempt]`: the guests that need no Proxmox VE backup job.

    Attributes:
        pools: Resource pools, each with the pools nested in it.
        all: Whether every guest is exempt.
    """

    guests: frozenset[Vmid] = frozenset()
    tags: frozenset[GuestTag] = frozenset()
    pools: frozenset[PoolName] = frozenset()
    all: bool = False


class ClusterTable(Table):
    """`[clusters.<name>]`: one cluster.

    Attributes:
        channels: The Slack channels in which this cluster is the default.
        default: Whether it is the default in all other channels.
        root_password: The nodes' root password, to join over the API instead of SSH.
        qnetd: The QDevice host, for `qdevice setup --prepare` and `qdevice remove --server`.
        watch: Enables health monitoring.
        acme: Credentials of ACME DNS plugins, by plugin ID and variable name.
        protected_guests: The VMIDs of guests that no command may stop or restart, such as the VM that runs the bot.
        web_url: Where people open its web interface. By default, links lead to port 8006 of an online node.
        workspace_reads: Whether every full member has access, not only its operators and its private channels.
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
    protected_guests: frozenset[Vmid] = frozenset()
    backup_exempt: BackupExemptTable = BackupExemptTable()
    bmc: dict[Node, BmcTable] = {}
    web_url: Annotated[str, AfterValidator(_validate_web_url)] = ""
    workspace_reads: bool = False

    @property
    def own_channels(self) -> frozenset[str]:
        """The channels of its requests and of its alerts. The members of a private one have access."""
        return self.channels | {self.watch.channel} if self.watch and self.watch.channel else self.channels

    @property
    def watch_channel(self) -> str:
        """The channel of the health watch, or "" without one."""
        return (self.watch.channel or min(self.channels)) if self.watch else ""

    @property
    def listed_bmcs(self) -> dict[str, BmcTable]:
        """The BMCs of the listed nodes. The table of a removed node is ignored, and `check` reports it."""
        return {node.name: self.bmc[node.name] for node in self.nodes if node.name in self.bmc}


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
    """`[audit.reading]`: read access to the audit log.

    Attributes:
        everybody: The default scope.
        groups: Scopes that replace the default for members of a group.
        timezone: The time zone for users who have none in Slack.
    """

    everybody: Scope = Scope.CLUSTERS
    groups: dict[str, Scope] = {}
    timezone: ZoneName = "UTC"


class AuditTable(Table):
    """`[audit]`: checkpoint signing, and optional external copies to a `channel`, `file` or `webhook`.

    Attributes:
        key: The signing key, 32 bytes in base64 on one line. Without it nothing is signed.
        former_keys: The public keys of earlier signing keys.
        sign_promptly: Sign new events into `file` within seconds, instead of at the next interval.
        owners: The group that may run `audit recover`.
        digest_reads: Record a command's reads as one digest per node, instead of one entry per read.
    """

    key: SecretRef | None = None
    former_keys: tuple[PublicKey, ...] = ()
    every_min: Annotated[int, Field(ge=1, le=24 * 60)] = 15
    channel: Annotated[str, Field(pattern=r"^[CG][A-Z0-9]+$")] | None = None
    file: FilePath | None = None
    webhook: SecretRef | None = None
    owners: str | None = None
    reading: ReadingTable = ReadingTable()
    sign_promptly: bool = False
    digest_reads: bool = False


FeedFormat = Literal["jsonl", "ocsf", "cef"]


class SyslogTable(Table):
    """`[syslog.<name>]`: a TLS receiver of audit events. `certificate` and `key` are for client authentication."""

    host: Host
    port: Annotated[int, Field(ge=1, le=65535)] = 6514
    form: FeedFormat = "jsonl"
    ca: FilePath | None = None
    certificate: FilePath | None = None
    key: FilePath | None = None
    max_message_bytes: Annotated[int, Field(ge=2048)] | None = None  # RFC 5425 requires receivers to accept 2048


class WebhookTable(Table):
    """`[webhook.<name>]`: a URL that audit events are posted to. `authorization` is the full header value."""

    url: SecretRef
    form: FeedFormat = "jsonl"
    authorization: SecretRef | None = None


DEFAULT_REQUIREMENTS = ApprovalRequirements(())  # rules may shorten these time limits, never extend them


class ApprovalTable(Table):
    """An entry of a policy's `approvals`. The group `*` means any full member except the requester."""

    group: str
    count: Annotated[int, Field(ge=1, le=20)] = 1


class PolicyTable(Table):
    """A `[[policy]]` entry. See `bot.commands.policy.Rule` for the meaning of the fields."""

    actions: frozenset[str] = frozenset()
    clusters: frozenset[str] = frozenset()
    risks: frozenset[Risk] = frozenset()
    groups: frozenset[str] = frozenset()
    approvals: tuple[ApprovalTable, ...] = ()
    reason: bool = False
    ticket: Pattern = ""
    typed: bool = False
    hours: TimeWindowSpec = ""
    scheduled_hours: TimeWindowSpec = ""
    approve_within_min: Annotated[int, Field(ge=1, le=DEFAULT_REQUIREMENTS.approve_within_s // 60)] | None = None
    execute_within_min: Annotated[int, Field(ge=1, le=DEFAULT_REQUIREMENTS.execute_within_s // 60)] | None = None
    cooldown_min: Annotated[int, Field(ge=0, le=24 * 60)] = 0
    escalate_to: str | None = None
    approvals_except: frozenset[Literal["updates refresh"]] = frozenset()
    self_confirm_routine: bool = False


class DelegationTable(Table):
    """A `[[delegation]]` entry. See `bot.core.delegation.Delegation` for the meaning of the fields."""

    groups: Annotated[frozenset[str], Field(min_length=1)]
    clusters: frozenset[str] = frozenset()
    pools: frozenset[PoolName] = frozenset()
    tags: frozenset[GuestTag] = frozenset()
    actions: Annotated[frozenset[str], Field(min_length=1)]
    confirm_alone: frozenset[str] = frozenset()


Hours = Annotated[float, Field(gt=0, le=24 * 365)]


class RemindersTable(Table):
    """`[reminders]`: when to remind users of a temporary state such as maintenance, in hours after the run."""

    first_h: Hours = 8
    then_every_h: Hours = 24


class BreakGlassTable(Table):
    """`[break_glass]`: the group that may self-approve in an emergency, and the channel alerted. Off if absent."""

    group: str
    channel: str
    window_min: Annotated[int, Field(ge=0, le=240)] = 0
