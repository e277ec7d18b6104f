"""`pve-cluster-bot check`: test the configuration, database, Slack app and node access."""

import re
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Annotated

import typer

from bot.actions.run import check_commands
from bot.app.factories import base, configuration, database
from bot.app.factories.paced_reads import is_timeout
from bot.approvals.repository import CorruptRequestError
from bot.approvals.request import OPEN, State
from bot.cli import next_steps
from bot.cli.check.access import check_mentions, check_open_snoozes, check_readers, look_up_channels
from bot.cli.check.bmcs import check_bmcs
from bot.cli.check.delegations import check_delegated_tags
from bot.cli.check.key_copy import check_key_copy, report_unlisted_files
from bot.cli.check.privileges import check_privileges
from bot.cli.check.rights import check_rights
from bot.cli.check.settings import check_audit_file, check_watches
from bot.cli.database_findings import check_anchors, check_other_logs, check_owners
from bot.cli.options import AsJson, ConfigFile
from bot.cli.output import format_finding, language, print_json, print_line
from bot.cli.progress import notice_if_slow
from bot.cli.slack_setup import find_token_mistake, unsaved_proxy
from bot.commands.policy import OPT_INS, RISKS
from bot.commands.reads.node_reads import NodeRead
from bot.config.loader import Config, ConfigError, resolve_secret, secret_references
from bot.config.open_changes import check_disabled_changes, check_open_changes
from bot.connectors.ssh.messages import ADDRESS_FAILURES, READER_OUTDATED, SUDO_REFUSED, reader_command
from bot.connectors.ssh.nodes import Login, SshProbe
from bot.core.action import CommandResult, Finding, Json, NodeUnreachableError, Severity
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import NodeName
from bot.core.units import SECOND_US
from bot.core.wording.command_names import name_command
from bot.services.clock import system_time_us
from bot.services.clock_lead import LEAD_FIX
from bot.store import VerificationResult, clock_lag_us, find_corrupt_requests
lazy from bot.app.factories import feeds
lazy from bot.app.health import CLOCK_BEHIND, MAX_CLOCK_LAG_US
lazy from bot.cli.check.samples import check_samples
lazy from bot.slack.api.check import TOKEN

EXIT_NOT_FOUND = 127  # env(1): the program was not found
_RUN_OTHERS = frozenset({"sh", "bash", "env", "timeout"})
_NOT_FOUND = re.compile(
    r"(?P<by_shell>[\w./+-]{1,80}): (?:command )?not found$"
    r"|^(?:env:|timeout: failed to run command) ['‘](?P<by_wrapper>[\w./+-]{1,80})['’]: No such file",
    re.MULTILINE,
)


Section = tuple[str, Finding]
SHELL_SLOW_US = 100_000
_MAX_NAMED = 5
_SLACK_SECRETS = ("slack.bot_token", "slack.app_token", "slack.signing_secret")
OVER = frozenset(State) - OPEN


