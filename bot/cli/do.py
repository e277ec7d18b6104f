"""`pve-cluster-bot do`: run a slash command from the shell, and optionally follow its request."""

import os
import shlex
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Annotated, Any, NoReturn
from uuid import uuid4

import typer
from typer.core import TyperCommand

from bot import store
from bot.app.factories import base, configuration, database
from bot.app.factories.people import shell_account
from bot.app.loading import loading_code
from bot.approvals.messages import InboundCommand
from bot.approvals.outcomes import describe_outcome, with_result
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Progress, Request, State
from bot.cli.options import AsJson, ConfigFile
from bot.cli.output import LABEL, language, print_json, print_line, print_report, print_stderr
from bot.cli.progress import notice_if_slow, status_line
from bot.cluster.health.corosync.power_loss import NO_POWER
from bot.cluster.quorum.standalone import is_cluster_only
from bot.commands.result import Response
from bot.commands.rollout.status import describe_activity, label_state, rollout_data
from bot.commands.syntax.tokenizer import truncate_line
from bot.commands.syntax.usage import common_options, options
from bot.core import progress
from bot.core.action import Finding, Json, Severity
from bot.core.i18n import Language, Text
from bot.core.names import truncate
from bot.core.output.redact import redact
from bot.core.units import SECOND_US
from bot.services.clock import now_us
from bot.services.command_intake import HandledCommand
from bot.store import StorageError
lazy from bot.app.factories import approvals
lazy from bot.cli.recording import open_recording
lazy from bot.commands.plans.planner import DryRunReport

POLL_S = 1.0
LINE_MAX = 100
OPEN = frozenset({State.PENDING, State.APPROVED, State.ACTIVE, State.RUNNING})


Words = Annotated[list[str] | None, typer.Argument(metavar="WORDS", help="The command, such as: nodes pve01")]
Follow = Annotated[bool, typer.Option("--follow", help="Wait for the request to finish and show its progress.")]
ClusterOption = Annotated[str | None, typer.Option("--cluster", metavar="NAME", help="Cluster to run the command on.")]
_Record = Annotated[
    Path | None,
    typer.Option(
        "--record",
        metavar="FILE",
        readable=False,
        help="Save the nodes' answers to a read or dry run, for a bug report.",
    ),
]
EXIT_UNKNOWN = 3


