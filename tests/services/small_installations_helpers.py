"""What test_small_installations.py shares with other tests."""

from dataclasses import replace

from bot.approvals.messages import InboundCommand
from bot.commands.replies.help import with_help
from tests.drills.database import empty_database
from tests.drills.deployment import _init_rules
from tests.support.builders import ALICE, BOB
from tests.support.rollout_harness import CHANNEL, People, RolloutHarness, three_nodes


class Installation(RolloutHarness):
    actions = with_help(RolloutHarness.actions)

    def __init__(self, *nodes, groups=(), users=(ALICE, BOB), rules=None):
        state = three_nodes(nodes=nodes, standalone=len(nodes) == 1, guests_per_node=3)
        super().__init__(empty_database(), state, rules or _init_rules())
        self.people = People(*(replace(user, groups=frozenset({"operators", *groups})) for user in users))
        self.restart()

    def send(self, line, **handler):
        command = InboundCommand(self._new_id(), line, ALICE.account, "slack", self.clock(), CHANNEL)
        return replace(self.bot.handler, **handler).handle(command)

    def ways_out(self, line, glass_group="", **handler):
        approvals = replace(self.bot.approvals, glass_group=glass_group)
        refusal = self.send(line, approvals=approvals, **handler).answer.refusal
        first, *ways = refusal.render("en").split("\n→ ")
        assert first.startswith("There are not enough eligible approvers")
        return ways
