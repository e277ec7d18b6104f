"""Build the shared basics from the configuration: clusters, the command processor and settings."""

import json
import shlex
import socket
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from bot.actions import load_actions, run
from bot.app.factories.allowed_reads import allowed_reads
from bot.app.factories.paced_reads import ask_paced
from bot.app.factories.people import SHELL_TEAM, actors_by_person, short_account
from bot.approvals.requirements import ANYONE, ApproverQuota
from bot.cluster.host.dmi import Dmi
from bot.cluster.pve.combined_reads import ask_combined
from bot.commands.cluster import Cluster
from bot.commands.cluster_access import ApiReader
from bot.commands.policy import DENY_BY_DEFAULT, OPT_INS, RISKS, Rule, find_operators, is_enabled
from bot.commands.processor import CommandProcessor
from bot.commands.reads.allowed_reads import list_allowed_reads
from bot.commands.reads.node_reads import NodeRead, list_node_reads
from bot.commands.replies.help import with_help
from bot.commands.request_history import RequestHistory
from bot.config.loader import Config, database_url, resolve_secret, resolve_token, slack_proxy
from bot.config.open_changes import inspect_setup
from bot.config.schema import (
    ClusterSshTable,
    ClusterTable,
    GroupTable,
    JumpHostTable,
    NodeTable,
    PolicyTable,
    QnetdTable,
)
from bot.connectors.bmc.client import Binding, ClusterBmcs
from bot.connectors.bmc.session import Endpoint
from bot.connectors.host_zone import first_zone, host_zone
from bot.connectors.ssh.cache import ReadCache
from bot.connectors.ssh.checked_nodes import CheckedNodes
from bot.connectors.ssh.nodes import Login, SshNodes, SshProbe
from bot.connectors.ssh.reader import Reader
from bot.core.action import Action, CommandResult, Json, NodeUnreachableError, ParseError, RemoteCommand, Risk
from bot.core.declared_command import RUN_ACTION, policy_name
from bot.core.delegation import Delegation
from bot.core.hardware_id import HardwareId
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import User, channel_group
from bot.core.legacy.later_keys import omit_unset_settings
from bot.core.names import ClusterName, NodeName
from bot.core.supplied_facts import BackupExemptions
from bot.core.units import SECOND_US
from bot.ledger.config_events import FlatConfig, flatten
from bot.ledger.query import Scope
from bot.services import requests_command, selftest
from bot.services.audit.action import ACTION as AUDIT
from bot.services.audit.permissions import ReadPermissions
from bot.services.audit.restrictions import ClusterAddress
from bot.services.audit.service import AuditSettings
from bot.services.clock import system_time_us
from bot.services.history.action import ACTION as HISTORY
from bot.services.history.outside_coverage import WatchSettings
from bot.services.monitoring import snooze_actions
from bot.services.overview.action import ACTION as OVERVIEW
from bot.slack.api.settings import Group, SlackSettings
from bot.store.db.engine import sqlite_path

Connect = Callable[[str, int, float], socket.socket]


@contextmanager
def open_clusters(config: Config, connect: Connect | None = None) -> Iterator[Mapping[ClusterName, Cluster]]:
    """Yield the configured clusters. Connections open on first use and close on exit."""
    nodes = {name: _nodes(config, table, connect) for name, table in config.clusters.items()}
    try:
        yield {
            ClusterName(name): Cluster(
                ClusterName(name),
                nodes[name],
                table.channels,
                _api(config, table, nodes[name]),
                nodes[name],
                _secrets(table),
                table.default,
                tuple(external_logins(config, table)),
                {node.name: node.host for node in table.nodes},
                table.protected_guests,
                BackupExemptions(**dict(table.backup_exempt)),
                ReadCache(nodes[name].submit),
                ClusterBmcs(bindings) if (bindings := bmc_bindings(config, table)) else None,
                web_url=table.web_url,
            )
            for name, table in config.clusters.items()
        }
    finally:
        for ssh_nodes in nodes.values():
            ssh_nodes.close()


class _PveNodes(CheckedNodes):
    """Nodes that load Proxmox VE's API only once for a round of reads."""

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        return ask_combined(super().ask, calls)


def _nodes(config: Config, table: ClusterTable, connect: Connect | None) -> SshNodes:
    return _PveNodes(
        node_logins(config, table),
        allowed_reads(),
        beside=external_logins(config, table),
        now_us=system_time_us,
        connect=connect,
    )


def bmc_bindings(config: Config, cluster: ClusterTable) -> list[Binding]:
    return [
        Binding(
            Endpoint(NodeName(node), bmc.protocol, bmc.host, bmc.effective_port, bmc.fingerprint or ""),
            bmc.user,
            partial(resolve_secret, bmc.password, config.folder),
            bmc.system or "",
            bmc.identity,
            _state_folder(config),
        )
        for node, bmc in cluster.listed_bmcs.items()
    ]


