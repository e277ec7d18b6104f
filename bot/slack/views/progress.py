"""Rendering of the state and output of a request's steps."""

from collections.abc import Mapping
from dataclasses import replace

from bot.approvals.request import Progress, Request, StepRun
from bot.approvals.step_output import tail
from bot.core.action import CodeBlock, Step
from bot.core.i18n import Language, Text
from bot.core.output.failure_cause import message_lines, shorten, without_label
from bot.core.times.spans import format_elapsed
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block

OUTPUT_MAX = 2_000  # characters, shared between the steps shown
_LINES_MAX = 100  # more than a card shows
_QUOTE_MIN = 8  # characters; a shorter line may be in the quote by chance
STEPS_MAX = 10  # only the latest steps are shown


def render_progress(
    request: Request,
    language: Language,
    steps_max: int = STEPS_MAX,
    output_max: int = OUTPUT_MAX,
    *,
    quoted: Text | None = None,
) -> list[Block]:
    """Render the state and the output tail of the most recently started steps, without what is already `quoted`."""
    ran = [step for step in request.steps if step.progress is not Progress.TODO]
    quote = quoted.render("en").partition("\n")[2] if quoted else ""
    if quote and ran:
        ran[-1] = replace(ran[-1], output=_without_quoted(ran[-1].output, quote, language))
        if not ran[-1].output:  # the outcome names the step too
            return []
    shown = ran[-steps_max:]
    each = max(200, output_max // max(1, len(shown)))
    of = len(request.steps)
    # Steps run in order, so all earlier ones succeeded.
    earlier = [EARLIER.format(last=shown[0].number, of=of).render(language)] if len(ran) > len(shown) else []
    lines = [_describe_step(step, request.plan.steps[step.number], each, language) for step in shown]
    return block_kit.code(CodeBlock(STEPS, "\n".join([*earlier, *lines])), language) if ran else []


def render_progress_without_output(request: Request, language: Language, steps_max: int, note: Text) -> list[Block]:
    """Render the steps' states for someone who may not use `logs`, and the `note` if that hides any output."""
    silent = replace(request, steps=tuple(replace(step, output="") for step in request.steps))
    blocks = render_progress(silent, language, steps_max)
    has_output = any(step.output for step in request.steps)
    return [*blocks, block_kit.context(note.render(language))] if has_output else blocks


def _without_quoted(output: str, quote: str, language: Language) -> str:
    """Replace the lines that the quote repeats with a mark. Return "" if no other line is left."""
    mark = _QUOTED.render(language)
    lines: list[str] = []
    for line in filter(str.strip, output.splitlines()[-_LINES_MAX:]):
        message = without_label(shorten("".join(message_lines(line))))
        if len(message) < _QUOTE_MIN or message not in quote:
            lines.append(line)
        elif lines[-1:] != [mark]:
            lines.append(mark)
    if mark not in lines:
        return output
    return "" if lines == [mark] else "\n".join([*output.splitlines()[:-_LINES_MAX], *lines])


def _describe_step(step: StepRun, planned: Step, limit: int, language: Language) -> str:
    label = PROGRESS[step.progress]
    if planned.wait and step.progress is Progress.STARTED:
        label, step = WAITING, replace(step, output=step.output.rpartition("\n")[2])
    elif planned.wait and step.progress is Progress.FAILED and step.exit is None:
        label = WAIT_ENDED
    title = STEP.format(number=step.number + 1, progress=label).render(language)
    title += f" · {planned.on} · {block_kit.clean(planned.title.render(language))}"
    if step.started_us and step.finished_us:
        title += f" · {format_elapsed(step.finished_us - step.started_us).render(language)}"
    output = tail(step.output, limit)
    before = len(step.output) - len(output)
    cut = [OUTPUT_OMITTED.format(count=before).render(language)] if before > 0 else []
    return "\n".join([title, *cut, *([output.rstrip("\n")] if output else [])])


STEPS = Text("Progress")
OUTPUT_OMITTED = Text("… {count} {count:character|characters} omitted")
_QUOTED = Text("(quoted above)")
EARLIER = Text("{last} of {of} steps completed earlier")
STEP = Text("Step {number}: {progress}")
WAITING = Text("waiting")
WAIT_ENDED = Text("stopped waiting")
PROGRESS: Mapping[Progress, Text] = {
    Progress.STARTED: Text("started"),
    Progress.DONE: Text("done"),
    Progress.FAILED: Text("failed"),
    Progress.REFUSED: Text("never ran"),
    Progress.NEVER: Text("never ran"),
    Progress.UNKNOWN: Text("outcome unknown"),
}
