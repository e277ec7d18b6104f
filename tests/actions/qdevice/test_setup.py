"""`qdevice setup`: checks, plan and reports."""

import re
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.actions import load_actions
from bot.actions.qdevice import prepare, setup
from bot.actions.qdevice.setup import FAILURE_HEADLINES, SetupProgress
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.pve.members import Members
from bot.cluster.quorum.qdevice import NSS_DB, TRANSFER_FILES
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from bot.core.i18n import UserError
from bot.demo.cluster.model.state import QNETD as QNETD_HOST
from bot.demo.cluster.model.state import ClusterState, Layout, Power, Service
from tests.actions.qdevice.helpers import (
    ADDRESS,
    PAIR,
    QNETD,
    REMOVE,
    SETUP,
    WITH_QDEVICE,
    OverriddenNodes,
    RawAnswer,
    blocker_texts,
    findings,
    gather_facts,
    pair,
)
from tests.cluster.quorum.helpers import LISTED
from tests.support.healthy_cluster import THREE

FOUR = replace(PAIR, nodes=("pve01", "pve02", "pve03", "pve04"))
NO_SUCH_KEY: RawAnswer = (1, "", "cat: /root/.ssh/id_rsa.pub: No such file or directory\n")
REFUSED = f"{ADDRESS} 255|root@{ADDRESS}: Permission denied (publickey).\n"
STRANGE = f"{ADDRESS} 255|Host key verification failed.\n"
MEMBERS = "10.0.0.11 0|\n10.0.0.12 0|\n"


def off(now: ClusterState) -> ClusterState:
    return now.with_power("pve02", Power.OFF)


def traces(now: ClusterState) -> ClusterState:
    return replace(now, traces=frozenset({"pve02"}))


def quorum_says(line: str) -> OverriddenNodes:
    """Add a line to the quorum section of every node's corosync.conf."""
    text = pair().cluster.run("pve01", CorosyncConf.ARGV).stdout.replace("  provider:", f"  {line}\n  provider:")
    assert line in text
    return pair(instead={(node, "=" + CorosyncConf.ARGV[-1]): (0, text, "") for node in PAIR.nodes})


def test_valid_setup_has_no_blockers_and_reports_votes() -> None:
    assert blocker_texts(SETUP) == []
    command, facts = parse(SETUP, load_actions()), gather_facts(SETUP)
    change = command.subcommand.change
    assert change is not None
    assert setup.MUST_BE_EXTERNAL.code in [found.code for found in change.check(command.args, facts)]
    (step,) = change.plan(command.args, facts)
    assert (step.on, step.argv) == ("pve01", ("pvecm", "qdevice", "setup", ADDRESS))
    before, after = change.votes(command.args, facts)
    assert before is not None
    assert after is not None
    assert (before.expected, before.survives, after.expected, after.needed, after.survives) == (2, 0, 3, 2, 1)


@pytest.mark.parametrize(("layout", "expected", "needed"), [(FOUR, 5, 3), (THREE, 5, 3)])
def test_the_votes_of_an_odd_cluster_are_those_of_lms(layout: object, expected: int, needed: int) -> None:
    line = f"{SETUP} --force"
    command, facts = parse(line, load_actions()), gather_facts(line, pair(layout))  # type: ignore[arg-type]  # both are layouts
    assert command.subcommand.change is not None
    _, after = command.subcommand.change.votes(command.args, facts)
    assert after is not None
    assert (after.expected, after.needed) == (expected, needed)


def test_an_odd_number_is_refused_with_its_numbers_and_forced_with_the_same() -> None:
    (refused,) = blocker_texts(SETUP, pair(THREE))
    assert "an odd number of nodes (3)" in refused
    assert "2 of 5 votes" in refused
    line = f"{SETUP} --force"
    warned = [found for found in findings(line, pair(THREE)) if found.level is Severity.WARNING]
    assert [found.text.render("en") for found in warned] == [
        refused,
        setup.MUST_BE_EXTERNAL.format(address=ADDRESS).render("en"),
    ]
    command = parse(line, load_actions())
    assert command.subcommand.change is not None
    assert command.subcommand.change.plan(command.args, gather_facts(line, pair(THREE)))[-1].argv[-1] == "--force"


@pytest.mark.parametrize(
    ("says", "wanted"),
    [
        ({("pve02", "corosync-qdevice-tool"): (127, "", "not found\n")}, "corosync-qdevice is not installed on pve02"),
        ({("pve01", "/root/.ssh/id_rsa.pub"): NO_SUCH_KEY}, "root on pve01 has no SSH key"),
        ({("pve01", "trust"): (0, MEMBERS + REFUSED, "")}, "10.0.1.100 rejects the SSH key of root on pve01"),
        ({("pve01", "trust"): (0, MEMBERS + STRANGE, "")}, "The host key of 10.0.1.100 is unknown to root on pve01"),
        ({("pve01", "trust"): (0, MEMBERS + f"{ADDRESS} 124|\n", "")}, "root on pve01 cannot log in to"),
        (
            {("pve01", "trust"): (0, f"10.0.0.11 0|\n10.0.0.12 255|Permission denied\n{ADDRESS} 0|\n", "")},
            "pvecm needs passwordless root SSH from pve01 to pve02",
        ),
        ({("pve02", "paths"): (0, f"tcp {ADDRESS} 5403 124|\n", "")}, "pve02 cannot reach TCP port 5403"),
        ({("pve02", "nssdb"): (5, "", "odd\n")}, "Cannot check the QDevice certificates on pve02"),
        (
            {("pve01", "corosync.conf.new"): (0, "/etc/pve/corosync.conf.new\n", "")},
            "Another change to corosync.conf is in progress",
        ),
    ],
)
def test_each_prerequisite_is_looked_at(says: dict[tuple[str, str], RawAnswer], wanted: str) -> None:
    (found,) = blocker_texts(SETUP, pair(instead=says))
    assert found.startswith(wanted)


