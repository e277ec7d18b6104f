"""Every refusal of a subcommand with a table of cases has exactly one case in it. These tests need no lab."""

from dataclasses import replace

import pytest

from bot.commands.result import Response
from bot.core.action import Finding, Report, Severity, blocker
from bot.core.i18n import Text
from tests.actions.guest import refusal_cases, restore_cases, rollback_cases
from tests.cluster.placement.helpers import OUTAGES, TARGET_MEMORY
from tests.lab import (
    acme_cases,
    certs_cases,
    corosync_cases,
    create_cases,
    evacuate_cases,
    failover_cases,
    ha_cases,
    join_cases,
    links_cases,
    maintenance_cases,
    prepare_cases,
    qdevice_cases,
    reload_cases,
    remove_cases,
    service_cases,
)
from tests.lab.matrix import Refusal, blocking_codes, gaps
from tests.support.refusals import refusal_codes, scan_checks

# These rest on configuration files alone, and have their cases in tests/cluster/placement/test_volumes.py.
IN_USE = ("placement.volume-in-use",)
VOLUMES = (
    "placement.aliased-volume",
    "placement.foreign-volume",
    "placement.storage-setting",
    "placement.storage-type",
)
# In tests/drills/test_newer_disks.py, like HA's, and in test_outdated_disks.py.
NEWER_DISKS = ("placement.overwrites-newer-disks", "placement.leaves-newer-disks")
CANNOT_RUN = ("placement.cannot-run",)  # in tests/cluster/placement/test_start_needs.py
HALF_ROLLED_BACK = ("guest.half-rolled-back",)  # in tests/drills/test_ha_states.py
HA_NO_SPACE = ("placement.ha-no-space",)  # in tests/actions/patch_day/test_room.py
CONTESTED = ("qdevice.vote-contested",)  # in test_qdevice_vote.py of tests/lab and tests/drills
# Keyed by action and subcommands; an action alone stands for all of its changes.
TABLES = {
    "certs": (certs_cases.REFUSALS, certs_cases.TESTED_SEPARATELY, acme_cases.REFUSALS),
    "corosync set replace": (corosync_cases.REFUSALS, corosync_cases.TESTED_SEPARATELY),
    "corosync reload": (reload_cases.REFUSALS, reload_cases.TESTED_SEPARATELY),
    "corosync restart": (service_cases.RESTART_REFUSALS, service_cases.TESTED_SEPARATELY, CONTESTED),
    "corosync start": (
        service_cases.START_REFUSALS,
        service_cases.TESTED_SEPARATELY,
        ("corosync.start-second-quorum",),  # in tests/drills
        ("power.quorum-forced-unseen", "quorum.outdated-nodes", "replication.overwrites-on-return"),  # in tests/drills
        ("power.failback-overwrites", "quorum.record-unread"),  # in tests/drills
        ("corosync.start-key-mismatch",),  # in tests/actions/corosync
        ("corosync.start-self-fences", "corosync.start-loses-quorum"),  # in tests/actions/corosync
        ("qdevice.vote-contested-on-join",),  # in tests/cluster/quorum
    ),
    "corosync stop": (
        service_cases.STOP_REFUSALS,
        service_cases.TESTED_SEPARATELY,
        CONTESTED,
        ("corosync.service-conf-rejected",),  # in tests/actions/corosync
    ),
    "create": (create_cases.REFUSALS,),
    "evacuate": (evacuate_cases.REFUSALS, IN_USE, VOLUMES, NEWER_DISKS, CANNOT_RUN, OUTAGES),
    "guest": (
        refusal_cases.REFUSALS,
        refusal_cases.TESTED_SEPARATELY,
        restore_cases.REFUSALS,
        restore_cases.TESTED_SEPARATELY,
        rollback_cases.REFUSALS,
        rollback_cases.TESTED_SEPARATELY,
        HA_NO_SPACE,
        HALF_ROLLED_BACK,
        OUTAGES,
    ),
    "ha": (
        ha_cases.REFUSALS,
        ha_cases.TESTED_WITHOUT_LAB,
        HALF_ROLLED_BACK,
        ("ha.locked-by-rollback",),  # in tests/drills/test_ha_states.py
        ("ha.storages-unread", "ha.target-without-disks"),  # in tests/drills/test_outdated_disks.py
        ("placement.ha-overwrites-newer-disks",),
        CANNOT_RUN,
        ("guest.cannot-start",),  # beside CANNOT_RUN
        ("guest.volume-missing",),  # in tests/actions/guest/rollback_cases.py
    ),
    "join": (join_cases.CASES,),
    "links add remove priority": (links_cases.REFUSALS, links_cases.TESTED_SEPARATELY),
    "links test": (failover_cases.REFUSALS, failover_cases.TESTED_SEPARATELY),
    "maintenance enter": (
        maintenance_cases.ENTER_REFUSALS,
        IN_USE,
        NEWER_DISKS,
        CONTESTED,
        CANNOT_RUN,
        OUTAGES,
        TARGET_MEMORY,
        HA_NO_SPACE,
    ),
    "maintenance leave": (
        maintenance_cases.LEAVE_REFUSALS,
        IN_USE,
        NEWER_DISKS,
        CANNOT_RUN,
        OUTAGES,
        ("evacuate.insufficient-memory",),  # beside OUTAGES
        ("placement.return-no-space",),  # beside HA_NO_SPACE
        ("placement.ha-overwrites-newer-disks",),
    ),
    "qdevice setup remove": (
        qdevice_cases.REFUSALS,
        qdevice_cases.REFUSALS_SETUP,
        qdevice_cases.REFUSALS_REMOVE,
        qdevice_cases.TESTED_SEPARATELY,
        prepare_cases.REFUSALS_PREPARE,
        prepare_cases.REFUSALS_SERVER,
        prepare_cases.TESTED_SEPARATELY,
    ),
    "remove": (
        remove_cases.REFUSALS,
        remove_cases.REFUSALS_CLEANUP,
        remove_cases.TESTED_ON_RECORDINGS,
        remove_cases.TESTED_WITH_FAKE_BMCS,
    ),
}
DIRECT, INDIRECT, KEYWORD, METHOD, WARNING, FIX = (
    Text(en=name, fr=name, code=f"sample.{name}")
    for name in ("direct", "indirect", "keyword", "method", "warning", "fix")
)
BY_REASON = {"busy": INDIRECT}
CASE = Refusal("remove pve03")


