"""The `guest` command: the changes to single VMs and containers."""

from dataclasses import replace

from bot.actions.guest import menus, unlock
from bot.actions.guest.backup import subcommand as backup
from bot.actions.guest.emergencies import with_emergencies
from bot.actions.guest.lists.migration import MigrationList
from bot.actions.guest.lists.power import RebootList, ResumeList, ShutdownList, StartList
from bot.actions.guest.lists.subcommands import with_lists
from bot.actions.guest.restore import subcommand as restore
from bot.actions.guest.restore.menus import RESTORE_MENUS
from bot.actions.guest.snapshots import rollback
from bot.actions.guest.snapshots.create import SnapshotList
from bot.actions.guest.snapshots.deletion_list import DeletionList
from bot.actions.guest.subjects import with_subjects
from bot.actions.guest.thaw.subcommand import ThawList
from bot.cluster.operations.ha_effects import with_ha_effects
from bot.core.action import Action
from bot.core.i18n import Text
from bot.core.traits import Trait

_MIGRATE = with_ha_effects(with_lists(MigrationList), "guest migrate", lambda _args, facts: facts.ha_facts)
_ROLLBACK = with_ha_effects(
    with_emergencies(rollback.SUBCOMMAND), "guest rollback", lambda _args, facts: facts.ha_facts
)
_SUBCOMMANDS = (
    with_subjects(with_ha_effects(with_lists(StartList), "guest start", lambda _args, facts: facts.ha_facts)),
    with_subjects(with_ha_effects(with_lists(ShutdownList), "guest shutdown", lambda _args, facts: facts.ha_facts)),
    with_subjects(with_lists(RebootList)),
    with_subjects(with_lists(ResumeList)),
    with_subjects(with_lists(ThawList)),
    menus.with_target_menu(with_subjects(_MIGRATE)),
    with_subjects(with_emergencies(unlock.SUBCOMMAND)),
    with_subjects(with_lists(SnapshotList)),
    with_subjects(replace(_ROLLBACK, menu=menus.ROLLBACK_POINTS)),
    with_subjects(replace(with_lists(DeletionList), menu=menus.SNAPSHOTS)),
    with_subjects(replace(backup.SUBCOMMAND, menu=menus.STORAGES)),
    replace(restore.SUBCOMMAND, menu=RESTORE_MENUS),
)

ACTION = Action(
    name="guest",
    group="guests",
    summary=Text("Start, stop, migrate, snapshot, back up or restore a guest"),
    traits=Trait.WAITS_FOR_GUESTS,
    subcommands=_SUBCOMMANDS,
    help=Text(
        "GUEST is the VMID or name of a VM or container. Each subcommand has its own help, such as `help guest "
        "reboot`.\n"
        "Creating, editing, cloning and deleting guests are left to Proxmox VE."
    ),
)
