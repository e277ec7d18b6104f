"""Health check for recovered guests that use outdated disks. It reads only the record of open measures."""

from collections.abc import Iterator, Sequence

from bot.cluster.health.declaration import EVERYWHERE, Alert, InRollout, InStatus, Topic, declare
from bot.cluster.measures import DiskCheck, NewerDisk
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.wording.guest_label import guest_label


def find_outdated_guests(views: ClusterViews) -> Iterator[Finding]:
    for disks in views.measures.outdated_guests().values():
        yield _describe(disks, views)
    for entry in views.measures.recovered:
        if entry.disk_check is DiskCheck.UNKNOWN:
            text = _UNCHECKED.format(guest=guest_label(entry.guest, entry.name), node=entry.target, source=entry.source)
            subject = Subject((entry.target,), (entry.guest,))
            yield Finding(Severity.UNKNOWN, text, _CHECK_DATA.format(source=entry.source), subject=subject)


def _describe(disks: Sequence[NewerDisk], views: ClusterViews) -> Finding:
    """Describe one guest. Its button protects the newer disks, and never gives them up."""
    disks = sorted(disks, key=lambda disk: disk.outdated is None or disk.node != disk.outdated.source)  # newest first
    first = disks[0]
    text = OUTDATED.format(
        vmid=str(first.guest),
        name=f" ({first.name})" if first.name else "",
        node=first.home,
        holders=", ".join(disk.node for disk in disks),
        origin=first.origin.describe(),
    )
    jobs = ",".join(job for disk in disks for job in disk.due_jobs)
    is_writable = views.best is not None and views.best.quorate
    advice = [_DISABLE_FIRST.format(jobs=jobs)] if jobs and is_writable else []
    advice.append(_WAYS_OUT.format(node=first.node))
    return Finding(
        Severity.BAD,
        text,
        join_texts(advice, ". "),
        command=f"replication disable {jobs}" if jobs and is_writable else "",
        subject=Subject((first.home,), (first.guest,)),
    )


OUTDATED = Text(
    "Guest {vmid}{name} has used outdated disks since its recovery ({origin}). It is on {node}, and its newer data is on "
    "{holders}",
    code="recovery.outdated-disks",
    traits=FindingTrait.ONLY_FOR_ITS_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_DISABLE_FIRST = Text("First disable the replication to those disks ({jobs})")
# Without /pve-cluster, so that it gets no button.
_WAYS_OUT = Text(
    "Do not delete its replication jobs, which deletes their replicas. Move the guest to its data or restore it: see docs/runbooks/save-newer-data.md. To give up the data on {node}: "
    "`return {node} --accept replication`"
)
_UNCHECKED = Text(
    "Not checked: whether guest {guest} has current disks on {node} after its recovery from {source}. Its volumes could "
    "not be listed",
    code="recovery.disks-not-checked",
    traits=FindingTrait.DATA_RISK | FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
)
_CHECK_DATA = Text("Check the guest's data, and keep the disks of {source}")

CHECK = declare(
    "outdated-disks",
    lambda facts: find_outdated_guests(facts.views),
    Topic(
        "outdated-disks",
        Text("disks of recovered guests"),
        lambda facts: (facts.metrics,),  # the record follows the guests by their list
        # A failed read on a node never ends an entry of the record.
        unknown=lambda facts: [EVERYWHERE] if facts.views.measures.unread else [],
    ),
    status=InStatus.ALL,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.IMPACT_RECOVERY,  # the placement model refuses the migrations to newer disks
    is_on_cards=True,
    without_alert=(_UNCHECKED.code,),
    alerts=(
        Alert(
            "outdated-disks",
            {("vmid",): (OUTDATED,)},
            is_cluster_wide=True,
            updates_advice=True,
            resolved=Text("Guest {vmid} no longer has newer data waiting on other disks"),
        ),
    ),
)
