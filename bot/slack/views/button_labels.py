"""Keep command buttons readable in clients that shorten their labels."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from bot.commands.replies.button_commands import parse_button
from bot.core.action import Json
from bot.core.i18n import Language, Text
from bot.core.introspect import argument_value
from bot.core.names import truncate
from bot.core.overrides import REPLICATION, accepts
from bot.core.wording.slash_command import slash_command
from bot.slack.views import block_kit
from bot.slack.views.block_kit import COMMAND_LABEL, VISIBLE_LABEL_MAX, Block, Object
from bot.slack.views.pressable import COMMAND_BUTTON_IDS

_HEAD_MAX = 12  # what a look-alike keeps of the start of its label
_NODE_OPTION = re.compile(r" --node[ =](?P<target>\S+)")
_FIRST_ARGUMENT = re.compile(
    r"\A(?:(?:guest|ha|maintenance|power|replication|diagnose|updates) [a-z-]+|corosync log"
    r"|backups|evacuate|guests|impact|logs|poweroff|reboot|recover|remove|reset|return|tasks|update)"
    r"(?P<argument> (?P<target>[^-\s]\S*))"
)
_CLUSTER_OPTION = re.compile(r" --cluster \S+\Z")
_CARRIED_OPTIONS = re.compile(r" --(?:ticket|reason)=.*", re.DOTALL)


def label_shows(command: str, language: Language) -> bool:
    """Return whether every client shows the whole command on its button, so that the text can leave it out."""
    return len(COMMAND_LABEL.format(line=command).render(language)) <= VISIBLE_LABEL_MAX


def clarify_buttons(blocks: Sequence[Block], language: Language) -> list[Block]:
    """Prepare the command buttons of a whole message for being shortened.

    A long label starts with its node or guest, and differs early from the others. Its command is written above the
    button, unless the message has it already.
    """
    blocks = _lead_with_harmless_button(blocks, language)
    labels = {}
    for part in blocks:
        for button in filter(_has_long_label, _buttons(part)):
            labels[str(button["value"])] = _lead_with_target(button, language)
    text = "\n".join(part.text for part in blocks if part.block["type"] != "actions")
    clarified: list[Block] = []
    for part in blocks:
        lines = [str(button["value"]) for button in _buttons(part) if _has_long_label(button)]
        missing = "\n".join(f"→ {slash_command()} {line}" for line in lines if not _is_written(line, text))
        text += f"\n{missing}"
        clarified += [*block_kit.paragraph(missing), _relabel(part, labels) if lines else part]
    return clarified


def _lead_with_harmless_button(blocks: Sequence[Block], language: Language) -> Sequence[Block]:
    """Keep a button that gives up newer disks from being the first, as the retry of such a request would be."""
    for position, part in enumerate(blocks):
        for button in _buttons(part):
            if not COMMAND_BUTTON_IDS.fullmatch(str(button.get("action_id"))):
                continue
            command = parse_button(str(button["value"]))
            if command is None or not accepts(argument_value(command.args, "accept"), REPLICATION):
                return blocks
            jobs = block_kit.command_button("replication", command.cluster or "", language)
            return [*blocks[:position], *jobs, *blocks[position:]]
    return blocks


def _buttons(part: Block) -> Iterator[Object]:
    elements = part.block.get("elements")
    if part.block["type"] == "actions" and isinstance(elements, list):
        yield from (element for element in elements if isinstance(element, dict))


def _label(button: Object) -> str:
    text = button.get("text")
    return str(text["text"]) if isinstance(text, dict) else ""


def _has_long_label(button: Object) -> bool:
    is_command = COMMAND_BUTTON_IDS.fullmatch(str(button.get("action_id"))) is not None
    return is_command and len(_label(button)) > VISIBLE_LABEL_MAX


def _lead_with_target(button: Object, language: Language) -> str:
    """Return the label uncut, as `pve03: daemon restart pvestatd` if it spells out a command."""
    label, line = _label(button), str(button["value"])
    prefix = COMMAND_LABEL.format(line="").render(language)
    if not label.startswith(prefix) and not line.startswith(label.removesuffix("…")):
        return label
    if in_words := _label_abandoning(line):
        return in_words.render(language)
    command = line if "--cluster" in label else _CLUSTER_OPTION.sub("", line)
    if option := _NODE_OPTION.search(_CARRIED_OPTIONS.sub("", command)):
        return f"{option['target']}: {command.replace(option[0], '', 1)}"
    if first := _FIRST_ARGUMENT.match(command):
        return f"{first['target']}: {command[: first.start('argument')]}{command[first.end() :]}"
    return command


def _label_abandoning(line: str) -> Text | None:
    """Spelled out, this command is cut off before the guests that it gives up."""
    command = parse_button(line)
    if command is None or command.action.name != "recover" or not command.args.abandoned_ids:
        return None
    args = command.args
    label = _FENCE_AND_GIVE_UP if args.fence else _GIVE_UP
    vmids = sorted(args.abandoned_ids)
    guests = str(vmids[0]) if len(vmids) == 1 else _GUESTS.format(n=len(vmids))
    return label.format(node=args.node, guests=guests)


def _is_written(line: str, text: str) -> bool:
    """Return whether the text has the command. It may omit the cluster, and a reason or ticket that is carried over."""
    command = _CARRIED_OPTIONS.sub("", _CLUSTER_OPTION.sub("", line))
    pattern = rf"{slash_command()} {re.escape(command)}(?![\w-]|,\w| --(?!cluster|ticket=|reason=))"
    named_clusters = re.findall(rf"{pattern} --cluster ([\w-]+)", text)
    if named_clusters:
        return any(line.endswith(f" --cluster {cluster}") for cluster in named_clusters)
    return re.search(pattern, text) is not None


def _relabel(part: Block, labels: dict[str, str]) -> Block:
    elements: list[Json] = []
    text = part.text
    for button in _buttons(part):
        if _has_long_label(button):
            label = block_kit.fit_label(_set_apart(labels[str(button["value"])], [*labels.values()]))
            text = text.replace(_label(button), label, 1)
            elements.append({**button, "text": block_kit.plain(label)})
        else:
            elements.append(button)
    return replace(part, block={**part.block, "elements": elements}, text=text)


def _set_apart(label: str, labels: Sequence[str]) -> str:
    """Leave out the middle of a label that would otherwise be shortened to the same text as another."""
    shared = max((_shared_length(label, other) for other in labels if other != label), default=0)
    if shared < VISIBLE_LABEL_MAX - 1 or shared == len(label):
        return label
    word_start = label.rfind(" ", 0, shared + 1) + 1
    head = truncate(f"{label.partition(' ')[0]} …", _HEAD_MAX + 1)
    return f"{head} {label[max(word_start, shared - _HEAD_MAX) :]}"


def _shared_length(label: str, other: str) -> int:
    pairs = zip(label, other, strict=False)
    return len([*takewhile(lambda pair: pair[0] == pair[1], pairs)])


_GIVE_UP = Text("{node}: give up {guests}")
_FENCE_AND_GIVE_UP = Text("{node}: fence, give up {guests}")
_GUESTS = Text("{n} {n:guest|guests}")
