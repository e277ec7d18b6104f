"""Invalid input gets one complete reply and contacts no node. See tests/app/web for forgery and replay."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.actions import load_actions
from bot.actions.certs.acme.args import AcmeId, DnsProvider, Domain, EmailAddress
from bot.actions.ha.args import ServiceId
from bot.cluster.conf.packed import Digest, PackedConf
from bot.cluster.links.args import LinkNumber
from bot.cluster.pve.storage.replication import JobIds
from bot.commands.cluster import Cluster
from bot.commands.policy import Rule
from bot.commands.replies.help import declared_examples, with_help
from bot.commands.result import Response
from bot.commands.syntax.parser import parse
from bot.commands.syntax.usage import options, positionals
from bot.core.action import (
    Action,
    AnySubcommand,
    CommandResult,
    NoArgs,
    NodeUnreachableError,
    NoFacts,
    RemoteCommand,
    Report,
    Severity,
    Subcommand,
)
from bot.core.guest_selector import GuestList, GuestSelector
from bot.core.i18n import verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import ClusterName, NodeName, Number
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.processors import make_processor

ACTIONS = with_help(load_actions())
VERBS = [(action, verb) for action in ACTIONS.values() for verb in action.subcommands]
ALICE = User(Account("T1", "U1"), "alice", "alice", MembershipStatus.MEMBER, "en", frozenset({"operators"}))
LONGEST = 400


@dataclass
class CountingNodes:
    """Simulated nodes that count the reads they receive."""

    cluster: SimulatedCluster = field(default_factory=SimulatedCluster)
    names: tuple[NodeName, ...] = (NodeName("pve01"), NodeName("pve02"))
    asked: int = 0

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        self.asked += len(calls)
        results = [(call, self.cluster.run(call.node, call.argv)) for call in calls]
        return [CommandResult(call.node, one.exit, one.stdout, one.stderr) for call, one in results]


SIMULATED = SimulatedCluster()


def asked(line: str, who: User = ALICE, rules: Sequence[Rule] = ()) -> tuple[Response, int]:
    """Return the response and the number of reads it took."""
    nodes = CountingNodes(SIMULATED)
    cluster = Cluster(ClusterName("pve-prod"), nodes)
    return make_processor({cluster.name: cluster}, ACTIONS, rules).process(line, who), nodes.asked


def refusal(line: str, who: User = ALICE, rules: Sequence[Rule] = ()) -> str:
    """Return the refusal. Assert that it is short, exists in both languages and contacted no node."""
    answer, questions = asked(line, who, rules)
    assert answer.report is None
    assert answer.refusal is not None
    assert questions == 0
    english, french = answer.refusal.render("en"), answer.refusal.render("fr")
    assert english != french
    assert len(english) < LONGEST
    assert len(french) < LONGEST
    return english


def test_an_unknown_action_gets_the_nearest_one() -> None:
    assert refusal("stauts") == ("Unknown action “stauts”. Did you mean “status”? All actions: /pve-cluster help all")


def test_an_action_like_no_other_points_to_help() -> None:
    assert refusal("zzzzqqq") == ("Unknown action “zzzzqqq”. All actions: /pve-cluster help all")


def test_an_unknown_verb_gets_the_nearest_one() -> None:
    assert refusal("corosync lgo") == (
        "Unknown subcommand “lgo”. Did you mean “log”? Help: /pve-cluster corosync --help"
    )


def test_an_unknown_option_gets_the_nearest_one_and_the_usage() -> None:
    assert refusal("corosync log --lnies 5") == (
        "Unknown option “--lnies”. Did you mean “--lines”? "
        "Usage: /pve-cluster corosync log [NODE] [--lines LINES] [--cluster NAME]"
    )


def test_an_option_where_there_is_none_says_so() -> None:
    assert refusal("wizard --colour") == (
        "Unknown option “--colour”. The only option is --cluster. Usage: /pve-cluster wizard [--cluster NAME]"
    )


def test_an_unknown_topic_of_the_help_gets_the_nearest_one() -> None:
    assert refusal("help quroum") == "No help for “quroum”. Did you mean “quorum”?"


def test_an_address_where_a_name_belongs_lists_the_nodes() -> None:
    assert refusal("nodes 10.0.1.300") == (
        "“10.0.1.300” does not identify a single node. Nodes of pve-prod: pve01, pve02"
    )


def test_unknown_node_lists_known_nodes() -> None:
    assert refusal("nodes pve09") == "This cluster has no node “pve09”. Nodes: pve01, pve02"


def test_extra_argument_shows_usage() -> None:
    assert refusal("wizard pve01") == "Unexpected argument “pve01”. Usage: /pve-cluster wizard"


@pytest.mark.parametrize("number", ["many", "0", "501", "3.5", "9" * 1900, "0x10", "1e3"])
def test_invalid_number_shows_the_range(number: str) -> None:
    assert refusal(f"corosync log --lines {number}") == "--lines takes a number from 1 to 500"


def test_a_negative_number_is_no_value() -> None:
    assert refusal("corosync log --lines -5") == (
        "--lines needs a value. Usage: /pve-cluster corosync log [NODE] [--lines LINES]"
    )


def test_quotes_that_do_not_close_are_shown() -> None:
    assert refusal("status 'oops") == ("A quote is not closed in “status 'oops”")


@pytest.mark.parametrize("start", ["", "status ", "status '", "nodes ", "help "])
def test_100_kb_of_text_get_the_limit_and_are_not_repeated(start: str) -> None:
    line = start + "x" * (100_000 - len(start))
    assert refusal(line) == "The command is 100000 characters long. The limit is 2000."


def test_emoji_are_named() -> None:
    assert refusal("status 😀") == ("“😀” (U+1F600) is not allowed. Use plain letters, digits and hyphens.")


@pytest.mark.parametrize(("line", "code"), [("nodes שלום", "U+05E9"), ("status \u202egnp", "U+202E"), ("س", "U+0633")])
def test_right_to_left_characters_are_named_by_code(line: str, code: str) -> None:
    assert refusal(line) == (
        f"The command contains a right-to-left character ({code}), which can disguise text. Retype it in plain letters."
    )


def line_prefixes(action: Action, subcommand: AnySubcommand) -> Iterator[str]:
    """List the line prefixes after which a user can type a subcommand, argument, option or cluster."""
    line = action.name if subcommand.name == action.name else f"{action.name} {subcommand.name}"
    yield ""
    yield line
    yield f"{line} --cluster"
    for number in range(len(positionals(subcommand)) + 1):
        yield line + " pve01" * number
    for option in options(subcommand):
        yield f"{line} {option.option}"
        yield f"{line} {option.option} 5"


@pytest.mark.parametrize(("action", "subcommand"), VERBS, ids=lambda one: one.name)
@pytest.mark.parametrize("glue", [" ", "", " pve01", " '' ", " --", "="])
def test_rm_rf_in_every_place_of_every_verb_is_refused(action: Action, subcommand: AnySubcommand, glue: str) -> None:
    for place in line_prefixes(action, subcommand):
        assert refusal(f"{place}{glue}; rm -rf /") == (
            "“;” is not allowed. Type a single command, without shell syntax."
        )


def test_unknown_cluster_lists_configured_clusters() -> None:
    assert refusal("status --cluster nope") == "Unknown cluster “nope”. Configured clusters: pve-prod"


def test_invalid_cluster_name_is_explained() -> None:
    assert refusal("status --cluster a_b") == (
        "“a_b” is not a cluster name: letters, digits and hyphens, 15 characters at most"
    )


STRANGERS = {
    MembershipStatus.GUEST: "eve is a guest in this workspace: only full members may use this bot",
    MembershipStatus.BOT: "eve is a bot account. Only people can run commands.",
    MembershipStatus.DEACTIVATED: "eve's account is deactivated",
    MembershipStatus.EXTERNAL: "eve belongs to another organization. External users cannot use this bot.",
}


# For the subcommands that have no example in their help.
SAMPLES = {
    str: "qmclone",
    Number: "2",
    NodeName: "pve01",
    Domain: "pve01.example.com",
    AcmeId: "default",
    DnsProvider: "cf",
    EmailAddress: "ops@example.com",
    PackedConf: PackedConf.pack("totem {\n}\n"),
    Digest: "0" * 40,
    LinkNumber: "1",
    ServiceId: "vm:100",
    JobIds: "100-0",
    GuestSelector: "web01",
    GuestList: "100,101",
}


def valid_line(action: Action, subcommand: AnySubcommand) -> str:
    """Return the subcommand's first example, or else its shortest form with sample arguments."""
    for example in declared_examples(action):
        if (
            action.name != "run" and parse(example, ACTIONS).subcommand is subcommand
        ):  # `run` has examples from a config
            return example
    line = action.name if subcommand.name == action.name else f"{action.name} {subcommand.name}"
    for parameter in (*positionals(subcommand), *options(subcommand)):
        if parameter.optional:
            continue
        assert parameter.kind in SAMPLES, f"add a line with `{action.name} {subcommand.name}` to `Action(examples=…)`"
        prefix = f"{parameter.option}=" if parameter in options(subcommand) else ""
        line += f" {prefix}{SAMPLES[parameter.kind]}"
    return line