@pytest.mark.parametrize("key", ["two_node", "last_man_standing", "auto_tie_breaker", "allow_downscale"])
def test_incompatible_corosync_mode_blocks_setup(key: str) -> None:
    (found,) = blocker_texts(SETUP, quorum_says(f"{key}: 1"))
    assert found == f"corosync.conf sets {key}: 1, which is incompatible with a QDevice (votequorum(5))"
    assert blocker_texts(SETUP, quorum_says(f"{key}: 0")) == []


def test_compatible_corosync_mode_does_not_block_setup() -> None:
    assert blocker_texts(SETUP, quorum_says("wait_for_all: 1")) == []


@pytest.mark.parametrize(("line", "layout"), [(SETUP, PAIR), (REMOVE, WITH_QDEVICE)])
def test_node_without_pmxcfs_address_blocks_setup(line: str, layout: Layout) -> None:
    listed = {node: pair(layout).cluster.run(node, Members.ARGV).stdout for node in PAIR.nodes}
    texts = {node: re.sub(r'("pve02":.*?), "ip": "[^"]*"', r"\1", text) for node, text in listed.items()}
    assert texts["pve01"] != listed["pve01"]
    nodes = pair(layout, instead={(node, Members.ARGV[-1]): (0, text, "") for node, text in texts.items()})
    (found,) = blocker_texts(line, nodes)
    assert found.startswith("pvecm needs passwordless root SSH from pve01 to pve02")
    assert found.endswith("/etc/pve/.members lists no address for the node")


def test_all_blockers_are_reported_together() -> None:
    says: dict[tuple[str, str], RawAnswer] = {
        ("pve02", "corosync-qdevice-tool"): (127, "", "not found\n"),
        ("pve01", "/root/.ssh/id_rsa.pub"): NO_SUCH_KEY,
        ("pve02", "paths"): (0, f"tcp {ADDRESS} 5403 124|\n", ""),
    }
    assert len(blocker_texts(f"{SETUP} --network 10.9.0.0/16", pair(instead=says))) == 3 + 3


def test_a_node_that_is_off_or_unknown_to_the_bot_forbids_it() -> None:
    found = blocker_texts(SETUP, pair(change=off))
    assert any(text.startswith("pve02 is offline") for text in found)
    known = pair(FOUR)
    known.names = known.names[:3]
    assert "pve04 is a cluster member but is missing from the bot's config" in blocker_texts(SETUP, known)


def test_a_device_inside_the_cluster_is_refused_by_any_address_of_a_node() -> None:
    for address in ("10.0.0.12", "10.0.1.12"):
        assert f"{address} belongs to pve02" in blocker_texts(f"qdevice setup {address}")[0]


def test_working_and_broken_existing_devices_are_distinguished() -> None:
    (works,) = blocker_texts(SETUP, pair(WITH_QDEVICE))
    assert works.startswith("The cluster already has a QDevice (on 10.0.1.100) and can have only one")
    dead = pair(WITH_QDEVICE, lambda now: now.with_service("pve02", Service.QDEVICE, runs=False))
    assert any("does not work on pve02" in text for text in blocker_texts(SETUP, dead))


def test_setup_leftovers_are_refused_or_cleared_with_force() -> None:
    (found,) = [one for one in findings(SETUP, pair(change=traces)) if one.blocks]
    assert found.text.render("en").startswith("pve02 has leftovers from an interrupted QDevice setup")
    assert found.fix is not None
    assert "/pve-cluster qdevice remove" in found.fix.render("en")
    line = f"{SETUP} --force"
    assert blocker_texts(line, pair(change=traces)) == []
    command = parse(line, load_actions())
    assert command.subcommand.change is not None
    first, last = command.subcommand.change.plan(command.args, gather_facts(line, pair(change=traces)))
    assert (first.on, first.argv[-1], last.argv[:3]) == ("pve02", "undo-qdevice", ("pvecm", "qdevice", "setup"))


