"""`impact` and `recover` warn of a replica on a pool with data errors, or on one that could not be checked."""

from dataclasses import replace

import pytest

from bot.cluster.pve.pools import ZfsErrors
from tests.actions.impact.site import Site
from tests.actions.recover.helpers import FIRST, SECOND, sample_site
from tests.support.recorded_zfs import outputs


def status(state, pool):
    stdout = outputs(f"zpool-{state}", "zpool")["pve01"].stdout
    return f"  pool: {pool}\n" + stdout.partition("\n")[2]


CASES = pytest.mark.parametrize(
    ("node", "stdout", "warns"),
    [
        (SECOND, status("data-errors", "tank"), True),
        (SECOND, status("data-errors", "tank2"), False),
        (FIRST, status("data-errors", "tank"), False),
        (SECOND, status("resilver", "tank"), False),
    ],
    ids=["its pool", "another pool", "another node", "resilver"],
)


def caveats(result):
    return "".join(one.text.render("en") for one in result.findings if one.code.endswith(".replica-caveat"))


@CASES
@pytest.mark.parametrize("power", ["on", "off"])
def test_impact(power, node, stdout, warns):
    site = Site()
    if power == "off":
        site.cluster.power("new03", power)
    site.edit(ZfsErrors.ARGV, lambda _: stdout, node)
    text = caveats(site.impact())
    assert "zpool status -v tank" in text if warns else not text


@CASES
def test_recover(node, stdout, warns):
    site = sample_site()
    site.answers[node, "zpool-status"] = lambda _: stdout
    result = site.ask_bot("--guests 133")
    assert "permanent data errors" in caveats(result) if warns else not caveats(result)
    assert not any(finding.blocks for finding in result.findings)


def test_unread_pool_is_not_checked():
    refused, hung = Site(), Site()
    refused.refuse(ZfsErrors.ARGV)
    hung.edits.append((ZfsErrors.ARGV.__eq__, None, lambda old: replace(old, exit=124, stdout="")))
    assert all("data errors not checked" in caveats(site.impact()) for site in (refused, hung))
