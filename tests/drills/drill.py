"""One drill, played from a script. The first line describes the cluster, and each further line is an event.

type LINE, press LINE   the operator sends a command, or presses a button that has been offered
delegate LINE           a delegate sends a command
look                    everybody presses every button that they see, without any effect
approve                 the approver approves the newest request, unless that needs a false statement or starts a second copy
cancel                  the operator cancels it
run [N FAULT]           the bot runs what is approved; the fault strikes after N steps
run N+ FAULT            it strikes within the next step: during a wait, or before the result is stored
hold [TITLE]            the bot runs the newest request, whose first step (with that title) stays unfinished
release                 the held steps end, and the queue moves on; as a fault, they end during another run
stop                    the requester presses Stop on the held runs
unblock                 the newest card's button for the change ahead is pressed: Stop, or Cannot tell
cannot-tell             lost steps are settled like that, unless it needs a false statement
guess                   everybody tries every answer on the lost steps that their nodes report as active
follow                  the bot checks its lost steps, and follows those that it can read
crash [FAULT]           a fault too: the bot is killed, and restarts a minute after the other fault
lose-step, lose-result  faults too: the bot loses the next step's node, before or after the step runs there
half-step               like lose-step, but the step has set its temporary HA state, if it has one
resolve                 the approver states truthfully whether a lost step ran
move VMID NODE          an administrator recovers a guest by hand, if its node is off
take VMID NODE          an administrator takes a node outside the quorum for dead, and moves a guest's config from it
rename                  the cluster gets another name in the config
backup, restore         the bot's database is copied, and put back
watch                   the health watch polls until it alerts
review                  the watch polls, all reports and summaries are compared, and their buttons are tried
wait SECONDS            time passes
anything else           a fault or a repair: see `Site.inject`
"""

import json
from collections import Counter
from itertools import product

from bot.approvals.decisions import ANSWERS
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.request import BUSY, Progress, State
from bot.approvals.requirements import REQUESTER
from bot.commands.replies.button_check import FOR_LATER
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from bot.core.bmc import Power
from bot.core.i18n import UserError
from bot.demo.cluster.handlers.replication import replication_jobs
from bot.services.execution.resumption import LostStepWatch
from bot.slack.outbound.replies import render_report
from tests.drills.deployment import Deployment, find_buttons, find_request_buttons
from tests.drills.held_runs import HeldRuns
from tests.drills.oracle import DrillFailedError, Limit, Oracle
from tests.drills.overlaps import check_order, check_overlap, check_wait
from tests.drills.people import DELEGATE, OTHER_TEAMS_GUEST
from tests.drills.people import REQUESTER as OPERATOR
from tests.drills.readers import Readers
from tests.drills.review import Review
from tests.drills.site import Site
from tests.drills.statements import is_true, warns_of_running_copy
from tests.support.builders import ALICE, BOB
from tests.support.in_process import ACTIONS

_TICK_S = 60
_POLL_S = 2
_POLLS = 4  # enough for a handover
_COUNTED_FLAGS = {"--accept", "--all", "--fence", "--force", "--no-migrate"}
# Neither waiting nor a repair of the node ends these refusals of `return`.
_LASTING_REFUSALS = {
    "power.failback-overwrites",
    "return.already-back",
    "return.no-recovery",
    "return.no-run",
    "return.node-removed",
    "return.nothing-to-do",
}


class _BotKilled(BaseException):
    """Unwinds the runner past all its error handling."""


def play(script, log=lambda _line: None):
    """Play a script whose lines are separated by semicolons, and return the drill."""
    cluster, *events = map(str.strip, script.split(";"))
    drill = Drill(cluster, log)
    for event in events:
        drill.play(event)
    return drill


def _works_later(line, source, why):
    if why == "return.not-powered-off":  # once the node is back, there is only its own unfinished work to undo
        action, *arguments = source.split("`")[1].split()
        return action in FOR_LATER and line.split()[1] in arguments
    return line.split()[0] in FOR_LATER and why not in _LASTING_REFUSALS


def _needs_only_requester(request):
    return all(slot.group == REQUESTER for slot in request.requirements.slots)


def is_change(line):
    command = parse(line, ACTIONS) if line.split()[0] in ACTIONS else None
    return bool(command and command.subcommand.change and not command.dry_run)


