"""French keywords map to the right commands without collisions."""

import pytest

from bot.actions import load_actions
from bot.commands.replies.help import with_help
from bot.commands.syntax.aliases import FRENCH_ACTIONS, FRENCH_SUBCOMMANDS, expand_alias, matches_keyword
from bot.commands.syntax.parser import parse
from bot.core.i18n import UserError
from bot.services.audit.action import ACTION as AUDIT
from bot.services.requests_command import ACTION as REQUESTS

ACTIONS = with_help({**load_actions(), AUDIT.name: AUDIT, REQUESTS.name: REQUESTS})


@pytest.mark.parametrize(
    ("typed", "english"),
    [
        ("statut", "status"),
        ("Nœuds pve01", "nodes pve01"),
        ("attendu 2", "expected 2"),
        ("évacuer pve02 --to pve03", "evacuate pve02 --to pve03"),
        ("réinitialiser pve04", "reset pve04"),
        ("liens priorité 1=10", "links priority 1=10"),
        ("certificats renouveler --node pve01", "certs renew --node pve01"),
        ("corosync redémarrer", "corosync restart"),
        ("corosync vérifier", "corosync lint"),
        ("audit vérifier", "audit verify"),
        ("audit exporter qui:alice", "audit export who:alice"),
        ("registre qui:alice depuis:la semaine dernière", "audit who:alice since:la semaine dernière"),
        ("diagnostic rejoindre pve04", "diagnose join pve04"),
        ("maintenance entrer pve01", "maintenance enter pve01"),
        ("aide statut", "help status"),
    ],
)
def test_french_alias_matches_english_command(typed: str, english: str) -> None:
    ours, theirs = parse(typed, ACTIONS), parse(english, ACTIONS)
    assert (ours.action, ours.subcommand, ours.args) == (theirs.action, theirs.subcommand, theirs.args)


def test_other_words_keep_their_accents_and_are_refused() -> None:
    with pytest.raises(UserError, match="é"):
        parse("retirer évènement", ACTIONS)


def test_every_alias_resolves() -> None:
    names = {
        word for action in ACTIONS.values() for subcommand in action.subcommands for word in subcommand.name.split()
    }
    assert set(FRENCH_SUBCOMMANDS) <= names
    assert set(FRENCH_ACTIONS.values()) <= set(ACTIONS)


def test_french_aliases_do_not_collide() -> None:
    assert not set(FRENCH_ACTIONS) & set(ACTIONS)
    for action in ACTIONS.values():
        for subcommand in action.subcommands:
            others = [other.name for other in action.subcommands if other is not subcommand and " " not in other.name]
            for french in FRENCH_SUBCOMMANDS.get(subcommand.name, ()):
                assert not [other for other in others if matches_keyword(french, other)], (action.name, french)


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("corosync-cfgtool -c", ["corosync", "lint"]),
        ("corosync-cfgtool -R", ["corosync", "reload"]),
        ("pvenode acme cert list", ["certs", "status"]),
        ("systemctl restart corosync", ["corosync", "restart"]),
        ("pvecm updatecerts", ["certs", "update"]),
    ],
)
def test_shell_commands_expand_to_bot_commands(typed: str, expected: list[str]) -> None:
    assert expand_alias(typed.split()) == expected
