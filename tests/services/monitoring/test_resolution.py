"""A resolved problem says what is true now."""

from dataclasses import replace
from pathlib import Path

import pytest

from bot.cluster.ha.status import Ha
from bot.cluster.health.declaration import Observed
from bot.core.action import Severity, Subject
from bot.core.i18n import verbatim
from bot.services.monitoring.incidents import MonitorState, decode_state, transition_events, update_incidents
from bot.services.monitoring.snapshot import STATUS, HealthIssue, HealthSnapshot, Verdict
from bot.slack.outbound.incidents import render_incident

ONLINE = {"pve01": True, "pve02": True, "pve03": False}


def issue(about, *guests):
    return HealthIssue(about, Severity.BAD, verbatim(f"problem {about}"), subject=Subject((), guests))


def poll(state, *issues, online=ONLINE, ha=None, tolerance=0, **fields):
    verdicts = {STATUS: Verdict(Severity.BAD, verbatim("cause"), summary=verbatim("has quorum"))}
    for _ in range(2):
        seen = HealthSnapshot(state.judged_us + 1, verdicts, issues, observed=Observed(online, tolerance, ha), **fields)
        state = decode_state(update_incidents(state, seen).text)
    return state


def message(state):
    return render_incident("lab", state.incidents[0], "en")["text"]


@pytest.mark.parametrize(
    ("ha", "expected", "is_healthy"),
    [
        (Ha({"vm:130": ("pve01", "started")}, running=frozenset({"vm:130"})), "HA has restarted vm:130 on pve01", True),
        (
            Ha({"vm:130": ("pve01", "started")}),
            "HA has assigned vm:130 to pve01, but has not confirmed the start",
            False,
        ),
        (Ha({"vm:130": ("pve01", "error")}), "vm:130 on pve01 is in the HA state “error”", False),
        (Ha(), "HA no longer manages guest 130", False),
    ],
)
def test_ha_alert_says_where_the_service_is_while_its_node_stays_offline(ha, expected, is_healthy):
    before = poll(MonitorState(), issue("off pve03"), issue("ha-fence pve03", 130))
    after = poll(before, issue("off pve03"), ha=ha)
    text = message(after)
    assert f"After 1 min: {expected}\nhas quorum" in text
    assert ("✅" in text, "problem ha-fence" in text) == (is_healthy, False)
    [event] = transition_events("lab", before, after)
    assert (event.detail["resolution"]["en"], event.detail["guests"]) == (expected, [130])
    assert event.detail["seen"] == event.detail["seen_text"]["en"] == "problem ha-fence pve03"


@pytest.mark.parametrize(
    ("about", "now", "expected"),
    [
        ("off pve02", {}, "pve02 is online (recovered"),
        ("off pve09", {}, "pve09 is not a member of the cluster (alert ended"),
        ("disk pve09", {}, "pve09 is not a member of the cluster (alert ended"),
        ("quorum", {"tolerance": None}, "No responding node reports quorum (alert ended"),
        ("margin", {"tolerance": 1}, "The cluster has quorum and tolerates 1 more failure (recovered"),
        ("parted 1 pve01 pve02", {}, "Link 1 no longer separates pve01, pve02 from the other nodes (recovered"),
        ("of-another-release x", {}, "The alert “of-another-release x” has ended"),
    ],
)
def test_headline_of_an_ended_incident(about, now, expected):
    text = message(poll(poll(MonitorState(), issue(about)), **now))
    assert f"lab: {expected}" in text.splitlines()[0]
    assert f"problem {about}" not in text


@pytest.mark.parametrize(
    ("ended", "successor"), [("disk-full pve02", "disk pve02"), ("hung pve02 pveproxy", "daemons pve02 pveproxy")]
)
def test_problem_followed_by_another_is_not_shown_as_ok(ended, successor):
    text = message(poll(poll(MonitorState(), issue(ended)), issue(successor)))
    assert f"problem {successor} (alert ended" in text
    assert "✅" not in text


def test_partly_resolved_problem_names_the_guests_that_were_seen_to_recover():
    state = poll(MonitorState(), issue("io-error pve02", 101, 102))
    state = replace(state, incidents=(replace(state.incidents[0], is_told=True),))
    left, affected = issue("io-error pve02", 102), {"io-error pve02": {102}}
    after = poll(state, left, affected_guests=affected)
    assert ("No longer affected: 101\n" in message(after), after.incidents[0].is_told) == (True, False)
    assert "No longer" not in message(poll(state, left, affected_guests=affected, mute=("pve02",)))


def test_incident_stored_by_0_3_0_resolves():
    dump = (Path(__file__).parents[2] / "release/upgrade_fixture/07097cab/sqlite/dump.sql").read_text()
    row = next(line for line in dump.splitlines() if line.startswith("INSERT INTO \"sight\" VALUES('pve-new'"))
    state = decode_state(row[row.index('{"judged_us"') : -len("');")].replace("''", "'"))
    ha = Ha({"vm:130": ("new01", "started")}, running=frozenset({"vm:130"}))
    dead = state.incidents[0].lines[0].trouble
    after = poll(state, dead, online={"new01": True, "new03": False}, ha=ha)
    text = str(render_incident("lab", after.incidents[0], "en")["blocks"])
    assert ("HA has restarted vm:130 on new01" in text, "have not been recovered" in text) == (True, False)