class SampleFacts:
    def problem(self):
        return replace(sample_warning(METHOD), blocks=True)


def sample_warning(text):
    return Finding(Severity.WARNING, text)


def sample_helper(reason):
    text = BY_REASON[reason]
    return blocker(text)


def sample_check(facts: SampleFacts):
    yield blocker(DIRECT, FIX)
    yield sample_helper("busy")
    yield Finding(Severity.BAD, KEYWORD, blocks=True)
    yield facts.problem()
    yield Finding(Severity.WARNING, WARNING)


@pytest.mark.parametrize("command", TABLES)
def test_every_refusal_has_one_lab_case(command):
    assert gaps(refusal_codes(*command.split()), *TABLES[command]) == []


def test_scan_finds_blocking_findings():
    blocking = {finding.code for finding in sample_check(SampleFacts()) if finding.blocks}
    assert scan_checks(sample_check) == blocking == {DIRECT.code, INDIRECT.code, KEYWORD.code, METHOD.code}


def test_missing_obsolete_and_duplicate_cases_are_reported():
    assert gaps({"a.one", "a.two"}, {"a.one": CASE}, {"a.two": CASE}) == []
    assert gaps({"a.one", "a.two"}, {"a.one": CASE, "a.gone": CASE}, {"a.one": CASE}) == [
        "a.two has no case",
        "a.gone is no refusal",
        "a.one has two cases",
    ]


def test_a_blocker_is_identified_by_its_code_or_else_its_text():
    findings = (blocker(DIRECT), blocker(Text(en="uncoded", fr="sans code")), Finding(Severity.BAD, WARNING))
    report = Report(Severity.BAD, Text(en="Refused", fr="Refusé"), findings=findings)
    assert blocking_codes(Response("remove pve03", report=report)) == {DIRECT.code, "uncoded"}
