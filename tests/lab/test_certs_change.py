"""`certs update`, `renew` and `renew-ca` in the lab: refusals, effects and step failures.

test_recordings.py checks the stand-in's `pvecm updatecerts` against recordings. Following Setup.pm, it recreates an
incomplete CA and does not sign with one that expires within 14 days. Like the real pveproxy, the stand-in serves the
certificate it read at its last start or reload.
"""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from bot.actions.certs import messages, renew, renew_ca, update
from bot.approvals.request import State
from bot.config.loader import load
from bot.core.action import Severity
from tests.lab import certs_cases, faults, matrix
from tests.lab.certs_cases import (
    CA,
    CA_KEY,
    CUSTOM,
    FAILURES,
    NODE,
    OTHER,
    OWN,
    REFUSALS,
    RENEW,
    RENEW_CA,
    THIRD,
    UPDATE,
    run,
)
from tests.lab.certs_change_helpers import fingerprint, shown
from tests.lab.change_driver import ChangeDriver, assert_state, at_step, describe_run, open_driver
from tests.lab.conftest import config_file
from tests.lab.lab import Lab
from tests.lab.matrix import StepFailure
from tests.lab.network import connector

CASES = [(line, number, name) for line, steps in FAILURES.items() for number, cases in steps.items() for name in cases]


@pytest.fixture(scope="module")
def bot(booted: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ChangeDriver]:
    with open_driver(load(config_file(booted, tmp_path_factory.mktemp("bot"))), connector(booted)) as parts:
        yield parts


@pytest.fixture
def lab(booted: Lab, bot: ChangeDriver) -> Lab:
    booted.wait_for(*booted.members, command="test -w /etc/pve/priv")
    bot.ask("status")  # so that connections stand, as they do in a bot that runs
    return booted


def finding_texts(bot: ChangeDriver, line: str) -> list[str]:
    report = bot.ask(f"{line} --dry-run").report
    assert report is not None
    return [f"{found.level}: {found.text.render('en')}" for found in report.findings]


@pytest.mark.parametrize("name", REFUSALS)
def test_refusal(lab: Lab, bot: ChangeDriver, name: str) -> None:
    matrix.assert_refused(lab, bot, name, REFUSALS[name])


def test_unconfigured_member_blocks_cluster_wide_update(lab: Lab, tmp_path: Path) -> None:
    path = config_file(lab, tmp_path)
    listed = f', {{ name = "{THIRD}", host = "{lab.address(THIRD)}" }}'
    assert listed in path.read_text()
    path.write_text(path.read_text().replace(listed, ""))
    with open_driver(load(path), connector(lab)) as ignorant:
        assert matrix.blocking_codes(ignorant.ask(UPDATE)) == {"cert.node-not-configured"}
        assert not ignorant.ask(f"{UPDATE} --node {NODE} --dry-run").blocked


# What they do


def test_update_runs_on_every_node_and_changes_no_certificate(lab: Lab, bot: ChangeDriver) -> None:
    before = [fingerprint(lab, f"/etc/pve/nodes/{node}/pve-ssl.pem") for node in lab.members]
    ended = bot.change(UPDATE)
    assert_state(ended, State.SUCCEEDED)
    assert [(step.on, step.argv) for step in ended.plan.steps] == [
        (node, ("pvecm", "updatecerts")) for node in lab.members
    ]
    assert [fingerprint(lab, f"/etc/pve/nodes/{node}/pve-ssl.pem") for node in lab.members] == before
    assert bot.reports[-1].level is Severity.GOOD


def test_update_creates_and_serves_missing_certificate(lab: Lab, bot: ChangeDriver) -> None:
    with certs_cases.without_certificate(lab):
        ended = bot.change(f"{UPDATE} --node {NODE}")
        assert_state(ended, State.SUCCEEDED)
        assert [step.argv[0] for step in ended.plan.steps] == ["pvecm", "systemctl"]
        assert shown(lab) == fingerprint(lab, f"{OWN}.pem")
        assert bot.reports[-1].level is Severity.GOOD


def test_new_but_unserved_certificate_is_a_problem(lab: Lab, bot: ChangeDriver) -> None:
    with certs_cases.without_certificate(lab):
        case = StepFailure(
            certs_cases.pveproxy_reload_fails, State.FAILED, (update.NONE_DONE, update.NOT_SERVED, messages.RESTART)
        )
        _, report = matrix.assert_step_fails(lab, bot, f"{UPDATE} --node {NODE}", 1, case)
        assert report.level is Severity.BAD


