"""List the Perl tools of Proxmox VE that a change starts, from its plan to its result."""

import re
from dataclasses import dataclass, replace
from functools import partial
from types import SimpleNamespace
from unittest.mock import patch

from bot.actions.guest.backup.scripts import START as START_BACKUP
from bot.actions.guest.thaw.scripts import STEP as THAW_STEP
from bot.approvals.staleness import stale_reason
from bot.cluster.backups.running import TASKS_KEY
from bot.cluster.operations.restore.step import SCRIPT_NAME as RESTORE_SCRIPT
from bot.cluster.pve.combined_reads import ask_combined
from bot.core.action import Severity
from bot.core.probe_arguments import find_upid
from bot.demo.cluster import guard, probes
from bot.services.execution.background import follows_task
from tests.actions.patch_day.harness import PatchDay
from tests.support.perl_tools import TOOL_NAMES
from tests.support.script_node import ScriptNode
from tests.support.simulated_nodes import SimulatedNodes

_MENTION = re.compile(rf"(?:(?<![\w./-])|(?<=bin/))(?:{'|'.join(TOOL_NAMES)})(?![\w./-]|\|\w)")
_LOADS_PVE = re.compile(r"(?:-M|\buse |\brequire )PVE::")
_CHANGE = re.compile(
    r"(qm|pct) (start|shutdown|reboot|stop|reset|resume|migrate|unlock|(del)?snapshot|rollback)"
    r"|ha-manager (set|migrate|crm-command)|vzdump|restore"
)


@dataclass(frozen=True)
class Round:
    """Tools that start at the same time. `changes` is set for a command that an administrator would type too."""

    phase: str
    tools: tuple[str, ...]

    @property
    def changes(self):
        return all(map(_CHANGE.match, self.tools))


def list_rounds(state, line):
    """Run a change as the runner does, on a cluster where everything succeeds at once."""
    return _Run(state).list_rounds(line)


class _Run:
    def __init__(self, state):
        self._day = PatchDay(state)
        self._nodes = SimulatedNodes(self._day.cluster)
        self._rounds = []
        self._phase = ""

    def list_rounds(self, line):
        (cluster,) = self._day.processor.clusters.values()
        nodes = SimpleNamespace(names=self._nodes.names, ask=partial(ask_combined, self._ask))
        processor = replace(self._day.processor, clusters={cluster.name: replace(cluster, nodes=nodes)})
        self._day.processor = processor

        self._phase = "plan"
        response = self._day.ask(line)
        assert response.proposal, f"`{line}` was refused: {response.refusal or response.report}"
        plan = response.proposal.plan

        self._phase = "recheck"
        rechecked = processor.replanner.replan(plan, response.proposal.requirements)
        assert not stale_reason(plan, rechecked.plan)

        tasks = {}
        with patch.object(guard, "run_guard", self._with_counting(guard.run_guard)):
            for number, step in enumerate(plan.steps, 1):
                if follows_task(step):  # it starts a tool only after a Stop
                    upid = find_upid(self._day.output)
                    assert self._day.run_step(replace(step, argv=(*step.argv, upid))), self._day.output
                    tasks[step.on] = {"upid": upid, "output": self._day.output, "has_ended": True}
                else:
                    self._run_step(number, step)
        if tasks:
            plan = replace(plan, preconditions={**plan.preconditions, TASKS_KEY: tasks})

        self._phase = "result"
        report = processor.reporter.final_report(plan, rechecked.facts)
        assert report.level is Severity.GOOD, f"the runner would read the result of `{line}` again: {report}"
        processor.without_refused_result_buttons(report, cluster.name, request_id="")
        return self._rounds

    def _run_step(self, number, step):
        """The simulator runs the real text of guards, and of most waits."""
        state = self._day.cluster.situation
        self._phase = f"wait {number}" if step.wait else f"guard {number}"
        assert self._day.run_step(step), f"{step.title.render('en')} failed: {self._day.output}"
        if not step.wait or probes.PROBES.keys() & step.argv:
            self._phase = f"wait {number}" if step.wait else f"step {number}"
            self._add_in_turn(_list_tools(state, step.on, step.argv))

    def _with_counting(self, run_guard):
        def run(script, answers, timeout_s):
            calls = []
            output = run_guard(script, answers, timeout_s, calls)
            self._add_in_turn(filter(None, (_describe(call.split(" ")) for call in calls)))
            return output

        return run

    def _add_in_turn(self, tools):
        self._rounds += [Round(self._phase, (tool,)) for tool in tools]

    def _ask(self, calls):
        """Reads run side by side. The tools of one script count as if they ran in turn."""
        state = self._day.cluster.situation
        by_read = [_list_tools(state, call.node, call.argv) for call in calls]
        for turn in range(max(map(len, by_read), default=0)):
            self._rounds.append(Round(self._phase, tuple(tools[turn] for tools in by_read if turn < len(tools))))
        return self._nodes.ask(calls)


def _list_tools(state, node, argv):
    if tool := _describe(argv):
        return [tool]
    if START_BACKUP in argv:  # test_backup_scripts.py runs it against task logs
        return ["vzdump"]
    if THAW_STEP in argv:  # it only looks for vzdump's task, and talks to the agent itself
        return []
    if RESTORE_SCRIPT in argv:  # one Perl process, which calls the API method of qmrestore or pct restore
        return ["restore"]
    text = re.sub(r"(?m)^\s*#.*", "", "\n".join(argv))
    if not (_MENTION.search(text) or _LOADS_PVE.search(text)):
        return []
    output, calls = ScriptNode(state, node).run(argv)
    assert output.exit == 0, f"this script failed with {output}: {text}"
    return [*filter(None, map(_describe, calls))]


def _describe(argv):
    """Return the start of a Perl tool's command line, or "" for any other program."""
    if argv[0] == "perl" and _LOADS_PVE.search(" ".join(argv)):
        return "perl with Proxmox's modules"
    return " ".join(argv[:3]) if argv[0] in TOOL_NAMES else ""
