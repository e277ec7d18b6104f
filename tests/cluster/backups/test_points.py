"""A guest's restore points: which are listed, whose they are, and which is the default."""

import pytest

from bot.cluster.backups.point_list import PAGE_SIZE
from bot.cluster.backups.points import BackupSelector
from bot.cluster.backups.record import BackupRecord
from bot.commands.cluster import Cluster
from bot.commands.policy import Rule
from bot.commands.reads.backup_neighbors import Neighbor
from bot.commands.replies.suggestions import button_of
from bot.connectors.ssh import messages
from bot.core.action import Severity
from bot.core.i18n import UserError, suggest
from bot.services.buttons import ButtonGate
from bot.slack.outbound.replies import render_report
from bot.slack.views.pressable import keep_pressable, list_commands
from tests.support.backup_site import DAY, HOUR, Archived, Site
from tests.support.builders import ALICE
from tests.support.in_process import ACTIONS, run, ssh_failure
from tests.support.processors import make_processor

UID, OTHER_UID = "a" * 20, "b" * 20


def site(*on_pbs, meta="", is_deleted=False, **keys):
    guests = {101: ("pve01", "lxc", ["hostname: other"])}
    if not is_deleted:
        guests[100] = ("pve01", "qemu-server", ["name: web", "scsi3: local:vm-100-disk-3,backup=0", f"meta: {meta}"])
    return Site(**{"guests": guests, "backups": {}, "archives": {"pbs": list(on_pbs)}, **keys})


def server():
    return "pbs: pbs\n\tserver backup.example.com\n\tdatastore main\n\tcontent backup\n"


def points(cluster, line="backups 100"):
    return run(cluster, line).report.data["restore_points"]


def verdicts(cluster, line="backups 100"):
    return ["default" if point["newest_good"] else ",".join(point["flaws"]) for point in points(cluster, line)]


def shown(report):
    return "\n".join(value if isinstance(value, str) else value.render("en") for _, value in report.pairs)


def test_points_of_all_storages_are_listed_newest_first():
    on_pbs = Archived(100, 5 * HOUR, verification="ok", flags="p", note="before the upgrade")
    cluster = site(archives={"pbs": [on_pbs, Archived(101, HOUR)], "local@pve03": [Archived(100, 2 * HOUR, size=99)]})
    local, pbs = points(cluster)
    assert (local["storage"], local["node"], local["size"], local["newest_good"]) == ("local", "pve03", 99, True)
    assert (pbs["node"], pbs["verification"], pbs["protected"], pbs["note"]) == (None, "ok", True, on_pbs.note)


def test_excluded_disks_are_those_of_the_backup():
    cluster = site(Archived(100, HOUR, config=("scsi0: local:vm-100-disk-0", "scsi1: local:vm-100-disk-1,backup=0")))
    assert points(cluster)[0]["excluded_disks"] == ["scsi1"]


@pytest.mark.parametrize("is_deleted", [False, True])
def test_incomplete_and_corrupt_backups_are_not_the_default(is_deleted):
    backups = Archived(100, HOUR, size=1), Archived(100, 2 * HOUR, verification="failed"), Archived(100, 3 * HOUR)
    assert verdicts(site(*backups, is_deleted=is_deleted)) == ["incomplete", "failed-verification", "default"]


def test_backups_of_another_type_or_from_before_the_creation_are_marked():
    created_s = Site().now - DAY
    cluster = site(Archived(100, HOUR, "lxc"), Archived(100, 2 * DAY), meta=f"ctime={created_s}")
    assert verdicts(cluster) == ["other-type", "earlier-guest"]


@pytest.mark.parametrize(("own", "other"), [(f"uid={UID},ctime=5", f"uid={OTHER_UID},ctime=5"), ("ctime=5", "ctime=7")])
def test_newer_backup_of_another_guest_counts_neither_as_default_nor_as_last_good(own, other):
    backups = Archived(100, HOUR, config=(f"meta: {other}",)), Archived(100, 3 * HOUR, config=(f"meta: {own}",))
    cluster = site(*backups, meta=own)
    assert verdicts(cluster) == ["earlier-guest", "default"]
    assert run(cluster, "backups 100").report.data["guests"][0]["last_good"]["time"] == cluster.now - 3 * HOUR


def test_deleted_guest_is_the_last_one_with_its_vmid_even_if_its_only_backup_is_corrupt():
    last = Archived(100, HOUR, verification="failed", config=("name: shop", f"meta: uid={UID}"))
    cluster = site(last, Archived(100, DAY, config=(f"meta: uid={OTHER_UID}",)), is_deleted=True)
    assert verdicts(cluster) == ["failed-verification", "earlier-guest"]
    report = run(cluster, "backups 100").report
    assert (report.level, report.headline.values["guest"], report.data["guests"]) == (Severity.WARNING, "100 shop", [])


def test_prefix_chooses_the_type_of_a_deleted_guest():
    cluster = site(Archived(100, HOUR), Archived(100, DAY, "lxc"), is_deleted=True)
    assert verdicts(cluster) == ["default", "other-type"]
    assert verdicts(cluster, "backups ct:100") == ["other-type", "default"]


def test_unreadable_configuration_does_not_move_the_default_to_an_older_backup():
    cluster = site(Archived(100, HOUR, config="no space left on device"), Archived(100, DAY))
    assert verdicts(cluster) == ["default", ""]
    assert points(cluster)[0]["excluded_disks"] is None
    assert "no space left on device" in shown(run(cluster, "backups 100").report)


