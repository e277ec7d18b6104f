"""The rights that `check` lists are those that the running bot applies, for every subcommand."""

from contextlib import suppress
from dataclasses import replace
from itertools import combinations

import pytest

from bot.app.factories import configuration
from bot.approvals.requirements import NO_ACCESS
from bot.cli.check.rights_survey import RightsSurvey
from bot.cluster.conf.packed import PackedConf
from bot.commands import policy
from bot.commands.replies.help import declared_examples
from bot.commands.syntax.parser import parse
from bot.core.i18n import UserError
from bot.core.identity import channel_group
from tests.slack.private_bot import CHANNEL, init_config, open_bot
from tests.support.builders import make_user

pytestmark = pytest.mark.integration

CLUSTER = "pve-prod"
GROUPS = '[groups.auditors]\npeople = ["T0LOCAL/U0NORA"]\n[groups.devs]\npeople = ["T0LOCAL/U0BOB"]\n'
TEAMS = """
[audit.reading.groups]
auditors = "all"
[[policy]]
actions = ["audit export"]
approvals = [{ group = "auditors" }]
[[policy]]
actions = ["links", "power off", "tasks"]
groups = ["devs"]
[[policy]]
actions = ["guest", "daemon", "maintenance"]
risks = ["destructive"]
approvals = [{ group = "devs", count = 2 }]
[[policy]]
actions = ["status"]
groups = ["auditors"]
[[policy]]
actions = ["run"]
groups = ["devs"]
[commands.trim]
description = "Trim the disks"
argv = ["fstrim", "-a"]
"""
CONFIGS = {
    "init": lambda text: text,
    "teams": lambda text: text + GROUPS + TEAMS,
    "open": lambda text: (
        text.replace('groups = ["operators"]\napprovals', "approvals").replace("self_confirm", "# ")
        + "workspace_reads = true\n"
    ),
    "read-only": lambda text: "read_only = true\n" + text,
}
WITHOUT_EXAMPLE = (
    "certs acme account register default ops@example.com",
    "certs acme plugin add dns --api cf",
    "certs acme domain pve01.example.com --node pve01",
    f"corosync replace {PackedConf.pack('totem {}')} --since {'0' * 40}",
    "corosync start --node pve01",
    "corosync stop --node pve01",
    "corosync restore --node pve01",
    "diagnose join pve01",
    "guest shutdown 100",
    "guests dismiss 100",
    "ha remove vm:100",
    "links remove 1",
    "links test 1 --node pve01",
    "replication enable 100-0",
    "updates repair pve01",
    "ack end pve01",
    "audit show 1",
    "audit request k7m2x9qz4t",
)
VARIANTS = {
    "audit export --public": "--public",
    "history export --public": "--public",
    "recover pve02 --fence": "--fence",
    "guest start 100 --accept space": "--accept",
    "daemon restart pve-cluster --node pve01": "pve-cluster",
}
POLICY_CODES = {"policy.private", "policy.read-only", "policy.no-requesters", "policy.public-export"}


class Admitted(Exception):  # noqa: N818
    pass


class NoAnswers:
    """A responder that ends a command when the pipeline and the local handlers have let it through."""

    def resolve(self, line, _channel, _authorize):
        return line

    def answer_locally(self, _response, command, result):
        if command.action.name == "requests" and result.findings:  # it answers, and notes the clusters left out
            raise UserError(NO_ACCESS)
        raise Admitted

    def __getattr__(self, _name):
        raise Admitted


def is_admitted(workflow, line, user):
    try:
        refusal = workflow.run(line, user, CHANNEL, lambda _pipeline: NoAnswers()).refusal
    except Admitted:
        return True
    return not (
        refusal.code in POLICY_CODES or refusal.is_from(policy.NOT_IN_GROUP) or refusal.is_from(policy.NOT_ENABLED)
    )


def skip_slow_handlers(workflow):
    """Do not verify or chart the log for each user. Neither has a check that `audit list` lacks."""
    audit = workflow.local_handlers["audit"]

    def answer(command, user, channel):
        if command.subcommand.name in {"verify", "chart"}:
            raise Admitted
        return audit(command, user, channel)

    return replace(workflow, local_handlers={**workflow.local_handlers, "audit": answer})


def key_of(command):
    return command.action.name, command.subcommand.name


def list_lines(actions):
    """Return a line for each subcommand and variant."""
    lines = {(*key_of(parse(line, actions)), variant): line for line, variant in VARIANTS.items()}
    candidates = [
        *WITHOUT_EXAMPLE,
        "daemon restart pvestatd --node pve01",
        "recover pve02",
        "run trim --node pve01",
        "run trim pve01",
    ]
    for name, action in actions.items():
        candidates += [name, *(f"{name} {subcommand.name}" for subcommand in action.subcommands)]
        candidates += [line.replace(" --dry-run", "") for line in sorted(declared_examples(action), key=len)]
    for line in candidates:
        if {"--accept", "--fence", "--public"} & set(line.split()):
            continue
        with suppress(UserError):
            lines.setdefault((*key_of(parse(line, actions)), ""), line)
    return lines


def list_users(config):
    groups = [*config.groups, channel_group(CHANNEL)]
    memberships = [*(chosen for size in range(3) for chosen in combinations(groups, size)), groups]
    return [replace(make_user("alice"), groups=frozenset(chosen)) for chosen in memberships]


@pytest.mark.parametrize("name", CONFIGS)
async def test_listed_rights_are_those_of_the_pipeline(local_slack, tmp_path, name):
    async with open_bot(local_slack, tmp_path, CONFIGS[name](init_config(local_slack))) as bot:
        config = configuration.load_config(tmp_path / "config.toml")
        survey = RightsSurvey(config)
        rights = {(*key_of(right.command), right.variant): right for right in survey.list_rights(CLUSTER)}
        rights |= {(*key_of(right.command), right.variant): right for right in survey.list_rights(None)}
        workflow = bot.parts.services.handler.workflow
        lines = list_lines(workflow.actions)
        surveyed = {key_of(command) for command in survey.commands}
        left_out = {("help", "help"), ("requests", "cancel"), ("requests", "deny"), ("requests", "stop")}
        assert surveyed >= policy.RISKS.keys() - left_out
        assert surveyed <= {key[:2] for key in lines}

        workflow = skip_slow_handlers(workflow)
        users = list_users(config)
        proposals = 0
        for key, line in lines.items():
            if key[:2] in left_out:
                continue
            right = rights.get(key) or rights.get((*key[:2], ""))
            for user in users:
                is_listed = right is not None and any(groups <= user.groups for groups in right.holders)
                assert is_admitted(workflow, line, user) == is_listed, (line, user.groups)
            if right and not right.is_read:
                proposals += compare_approvers(workflow, line, users[-1], right)
        assert proposals >= (10 if name in {"init", "teams"} else 1)


def compare_approvers(workflow, line, user, right):
    """Return whether the simulated cluster allowed the change, so that there was a request to compare."""
    proposal = workflow.process(line, user, CHANNEL).proposal
    if proposal is None:
        return False
    is_routine = any(finding.code == "policy.routine" for finding in proposal.plan.findings)
    listed = right.if_routine if is_routine else right.requirements
    assert proposal.requirements.slots == listed.slots, line
    return True
