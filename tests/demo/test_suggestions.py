"""The commands that the demo page suggests."""

from bot.demo.suggestions import command_suggestions


def test_every_suggestion_is_described_in_both_languages():
    offers = {one["usage"]: one["about"] for one in command_suggestions()}
    assert offers["status [--picture] [--all]"]["en"] == "Quorum, votes, every node, QDevice, HA"
    assert "links" in offers
    assert "links add N NODE=ADDRESS… [--reason REASON] [--ticket TICKET] [--dry-run]" in offers
    assert all(about["en"] and about["fr"] and about["en"] != about["fr"] for about in offers.values())
