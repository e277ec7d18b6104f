"""Phrases and Proxmox's commands for snapshots, backups and forced stops. The phrases are model-labelled."""

import pytest

from bot.app.factories.base import all_actions
from bot.commands.phrases import rules
from bot.commands.phrases.matcher import interpret
from bot.commands.replies.help import with_help
from bot.commands.syntax.parser import parse
from bot.core.i18n import UserError
from tests.commands.phrase_helpers import demo_processor

ACTIONS = with_help(all_actions())


@pytest.fixture(scope="module")
def read():
    known = demo_processor().chooser.known_names(None)
    return lambda phrase: interpret(phrase, ACTIONS, known, lambda _cluster: ["wiki", "web-01"])


@pytest.mark.parametrize(
    ("phrase", "offer"),
    [
        ("snapshot wiki", "guest snapshot wiki"),
        ("snapshot web-01 please", "guest snapshot web-01"),
        ("snapshot wiki now", "guest snapshot wiki"),
        ("snapshot wiki pre", "guest snapshot wiki pre"),
        ("snapshot wiki before-upgrade", "guest snapshot wiki before-upgrade"),
        ("snapshot wiki and web-01", "guest snapshot wiki,web-01"),
        ("snapshot vm 100 with ram", "guest snapshot 100 --ram"),
        ("snapshot wiki without ram", "guest snapshot wiki"),
        ("take a snapshot of wiki before the upgrade", "guest snapshot wiki --reason 'before the upgrade'"),
        ("create a snapshot of wiki called Daily", "guest snapshot wiki Daily"),
        ("crée un instantané de wiki", "guest snapshot wiki"),
        ("prends un snapshot de wiki avant la mise à jour", "guest snapshot wiki --reason 'avant la mise à jour'"),
        ("roll back wiki to before-upgrade", "guest rollback wiki before-upgrade"),
        ("I want to roll back wiki to clean", "guest rollback wiki clean"),
        ("roll wiki back to Clean", "guest rollback wiki Clean"),
        ("revert vm 100 to snapshot pre_update", "guest rollback 100 pre_update"),
        ("rollback wiki snap-20270101-1200", "guest rollback wiki snap-20270101-1200"),
        ("restore wiki to the pre-update snapshot", "guest rollback wiki pre-update"),
        ("restaure l'instantané avant-maj de wiki", "guest rollback wiki avant-maj"),
        ("reviens à l'instantané base de wiki", "guest rollback wiki base"),
        ("delete snapshot before-upgrade of wiki", "guest delsnapshot wiki before-upgrade"),
        ("remove the snapshot test from vm 100", "guest delsnapshot 100 test"),
        ("supprime l'instantané base de wiki", "guest delsnapshot wiki base"),
        ("back up wiki now", "guest backup wiki"),
        ("backup 100 and 101", "guest backup 100,101"),
        ("back up wiki to pbs", "guest backup wiki --storage pbs"),
        ("make a backup of wiki before the upgrade", "guest backup wiki --reason 'before the upgrade'"),
        ("sauvegarde wiki maintenant", "guest backup wiki"),
        ("lance une sauvegarde de la vm 100 sur nas-2", "guest backup 100 --storage nas-2"),
        ("force off wiki", "guest shutdown wiki --force"),
        ("force wiki off", "guest shutdown wiki --force"),
        ("force stop wiki", "guest shutdown wiki --force"),
        ("kill vm 100", "guest shutdown 100 --force"),
        ("vm 100 is frozen, kill it", "guest shutdown 100 --force"),
        ("sudo qm stop 100", "guest shutdown 100 --force"),
        ("force l'arrêt de wiki", "guest shutdown wiki --force"),
        ("arrête wiki de force", "guest shutdown wiki --force"),
        ("tue la vm 100", "guest shutdown 100 --force"),
        ("hard reset vm 100", "guest reboot 100 --force"),
        ("force reboot wiki", "guest reboot wiki --force"),
        ("redémarre wiki de force", "guest reboot wiki --force"),
        ("wiki is hung, kill it and start it again", "guest reboot wiki --force"),
        ("kill wiki and restart it", "guest reboot wiki --force"),
        ("stop wiki, then start it again", "guest reboot wiki"),
        ("snapshot wiki before", "guest snapshot wiki before"),
        ("roll back wiki to before", "guest rollback wiki before"),
        ("stop wiki", "guest shutdown wiki"),
        ("guest stop wiki", "guest shutdown wiki"),
        ("power off wiki", "guest shutdown wiki"),
        ("restart wiki", "guest reboot wiki"),
    ],
)
def test_order_is_offered_with_every_word_used(read, phrase, offer):
    meaning = read(phrase)
    assert (meaning.offers, meaning.reads, meaning.unused, meaning.note) == ((offer,), (), (), None)