def check(
    config: ConfigFile,
    *,
    slack: Annotated[bool, typer.Option("--slack", help="Test Slack, but not the nodes or syslog.")] = False,
    ssh: Annotated[bool, typer.Option("--ssh", help="Test the nodes, but not Slack or syslog.")] = False,
    samples: Annotated[
        bool | None,
        typer.Option(
            "--samples/--no-samples",
            help="With --slack: post, edit and delete sample messages. Default: ask in a terminal, otherwise no.",
        ),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Test the config, database, Slack app, node access and BMCs, and suggest fixes."""
    if samples and not slack:
        raise typer.BadParameter(_NEEDS_SLACK.render(language()), param_hint="--samples")
    if not slack:
        with notice_if_slow():
            sys.exit(0 if run_checks(config, ssh=ssh, as_json=as_json) else 1)

    if samples is None and (as_json or not _is_interactive()):
        samples = False
    with notice_if_slow():  # ends before the question
        lines = _collect(config, slack=True, ssh=ssh)
    if not as_json:
        _show(lines, as_json=False)
    earlier = [finding for part, finding in lines if part == "slack"]
    tested = [("slack", finding) for finding in check_samples(config, earlier, consent=samples)]
    _show([*lines, *tested] if as_json else tested, as_json=as_json)
    sys.exit(0 if _has_passed([*lines, *tested]) else 1)


def run_checks(config: Path, *, ssh: bool = False, as_json: bool = False) -> bool:
    """Print the findings, and return whether all checks passed. Nothing is asked or posted."""
    lines = _collect(config, slack=False, ssh=ssh)
    _show(lines, as_json=as_json)
    return _has_passed(lines)


def _is_interactive() -> bool:
    return all(stream and stream.isatty() for stream in (sys.stdin, sys.stdout, sys.stderr))


def _has_passed(lines: list[Section]) -> bool:
    return all(finding.level is not Severity.BAD for _, finding in lines)


def _collect(config: Path, *, slack: bool, ssh: bool) -> list[Section]:
    lines: list[Section] = []
    try:
        read = configuration.load_config(config)
        lines += [("config", Finding(Severity.GOOD, READ.format(path=config)))]
        lines += [("config", finding) for finding in (*read.warnings, *check_watches(read, config))]
        commands = [table.declare(name) for name, table in read.commands.items()]
        lines += [("config", finding) for finding in check_commands(commands)]
        lines += [("policy", finding) for finding in check_open_changes(read, RISKS, OPT_INS)]
        lines += _check_empty_groups(read)
        lines += [("policy", finding) for finding in check_disabled_changes(read, RISKS, OPT_INS)]
        rules = base.build_rules(read)
        slack_lines = [*_check_slack(read)] if slack or not ssh else []
        channels = look_up_channels(read) if any(finding.code == TOKEN.code for _, finding in slack_lines) else {}
        lines += [("policy", finding) for finding in check_readers(read, rules, channels)]
        lines += [("policy", finding) for finding in check_mentions(read, rules)]
        lines += [("policy", finding) for finding in check_open_snoozes(read, rules)]
        lines += [("policy", finding) for finding in check_rights(read, channels)]
        lines += [*_check_secrets(read), *_check_database(read, config)]
        lines += slack_lines
        lines += _check_nodes(read, config) if ssh or not slack else ()
        lines += _check_sinks(read) if not ssh and not slack else ()
    except ConfigError as bad:
        lines += [
            ("config", Finding(Severity.BAD, mistake.with_code("check.config-invalid"))) for mistake in bad.mistakes
        ]
    return lines


def _show(lines: list[Section], *, as_json: bool) -> None:
    lang = language()
    if as_json:
        payload: list[Json] = [
            {
                "component": part,
                "code": f.code,
                "severity": f.level.value,
                "message": f.text.render(lang),
                "fix": f.fix.render(lang) if f.fix else None,
            }
            for part, f in lines
        ]
        print_json({"ok": _has_passed(lines), "findings": payload})
        return
    for part, finding in lines:
        label = "audit log" if finding.code in {LEDGER.code, BROKEN.code} else part  # JSON keeps "ledger"
        print_line(f"{label:<10} {format_finding(finding, lang)}")


def _check_empty_groups(config: Config) -> Iterator[Section]:
    """Warn about `groups = []`, which reads as "nobody". Released versions accept it, so it must keep loading."""
    for number, rule in enumerate(config.policy):
        if "groups" in rule.model_fields_set and not rule.groups:
            yield "policy", Finding(Severity.WARNING, _EMPTY_GROUPS.format(number=number), _EMPTY_GROUPS_FIX)


def _check_secrets(config: Config) -> Iterator[Section]:
    for key, reference in secret_references(config):
        try:
            secret = resolve_secret(reference, config.folder)
        except ConfigError as bad:
            yield "secrets", Finding(Severity.BAD, SECRET.format(key=key, why=bad.text))
            continue
        if key in _SLACK_SECRETS and (mistake := find_token_mistake(secret)):
            yield "secrets", Finding(Severity.BAD, SECRET.format(key=f"{key} ({reference})", why=mistake))
        else:
            yield "secrets", Finding(Severity.GOOD, SECRET_THERE.format(key=key, reference=reference))


def _check_database(config: Config, path: Path) -> Iterator[Section]:
    try:
        with database.LedgerSession.open(config) as session:
            yield "database", Finding(Severity.GOOD, DATABASE)
            yield "ledger", _check_ledger(session.ledger.verify())
            yield from (("database", finding) for finding in check_other_logs(config, path, session.ledger))
            yield from (
                ("database", finding) for finding in (*check_anchors(config, path), *check_audit_file(config, path))
            )
            yield from (
                ("requests", _corrupt_request(*corrupt)) for corrupt in find_corrupt_requests(session.ledger.engine)
            )
            yield from (
                ("clock", finding) for finding in _check_clock(clock_lag_us(session.ledger.engine, system_time_us))
            )
    except UserError as refused:
        yield "database", Finding(Severity.BAD, refused.text.with_code("check.database-unavailable"))
        with suppress(UserError):  # an invalid database.url
            yield from (("database", finding) for finding in check_other_logs(config, path))
    with suppress(UserError):
        yield from (("database", finding) for finding in check_owners(config))


def _check_ledger(verdict: VerificationResult) -> Finding:
    if verdict.is_intact:
        return Finding(Severity.GOOD, LEDGER.format(rows=verdict.rows))
    return Finding(Severity.BAD, BROKEN.format(rows=verdict.rows, problem=verdict.problem), BROKEN_FIX)


def _corrupt_request(error: CorruptRequestError, state: str) -> Finding:
    """Report a corrupt request. A finished one is only a warning, since just its card is lost."""
    level = Severity.WARNING if state in OVER else Severity.BAD
    return Finding(level, CORRUPT_REQUEST.format(id=error.id, state=state, why=error.why), CORRUPT_REQUEST_FIX)


def _check_clock(behind_us: int) -> Iterator[Finding]:
    if behind_us >= MAX_CLOCK_LAG_US:
        yield Finding(Severity.WARNING, CLOCK_BEHIND.format(seconds=behind_us // SECOND_US), LEAD_FIX)


def _check_slack(config: Config) -> Iterator[Section]:
    from bot.slack.api.check import check as check_slack
    from bot.slack.api.client import sync_client

    try:
        settings = base.slack_settings(config)
    except ConfigError as bad:
        yield "slack", Finding(Severity.BAD, bad.text.with_code("check.slack-config-invalid"))
        return
    for finding in check_slack(sync_client(settings), settings):
        yield "slack", finding
    if unsaved_proxy(config):
        yield "slack", Finding(Severity.NOTE, _UNSAVED_PROXY, _UNSAVED_PROXY_FIX)


def _check_nodes(config: Config, path: Path) -> Iterator[Section]:
    reached: dict[str, set[str]] = {name: set() for name in config.clusters}
    reads: dict[str, list[base.ReadResults]] = {name: [] for name in config.clusters}
    for name, probe, answers in base.probe_clusters(config):
        reads[name].append(answers)
        reached[name] |= {probe.node} if probe.problem is None else set()
        table = config.clusters[name]
        login = {**base.node_logins(config, table), **base.external_logins(config, table)}[probe.node]
        is_node = probe.node in base.node_logins(config, table)
        for finding in (
            *_check_login(probe, answers, is_node=is_node),
            *_route(probe, login),
            *check_reads(probe.node, login, answers),
            *check_privileges(probe, login, answers, is_read_only=config.read_only),
            *_check_shell_speed(probe),
        ):
            yield name, finding
        if is_node and probe.lacks_key_files:
            yield name, report_unlisted_files(probe.node)
        if is_node and probe.root_keys:
            init = next_steps.command(path, "init")
            for finding in check_key_copy(probe.node, probe.root_keys, init, wants_copy=not config.read_only):
                yield name, finding
    delegations = base.build_delegations(config)
    for name, nodes in reached.items():
        yield from ((name, finding) for finding in check_delegated_tags(name, delegations, reads[name]))
        yield from ((name, finding) for finding in check_bmcs(config, name, nodes))


def _check_sinks(config: Config) -> Iterator[Section]:
    """Test the syslog connections. A webhook cannot be tested without sending it events."""
    for name, table in config.syslog.items():
        try:
            feeds.build_syslog_sink(table).check_connection()
        except UserError as refused:
            yield "feeds", Finding(Severity.BAD, HANDSHAKE_FAILED.format(name=name, why=refused.text))
        else:
            yield "feeds", Finding(Severity.GOOD, HANDSHAKE_OK.format(name=name, host=table.host))
            if table.max_message_bytes is None and table.form != "cef":  # CEF messages are always short
                yield "feeds", Finding(Severity.WARNING, _NO_SIZE_LIMIT.format(name=name), _SET_SIZE_LIMIT)


def _check_login(probe: SshProbe, answers: base.ReadResults, *, is_node: bool) -> Iterator[Finding]:
    if probe.problem is not None:
        fix = _OTHER_ADDRESS.format(node=probe.node) if is_node and probe.problem.code in ADDRESS_FAILURES else None
        yield Finding(Severity.BAD, NOT_REACHED.format(node=probe.node, why=probe.problem), fix)
        return
    text = REACHED if answers else REACHED_EXTERNAL
    yield Finding(Severity.GOOD, text.format(node=probe.node, fingerprint=probe.fingerprint, count=len(answers)))


def _route(probe: SshProbe, login: Login) -> Iterator[Finding]:
    hops: list[str] = []
    while login.jump:
        login = login.jump
        hops.insert(0, f"{login.user}@{login.host} port {login.port}")
    if hops and probe.problem is None:
        yield Finding(Severity.GOOD, THROUGH_JUMP_HOST.format(node=probe.node, hops=" → ".join(hops)))


def _check_shell_speed(probe: SshProbe) -> Iterator[Finding]:
    if (probe.shell_us or 0) > SHELL_SLOW_US:
        milliseconds = (probe.shell_us or 0) // 1000
        yield Finding(Severity.WARNING, SLOW.format(node=probe.node, milliseconds=milliseconds), SLOW_FIX)


def check_reads(
    node: NodeName, login: Login, answers: Mapping[NodeRead, CommandResult | NodeUnreachableError]
) -> Iterator[Finding]:
    """Report the reads that a node refused or answered unparsably. Refusals are grouped by reason."""
    failed = {read: answer for read, answer in answers.items() if isinstance(answer, NodeUnreachableError)}
    timed_out = [read for read, answer in failed.items() if is_timeout(answer)]
    if len(timed_out) > 1:  # each error names its own command
        failed |= dict.fromkeys(timed_out, NodeUnreachableError(_TIMED_OUT))
    required = (answer for read, answer in failed.items() if read.is_required)
    # An outdated reader is normal after an upgrade, whichever reads it lacks.
    fatal_reasons = {str(answer) for answer in required if answer.text.code != READER_OUTDATED.code}
    fatal = {read: answer for read, answer in failed.items() if str(answer) in fatal_reasons}
    yield from _refused_reads(node, login, fatal)
    if optional := [read for read in failed if read not in fatal]:
        reason = failed[optional[0]].text
        text = NOT_CHECKED.format(node=node, commands=_name_commands(optional), why=reason)
        yield Finding(Severity.WARNING, text, _sudo_fix(login, reason))
    for read, answer in answers.items():
        if isinstance(answer, CommandResult) and (why := read.parse_error(answer)) is not None:
            yield _unparsable_read(node, login, read, answer, why)


def _refused_reads(
    node: NodeName, login: Login, answers: Mapping[NodeRead, CommandResult | NodeUnreachableError]
) -> Iterator[Finding]:
    by_reason: dict[str, list[NodeRead]] = {}
    reasons: dict[str, Text] = {}
    for read, answer in answers.items():
        if isinstance(answer, NodeUnreachableError):
            by_reason.setdefault(str(answer), []).append(read)
            reasons[str(answer)] = answer.text
    for reason, reads in by_reason.items():
        text = NOT_RUN.format(node=node, commands=_name_commands(reads), why=reasons[reason])
        yield Finding(Severity.BAD, text, _sudo_fix(login, reasons[reason]))


def _name_commands(reads: list[NodeRead]) -> Text:
    named = ", ".join(f"`{name_command(read.argv)}`" for read in reads[:_MAX_NAMED])
    return _AND_MORE.format(commands=named, n=len(reads) - _MAX_NAMED) if len(reads) > _MAX_NAMED else verbatim(named)


def _sudo_fix(login: Login, why: Text) -> Text | None:
    return ALLOW.format(user=login.user, init=reader_command(login)) if why.code == SUDO_REFUSED.code else None


def _unparsable_read(node: NodeName, login: Login, read: NodeRead, answer: CommandResult, why: str) -> Finding:
    command = name_command(read.argv, 300)  # the fix asks the user to run it
    values = {"node": node, "command": command, "actions": ", ".join(read.actions), "why": why}
    level = Severity.BAD if read.is_required else Severity.WARNING
    if program := _find_missing_program(read, answer):
        fix = INSTALL.format(program=program, host=login.host, user=login.user)
        return Finding(level, MISSING.format(program=program, **values), fix)
    return Finding(level, NOT_READ.format(**values), TRY.format(host=login.host, user=login.user))


def _find_missing_program(read: NodeRead, answer: CommandResult) -> str:
    """Take the name from the error, because a script passes on the exit code of a program that it could not find."""
    if answer.exit != EXIT_NOT_FOUND:
        return ""
    if missing := _NOT_FOUND.search(answer.stderr):
        return missing["by_shell"] or missing["by_wrapper"]
    return "" if read.argv[0] in _RUN_OTHERS else read.argv[0]


_NEEDS_SLACK = Text("needs --slack")
_EMPTY_GROUPS = Text(
    "policy[{number}].groups is empty, so this rule does not limit who can request", code="check.groups-empty"
)
_EMPTY_GROUPS_FIX = Text("Name a group, or remove the key. To allow nobody, name a group without members.")
_UNSAVED_PROXY = Text(
    "The proxy to Slack comes from this shell's environment, which a service does not inherit",
    code="check.proxy-unsaved",
)
_UNSAVED_PROXY_FIX = Text("Set slack.proxy in the config. See docs/slack.md.")
_OTHER_ADDRESS = Text("If the bot must reach {node} at another address, run `init root@ADDRESS --node {node}=ADDRESS`")
_TIMED_OUT = Text("These commands timed out: check the node's load and storage")
NOT_RUN = Text("{node}: cannot run {commands}. {why}", code="check.read-refused")
NOT_CHECKED = Text(
    "{node}: cannot run {commands}. Dependent checks are reported as not checked; everything else works. {why}",
    code="check.optional-read-refused",
)
ALLOW = Text("For a read-only login, run `{init}`. For changes, give {user} unrestricted sudo")
_AND_MORE = Text("{commands} and {n} more")
MISSING = Text("{node}: {program} not found. Needed for: {actions}", code="check.program-missing")
INSTALL = Text("Install {program} on {host}, or add it to the PATH of {user}")
NOT_READ = Text(
    "{node}: cannot parse the output of `{command}` ({why}). Needed for: {actions}", code="check.output-unreadable"
)
TRY = Text("Run the command on {host} as {user} and fix any error it reports")
READ = Text("{path} is valid", code="check.config-valid")
SECRET = Text("{key}: {why}", code="check.secret-unreadable")
SECRET_THERE = Text("{key}: found in {reference}", code="check.secret-found")
DATABASE = Text("The database is up to date and writable, and its triggers are intact", code="check.database-ready")
LEDGER = Text("The audit log is intact ({rows} {rows:event|events})", code="check.audit-log-intact")
BROKEN = Text(
    "The audit log was modified outside the bot: {problem}. Intact events before that point: {rows}",
    code="check.audit-log-altered",
)
BROKEN_FIX = Text("Keep the database as evidence, find out who has write access, then restore a backup")
CORRUPT_REQUEST = Text(
    "Cannot read request {id} ({state}): {why}. It will not run. If it was running, its cluster stays locked.",
    code="check.request-unreadable",
)
CORRUPT_REQUEST_FIX = Text(
    "Run the bot version that created the request. If the bot did not create it, find out who has write "
    "access to the database."
)
NOT_REACHED = Text("{node}: {why}", code="check.node-unreachable")
REACHED = Text(
    "{node}: logged in, host key {fingerprint} verified, {count} read commands tested", code="check.node-ready"
)
REACHED_EXTERNAL = Text("{node}: logged in, host key {fingerprint} verified", code="check.host-reachable")
THROUGH_JUMP_HOST = Text(
    "{node}: connected through {hops}; host key verified on every hop", code="check.jump-host-ready"
)
HANDSHAKE_OK = Text("syslog.{name}: connected to {host} over TLS, certificate verified", code="check.syslog-reachable")
HANDSHAKE_FAILED = Text("syslog.{name}: {why}", code="check.syslog-unreachable")
_NO_SIZE_LIMIT = Text(
    "syslog.{name}: long events are sent whole, and rsyslog at its default settings splits them into invalid messages",
    code="check.syslog-size-unknown",
)
_SET_SIZE_LIMIT = Text(
    "Set max_message_bytes to the receiver's limit. For rsyslog, that is maxMessageSize: 8096 by default."
)
SLOW = Text("{node}: the login shell takes {milliseconds} ms to run an empty command", code="check.node-slow")
SLOW_FIX = Text("Check the shell's startup files, such as ~/.bashrc")