def _state_folder(config: Config) -> Path:
    """Return the folder of the SQLite database, which every process can write to, or else that of the config."""
    with suppress(UserError):  # reported when the database is opened
        if database := sqlite_path(database_url(config)):
            return database.parent
    return config.folder


def read_hardware_ids(config: Config, cluster: ClusterTable, names: Iterable[str]) -> dict[str, HardwareId | Text]:
    """Return the identity that each of these nodes reports, or why it is unknown."""
    calls = [RemoteCommand(NodeName(name), Dmi.ARGV) for name in names]
    with closing(_nodes(config, cluster, None)) as nodes:
        return {call.node: _hardware_id(answer) for call, answer in zip(calls, nodes.ask(calls), strict=True)}


def _hardware_id(answer: CommandResult | NodeUnreachableError) -> HardwareId | Text:
    try:
        return answer.text if isinstance(answer, NodeUnreachableError) else Dmi.parse(answer).id
    except ParseError as error:
        return verbatim(str(error))


def _secrets(table: ClusterTable) -> dict[str, str]:
    """Return references to the secrets that steps may use, by name, without resolving them."""
    plugins = {
        plugin: "\n".join(f"{key}={each}" for key, each in values.items()) for plugin, values in table.acme.items()
    }
    passwords = {"root_password": table.root_password} if table.root_password else {}
    return {**passwords, **{f"acme.{plugin}": lines for plugin, lines in plugins.items()}}


def _api(config: Config, table: ClusterTable, nodes: SshNodes) -> ApiReader | None:
    """Build the API reader, if configured. Raise `ConfigError` if its token is missing."""
    if table.api is None:
        return None
    # requests and proxmoxer take a while to load; most installations do without.
    from bot.connectors.pve_api.nodes import ApiLogin, ApiNodes

    api, token = table.api, resolve_token(table.api.token_secret, config.folder)
    return ApiNodes(
        {
            NodeName(node.name): ApiLogin(
                node.host,
                api.token_id,
                token,
                api.fingerprints.get(node.name, ""),
                connect=nodes.tunnel(NodeName(node.name)),
            )
            for node in table.nodes
        }
    )


def node_logins(config: Config, cluster: ClusterTable) -> dict[NodeName, Login]:
    # The connection outlasts the pause between two rounds of the watch, because every login writes to the journal.
    idle_s = max(Login.idle_s, 2 * cluster.watch.every_s) if cluster.watch else Login.idle_s
    return {NodeName(node.name): replace(_login(config, cluster.ssh, node), idle_s=idle_s) for node in cluster.nodes}


def external_logins(config: Config, cluster: ClusterTable) -> dict[NodeName, Login]:
    """Return the logins of hosts outside the cluster: the qnetd host, if configured."""
    host = cluster.qnetd
    if host is None:
        return {}
    given = {key: value for key in ClusterSshTable.model_fields if (value := getattr(host, key)) is not None}
    return {NodeName(host.name): _login(config, cluster.ssh.model_copy(update=given), host)}


def _login(config: Config, specific: ClusterSshTable, node: NodeTable | QnetdTable | JumpHostTable) -> Login:
    general = config.ssh
    jump = general.jump if specific.jump is None else specific.jump
    has_reader = general.reader if specific.reader is None else specific.reader
    return Login(
        host=node.host,
        port=node.port,
        user=specific.user or general.user,
        key=specific.key or general.key,
        known_hosts=specific.known_hosts or general.known_hosts,
        fingerprints=node.fingerprints,
        sudo=has_reader or (general.sudo if specific.sudo is None else specific.sudo),
        connect_timeout_s=general.connect_timeout_s,
        auth_timeout_s=general.login_timeout_s,
        keepalive_s=round(general.keepalive_s),
        channels=general.max_sessions,
        jump=_jump_login(config, general.jump_hosts[jump]) if jump else None,
        agent=general.agent if specific.agent is None else specific.agent,
        agent_socket=general.agent_socket,
        any_agent_key=specific.key is None and "key" not in general.model_fields_set,
        reader=node_reader() if has_reader else None,
    )


@cache
def node_reader() -> Reader:
    """Return this version's reader, through which the read-only login reads as root."""
    return Reader(list_allowed_reads(load_actions()))


def _jump_login(config: Config, host: JumpHostTable) -> Login:
    ssh_settings = host.model_dump(include=set(ClusterSshTable.model_fields))
    return _login(config, ClusterSshTable().model_copy(update=ssh_settings), host)


ReadResults = dict[NodeRead, CommandResult | NodeUnreachableError]