@pytest.mark.parametrize(
    ("phrase", "line"),
    [
        ("which VM is eating the CPU?", "guests --sort cpu"),
        ("what is eating the memory?", "guests --sort memory"),
        ("quelle vm consomme le plus de mémoire ?", "guests --sort memory"),
        ("busiest vms on pve02", "guests --node pve02 --sort cpu"),
        ("what is the IP of wiki?", "guests wiki"),
        ("quelle est l'adresse IP de wiki ?", "guests wiki"),
        ("list snapshots of wiki", "guests wiki"),
        ("snapshots wiki", "guests wiki"),
        ("liste les instantanés de wiki", "guests wiki"),
        ("cpu graph of wiki", "guests wiki --graph"),
        ("graphique de pve02", "nodes pve02 --graph"),
        ("who rolled back wiki?", "history wiki"),
        ("who backed up wiki?", "history wiki"),
        ("who stopped wiki?", "history wiki"),
        ("can I roll back wiki to clean?", "guest rollback wiki clean --dry-run"),
    ],
)
def test_question_is_answered_with_every_word_used(read, phrase, line):
    meaning = read(phrase)
    assert (meaning.reads[0], meaning.offers, meaning.unused) == (line, (), ())


@pytest.mark.parametrize(
    "phrase",
    [
        "roll back wiki",
        "roll back wiki to the last snapshot",
        "roll back wiki to yesterday",
        "roll back wiki to before the upgrade",
        "delete the snapshot of wiki",
        "delete all snapshots of wiki",
        "delete the last snapshot of wiki",
    ],
)
def test_change_without_a_snapshots_name_shows_the_snapshots(read, phrase):
    meaning = read(phrase)
    assert (meaning.reads, meaning.offers) == (("guests wiki",), ())


@pytest.mark.parametrize(
    "phrase",
    [
        "vm 100 is frozen",
        "wiki does not shut down",
        "the backup of wiki failed",
        "backup wiki failed",
        "snapshot wiki failed",
        "wiki is back up",
        "last backup wiki",
        "wiki was rolled back to clean",
        "rollback of wiki to clean",
        "rollback wiki to clean failed",
        "rollback wiki complete",
        "don't roll back wiki to clean",
        "roll back wiki to clean if it is still broken",
        "who deleted snapshot clean of wiki?",
        "snapshot clean of wiki was deleted",
        "oom kill on vm 100",
        "wiki got killed",
        "I had to kill wiki and start it again",
        "snapshot wiki before the upgrade failed",
        "snapshot wiki before the upgrade tonight",
        "snapshot wiki before the upgrade after the backup",
        "start wiki before the upgrade",
        "hard reset of vm 100",
        "wiki a été arrêté de force",
        "snapshot wiki tonight",
        "snapshot wiki after the upgrade",
        "back up wiki before 2am",
        "roll back wiki to clean at 2am",
        "kill the backup of wiki",
        "delete snapshot clean on pve02",
    ],
)
def test_symptom_event_or_later_time_offers_no_change(read, phrase):
    meaning = read(phrase)
    assert [line for line in (*meaning.offers, *meaning.reads) if line.startswith(("guest ", "remove"))] == []


@pytest.mark.parametrize(
    ("phrase", "note"),
    [
        ("delete vm 100", rules.NO_GUEST_EDIT),
        ("rollback the update on pve02", rules._ONLY_GUESTS),
        ("clone wiki", rules.NO_GUEST_EDIT),
        ("delete the backup of wiki", rules.NO_BACKUP),
        ("create a backup job for wiki", rules.NO_BACKUP),
    ],
)
def test_out_of_scope(read, phrase, note):
    assert read(phrase).note == note


@pytest.mark.parametrize(
    ("typed", "command"),
    [
        ("qm stop 100", "guest shutdown 100 --force"),
        ("pct stop 102 --overrule-shutdown 1", "guest shutdown 102 --force"),
        ("guest stop 100 --force", "guest shutdown 100 --force"),
        ("qm reset 100 --reason hung", "guest reboot 100 --force --reason hung"),
        ("qm snapshot 100 pre --vmstate 1", "guest snapshot 100 pre --ram"),
        ("qm snapshot 100 pre -vmstate", "guest snapshot 100 pre --ram"),
        ("qm snapshot 100 pre --vmstate=0 --description 'new kernel'", "guest snapshot 100 pre --reason 'new kernel'"),
        ("pct rollback 102 pre", "guest rollback 102 pre"),
        ("pct delsnapshot 102 pre", "guest delsnapshot 102 pre"),
        ("qm listsnapshot 100", "guests 100"),
        ("vzdump 100 102 --storage pbs --mode snapshot --remove 0", "guest backup 100,102 --storage pbs"),
        ("vzdump 100 --ticket 4711", "guest backup 100 --ticket 4711"),
    ],
)
def test_proxmox_command(typed, command):
    assert parse(typed, ACTIONS) == parse(command, ACTIONS)


@pytest.mark.parametrize(
    ("command", "option"),
    [
        ("qm stop 100", "--skiplock 1"),
        ("qm stop 100", "--timeout 30"),
        ("qm stop 100", "--overrule-shutdown 0"),
        ("qm shutdown 100", "--forceStop 1"),
        ("qm rollback 100 pre", "--start 1"),
        ("qm delsnapshot 100 pre", "--force"),
        ("vzdump 100", "--mode stop"),
        ("vzdump 100", "--remove 1"),
        ("vzdump 100", "--prune-backups keep-last=1"),
    ],
)
def test_option_with_another_meaning_is_refused(read, command, option):
    with pytest.raises(UserError, match=option.split()[0]):
        parse(f"{command} {option}", ACTIONS)
    assert read(f"{command} {option}") is None
