"""`check` reports a delegation by tags that the administrator of any guest can extend."""

import subprocess

import pytest

from bot.app.factories import base
from bot.cli.check.delegations import check_delegated_tags
from bot.cluster.pve.members import Members
from bot.cluster.pve.tag_access import TagAccess
from bot.commands.reads.node_reads import list_node_reads
from bot.connectors.ssh.nodes import SshProbe
from bot.core.action import CommandResult, NodeUnreachableError, ParseError, RemoteCommand
from bot.core.delegation import Delegation
from bot.core.i18n import verbatim
from bot.demo.cluster.simulated import SimulatedCluster
from tests.cli.shell import NODES, SLACK, Shell
from tests.support.in_process import ACTIONS
from tests.support.simulated_nodes import SimulatedNodes

OPEN, UNCHECKED = "check.delegation-tags-open", "check.delegation-tags-unchecked"
LIST, EXISTING = "user-tag-access: user-allow=list", "user-tag-access: user-allow=existing"
REGISTERED, KEEPS_CASE = "\nregistered-tags: prod;team-web", "\ntag-style: case-sensitive=1,shape=full"


@pytest.fixture
def read(tmp_path):
    """Run the real command on a datacenter.cfg with this text, or without the file."""

    def read(text):
        file = tmp_path / "datacenter.cfg"
        if text is not None:
            file.write_text(f"http_proxy: http://user:hunter2@proxy\n#{LIST}\n{text}\n")
        ran = subprocess.run([*TagAccess.ARGV[:-1], file], capture_output=True, text=True, check=False, env={})
        assert "hunter2" not in ran.stdout
        return CommandResult("pve01", ran.returncode, ran.stdout, ran.stderr)

    return read


@pytest.mark.parametrize(
    ("text", "in_use", "is_settable"),
    [
        (None, [], True),
        ("", [], True),
        (REGISTERED, ["team-web"], True),  # seen on Proxmox VE: it accepts TEAM-WEB, and stores team-web
        (REGISTERED + KEEPS_CASE, ["team-web"], True),
        ("user-tag-access: user-allow=free,user-allow-list=other", [], True),
        ("user-tag-access: user-allow-list=other", [], True),
        ("user-tag-access: user-allow=List", [], True),
        ("user-tag-access: user-allow=none,user-allow-list=team-web", ["team-web"], False),
        (LIST, ["team-web"], False),
        (f"  {LIST} ", [], False),
        (f"{LIST}\nuser-tag-access: user-allow=free", [], True),
        (f"{LIST},user-allow-list=team;team-web2", ["team-web"], False),
        (f"{LIST},user-allow-list=other;team-web", [], True),
        (f"{LIST},user-allow-list=team-web{REGISTERED}", [], False),
        (f"{LIST},user-allow-list=Team-Web{REGISTERED}", [], True),
        (EXISTING, ["team-web"], True),
        (EXISTING, [], True),
        (EXISTING + REGISTERED, ["team-web"], False),
        (EXISTING + REGISTERED, ["TEAM-WEB"], True),
        (f"{EXISTING},user-allow-list=Team-Web{REGISTERED}", [], True),
        (f"{EXISTING}\nregistered-tags: Team-Web", [], True),
        (f"{EXISTING}\nregistered-tags: Team-Web{KEEPS_CASE}", ["Team-Web"], False),
        (f"{EXISTING}\nregistered-tags: Team-Web{KEEPS_CASE}", ["Team-Web", "team-web"], True),
    ],
)
@pytest.mark.parametrize("tag", ["team-web", "Team-WEB"])
def test_which_settings_protect_a_tag(read, tag, text, in_use, is_settable):
    assert TagAccess.parse(read(text)).is_settable(tag, in_use) is is_settable


def test_registered_tag_without_letters_has_no_other_spelling(read):
    access = TagAccess.parse(read("registered-tags: 4711"))
    assert (access.is_settable("4711", []), access.is_settable("4712", [])) == (False, True)


def test_unreadable_file_is_not_taken_for_the_defaults():
    with pytest.raises(ParseError):
        TagAccess.parse(CommandResult("pve01", 2, "", "grep: /etc/pve/datacenter.cfg: Input/output error"))


def test_read_only_login_can_read_the_settings():
    assert base.node_reader().command(TagAccess.ARGV, 20)


def answers_of_node(replaced):
    reads = list_node_reads(ACTIONS)
    answers = SimulatedNodes(SimulatedCluster()).ask([RemoteCommand("pve01", read.argv) for read in reads])
    return {read: replaced.get(read.argv, answer) for read, answer in zip(reads, answers, strict=True)}


def check(*nodes, **selection):
    delegation = Delegation(groups=frozenset({"web"}), actions=frozenset({"guest start"}), **selection)
    return list(check_delegated_tags("pve-prod", [delegation], [*map(answers_of_node, nodes)]))


def test_finding_names_the_group_and_only_the_open_tags(read):
    node = {TagAccess.ARGV: read(f"{LIST},user-allow-list=dev")}
    (finding,) = check(node, node, tags={"dev", "team-web"}, pools={"dev"})
    assert finding.code == OPEN
    assert (finding.text.values["groups"], finding.text.values["tags"]) == ("web", "dev")


@pytest.mark.parametrize("selection", [{"pools": {"dev"}}, {"tags": {"dev"}, "clusters": {"lab"}}])
def test_pools_and_other_clusters_get_no_finding(selection):
    assert check({}, **selection) == []
    assert check(**selection) == []


def test_one_open_standalone_host_is_enough(read):
    protected = {TagAccess.ARGV: read(LIST)}
    assert check(protected, tags={"dev"}) == []
    assert [finding.code for finding in check(protected, {}, tags={"dev"})] == [OPEN]


def test_node_that_cannot_tell_does_not_count(read):
    without_pmxcfs = {Members.ARGV: CommandResult("pve01", 1, "", "cat: /etc/pve/.members: No such file or directory")}
    refusing = {TagAccess.ARGV: NodeUnreachableError(verbatim("the reader is outdated"))}
    assert [finding.code for finding in check(without_pmxcfs, refusing, tags={"dev"})] == [UNCHECKED]
    assert check(without_pmxcfs, refusing, {TagAccess.ARGV: read(LIST)}, tags={"dev"}) == []


def test_check_reports_the_delegation_under_its_cluster(tmp_path, capsys, monkeypatch):
    probe = SshProbe("pve01", problem=verbatim("not part of this test"))
    monkeypatch.setattr(base, "probe_clusters", lambda _config: [("pve-prod", probe, answers_of_node({}))])
    team = (
        '[groups.web]\npeople = ["T1/U1"]\n[[delegation]]\ngroups = ["web"]\ntags = ["dev"]\nactions = ["guest start"]'
    )
    findings = Shell(tmp_path).configure(SLACK, NODES, team).here(capsys, "check", "--ssh", "--json").json["findings"]
    assert [(one["component"], one["severity"]) for one in findings if one["code"] == OPEN] == [("pve-prod", "warning")]