def test_another_cluster_of_the_same_name_at_that_qnetd_forbids_it() -> None:
    own = f'[{{"ifname": "eth0", "mtu": 1500, "operstate": "UP", "addr_info": [{{"local": "{ADDRESS}", "prefixlen": 24}}]}}]'
    says: dict[tuple[str, str], RawAnswer] = {
        (QNETD, "addr"): (0, own, ""),
        (QNETD, "corosync-qnetd-tool"): (0, LISTED.replace("lab", "pve-lab"), ""),
    }
    (found,) = blocker_texts(SETUP, pair(instead=says), beside=True)
    assert found.startswith("qnetd on qnetd already serves another cluster named pve-lab")
    says[QNETD, "corosync-qnetd-tool"] = (0, LISTED, "")
    assert blocker_texts(SETUP, pair(instead=says), beside=True) == []
    assert blocker_texts(SETUP, beside=True) == [], "it is not asked for more than it can say"


@pytest.mark.parametrize("word", ["qnetd.example.com", "10.0.1", "10.0.1.100/24", "fe80::1%eth0", "-F", ""])
def test_invalid_input_is_refused_before_any_read(word: str) -> None:
    with pytest.raises(UserError):
        parse(f"qdevice setup '{word}'", load_actions())


@pytest.mark.parametrize(
    "word", ["127.0.0.2", "0.0.0.0", "::", "::1", "224.0.0.1", "ff02::1", "169.254.1.1", "fe80::1", "::ffff:127.0.0.1"]
)
def test_address_that_cannot_be_a_remote_host_is_refused(word: str) -> None:
    with pytest.raises(UserError, match="loopback, link-local, multicast or unspecified"):
        parse(f"qdevice setup {word}", load_actions())


def test_an_address_of_a_node_in_the_form_of_ipv6_is_that_nodes() -> None:
    assert "10.0.0.12 belongs to pve02" in blocker_texts("qdevice setup ::ffff:10.0.0.12")[0]


@pytest.mark.parametrize("word", ["10.0.1.0", "10.0.1.5/24", "net", "10.0.1.0/33"])
def test_invalid_network_is_refused(word: str) -> None:
    with pytest.raises(UserError):
        parse(f"{SETUP} --network {word}", load_actions())


@given(st.text(max_size=30))
def test_any_address_input_is_refused_or_reaches_plan_as_address(word: str) -> None:
    try:
        command = parse(f"qdevice setup {word}", load_actions())
    except UserError:
        return
    assert set(str(getattr(command.args, "address", ""))) <= set("0123456789abcdef:.")


# Reports


def test_setup_is_ok_when_all_nodes_count_the_qdevice_vote() -> None:
    report = setup.report(
        parse(SETUP, load_actions()).args, gather_facts(SETUP), gather_facts(SETUP, pair(WITH_QDEVICE))
    )
    assert report.level is Severity.GOOD
    assert report.data["state"] == "works on every node"
    assert [found.code for found in report.findings] == [prepare.ROOT_LOGIN_KEPT.code]


def test_setup_is_not_ok_if_a_node_lacks_the_vote() -> None:
    silent = pair(WITH_QDEVICE, lambda now: now.with_power(QNETD_HOST, Power.OFF))
    report = setup.report(parse(SETUP, load_actions()).args, gather_facts(SETUP), gather_facts(SETUP, silent))
    assert report.level is Severity.BAD
    assert "pve01, pve02" in report.headline.render("en")


@pytest.mark.parametrize(
    ("after", "state", "next_"),
    [
        (pair, SetupProgress.NOTHING, f"/pve-cluster {SETUP}"),
        (lambda: pair(change=traces), SetupProgress.TRACES, "/pve-cluster qdevice remove"),
        (
            lambda: pair(WITH_QDEVICE, lambda now: now.with_service("pve02", Service.QDEVICE, runs=False)),
            SetupProgress.COUNTED,
            "/pve-cluster qdevice status",
        ),
        (lambda: pair(WITH_QDEVICE), SetupProgress.WORKS, "/pve-cluster qdevice status"),
        (lambda: pair(silent=frozenset({"pve01", "pve02"})), SetupProgress.UNSEEN, "/pve-cluster status"),
    ],
)
def test_failure_report_suggests_next_safe_command(after: object, state: SetupProgress, next_: str) -> None:
    args, seen = parse(SETUP, load_actions()).args, gather_facts(SETUP, after())  # type: ignore[operator]  # each makes nodes
    report = setup.failure_report(args, gather_facts(SETUP), seen, 0)
    assert report.headline.en == FAILURE_HEADLINES[state].en
    assert report.data["state"] == state.value
    assert report.next[0].render("en") == next_
    assert report.headline.render("fr") != report.headline.render("en")


def test_temporary_setup_file_counts_as_leftover() -> None:
    says: dict[tuple[str, str], RawAnswer] = {("pve01", NSS_DB): (2, f"{TRANSFER_FILES[1]}\n", "")}
    (found,) = blocker_texts(SETUP, pair(instead=says))
    assert TRANSFER_FILES[1] in found


@pytest.mark.parametrize("node", PAIR.nodes)
def test_read_only_pmxcfs_on_any_member_is_refused(node):
    members = pair().cluster.run(node, Members.ARGV).stdout.replace('"quorate": 1', '"quorate": 0')
    nodes = pair(instead={(node, f"={Members.ARGV[-1]}"): (0, members, "")})
    assert f"/etc/pve is still read-only on {node}, although corosync is quorate" in blocker_texts(SETUP, nodes)