def probe_clusters(config: Config, connect: Connect | None = None) -> Iterator[tuple[str, SshProbe, ReadResults]]:
    """Probe each cluster's hosts in parallel for `check`, and try every read on the reachable nodes."""
    for name, table in config.clusters.items():
        nodes = _nodes(config, table, connect)
        try:
            yield from ((name, probe, answers) for probe, answers in _probe_nodes(nodes))
        finally:
            nodes.close()


def _probe_nodes(nodes: SshNodes) -> list[tuple[SshProbe, ReadResults]]:
    reads, probes = list_node_reads(load_actions()), nodes.probes()

    def try_reads(probe: SshProbe) -> ReadResults:
        if not _is_reachable_node(nodes, probe):
            return {}
        calls = [RemoteCommand(probe.node, read.argv) for read in reads]
        return dict(zip(reads, ask_paced(nodes.ask, calls), strict=True))

    threads = ThreadPoolExecutor(len(probes))
    try:
        return list(zip(probes, threads.map(try_reads, probes), strict=True))
    finally:
        threads.shutdown(wait=False)  # after Ctrl-C, closing the connections ends them


def _is_reachable_node(nodes: SshNodes, probe: SshProbe) -> bool:
    return probe.problem is None and probe.node in nodes.names


def all_actions() -> dict[str, Action]:
    app_actions = (requests_command.ACTION, *snooze_actions.ACTIONS, HISTORY, AUDIT, selftest.ACTION)
    return {OVERVIEW.name: OVERVIEW, **load_actions(), **{action.name: action for action in app_actions}}


def build_processor(
    config: Config, clusters: Mapping[ClusterName, Cluster], history: RequestHistory
) -> CommandProcessor:
    """Build the processor for commands that query nodes. `approvals` adds those that the database answers."""

    def zone_of(user: User) -> str:
        user_zone = host_zone() if user.account.team == SHELL_TEAM else user.zone
        return first_zone(user_zone, config.audit.reading.timezone)

    rules = build_rules(config)
    actions = all_actions() | {RUN_ACTION: _build_run_action(config, rules)}
    return CommandProcessor(
        clusters=history.attach(clusters),
        actions=with_help(actions),
        rules=rules,
        delegations=build_delegations(config),
        history=history,
        now_us=system_time_us,
        zone_of=zone_of,
        is_read_only=config.read_only,
        shell_only=frozenset(name for name, person in config.people.items() if not person.accounts),
        setup=inspect_setup(config, RISKS, OPT_INS),
        local_handlers={},
        local_executors={},
        complete_report=lambda _command, _observation, _user, report: report,
        mark_snoozes=lambda _command, _cluster, report: report,
        precheck=lambda _command: None,
        known_guests=lambda _cluster: {},
        known_silent=lambda _cluster: (),
    )


def build_rules(config: Config) -> tuple[Rule, ...]:
    """Return the `[[policy]]` rules, and those by which other settings give access."""
    rules = [*map(_rule, config.policy), DENY_BY_DEFAULT]
    for name, table in config.clusters.items():
        readers = {ANYONE} if table.workspace_reads else map(channel_group, table.own_channels)
        rules.append(Rule(clusters=frozenset({name}), readers=frozenset(readers)))
    auditors = frozenset(group for group, scope in config.audit.reading.groups.items() if scope is not Scope.OWN)
    rules.append(Rule(actions=frozenset({AUDIT.name}), readers=auditors))
    return tuple(rules)


def build_delegations(config: Config) -> tuple[Delegation, ...]:
    return tuple(Delegation(**table.model_dump()) for table in config.delegation)


def _build_run_action(config: Config, rules: tuple[Rule, ...]) -> Action:
    commands = [table.declare(name) for name, table in config.commands.items()]
    disabled = [
        name for name in config.commands if not is_enabled(policy_name(RUN_ACTION, name), Risk.DESTRUCTIVE, None, rules)
    ]
    return run.build_action(commands, disabled)


def audit_settings(config: Config, flow: CommandProcessor) -> AuditSettings:
    people = actors_by_person(config)
    rights = ReadPermissions(config.audit.reading.everybody, config.audit.reading.groups)
    clusters, actions = frozenset(flow.clusters), frozenset(flow.actions)
    channels = frozenset({config.audit.channel or ""} - {""}).union(
        *(cluster.channels for cluster in flow.clusters.values())
    )
    nodes = frozenset(node for cluster in flow.clusters.values() for node in cluster.nodes.names)
    addresses: dict[str, ClusterAddress] = {
        name: ClusterAddress(cluster.channels, frozenset(cluster.nodes.names), cluster.is_default)
        for name, cluster in flow.clusters.items()
    }
    zone = config.audit.reading.timezone
    watched = watch_settings(config).intervals_us
    return AuditSettings(clusters, actions, people, rights, zone, flow.rules, channels, nodes, addresses, watched)


