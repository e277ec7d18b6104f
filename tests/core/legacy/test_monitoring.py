"""Snapshots and incidents decode to current values, in every form that a release has stored."""

import json

import pytest

from bot.services.monitoring.incidents import decode_state
from bot.services.monitoring.snapshot import STATUS, decode_snapshot, is_standalone_verdict


def stored_text(english):
    return {"en": english, "fr": english, "values": {}}


@pytest.mark.parametrize(
    ("headline", "is_standalone"),
    [("Not in a cluster: the nodes that answered stand alone", True), ("lab has quorum", False)],
)
def test_headline_of_0_1_0_gets_its_code(headline, is_standalone):
    verdicts = {STATUS: {"level": "note", "text": stored_text(headline)}}
    snapshot = decode_snapshot(json.dumps({"at_us": 1, "verdicts": verdicts, "troubles": [], "mute": []}))
    assert is_standalone_verdict(snapshot.verdicts[STATUS].state) is is_standalone


@pytest.mark.parametrize(
    ("stored", "command"),
    [
        ({"offers_recover": True}, "recover pve02"),
        ({"offers_fence": True, "command": ""}, "recover pve02 --fence"),
        ({"offers_recover": True, "command": "recover pve02 --start"}, "recover pve02 --start"),
        ({"offers_recover": False}, ""),
    ],
)
def test_offer_of_an_impact_has_a_command(stored, command):
    impact = {"node": "pve02", "text": None, **stored}
    incident = {"began_us": 1, "lines": [], "verdict": stored_text("lab has quorum"), "impacts": [impact]}
    (decoded,) = decode_state(json.dumps({"incidents": [incident]})).incidents
    assert decoded.impacts[0].command == command
