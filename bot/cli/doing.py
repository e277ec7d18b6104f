"""`pve-cluster-bot do`: what follows /pve-cluster, from the server's shell."""

from __future__ import annotations

import os
import pwd
import shlex
import sys
import time
from typing import Annotated
from uuid import uuid4

import typer
from sqlalchemy import Engine

from bot import progress, store, wiring
from bot.action import Finding, Json, Level
from bot.answer import Answer
from bot.cli.following import followed, stage
from bot.cli.options import AsJson, ConfigFile
from bot.cli.progress import notice_if_slow, working
from bot.cli.screen import language, print_json, print_report, say
from bot.desk import Done
from bot.message import Asked
from bot.operators import TEAM
from bot.people import Account
from bot.request import Request, State
from bot.steady import now_us
from bot.text import Language, Text
from bot.typed import cut

Words = Annotated[list[str] | None, typer.Argument(metavar="WORDS", help="What follows /pve-cluster.")]
Follow = Annotated[bool, typer.Option("--follow", help="Wait until what was asked for has ended, and say how it goes.")]
ClusterOption = Annotated[str | None, typer.Option("--cluster", metavar="NAME", help="Which cluster.")]
CANNOT_TELL = 3


def do(
    config: ConfigFile,
    words: Words = None,
    cluster: ClusterOption = None,
    *,
    as_json: AsJson = False,
    follow: Follow = False,
) -> None:
    """Do what follows /pve-cluster, through the same door and into the same ledger."""
    from bot import approving  # all parts at once; the other commands start without them

    line = shlex.join([*(words or []), *(("--cluster", cluster) if cluster else ())])
    # A shell passes any bytes; those that are no text have no place in the ledger either.
    asked = Asked(str(uuid4()), cut(os.fsencode(line).decode(errors="replace")), account(), "cli", now_us())
    with wiring.Books.open(wiring.load(config)) as books:
        store.refuse_moved(books.ledger.engine)
        with notice_if_slow(), progress.reporting_to(_print_progress):
            done = approving.do(books.config, books.ledger.engine, asked, language())
        if not as_json:
            _print(done.answer)
        asked_for = done.filing.request if done.filing else None
        ended = _followed(books.ledger.engine, asked_for) if follow and asked_for else None
    if as_json:
        print_json(_json(done) | ({"state": ended.state} if ended else {}))
    sys.exit(_exit_code(done) if ended is None else exit_code_of(ended))


def _print_progress(notice: Text) -> None:
    sys.stderr.write(f"{notice.to(language())}\n")


def _print(answer: Answer) -> None:
    if answer.report:
        print_report(answer.report, language())
        if answer.report.enclosed:
            say(IN_SLACK.to(language()))
    elif said := answer.refusal or answer.said:
        say(said.to(language()))


def _followed(engine: Engine, asked: Request) -> Request:
    with working() as tell:
        return followed(
            store.SqlDocket(engine, now_us), asked, lambda now: tell(*stage(now, now_us(), language())), time.sleep
        )


def account() -> Account:
    """The person at the keyboard: with sudo, who invoked it. Only root could have had sudo set it truly."""
    invoker = os.environ.get("SUDO_UID", "") if os.getuid() == os.geteuid() == 0 else ""
    return Account(TEAM, _login(int(invoker) if invoker.isascii() and invoker.isdecimal() else os.getuid()))


def _login(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except (KeyError, OverflowError):
        return f"uid:{uid}"  # as in a container; no login can be called so (passwd(5))


def _exit_code(done: Done) -> int:
    if done.answer.report is None and (done.answer.refusal or not done.answer.said):
        return CANNOT_TELL if done.answer.unknown else 1
    if done.answer.report is None or done.answer.blocked:
        return int(done.answer.blocked)
    return CANNOT_TELL if done.answer.report.level is Level.UNKNOWN else 0


def exit_code_of(ended: Request) -> int:
    if ended.state is State.INDETERMINATE:
        return CANNOT_TELL
    return int(ended.state is not State.SUCCEEDED and not ended.did)


def _json(done: Done, spoken: Language = "en") -> dict[str, Json]:
    answer = done.answer
    said = answer.report.headline if answer.report else answer.refusal or answer.said
    return {
        "ok": answer.refusal is None and not answer.blocked,
        "request": done.filing.request.id if done.filing else None,
        "action": answer.action,
        "verb": answer.verb,
        "cluster": answer.cluster,
        "level": answer.report.level if answer.report else None,
        "said": said.to(spoken) if said else None,
        "findings": [_finding(one, spoken) for one in answer.report.findings] if answer.report else [],
        "data": dict(answer.report.data) if answer.report else {},
    }


def _finding(finding: Finding, spoken: Language) -> dict[str, Json]:
    fix = finding.fix.to(spoken) if finding.fix else None
    return {
        "code": finding.code,
        "level": finding.level,
        "text": finding.text.to(spoken),
        "fix": fix,
        "ask": finding.ask,
    }


IN_SLACK = Text(
    en="What comes with this answer is sent in Slack only",
    fr="Ce qui accompagne cette réponse n'est envoyé que dans Slack",
)