def watch_settings(config: Config) -> WatchSettings:
    nodes: dict[str, list[str]] = {}
    intervals_us: dict[str, int] = {}
    for name, table in config.clusters.items():
        nodes[name] = [node.name for node in table.nodes]
        if table.watch:
            intervals_us[name] = round(table.watch.every_s * SECOND_US)
    return WatchSettings(nodes, intervals_us)


def config_snapshot(config: Config) -> FlatConfig:
    """Flatten the configuration into keys and values. Secrets appear only as references."""
    tables = omit_unset_settings(config.model_dump(exclude={"folder"}))
    for name, command in config.commands.items():  # keep the boundaries of arguments and the order of parameters
        parameters = {key: table.model_dump(exclude_unset=True) for key, table in command.parameters.items()}
        tables["commands"][name].update(
            argv=shlex.join(command.argv), check=shlex.join(command.check), parameters=json.dumps(parameters)
        )
    return flatten({key: _json(value) for key, value in tables.items()})


def _json(value: object) -> Json:
    """Convert a value to JSON, sorting sets so that the result is stable."""
    match value:
        case None | bool() | int():
            return value
        case Mapping():
            return {str(key): _json(member) for key, member in value.items()}
        case set() | frozenset():
            return sorted((_json(element) for element in value), key=str)
        case list() | tuple():
            return [_json(element) for element in value]
    return str(value)


def _rule(table: PolicyTable) -> Rule:
    return Rule(
        actions=table.actions,
        clusters=table.clusters,
        risks=table.risks,
        groups=table.groups,
        approvals=tuple(ApproverQuota(quota.group, quota.count) for quota in table.approvals),
        reason=table.reason,
        ticket=table.ticket,
        typed=table.typed,
        hours=table.hours,
        scheduled_hours=table.scheduled_hours,
        approve_within_s=_seconds(table.approve_within_min),
        execute_within_s=_seconds(table.execute_within_min),
        cooldown_s=table.cooldown_min * 60,
        escalate_to=table.escalate_to,
        approvals_except=table.approvals_except,
        self_confirm_routine=table.self_confirm_routine,
    )


def _seconds(minutes: int | None) -> int | None:
    return None if minutes is None else minutes * 60


def slack_settings(config: Config) -> SlackSettings:
    """Build the Slack settings. Raise `ConfigError` if a secret is missing."""
    slack, folder = config.slack, config.folder
    needed = slack.app_token if slack.transport == "socket" else slack.signing_secret
    people = {short_account(account): name for name, person in config.people.items() for account in person.accounts}
    return SlackSettings(
        bot_token=resolve_token(slack.bot_token, folder),
        app_token=resolve_token(needed, folder) if needed and slack.transport == "socket" else None,
        signing_secret=resolve_token(needed, folder) if needed and slack.transport == "http" else None,
        base_url=slack.base_url,
        language=slack.language,
        teams=slack.teams,
        people=people,
        groups={name: build_group(config, group) for name, group in config.groups.items()} | _channel_groups(config),
        channels=_channels(config),
        unused_groups=frozenset(config.groups) - _permission_groups(config),
        proxy=slack_proxy(config),
    )


def _permission_groups(config: Config) -> set[str]:
    """Return the groups on which a Slack user's permissions depend."""
    used = {*config.audit.reading.groups, *([config.break_glass.group] if config.break_glass else [])}
    used = used.union(*(table.groups for table in config.delegation))
    return used.union(*(rule.named_groups for rule in build_rules(config)))


def _channel_groups(config: Config) -> dict[str, Group]:
    """Return a group for each channel of a private cluster."""
    rules = build_rules(config)
    operators: dict[str, frozenset[str]] = {}  # by channel, the groups with access to all of its clusters
    for name, table in config.clusters.items():
        if table.workspace_reads:
            continue
        groups = find_operators(ClusterName(name), rules)
        for channel in table.own_channels:
            operators[channel] = groups & operators.get(channel, groups)
    return {channel_group(id_): Group(channel=id_, outranked_by=groups) for id_, groups in operators.items()}


def _channels(config: Config) -> frozenset[str]:
    """Return every channel that the bot posts in."""
    watches = (cluster.watch.channel for cluster in config.clusters.values() if cluster.watch)
    channels = frozenset(filter(None, (*oversight_channels(config), *watches)))
    return channels.union(*(cluster.channels for cluster in config.clusters.values()))


def oversight_channels(config: Config) -> tuple[str, ...]:
    """Return the break-glass and audit channels."""
    return tuple(table.channel for table in (config.break_glass, config.audit) if table and table.channel)


def build_group(config: Config, group: GroupTable) -> Group:
    by_name = {
        short_account(account)
        for name in group.people & config.people.keys()
        for account in config.people[name].accounts
    }
    return Group(
        frozenset(by_name | {short_account(account) for account in group.people - config.people.keys()}),
        group.usergroups,
    )
