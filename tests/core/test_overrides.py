"""`--accept` lifts only the refusals that name the accepted risk."""

import pytest

from bot.actions import load_actions
from bot.cluster.operations.reboot.args import Args
from bot.commands.replies.suggestions import add_suggestions
from bot.core.action import Finding, Report, Severity, blocker
from bot.core.i18n import Text, UserError
from bot.core.overrides import AcceptedRisks, end_with_override, with_offer

MEMORY = blocker(Text("no memory", "", code="sample.memory"), override="memory")
SPACE = blocker(Text("no space", "", code="sample.space"), override="space")
QUORUM = blocker(Text("no quorum", "", code="sample.quorum"))


def check(findings, accept=""):
    return with_offer(findings, "reboot", Args("pve01", accept=AcceptedRisks(accept) if accept else None))


def test_an_accepted_risk_stays_as_a_warning_that_names_the_override():
    (finding,) = check([MEMORY], "memory")
    assert (finding.code, finding.level, finding.blocks) == ("sample.memory", Severity.WARNING, False)
    assert finding.text.render("en") == "Overridden with --accept memory: no memory"


def test_the_offer_keeps_what_was_already_accepted_and_is_no_button():
    _, space, offer = check([MEMORY, SPACE], "memory")
    assert space.blocks
    assert offer.fix.render("en").endswith("/pve-cluster reboot pve01 --accept memory,space")
    assert not add_suggestions(Report(Severity.BAD, offer.text, findings=(offer,)), load_actions()).findings[0].command


def test_other_refusals_stay_and_no_override_is_offered_beside_them():
    assert check([MEMORY, QUORUM]) == [MEMORY, QUORUM]
    assert check([QUORUM], "memory,space,dkms,boot") == [QUORUM]


def test_nothing_is_offered_without_a_refusal():
    assert check([]) == []


@pytest.mark.parametrize("word", ["everything", "", "memory,", "memory;id"])
def test_an_unknown_risk_lists_the_known_ones(word):
    with pytest.raises(UserError, match="memory, space, dkms, boot"):
        AcceptedRisks(word)


def test_safe_commands_precede_the_override_once_each():
    cause = blocker(MEMORY.text, Text("make room", ""), "evacuate pve02", override="memory")
    alternative = Finding(Severity.NOTE, SPACE.text, command="reboot pve01 --shutdown")
    shown = end_with_override(check([cause, alternative, cause]))
    assert [finding.code for finding in (*shown[:2], shown[-1])] == [
        "sample.memory",
        "sample.memory",
        "risk.can-accept",
    ]
    assert [finding.command for finding in shown] == ["", "", alternative.command, cause.command, ""]
    assert shown[-2].fix == cause.fix
