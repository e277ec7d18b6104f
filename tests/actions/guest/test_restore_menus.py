"""The backups, nodes and storages that the form of `guest restore` offers."""

from bot.cluster.backups.points import BackupSelector
from bot.commands.syntax.parser import Command
from bot.core.guest_selector import GuestSelector
from bot.core.menus import MAX_CHOICES
from tests.support.backup_site import HOUR, STORAGES, Archived, Site
from tests.support.in_process import build_processor

DISKS = STORAGES + "\nnfs: nfs\n\tcontent images\n\nnfs: isos\n\tcontent iso\n"
CONFIG = ("name: web", "scsi0: nfs:100/vm-100-disk-0.raw,size=1")


def menus(archives, backup=None):
    processor = build_processor(Site(storages=DISKS, backups={}, archives=archives))
    action = processor.actions["guest"]
    restore = next(subcommand for subcommand in action.subcommands if subcommand.name == "restore")
    begun = Command(action, restore, {"guest": GuestSelector("100"), "backup": backup and BackupSelector(backup)})
    return processor.load_menus(restore.menu, begun, next(iter(processor.clusters)))


def test_damaged_backup_is_left_out_and_another_guests_is_marked():
    good, other = Archived(100, 2 * HOUR), Archived(100, 3 * HOUR, "lxc")
    labels = menus({"pbs": [Archived(100, HOUR, verification="failed"), good, other]})["backup"].labels
    assert [*labels] == [good.volume("pbs"), other.volume("pbs")]
    assert [label.render("en").startswith("⚠️") for label in labels.values()] == [False, True]


def test_chosen_backup_is_offered_however_old():
    backups = [Archived(100, number * HOUR) for number in range(1, 301)]
    labels = menus({"pbs": backups}, backups[-1].volume("pbs"))["backup"].labels
    assert (len(labels), [*labels][-1]) == (MAX_CHOICES, backups[-1].volume("pbs"))


def test_local_backup_offers_only_its_node():
    offered = menus({"local@pve02": [Archived(100, HOUR, size=2, config=CONFIG)]})
    assert ([*offered["node"].labels], [*offered["storage"].labels]) == (["pve02"], ["nfs"])
    assert "local storage of pve02" in offered["node"].hint.render("en")


def test_guest_without_backups_gets_the_reason():
    offered = menus({})
    assert (offered.keys(), offered["backup"].labels) == ({"backup"}, {})
    assert "No backup of 100 web" in offered["backup"].hint.render("en")