@pytest.mark.parametrize("standing", STRANGERS)
@pytest.mark.parametrize(("action", "subcommand"), VERBS, ids=lambda one: one.name)
def test_non_member_is_refused_with_reason_by_every_subcommand(
    standing: MembershipStatus, action: Action, subcommand: AnySubcommand
) -> None:
    line = valid_line(action, subcommand)
    assert refusal(line, User(Account("T1", "U2"), "eve", "eve", standing, "en")) == STRANGERS[standing]


def test_user_outside_group_is_told_whom_to_contact() -> None:
    assert refusal("status", rules=[Rule(groups=frozenset({"admins", "night-shift"}))]) == (
        "“status” is for members of: admins, night-shift. Ask one of them or the bot's administrator."
    )


def test_an_unmapped_login_may_read_and_no_more() -> None:
    who = User(Account("os", "zoe"), "os/zoe", "zoe", MembershipStatus.UNMAPPED, "en")
    report = Report(Severity.GOOD, verbatim("done"))
    subcommand = Subcommand(
        name="shake", summary=verbatim("s"), args=NoArgs, facts=NoFacts, report=lambda _a, _f, _g: report
    )
    changes = make_processor({}, {"shake": Action(name="shake", summary=verbatim("s"), subcommands=(subcommand,))})
    refused = changes.process("shake --cluster x", who).refusal
    assert refused is not None
    assert refused.render("en") == "The login zoe is not in [people] in the config, so it has read-only access"
    assert asked("status", who)[0].report is not None


WORDS = st.sampled_from(
    [
        *ACTIONS,
        *(verb.name for _, verb in VERBS),
        *(option.option for _, verb in VERBS for option in options(verb)),
        "--cluster",
        "pve-prod",
        "pve01",
        "pve02",
        "5",
        "--help",
        "'",
        "/pve-cluster",
        "expected",
        "-1",
        "=",
    ]
)
LINES = st.text() | st.lists(WORDS | st.text(max_size=6), max_size=6).map(" ".join)


@given(LINES)
def test_any_text_gets_a_reply_and_only_valid_commands_reach_nodes(line: str) -> None:
    answer, questions = asked(line)
    assert (answer.report is None) != (answer.refusal is None)
    is_about_missing_guest = answer.refusal is not None and answer.refusal.code == "guest.unknown-id"
    assert questions == 0 or answer.report is not None or is_about_missing_guest
    if answer.refusal is not None:
        assert len(answer.refusal.render("en")) < LONGEST * 2
