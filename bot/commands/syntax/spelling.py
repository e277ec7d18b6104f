"""Hints for unknown words. A different word is never corrected to a command that changes a cluster."""

from collections.abc import Collection, Iterable, Mapping
from difflib import get_close_matches

from bot.commands.syntax.aliases import FRENCH_ACTIONS
from bot.core.action import Action
from bot.core.i18n import Text

_MIN_SIMILARITY = 0.7
_SHORT_NAME = 5  # without one of its letters, a short name is often another word: reset, rest


def closest(word: str, names: Collection[str], changes: Collection[str] = ()) -> str | None:
    """Return the name most like `word`. A name in `changes` qualifies only if `word` is an obvious typo of it."""
    word = word.lower()
    typos = [name for name in names if word in _typos(name)]
    similar = get_close_matches(word, [name for name in names if name not in changes], n=1, cutoff=_MIN_SIMILARITY)
    return next(iter(typos or similar), None)


def _typos(name: str) -> set[str]:
    """Swap, double or drop a letter. Replacing or adding one makes other words: remote, preset."""
    cuts = [(name[:at], name[at], name[at + 1 :]) for at in range(len(name))]
    swapped = {head + tail[:1] + letter + tail[1:] for head, letter, tail in cuts}
    doubled = {head + letter * 2 + tail for head, letter, tail in cuts}
    return swapped | doubled | {head + tail for head, _, tail in cuts if len(name) > _SHORT_NAME}


def action_hint(word: str, actions: Mapping[str, Action], topics: Iterable[str] = ()) -> Text | None:
    """Suggest the action or help topic that `word` misspells."""
    french = {alias: actions[name] for alias, name in FRENCH_ACTIONS.items() if name in actions}
    changes = {name for name, action in {**french, **actions}.items() if _changes_by_default(action)}
    near = closest(word, [*actions, *topics], changes) or closest(word, french, changes)
    return DID_YOU_MEAN.format(near=near) if near else None


def _changes_by_default(action: Action) -> bool:
    return any(
        subcommand.change
        for subcommand in action.subcommands
        if subcommand is action.subcommands[0] or subcommand.is_bare
    )


DID_YOU_MEAN = Text("Did you mean “{near}”?")
GUEST_SCOPE = (
    Text("To create, clone, edit or delete a guest, use Proxmox VE. See {suggestion}.")
    .suggest("help guest")
    .with_web_link()
)