class DoCommand(TyperCommand):
    """Pass on the options of actions, such as `--dry-run`, even without `--`. Any other option is a usage error."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        before = args[: args.index("--")] if "--" in args else args
        foreign = {word.partition("=")[0] for word in before if word.startswith("-")}
        foreign -= {name for parameter in self.get_params(ctx) for name in parameter.opts}
        if foreign:
            subcommands = (subcommand for action in base.all_actions().values() for subcommand in action.subcommands)
            forms = (form for subcommand in subcommands for form in subcommand.forms)
            known = {
                parameter.option
                for subcommand in forms
                for parameter in (*options(subcommand), *common_options(subcommand))
            }
            ctx.ignore_unknown_options = foreign <= known
        return super().parse_args(ctx, args)


def do(
    config: ConfigFile,
    words: Words = None,
    cluster: ClusterOption = None,
    *,
    as_json: AsJson = False,
    follow: Follow = False,
    record: _Record = None,
) -> None:
    """Run a slash command from the shell. Policies and audit logging apply.

    `do help` lists the actions, and `do help ACTION` shows examples.
    """
    with loading_code():
        from bot.app.factories import approvals  # deferred for faster startup
        from bot.slack.views.rollout_report import build_report

        base.all_actions()  # imports them

    line = shlex.join([*_split_quoted_command(words or []), *(("--cluster", cluster) if cluster else ())])
    # Arguments can contain invalid UTF-8, which must not reach the ledger.
    asked = InboundCommand(
        str(uuid4()), truncate_line(os.fsencode(line).decode(errors="replace")), shell_account(), "cli", now_us()
    )
    if record:
        _run_recorded(config, asked, record, as_json=as_json)
    with database.LedgerSession.open(configuration.load_config(config)) as session:
        store.require_not_moved(session.ledger.engine)
        with notice_if_slow(), progress.reporting_to(_print_progress):
            done = approvals.run_shell_command(session.config, session.ledger.engine, asked, language())
        if not as_json:
            _print(done.answer)
        asked_for = done.filing.request if done.filing else None
        requests = store.SqlRequestRepository(session.ledger.engine, now_us)
        ended = _follow_with_progress(requests, asked_for) if follow and asked_for else None
        children = _children(requests, ended) if ended else ()
    if as_json:
        print_json(_json(done) | (_outcome_json(ended, children) if ended else {}))
    elif ended and ended.plan.scope and children:
        print_report(build_report(ended, ended.plan.scope, children), language())
    sys.exit(_exit_code(done) if ended is None else exit_code_of(ended, children))


def _run_recorded(config: Path, command: InboundCommand, path: Path, *, as_json: bool) -> NoReturn:
    """Run a read or dry run, and save its recording before printing anything, in case the printing is what fails."""
    with database.LedgerSession.open(configuration.load_config(config)) as session, open_recording(path) as recording:
        engine = session.ledger.engine
        store.require_not_moved(engine)
        with notice_if_slow(), progress.reporting_to(_print_progress):
            done = approvals.run_shell_command(session.config, engine, command, language(), wrap=recording.attach)
        notice = recording.save(done.answer.line)
    if as_json:
        print_json(_json(done) | ({"recording": str(path)} if recording.is_saved else {"ok": False}))
    else:
        _print(done.answer)
    print_stderr(notice.render(language()))
    sys.exit(_exit_code(done) if recording.is_saved else 1)


def _split_quoted_command(words: list[str]) -> list[str]:
    """Accept `do "nodes pve01"`. No action has a space in its name."""
    if words and " " in words[0].strip():
        with suppress(ValueError):  # unbalanced quotes
            return [*shlex.split(words[0]), *words[1:]]
    return words


def _print_progress(notice: Text) -> None:
    print_stderr(notice.render(language()))


def _print(answer: Response) -> None:
    if answer.understood:
        print_stderr(answer.understood.render(language()))
    if isinstance(answer.report, DryRunReport) and answer.report.plan:
        from bot.cli.dry_run import print_dry_run

        print_dry_run(answer.report, answer.report.plan, language())
    elif answer.report:
        print_report(answer.report, language())
        if answer.report.attachment:
            print_stderr(IN_SLACK.render(language()))
    elif message := answer.refusal or answer.message:
        print_stderr(message.render(language()))
    if answer.notice:
        print_stderr(answer.notice.render(language()))
    print_link = print_line if answer.report else print_stderr
    for link in answer.links:
        print_link(f"→ {LABEL.format(label=link.label).render(language())}{link.url}")


def _follow_with_progress(requests: RequestRepository, asked: Request) -> Request:
    with status_line() as tell:
        return follow_request(
            requests,
            asked,
            lambda now: tell(*describe_stage(now, now_us(), language(), _children(requests, now))),
            time.sleep,
        )


def _children(requests: RequestRepository, request: Request) -> Sequence[Request]:
    with suppress(StorageError):
        return requests.children(request.id) if request.plan.scope else ()
    return ()


def follow_request(
    requests: RequestRepository, asked: Request, tell: Callable[[Request], None], sleep: Callable[[float], object]
) -> Request:
    """Poll a request until it ends or its outcome is unknown, passing each reading to `tell`."""
    request = asked
    while True:
        tell(request)
        if request.state not in OPEN:
            return request
        sleep(POLL_S)
        with suppress(StorageError):  # keep following through a database outage
            request = requests.get(request.id) or request


def describe_stage(request: Request, now_us: int, spoken: Language, children: Sequence[Request]) -> tuple[str, str]:
    """Return a request's current stage and live status. `children` are those of a rollout."""
    if activity := describe_activity(request, children, now_us):
        doing = BECAME.format(id=request.id, state=activity, why="")
        return doing.render(spoken), _seconds(request.approved_us or request.created_us, now_us)
    begun = [run for run in request.steps if run.progress is not Progress.TODO]
    if request.state is not State.RUNNING or not begun:
        outcome = describe_outcome(request)
        why = WHY.format(why=with_result(request, outcome)) if outcome else ""
        doing = BECAME.format(id=request.id, state=label_state(request)[1], why=why)
        return doing.render(spoken), _seconds(request.approved_us or request.created_us, now_us)
    run = begun[-1]
    step, last = request.plan.steps[run.number], (run.output.strip().splitlines() or [""])[-1]
    doing = STEP.format(number=run.number + 1, all=len(request.steps), node=step.on, title=step.title)
    now = _seconds(run.started_us or now_us, now_us)
    return doing.render(spoken), f"{now} · {truncate(last, LINE_MAX)}" if last else now