class Drill:
    """`buttons` has every button so far, `fresh` those offered in the current state, and `shown` their messages."""

    def __init__(self, cluster, log=lambda _line: None):
        self.script = [cluster]
        self.site = Site(cluster)
        self.oracle = Oracle(self.site)
        self.held = HeldRuns(self)
        self.deployment = Deployment(self.site, self)
        self.statistics = Counter()
        self.buttons = []
        self.fresh = {}
        self.shown = ""
        self.answer = None
        self.request_id = None
        self._log = log
        self._readers = Readers(self, log)
        self._current_results = set()  # requests since whose end nothing has happened
        self._unread_replies = []
        self._current_alerts = []
        self._steps = 0
        self._sleeps = 0
        self._due_faults = {}
        self._plain_events = {
            "approve": self._approve,
            "resolve": self._resolve,
            "cancel": lambda: self.deployment.act(InteractionType.CANCEL, self.request_id, self._requester),
            "release": self._release,
            "stop": self._stop_held,
            "unblock": self._unblock,
            "cannot-tell": self._settle_unresolved,
            "guess": self._guess,
            "follow": self._follow_lost_steps,
            "look": self._look,
            "watch": self._watch,
            "review": self._review,
            "rename": self.deployment.rename,
            "backup": self.deployment.back_up,
            "restore": self._restore,
        }
        if self.site.bmcs:
            self.site.bmcs.on_switch = self._switch

    @property
    def request(self):
        return self.deployment.get(self.request_id) if self.request_id else None

    @property
    def _requester(self):
        return self.deployment.people.who(self.request.requester) if self.request_id else OPERATOR

    def play(self, event):
        self.script.append(event)
        self._log(f"> {event}")
        match event.split(maxsplit=1):
            case ["type" | "delegate" as who, line]:
                self._send(line, OPERATOR if who == "type" else DELEGATE)
            case ["press", line]:
                self._press(line)
            case ["hold", *title]:
                self._hold("".join(title))
            case ["run"]:
                self._run({})
            case ["run", interruption]:
                steps, fault = interruption.split(maxsplit=1)
                self._run({steps: fault})
            case ["move", guest_and_node]:
                vmid, node = guest_and_node.split()
                self._move_by_hand(int(vmid), node)
            case ["take", guest_and_node]:
                vmid, node = guest_and_node.split()
                self._take_config(int(vmid), node)
            case [name] if name in self._plain_events:
                self._plain_events[name]()
            case ["wait", seconds]:
                self._wait(int(seconds), self.held.poll)
            case _:
                state = self.request.state if self.request_id else None
                timings = {State.PENDING: "before approval", State.APPROVED: "between approval and run"}
                self._inject(event, timings.get(state, "between requests"))

    def _outdate(self):
        """Note that the cluster may no longer be as the messages so far describe it."""
        self.fresh = {}
        self._current_results.clear()
        self._unread_replies = []
        self._current_alerts = []

    def is_result_current(self, request_id):
        return request_id in self._current_results

    def _look(self):
        is_after_review = self.script[-2] == "review"
        self._readers.look(self._unread_replies, self._current_alerts, is_thorough=is_after_review)
        self._unread_replies = []
        if self.deployment.delegations and is_after_review:
            self._readers.look_as_delegate(
                [vmid for vmid in self.oracle.find_down_guests() if vmid != OTHER_TEAMS_GUEST]
            )

    def _move_by_hand(self, vmid, node):
        self._outdate()
        with self.oracle.during_fault("move"):
            if self.site.move_config(vmid, node):
                self.oracle.history.note_move_by_hand(vmid)
                self.statistics["faults by kind", "move"] += 1

    def _take_config(self, vmid, node):
        self._outdate()
        with self.oracle.during_fault("take"):
            if self.site.take_config(vmid, node):
                self.oracle.note_taken(vmid)
                self.statistics["faults by kind", "take"] += 1

    def _restore(self):
        self._outdate()
        self.request_id = None
        self.deployment.restore()

    @property
    def is_self_confirmed(self):
        return self._is_self_confirmed(self.request)

    def _is_self_confirmed(self, request):
        """Return whether `init`'s policy lets the requester confirm it alone. A rollout's steps have its approval."""
        return self.site.has_init_policy and bool(request.requirements.slots) and _needs_only_requester(request)

    @property
    def unresolved(self):
        return self.deployment.bot.requests.find([State.INDETERMINATE])

    def _resolve(self):
        for request in self.unresolved:
            step = self.held.steps.get(request.id)
            if step and step.ticket and not step.has_succeeded:  # half done, so neither answer is true
                self._answer_cannot_tell(request)
                continue
            has_run = (step and step.ticket) or self.site.ssh.has_last_step_run
            answer = InteractionType.DID if has_run else InteractionType.DID_NOT
            self._outdate()
            self.deployment.act(answer, request.id)
            self.statistics["lost steps resolved", str(answer)] += 1
            self._log(f"  {answer}")

    def _guess(self):
        for request in self.unresolved:
            step = self.held.steps.get(request.id)
            if not (step and step.is_active and self.site.is_reachable(step.ticket.node)):
                continue
            for answer, user in product(ANSWERS, (ALICE, BOB)):
                guess = Interaction(
                    answer, request.id, "modal", request.plan_hash, statement="It hangs", reason="urgent"
                )
                self._try_interaction(guess, user)
                self.statistics["answers during a step", str(answer)] += 1
            if not self.deployment.get(request.id).is_open:
                raise DrillFailedError("running step settled", request.plan.line)

    def _follow_lost_steps(self):
        lost = self.unresolved
        runner = self.deployment.bot.runner
        LostStepWatch(runner.requests, runner.step_monitor).check_all()
        self.statistics["lost steps resolved", "by the bot"] += len(lost) - len(self.unresolved)
        self._outdate()
        self._due_faults = {}
        self.held.poll()
        self._tick(set())

    def _settle_unresolved(self):
        for request in self.unresolved:
            self._answer_cannot_tell(request)

    def _answer_cannot_tell(self, request):
        nodes = [request.plan.steps[run.number].on for run in request.steps if run.progress is Progress.UNKNOWN]
        statement = "" if any(map(self.site.state.has_power, nodes)) else "I checked it at the console"
        answer = Interaction(InteractionType.CANNOT_TELL, request.id, "modal", request.plan_hash, statement=statement)
        for user in (ALICE, BOB):  # a statement needs an approver, even for a routine request
            if self.deployment.get(request.id).is_open:
                self._try_interaction(answer, user)
        if self.deployment.get(request.id).is_open:
            return
        self.statistics["lost steps resolved", str(answer.type)] += 1
        if request.id in self.held.steps and self.held.steps[request.id].is_active:
            raise DrillFailedError("running step settled", request.plan.line)

    def _stop_held(self):
        for run in self.held.runs:
            self._stop(self.deployment.get(run.id))

    def _stop(self, request):
        self._try_interaction(Interaction(InteractionType.STOP, request.id, "button", request.plan_hash), ALICE)

    def _unblock(self):
        for action, id_ in find_request_buttons(self.deployment.render_card(self.request)):
            if id_ != self.request_id:
                press = self._stop if action == "stop" else self._answer_cannot_tell
                press(self.deployment.get(id_))

    def _try_interaction(self, interaction, user):
        try:
            self._log(f"  {self.deployment.bot.approvals.handle(interaction, user.account).render('en')}")
        except UserError as refusal:
            self._log(f"  refused: {refusal}")

    def _hold(self, title):
        self.deployment.advance()
        for request in map(self.deployment.get, self.deployment.find_due()):
            if self.request_id in {request.id, request.parent_id}:
                self.held.start(request, title)

    def _release(self):
        self._outdate()
        self._due_faults = {}
        self.held.release()
        for _ in range(_POLLS):
            if self.held.runs:
                self._wait(_TICK_S, self.held.poll)
        self._tick(set())

    def _inject(self, fault, timing):
        self.statistics["faults by kind", fault.split()[0]] += 1
        self.statistics["faults by timing", timing] += 1
        self._outdate()
        if fault in {"lose-step", "lose-result", "half-step"}:
            self.site.ssh.next_loss = fault
        elif fault == "release":
            self.held.release()
        elif site_fault := fault.removeprefix("crash").strip():
            with self.oracle.during_fault(site_fault):
                self.site.inject(site_fault)
        if fault.startswith("crash"):
            self._wait(_TICK_S)
            self.deployment.restart()

    def _interrupt(self, position, timing):
        if not self.held.current and (fault := self._due_faults.pop(position, None)):
            self._log(f"  {fault}")
            self._inject(fault, timing)
            if fault.startswith("crash"):
                raise _BotKilled

    def _wait(self, seconds, after_tick=lambda: None):
        self._outdate()
        self.oracle.check()
        while seconds > 0:
            self.site.clock.advance(min(seconds, _TICK_S))
            self.oracle.check()
            after_tick()
            seconds -= _TICK_S

    def _watch(self):
        for _ in range(2):
            self._wait(_TICK_S, self.held.poll)
            self.oracle.history.note_read()
            alerts = self.deployment.poll()
        self._current_alerts = alerts
        self._show(alerts, "the alert")

    def _review(self):
        self._watch()
        Review(self, self._log).run()

    def _show(self, blocks, source):
        if not self.fresh:
            self.shown = ""
        self.shown += json.dumps(blocks, ensure_ascii=False)
        lines = find_buttons(blocks)
        if lines and "--accept replication" in lines[0]:
            raise DrillFailedError("harmful first button", f"{source} begins with `{lines[0]}`")
        for line in lines:
            self._log(f"  [{line}]")
            self.fresh[line] = source
            if line not in self.buttons:
                self.buttons.append(line)

    def _show_report(self, report, source):
        blocks = render_report(report, "en", "")
        for block in blocks:
            self._log(f"  {block.text}")
        self._show([block.block for block in blocks], source)

    def _press(self, line):
        if line not in self.buttons:
            return
        source = self.fresh.get(line)
        self.statistics["buttons pressed", "fresh" if source else "old"] += 1
        self._send(line)
        if source:
            self.judge_button(line, source, self.answer)

    def try_button(self, line, source):
        self.statistics["buttons pressed", "in a review"] += 1
        self.judge_button(line, source, self.deployment.ask(line))

    def judge_button(self, line, source, answer):
        if answer.duplicate or not (answer.blocked or answer.refusal):
            return
        findings = answer.report.findings if answer.report else ()
        for finding in findings:
            self._log(f"  {finding.code}: {finding.text.render('en')}")
        why = next((finding.code for finding in findings if finding.blocks), "") or answer.refusal.render("en")
        awaits_host = why == "return.nothing-to-do" and any(
            finding.code == "return.host-absent" for finding in findings
        )
        if source.startswith("the result") and (awaits_host or _works_later(line, source, why)):
            limit = Limit.LATER_BUTTON
        elif why == "recover.node-answers" and line.split()[1] in self.site.hidden:
            limit = Limit.UNPROBED
        else:
            raise DrillFailedError("refused button", f"{source} offers `{line}`: {why}")
        self.statistics["documented limits", str(limit)] += 1

    def _send(self, line, user=OPERATOR):
        self.oracle.history.note_read()
        self.answer, request_id = self.deployment.send(line, user)
        self._unread_replies.append((line, user, self.answer))
        if request_id:
            self.request_id = request_id
            self.oracle.note_request()
            for finding in self.request.plan.findings:
                self._log(f"  {finding.code}: {finding.text.render('en')}")
        elif self.answer.report:
            self._show_report(self.answer.report, f"`{line}`")
        else:
            self._log(f"  {self.answer.refusal.render('en')}")
        outcome = "requested" if request_id else "refused" if self.answer.blocked or self.answer.refusal else "answered"
        self.statistics["commands", outcome] += 1
        if line.startswith("guests dismiss") and outcome == "answered":
            self._outdate()
            self.oracle.intent.excuse(self.answer.report.data["dismissed"])
        if line == "status" and self.answer.report.level is Severity.GOOD:
            self._check_nothing_stranded()

    def _check_nothing_stranded(self):
        for job in replication_jobs(self.site.state, "pve01"):
            if not job.is_enabled and (job.guest, job.target) in self.oracle.history.stranded_disks():
                raise DrillFailedError(
                    "false OK", f"`status` omits that job {job.id} keeps newer disks on {job.target}"
                )

    def _approve(self):
        self.deployment.advance()
        request = self.request
        if request is None or request.state is not State.PENDING:
            return
        approver = self._requester if _needs_only_requester(request) else BOB
        if not self.is_self_confirmed and warns_of_running_copy(request.plan, self.site):
            self._log("  declined: the guest still runs")
            self.deployment.act(InteractionType.DENY, request.id, approver)
            return
        question = request.plan.statement
        if question and not is_true(question, self.site):
            self.statistics["statements", "declined"] += 1
            self._log(f"  declined: {question.render('en')}")
            self.deployment.act(InteractionType.DENY, request.id, approver)
            return
        if question:
            self.statistics["statements", "made"] += 1
        statement = "I checked it at the console" if question else ""
        vote = Interaction(
            InteractionType.APPROVE, request.id, "modal", request.plan_hash, request.plan.confirm, statement
        )
        self.deployment.bot.approvals.handle(vote, approver.account)

    def _run(self, faults):
        if not self.request_id or self.request.state not in {State.APPROVED, State.ACTIVE}:
            return
        self._steps = 0
        self._due_faults = faults
        circumstances = self._circumstances()
        self._tick(circumstances)
        self._await_turn(circumstances)
        for _ in range(2 * len(self.site.nodes)):
            if self.request.state not in {State.ACTIVE, State.RUNNING}:
                break
            self._wait(300)
            self._tick(circumstances)
        request = self.request
        self._log(f"  {request.state}: {request.why.render('en') if request.why else ''}")
        self.statistics["requests by outcome", str(request.state)] += 1
        if self._steps:
            flags = [word for word in request.plan.line.split() if word in _COUNTED_FLAGS]
            name = " ".join(dict.fromkeys([request.plan.action, request.plan.subcommand, *flags]))
            self.statistics["requests run", name] += 1
            if request.state is State.SUCCEEDED:
                self.oracle.note_success(request.plan)
                self.statistics["requests succeeded", name] += 1
                if self.is_self_confirmed:
                    self.statistics["requests confirmed alone", name] += 1
                self.statistics.update(("requests succeeded despite", label) for label in circumstances)
        if request.state is State.ACTIVE:
            self.deployment.act(InteractionType.STOP, request.id)

    def _await_turn(self, circumstances):
        for _ in range(_POLLS):
            if self.held.runs and self.request.state is State.APPROVED:
                self._wait(_POLL_S, self.held.poll)
                self._tick(circumstances)
        if self.request.state is State.APPROVED and self.request_id not in self.deployment.find_due():
            check_wait(self.site, self.request.plan, self.deployment.bot.requests.find(BUSY))

    def _circumstances(self):
        state = self.site.state
        applies = {
            "a cut link": state.cut,
            "a held step": any(run.step.is_active for run in self.held.runs),
            "a step on a dead node": any(step.is_cut_off for step in self.held.steps.values()),
            "a delay": self.site.clock() > self.request.approved_us,
            "an earlier recovery": self.statistics["requests succeeded", "recover"],
        }
        return {label for label in applies if applies[label]}

    def _tick(self, circumstances):
        try:
            self.deployment.tick()
        except _BotKilled:
            circumstances.add("a crash")
            self.deployment.tick()
        self.oracle.end()

    def after_run(self):
        """Judge a run before the next in the queue begins."""
        self.oracle.end()

    def before_step(self, request, number):
        self._outdate()
        self._sleeps = 0
        self.oracle.check()
        if request.is_unstarted:
            check_order(self.site, request, self.deployment.bot.requests.find((State.APPROVED,)))
            self.oracle.begin(request.plan, is_self_confirmed=self._is_self_confirmed(request))
        self._interrupt(str(self._steps), "between steps")
        self.oracle.begin_step(request.plan, number)
        if request.steps[number].progress is not Progress.TODO:  # a new step is checked when it starts
            self.check_overlaps(request, number)
        if self.held.current:
            self.held.before_step(request.plan.steps[number])
        else:
            self._steps += 1
        self._log(f"  step: {request.plan.steps[number].title.render('en')}")

    def check_overlaps(self, request, number):
        for run in self.held.runs:
            if run.id != request.id and run.step.is_active:
                step = request.plan.steps[number]
                is_lost = self.deployment.get(run.id).state is State.INDETERMINATE
                if not (is_lost and step.on_bmc and step.on == run.step.ticket.node):  # the power cut of a hung node
                    check_overlap(self.site, request.plan, step, run)
                self.statistics["steps beside a held one", request.plan.action] += 1

    def within_step(self):
        self.oracle.note_step()
        self._interrupt(f"{self._steps - 1}+", "within a step")

    def sleep(self, seconds):
        """Sleep longer and longer, so that a wait in vain takes only a few polls."""
        if seconds and not self.held.pause():
            self.within_step()
            self._sleeps += 1
            self._wait(min(seconds * 4**self._sleeps, 600))

    def on_result(self, request, report):
        self._show_report(report, f"the result of `{request.plan.line}`")
        self._current_results.add(request.id)
        self.oracle.check_result(request.plan, report)

    def _switch(self, node, power):
        if power is Power.OFF:
            self.oracle.check_power_cut(node)
            self.site.power_off(node)
        else:
            with self.oracle.during_power_on(node):
                self.site.power_on(node)