def test_renew_creates_and_serves_new_certificate(lab: Lab, bot: ChangeDriver) -> None:
    old = fingerprint(lab, f"{OWN}.pem")
    assert shown(lab) == old
    ended = bot.change(RENEW)
    assert_state(ended, State.SUCCEEDED)
    new = fingerprint(lab, f"{OWN}.pem")
    assert new != old
    assert shown(lab) == new
    report = bot.reports[-1]
    assert (report.data["before"], report.data["after"], report.data["served"]) == (old, new, new)


def test_renew_leaves_a_custom_certificate_alone_and_says_so(lab: Lab, bot: ChangeDriver) -> None:
    with certs_cases.custom_certificate()(lab):
        custom = fingerprint(lab, f"{CUSTOM}.pem")
        assert [
            text
            for text in finding_texts(bot, RENEW)
            if text.startswith("warning: pve01 keeps serving pveproxy-ssl.pem")
        ]
        ended = bot.change(RENEW)
        assert_state(ended, State.SUCCEEDED)
        assert shown(lab) == custom == fingerprint(lab, f"{CUSTOM}.pem")
        assert bot.reports[-1].headline.en == renew.RENEWED_CUSTOM_SERVED.en


def archives(lab: Lab) -> list[str]:
    return run(lab, NODE, "ls /var/lib/pve-cluster-bot/ca-*.tar 2>/dev/null || true").split()


def signed_by_current_ca(lab: Lab) -> list[str]:
    """Return the nodes whose certificate is signed by the current CA."""
    verify = "openssl verify -CAfile {ca} /etc/pve/nodes/{node}/pve-ssl.pem >/dev/null && echo {node} || true"
    return [node for node in lab.members if run(lab, NODE, verify.format(ca=certs_cases.CA, node=node)).strip()]


def test_renew_ca_gives_every_node_a_certificate_of_a_new_ca_and_keeps_the_old_one(lab: Lab, bot: ChangeDriver) -> None:
    old, key, before = run(lab, NODE, f"cat {CA}"), run(lab, NODE, f"cat {CA_KEY}"), {*archives(lab)}
    ended = bot.change(RENEW_CA)
    assert_state(ended, State.SUCCEEDED)
    assert len(ended.plan.steps) == 1 + 2 * len(lab.members)
    assert run(lab, THIRD, f"cat {CA}") != old
    assert signed_by_current_ca(lab) == [*lab.members]
    for node in lab.members:
        assert shown(lab, node) == fingerprint(lab, f"/etc/pve/nodes/{node}/pve-ssl.pem")
    assert bot.reports[-1].level is Severity.GOOD
    (archive,) = {*archives(lab)} - before
    assert run(lab, NODE, f"stat -c %a {archive}").strip() == "600"
    assert run(lab, NODE, f"tar -xOf {archive} pve-root-ca.pem") == old
    assert run(lab, NODE, f"tar -xOf {archive} priv/pve-root-ca.key") == key
    assert "PRIVATE KEY" not in "".join(step.output for step in ended.steps) + ended.plan.text


def test_reported_commands_restore_old_ca(lab: Lab, bot: ChangeDriver) -> None:
    old = run(lab, NODE, f"cat {CA}")
    case = StepFailure(certs_cases.updatecerts_fails(NODE), State.FAILED, (renew_ca.CA_MISSING,))
    _, report = matrix.assert_step_fails(lab, bot, RENEW_CA, 1, case)
    (back,) = report.code
    assert isinstance(back.lines, str)
    _, *lines = back.lines.splitlines()
    run(lab, NODE, f"ARCHIVE={archives(lab)[-1]}; " + "; ".join(lines).replace("ARCHIVE ", '"$ARCHIVE" '))
    assert run(lab, OTHER, f"cat {CA}") == old
    assert signed_by_current_ca(lab) == [*lab.members]


def test_a_ca_that_is_broken_is_replaced(lab: Lab, bot: ChangeDriver) -> None:
    """A plain `pvecm updatecerts`, the usual advice, does not repair the CA."""
    run(lab, NODE, f"echo none >{CA}; pvecm updatecerts || true")
    assert run(lab, NODE, f"cat {CA}") == "none\n"
    assert any("is not a valid certificate" in text.text.render("en") for text in bot.ask("certs").report.findings)  # type: ignore[union-attr]  # it reports
    assert_state(bot.change(RENEW_CA), State.SUCCEEDED)
    assert signed_by_current_ca(lab) == [*lab.members]


