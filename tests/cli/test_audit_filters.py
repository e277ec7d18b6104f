"""`audit list` and `audit show` accept the same filters as in Slack."""

import json

import pytest

from bot.core.events import Event, EventType
from bot.services.clock import now_us
from bot.store import SqlLedger, open_engine
from tests.cli.shell import Shell
from tests.cli.tampering import bypass_triggers

pytestmark = pytest.mark.integration

REQUESTED = (
    Event(
        EventType.REQUEST_CREATED,
        "T1/U1",
        "prod",
        "expected",
        "abcdefgh23",
        "pending",
        {"plan": '{"line": "expected 2"}', "reason": "the plug", "ticket": "OPS-7"},
    ),
    Event(
        EventType.VOTE_RECORDED,
        "T1/U2",
        "prod",
        "expected",
        "abcdefgh23",
        "approve",
        {"statement": "I pulled the plug"},
    ),
    Event(
        EventType.RUN_STARTED,
        "bot",
        "prod",
        "expected",
        "abcdefgh23",
        "started",
        {"node": "pve01", "argv": ["pvecm", "a b"]},
    ),
    Event(
        EventType.RUN_FINISHED,
        "bot",
        "prod",
        "expected",
        "abcdefgh23",
        "done",
        {"node": "pve01", "argv": ["x"], "exit": 0},
    ),
)


@pytest.fixture
def with_a_request(audited: Shell) -> Shell:
    engine = open_engine(f"sqlite:///{audited.folder}/pve-cluster-bot.db")
    for event in REQUESTED:
        SqlLedger(engine, now_us).record(event)
    engine.dispose()
    return audited


def test_show_request_prints_its_history(with_a_request: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = with_a_request.here(capsys, "audit show", "--json", "abcdefgh23")
    assert [event["kind"] for event in ran.json["events"]] == [event.kind for event in REQUESTED]
    output = with_a_request.here(capsys, "audit show", "abcdefgh23")
    assert (output.code, output.stdout.splitlines()[0]) == (0, "• Request abcdefgh23: 4 events")
    for words in ("expected 2 · the plug · OPS-7", "I pulled the plug", "pve01: pvecm 'a b'", "pve01: x · exit 0"):
        assert words in output.stdout


def test_show_request_flags_altered_history(with_a_request: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    with bypass_triggers(with_a_request) as raw:
        raw.execute("UPDATE audit_event SET actor = 'T1/U9' WHERE kind = 'vote.recorded'")
    ran = with_a_request.here(capsys, "audit show", "--json", "abcdefgh23")
    assert (ran.code, ran.json["ok"]) == (1, False)
    assert "was altered" in ran.json["message"]


def test_unknown_request_is_refused(audited: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = audited.here(capsys, "audit show", "abcdefgh99")
    assert (ran.code, ran.stderr) == (1, "The audit log has no request abcdefgh99\n")


def test_list_filters_by_request(with_a_request: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = with_a_request.here(capsys, "audit list", "--json", "request:abcdefgh23")
    assert {event["request_id"] for event in ran.json["events"]} == {"abcdefgh23"}
    assert len(ran.json["events"]) == len(REQUESTED)


@pytest.mark.parametrize(
    ("words", "kinds"),
    [
        (("what:vote",), ["vote.recorded"]),
        (("what:expected", "node:pve01"), ["run.started", "run.finished"]),
        (("who:T1/U2",), ["vote.recorded"]),
        (("outcome:approve",), ["vote.recorded"]),
        (("text:pulled the PLUG",), ["vote.recorded"]),
        (("who:T1/U1", "since:yesterday", "until:aujourd'hui"), ["request.created"]),
        (("what:run.started", "since:2h"), ["run.started"]),
        (("what:run", "until:last week"), []),
        (("who:T1/U2", "depuis:hier"), ["vote.recorded"]),
        (("what:vote", "since:yesterday"), ["vote.recorded"]),
    ],
)
def test_list_accepts_slack_filters(
    with_a_request: Shell, capsys: pytest.CaptureFixture[str], words: tuple[str, ...], kinds: list[str]
) -> None:
    ran = with_a_request.here(capsys, "audit list", "--json", *words)
    assert [event["kind"] for event in ran.json["events"]] == kinds
    assert with_a_request.here(capsys, "audit list", *words).code == 0


def test_show_accepts_filters_and_prints_full_events(with_a_request: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = with_a_request.here(capsys, "audit show", "--json", "what:run", "since:yesterday")
    assert (ran.code, ran.json["ok"]) == (0, True)
    assert [event["kind"] for event in ran.json["events"]] == ["run.started", "run.finished"]
    assert ran.json["events"][0]["hash"] == ran.json["events"][1]["prev_hash"]
    output = with_a_request.here(capsys, "audit show", "qui:T1/U2").stdout
    assert json.loads(output)["detail"] == {"statement": "I pulled the plug"}
    none = with_a_request.here(capsys, "audit show", "what:run", "until:last week")
    assert (none.code, none.stdout, none.stderr) == (0, "", "0 events\n")


def test_show_by_filters_says_which_event_was_altered(
    with_a_request: Shell, capsys: pytest.CaptureFixture[str]
) -> None:
    with bypass_triggers(with_a_request) as raw:
        raw.execute("UPDATE audit_event SET outcome = 'deny' WHERE kind = 'vote.recorded'")
    ran = with_a_request.here(capsys, "audit show", "what:vote")
    assert (ran.code, ran.stderr.startswith("Event 6 was altered: ")) == (1, True)


@pytest.mark.parametrize("words", [("3", "4"), ("3", "what:vote"), ("what:vote", "abcdefgh23"), ("wat:vote",)])
def test_show_takes_either_number_or_filters(
    with_a_request: Shell, capsys: pytest.CaptureFixture[str], words: tuple[str, ...]
) -> None:
    ran = with_a_request.here(capsys, "audit show", *words)
    assert (ran.code, ran.stdout) == (2, "")


def test_shell_query_is_recorded_with_filters(with_a_request: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    with_a_request.here(capsys, "audit list", "what:vote", "--mine")
    read = with_a_request.here(capsys, "audit list", "--json", "what:audit.read").json["events"][-1]
    assert read["detail"]["what"] == "list what:vote --mine"


@pytest.mark.parametrize(
    ("words", "why"),
    [
        (("since:yesteday",), "Did you mean “yesterday”?"),
        (("since:2026-02-30",), "is not a valid date"),
        (("who:T1/U22",), "No events for user “T1/U22”"),
        (("what:vottes",), "Did you mean “vote”?"),
        (("outcome:aprove",), "Did you mean “approve”?"),
        (("since:9999-12-31T23:59:59",), "is in the future"),
        (("since:2h", "until:3h"), "is not before"),
        (("cluster:nosuch",), "Unknown cluster “nosuch”"),
        (("who:alice", "who:bob"), "who: is given twice"),
    ],
)
def test_list_reports_invalid_filters(
    with_a_request: Shell, capsys: pytest.CaptureFixture[str], words: tuple[str, ...], why: str
) -> None:
    ran = with_a_request.here(capsys, "audit list", *words)
    assert (ran.code, ran.stdout) == (1, "")
    assert why in " ".join(ran.stderr.replace("│", " ").split())
