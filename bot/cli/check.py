"""`pve-cluster-bot check`: test the configuration, database, Slack app and node access."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from typing import Annotated

import typer

from bot.app.factories import base
from bot.approvals.repository import CorruptRequestError
from bot.approvals.request import OPEN, State
from bot.cli.options import AsJson, ConfigFile
from bot.cli.output import format_finding, language, print_json
from bot.commands.node_reads import NodeRead
from bot.commands.policy import RISKS
from bot.config.loader import Config, ConfigError, resolve_secret, secret_references
from bot.config.open_changes import check_open_changes
from bot.connectors.ssh.nodes import Login, SshProbe
from bot.connectors.ssh.sudoers import sudoers_line
from bot.core.action import CommandResult, Finding, Json, NodeUnreachableError, Severity
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import NodeName
from bot.core.units import SECOND_US
from bot.services.clock import system_time_us
from bot.store import VerificationResult, clock_lag_us, find_corrupt_requests

EXIT_NOT_FOUND = 127  # env(1): the program was not found


Section = tuple[str, Finding]
SHELL_SLOW_US = 100_000
OVER = frozenset(State) - OPEN


def check(
    config: ConfigFile,
    *,
    slack: Annotated[bool, typer.Option("--slack", help="Of the outside, only Slack.")] = False,
    ssh: Annotated[bool, typer.Option("--ssh", help="Of the outside, only the nodes.")] = False,
    as_json: AsJson = False,
) -> None:
    """Test each part of the configuration and suggest fixes."""
    lines: list[Section] = []
    try:
        read = base.load_config(config)
        lines += [("config", Finding(Severity.GOOD, READ.format(path=config)))]
        lines += [("policy", finding) for finding in check_open_changes(read, RISKS)]
        lines += [*_check_secrets(read), *_check_database(read)]
        lines += _check_slack(read) if slack or not ssh else ()
        lines += _check_nodes(read) if ssh or not slack else ()
        lines += _check_sinks(read) if not ssh and not slack else ()
    except ConfigError as bad:
        lines += [
            ("config", Finding(Severity.BAD, mistake.with_code("check.config-invalid"))) for mistake in bad.mistakes
        ]
    _show(lines, as_json=as_json)
    sys.exit(int(any(finding.level is Severity.BAD for _, finding in lines)))


def _show(lines: list[Section], *, as_json: bool) -> None:
    lang = language()
    if as_json:
        payload: list[Json] = [
            {
                "component": part,
                "part": part,
                "code": f.code,
                "level": f.level.value,
                "severity": f.level.value,
                "message": f.text.render(lang),
                "text": f.text.render(lang),
                "fix": f.fix.render(lang) if f.fix else None,
            }
            for part, f in lines
        ]
        print_json({"ok": all(f.level is not Severity.BAD for _, f in lines), "findings": payload})
        return
    for part, finding in lines:
        typer.echo(f"{part:<10} {format_finding(finding, lang)}")


def _check_secrets(config: Config) -> Iterator[Section]:
    for key, reference in secret_references(config):
        try:
            resolve_secret(reference, config.folder)
        except ConfigError as bad:
            yield "secrets", Finding(Severity.BAD, SECRET.format(key=key, why=bad.text))
        else:
            yield "secrets", Finding(Severity.GOOD, SECRET_THERE.format(key=key, reference=reference))


def _check_database(config: Config) -> Iterator[Section]:
    try:
        with base.LedgerSession.open(config) as session:
            yield "database", Finding(Severity.GOOD, DATABASE)
            yield "ledger", _check_ledger(session.ledger.verify())
            yield from (
                ("requests", _corrupt_request(*corrupt)) for corrupt in find_corrupt_requests(session.ledger.engine)
            )
            yield from (
                ("clock", finding) for finding in _check_clock(clock_lag_us(session.ledger.engine, system_time_us))
            )
    except UserError as refused:
        yield "database", Finding(Severity.BAD, refused.text.with_code("check.database-unavailable"))


def _check_ledger(verdict: VerificationResult) -> Finding:
    if verdict.is_intact:
        return Finding(Severity.GOOD, LEDGER.format(rows=verdict.rows))
    return Finding(Severity.BAD, BROKEN.format(rows=verdict.rows, problem=verdict.problem), BROKEN_FIX)


def _corrupt_request(found: CorruptRequestError, state: str) -> Finding:
    """Report a corrupt request. A finished one is only a warning, since just its card is lost."""
    level = Severity.WARNING if state in OVER else Severity.BAD
    return Finding(level, CORRUPT_REQUEST.format(id=found.id, state=state, why=found.why), CORRUPT_REQUEST_FIX)


def _check_clock(behind_us: int) -> Iterator[Finding]:
    from bot.app.health import CLOCK_BEHIND, MAX_CLOCK_LAG_US  # deferred for faster startup

    if behind_us >= MAX_CLOCK_LAG_US:
        yield Finding(Severity.WARNING, CLOCK_BEHIND.format(seconds=behind_us // SECOND_US), CLOCK_FIX)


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


def _check_nodes(config: Config) -> Iterator[Section]:
    for name, probe, answers in base.probe_clusters(config):
        table = config.clusters[name]
        login = {**base.node_logins(config, table), **base.external_logins(config, table)}[probe.node]
        for finding in (
            *_check_login(probe, answers),
            *_route(probe, login),
            *check_reads(probe.node, login, answers),
            *_check_shell_speed(probe),
            *_check_can_run_steps(probe),
        ):
            yield name, finding


def _check_sinks(config: Config) -> Iterator[Section]:
    """Test the syslog connections. A webhook cannot be tested without sending it events."""
    from bot.app.factories import feeds  # deferred for faster startup

    for name, table in config.syslog.items():
        try:
            feeds.build_syslog_sink(table).check_connection()
        except UserError as refused:
            yield "feeds", Finding(Severity.BAD, HANDSHAKE_FAILED.format(name=name, why=refused.text))
        else:
            yield "feeds", Finding(Severity.GOOD, HANDSHAKE_OK.format(name=name, host=table.host))


def _check_login(probe: SshProbe, answers: base.ReadResults) -> Iterator[Finding]:
    if probe.problem is not None:
        yield Finding(Severity.BAD, NOT_REACHED.format(node=probe.node, why=probe.problem))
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


def _check_can_run_steps(probe: SshProbe) -> Iterator[Finding]:
    """Warn about obstacles to running steps. They do not affect reads."""
    for why in probe.obstacles:
        yield Finding(Severity.WARNING, NO_CHANGES.format(node=probe.node, why=why))


def check_reads(
    node: NodeName, login: Login, answers: Mapping[NodeRead, CommandResult | NodeUnreachableError]
) -> Iterator[Finding]:
    """Report the reads that a node refused or answered unparsably. Refusals are grouped by reason."""
    failed = {read: answer for read, answer in answers.items() if isinstance(answer, NodeUnreachableError)}
    fatal_reasons = {str(answer) for read, answer in failed.items() if read.is_required}
    fatal = {read: answer for read, answer in failed.items() if str(answer) in fatal_reasons}
    yield from _refused_reads(node, login, fatal)
    if optional := [read for read in failed if read not in fatal]:
        commands = ", ".join(f"`{' '.join(read.argv)}`" for read in optional)
        text = NOT_CHECKED.format(node=node, commands=commands, why=failed[optional[0]].text)
        yield Finding(Severity.WARNING, text, _sudoers(login, optional) if login.sudo else None)
    for read, answer in answers.items():
        if isinstance(answer, CommandResult) and (why := read.parse_error(answer)) is not None:
            yield _unparsable_read(node, login, read, answer.exit, why)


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
        commands = ", ".join(f"`{' '.join(read.argv)}`" for read in reads)
        text = NOT_RUN.format(node=node, commands=commands, why=reasons[reason])
        yield Finding(Severity.BAD, text, _sudoers(login, reads) if login.sudo else None)


def _sudoers(login: Login, refused: list[NodeRead]) -> Text:
    lines = "\n     ".join(sudoers_line(login.user, read.argv) for read in refused)
    return ALLOW.format(host=login.host, lines=verbatim(lines))


def _unparsable_read(node: NodeName, login: Login, read: NodeRead, exit_: int, why: str) -> Finding:
    values = {"node": node, "command": " ".join(read.argv), "actions": ", ".join(read.actions), "why": why}
    level = Severity.BAD if read.is_required else Severity.WARNING
    if exit_ == EXIT_NOT_FOUND:
        fix = INSTALL.format(program=read.argv[0], host=login.host, user=login.user)
        return Finding(level, MISSING.format(program=read.argv[0], **values), fix)
    return Finding(level, NOT_READ.format(**values), TRY.format(host=login.host, user=login.user))


NOT_RUN = Text(
    code="check.read-refused",
    en="{node}: {commands} cannot be run. {why}",
    fr="{node} : {commands} ne peut pas tourner. {why}",
)
NOT_CHECKED = Text(
    code="check.optional-read-refused",
    en="{node}: {commands} cannot be run. The checks that need them are reported as not checked; the rest works. {why}",
    fr="{node} : impossible d'exécuter {commands}. Les contrôles concernés sont signalés comme non vérifiés ; le reste "
    "fonctionne. {why}",
)
ALLOW = Text(
    en="If sudo refused, add to sudoers on {host} (visudo):\n     {lines}",
    fr="Si sudo a refusé, ajoutez à sudoers sur {host} (visudo) :\n     {lines}",
)
MISSING = Text(
    code="check.program-missing",
    en="{node} has no {program}, which is needed for: {actions}",
    fr="{node} n'a pas {program}, nécessaire pour : {actions}",
)
INSTALL = Text(
    en="Install the package of {program} on {host}, or put it where {user} finds it (PATH)",
    fr="Installez le paquet de {program} sur {host}, ou mettez-le là où {user} le trouve (PATH)",
)
NOT_READ = Text(
    code="check.output-unreadable",
    en="{node}: what `{command}` answered cannot be read ({why}), which is needed for: {actions}",
    fr="{node} : la réponse de `{command}` est illisible ({why}), nécessaire pour : {actions}",
)
TRY = Text(
    en="Run it on {host} as {user} and mend what it says there",
    fr="Lancez-la sur {host} en tant que {user} et corrigez ce qu'elle y dit",
)
READ = Text(code="check.config-valid", en="{path} is in order", fr="{path} est en ordre")
SECRET = Text(code="check.secret-unreadable", en="{key}: {why}", fr="{key} : {why}")
SECRET_THERE = Text(
    code="check.secret-found", en="{key}: {reference} holds a secret", fr="{key} : {reference} contient un secret"
)
DATABASE = Text(
    code="check.database-ready",
    en="The database is at this version, guarded, and can be written",
    fr="La base de données est à la bonne version, protégée et accessible en écriture",
)
LEDGER = Text(
    code="check.audit-log-intact",
    en="Every row of the ledger is as it was written, from 1 to {rows}",
    fr="Chaque ligne du registre est telle qu'elle fut écrite, de 1 à {rows}",
)
BROKEN = Text(
    code="check.audit-log-altered",
    en="The ledger was changed behind the bot's back: {problem}; the {rows} rows before are as they were written",
    fr="Le registre a été modifié dans le dos du bot : {problem} ; les {rows} lignes d'avant sont telles qu'elles furent écrites",
)
BROKEN_FIX = Text(
    en="Keep the database as it is, find out who can write it, then start again from a backup",
    fr="Gardez la base telle quelle, cherchez qui peut l'écrire, puis repartez d'une sauvegarde",
)
CORRUPT_REQUEST = Text(
    code="check.request-unreadable",
    en="Request {id}, {state} in the database, cannot be read ({why}). It never runs; if it was running, its cluster stays locked",
    fr="La demande {id}, {state} dans la base, est illisible ({why}). Elle n'est jamais exécutée ; si elle était en cours, "
    "son cluster reste verrouillé",
)
CORRUPT_REQUEST_FIX = Text(
    en="Start the version of the bot that wrote it; if none did, find out who can write the database",
    fr="Démarrez la version du bot qui l'a écrite ; si aucune ne l'a fait, cherchez qui peut écrire dans la base",
)
CLOCK_FIX = Text(
    en="Look at what timedatectl says of its time server. Until then the bot counts on from the ledger, so that every "
    "request has its full time",
    fr="Voyez ce que timedatectl dit de son serveur de temps. D'ici là le bot compte à partir du registre, pour que chaque "
    "demande ait tout son temps",
)
NOT_REACHED = Text(code="check.node-unreachable", en="{node}: {why}", fr="{node} : {why}")
REACHED = Text(
    code="check.node-ready",
    en="{node}: reached and logged in, host key {fingerprint} as known; asked all {count} questions of the actions",
    fr="{node} : joint, connexion acceptée, clé d'hôte {fingerprint}, celle attendue ; "
    "les {count} questions des actions sont posées",
)
REACHED_EXTERNAL = Text(
    code="check.host-reachable",
    en="{node}: reached and logged in, host key {fingerprint} as known",
    fr="{node} : joint, connexion acceptée, clé d'hôte {fingerprint}, celle attendue",
)
THROUGH_JUMP_HOST = Text(
    code="check.jump-host-ready",
    en="{node}: connected through {hops}; host key verified on every hop",
    fr="{node} : connexion via {hops} ; clé d'hôte vérifiée à chaque saut",
)
HANDSHAKE_OK = Text(
    code="check.syslog-reachable",
    en="syslog.{name}: {host} answers over TLS, with a certificate that is trusted",
    fr="syslog.{name} : {host} répond en TLS, avec un certificat de confiance",
)
HANDSHAKE_FAILED = Text(code="check.syslog-unreachable", en="syslog.{name}: {why}", fr="syslog.{name} : {why}")
NO_CHANGES = Text(
    code="check.node-read-only",
    en="{node} can be read, but changes cannot be relied upon there. {why}",
    fr="{node} peut être lu, mais on ne peut y compter sur les changements. {why}",
)
SLOW = Text(
    code="check.node-slow",
    en="{node}: a command that does nothing takes {milliseconds} ms",
    fr="{node} : une commande qui ne fait rien prend {milliseconds} ms",
)
SLOW_FIX = Text(
    en="Look at what the login shell's start-up files do, ~/.bashrc first",
    fr="Regardez ce que font les fichiers de démarrage du shell, ~/.bashrc d'abord",
)
