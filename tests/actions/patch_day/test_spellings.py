"""Only an explicit word selects `reboot` or `update`."""

import pytest

from bot.actions import load_actions
from bot.commands.syntax.parser import parse
from bot.core.i18n import UserError
from bot.core.introspect import format_command


@pytest.mark.parametrize(
    ("line", "action", "subcommand"),
    [
        ("mises-à-jour", "updates", "updates"),
        ("maj actualiser", "updates", "refresh"),
        ("mettre-à-jour pve02", "update", "update"),
        ("réamorcer pve02", "reboot", "reboot"),
        ("rapatrier pve02", "return", "return"),
        ("certs actualiser", "certs", "update"),
        ("corosync redémarrer", "corosync", "restart"),
    ],
)
def test_french_aliases(line, action, subcommand):
    command = parse(line, load_actions())
    assert (command.action.name, command.subcommand.name) == (action, subcommand)


@pytest.mark.parametrize("word", ["restart", "redémarrer", "shutdown", "boot", "upgrade", "retry"])
def test_other_words_are_not_corrected_to_a_change(word):
    with pytest.raises(UserError) as refused:
        parse(f"{word} pve02", load_actions())
    assert not [name for name in ("“reboot”", "“update”", "“return”", "“rebooter”") if name in str(refused.value)]


def test_the_command_to_repeat_keeps_every_option():
    line = "/pve-cluster update pve02 --to pve01,pve03 --shutdown 200,202 --minutes 40 --no-reboot"
    assert format_command("update", parse(line, load_actions()).args) == line