def _seconds(since_us: int, now_us: int) -> str:
    return f"{max(0, now_us - since_us) // SECOND_US} s"


def _exit_code(done: HandledCommand) -> int:
    if done.answer.report is None and (done.answer.refusal or not done.answer.message):
        return EXIT_UNKNOWN if done.answer.unknown else 1
    if done.answer.report is None or done.answer.blocked:
        return int(done.answer.blocked)
    # A Problem exits with 0, but scripts rely on this code when no node answers.
    has_no_power = done.answer.report.headline.includes(NO_POWER)
    has_no_answer = has_no_power or is_cluster_only(done.answer.report)
    return EXIT_UNKNOWN if has_no_answer or done.answer.report.level is Severity.UNKNOWN else 0


def exit_code_of(ended: Request, children: Sequence[Request]) -> int:
    if any(request.state is State.INDETERMINATE for request in (ended, *children)):
        return EXIT_UNKNOWN
    return int(ended.state is not State.SUCCEEDED and not ended.did)


def _json(done: HandledCommand) -> dict[str, Json]:
    answer = done.answer
    message = answer.report.headline if answer.report else answer.refusal or answer.message
    return {
        "ok": answer.refusal is None and not answer.blocked,
        "request": done.filing.request.id if done.filing else None,
        **_duplicate_json(answer),
        "action": answer.action,
        "subcommand": answer.subcommand,
        "resolved_command": redact(answer.line) if answer.is_resolved else None,
        "cluster": answer.cluster,
        "severity": answer.report.level if answer.report else None,
        "message": message.render("en") if message else None,
        "findings": [_finding(finding) for finding in answer.report.findings] if answer.report else [],
        "data": dict(answer.report.data) if answer.report else {},
        "links": {link.kind: link.url for link in answer.links},
    }


def _duplicate_json(answer: Response) -> dict[str, Json]:
    if answer.duplicate is None:
        return {}
    request = answer.duplicate
    return {"duplicate_of": {"request": request.id, "state": request.state, "requester": request.name}}


def _outcome_json(ended: Request, children: Sequence[Request]) -> dict[str, Json]:
    result: dict[str, Json] = {"result": ended.result.to_json()} if ended.result else {}
    return {"state": ended.state, **result, **rollout_data(ended, children)}


def _finding(finding: Finding) -> dict[str, Json]:
    fix = finding.fix.render("en") if finding.fix else None
    return {
        "code": finding.code,
        "severity": finding.level,
        "message": finding.text.render("en"),
        "fix": fix,
        "suggested_command": finding.command,
        "subject": finding.subject.to_json(),
    }


BECAME = Text("Request {id}: {state}{why}")
WHY = Text(". {why}")
STEP = Text("Step {number} of {all}, on {node}: {title}")
IN_SLACK = Text("The attachment is only available in Slack")