def test_deleted_guest_is_found_by_the_name_in_its_notes():
    assert verdicts(site(Archived(100, HOUR, note="web"), Archived(100, DAY), is_deleted=True), "backups web") == [
        "default",
        "",
    ]


@pytest.mark.parametrize(
    "backups",
    [
        [Archived(100, HOUR, note="web", config=("name: db",))],
        [Archived(100, HOUR, note="web"), Archived(102, HOUR, note="web")],
    ],
    ids=["only mentioned", "two guests"],
)
def test_name_in_notes_is_not_guessed(backups):
    assert run(site(*backups, is_deleted=True), "backups web").answer.refusal.code == "backup.name-in-notes"


@pytest.mark.parametrize(("guest", "code"), [("7", "id"), ("nothing", "name")])
def test_guest_without_any_trace_is_unknown(guest, code):
    assert run(site(), f"backups {guest}").answer.refusal.code == f"guest.unknown-{code}"


def test_vmid_is_unknown_only_if_all_storages_were_listed():
    assert run(site(storages=server()), "backups 999").answer.refusal.code == "guest.unknown-id"
    assert run(site(), "backups 999").report.level is Severity.UNKNOWN  # pve04 and its local storage are off


@pytest.mark.parametrize(("is_deleted", "their_vmid"), [(False, 100), (True, 100), (True, 777)])
def test_backup_in_a_shared_namespace_is_not_the_default(is_deleted, their_vmid):
    theirs = Site(guests={their_vmid: ("pve01", "qemu-server", ["name: payroll"])}, storages=server())
    ours = site(Archived(100, HOUR), is_deleted=is_deleted, storages=server())
    data = run(ours, "backups 100", neighbors=(Neighbor(theirs, None, BackupRecord),)).report.data
    assert [(point["flaws"], point["newest_good"]) for point in data["restore_points"]] == [
        (["maybe-other-cluster"], False)
    ]


def test_every_storage_that_was_not_listed_is_named():
    cluster = site(is_deleted=True, backups={"pbs": "connection refused", "local@pve02": "I/O error"})
    report = run(cluster, "backups 100").report
    assert report.level is Severity.UNKNOWN
    named = ", ".join(finding.text.values["storages"] for finding in report.findings)
    assert named == "local (pve02), local (pve04), pbs"


def test_guest_on_a_dead_node_has_the_points_that_others_can_read():
    class WithDeadNode(Site):
        def _answer(self, call):
            return (
                ssh_failure(messages.TIMED_OUT, call.node, limit=5) if call.node == "pve01" else super()._answer(call)
            )

    report = run(WithDeadNode(), "backups 100").report
    assert [point["storage"] for point in report.data["restore_points"]] == ["pbs"]
    assert [(place["storage"], place["node"]) for place in report.data["not_listed"]] == [
        ("local", "pve01"),
        ("local", "pve04"),
    ]


def test_hundreds_of_backups_cost_one_page_of_reads():
    cluster = site(*(Archived(100, number * HOUR) for number in range(1, 601)))
    first = run(cluster, "backups 100").report
    assert (len(first.data["restore_points"]), len(cluster.extracted)) == (600, PAGE_SIZE)
    (older,) = first.buttons
    second = run(cluster, older.line).report
    assert f"T{6 * HOUR}Z" in shown(second)
    assert f"T{5 * HOUR}Z" not in shown(second)
    assert "596 to 600 of 600" in shown(run(cluster, "backups 100 --page 999").report)


@pytest.mark.parametrize("line", ["backups 100 --page 0", "backups 100 --page x", "backups --page 2"])
def test_bad_page_is_refused(line):
    assert run(site(), line).refused


@pytest.mark.parametrize("word", ["/etc/shadow", "local:iso/a.iso", "local:backup/../a", "local:backup/a b", "-x"])
def test_only_a_backup_volume_is_an_argument(word):
    with pytest.raises(UserError):
        BackupSelector(word)


def test_restorable_points_have_a_form_for_those_who_may_request_it():
    cluster = site(Archived(100, HOUR, verification="failed"), Archived(100, DAY), Archived(100, 2 * DAY, "lxc"))
    answer = run(cluster, "backups web").answer
    assert [(button.line, button.has_form) for button in answer.report.pair_buttons.values()] == [
        (f"guest restore 100 pbs:backup/qemu/100/T{DAY}Z --cluster {answer.cluster}", True),
        (f"guest restore 100 pbs:backup/lxc/100/T{2 * DAY}Z --cluster {answer.cluster}", True),
    ]
    only_storage_team = Rule(actions=frozenset({"guest restore"}), groups=frozenset({"storage-team"}))
    processor = make_processor({"lab": Cluster("lab", cluster)}, ACTIONS, (only_storage_team,))
    report = processor.process("backups web", ALICE).report
    gate = ButtonGate(at_us=0, reader=ALICE, workflow=processor)
    offered = list_commands(keep_pressable(render_report(report, "en", "lab"), gate))
    assert len(report.data["restore_points"]) == 3
    assert [line for line in offered if line.startswith("guest restore")] == []


def test_suggestion_with_a_snapshot_of_the_backup_server_gets_its_button():
    line = "guest restore 100 pbs:backup/vm/100/2027-01-10T02:00:00Z"
    assert button_of(suggest(line), ACTIONS, "guest") == line