def test_a_ca_that_somebody_else_made_meanwhile_is_not_removed(lab: Lab, bot: ChangeDriver) -> None:
    request = bot.file(RENEW_CA)
    bot.approve(request)
    made = f"rm {CA} {CA_KEY}; pvecm updatecerts --force"
    ended = bot.run(request, before_step=at_step(0, lambda: run(lab, NODE, made)))
    assert_state(ended, State.ABORTED)
    assert "pve-root-ca.pem" in describe_run(ended)
    run(lab, NODE, "systemctl reload-or-restart pveproxy")
    for node in (OTHER, THIRD):
        run(lab, node, "pvecm updatecerts --force && systemctl reload-or-restart pveproxy")


# Each step that fails


@pytest.mark.parametrize("line", FAILURES)
def test_every_step_has_a_failure_case(lab: Lab, bot: ChangeDriver, line: str) -> None:
    assert (
        matrix.step_gaps(bot.file(line), {number: next(iter(c.values())) for number, c in FAILURES[line].items()}) == []
    )


@pytest.mark.parametrize(("line", "number", "name"), CASES)
def test_failed_step_reports_remaining_state(lab: Lab, bot: ChangeDriver, line: str, number: int, name: str) -> None:
    ended, report = matrix.assert_step_fails(lab, bot, line, number, FAILURES[line][number][name])
    assert report.level is not Severity.GOOD, describe_run(ended)
    assert report.next
    lab.wait_for(*lab.members, command="test -w /etc/pve/priv")
    for node in lab.members if line == RENEW_CA else ():
        run(lab, node, "pvecm updatecerts --force")
    for node in lab.members:
        run(lab, node, "systemctl reload-or-restart pveproxy")


def test_node_lost_between_steps_stops_run_and_reports_progress(lab: Lab, bot: ChangeDriver) -> None:
    request = bot.file(UPDATE)
    bot.approve(request)
    with ExitStack() as world:
        ended = bot.run(request, after_step=at_step(0, lambda: world.enter_context(faults.sshd_stopped(lab, OTHER))))
    assert_state(ended, State.ABORTED)
    assert bot.reports[-1].headline.en == update.PARTLY_DONE.en
    assert bot.reports[-1].data["left"] == [OTHER, THIRD]


def test_a_node_that_vanishes_before_pveproxy_is_reloaded_is_unknown(lab: Lab, bot: ChangeDriver) -> None:
    request = bot.file(RENEW)
    bot.approve(request)
    with ExitStack() as world:
        ended = bot.run(request, after_step=at_step(0, lambda: world.enter_context(faults.sshd_stopped(lab, NODE))))
    assert_state(ended, State.ABORTED)
    assert bot.reports[-1].headline.en == renew.NODE_STATE_UNKNOWN.en
    assert shown(lab) != fingerprint(lab, f"{OWN}.pem")
    run(lab, NODE, "systemctl reload pveproxy")


def test_a_node_that_vanishes_between_approval_and_run_supersedes_it(lab: Lab, bot: ChangeDriver) -> None:
    request = bot.file(RENEW)
    bot.approve(request)
    with faults.sshd_stopped(lab, NODE):
        assert_state(bot.run(request), State.SUPERSEDED)


def test_a_certificate_that_somebody_else_renewed_supersedes_it(lab: Lab, bot: ChangeDriver) -> None:
    request = bot.file(RENEW)
    bot.approve(request)
    run(lab, NODE, "pvecm updatecerts --force && systemctl reload-or-restart pveproxy")
    assert_state(bot.run(request), State.SUPERSEDED)


def test_a_dry_run_changes_nothing(lab: Lab, bot: ChangeDriver) -> None:
    old = fingerprint(lab, f"{OWN}.pem")
    answer = bot.ask(f"{RENEW} --dry-run")
    assert answer.proposal is None
    assert fingerprint(lab, f"{OWN}.pem") == old == shown(lab)


def test_node_option_skips_other_nodes(lab: Lab, bot: ChangeDriver) -> None:
    with faults.sshd_stopped(lab, THIRD):
        assert not bot.ask(f"{UPDATE} --node {NODE} --dry-run").blocked
