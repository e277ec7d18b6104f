"""Check Ceph's health."""

from collections.abc import Iterator

from bot.cluster.health.declaration import EVERYWHERE, Alert, InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.pveceph import health
from bot.cluster.pveceph.followups import detail_query
from bot.cluster.pveceph.health_detail import CephHealthDetail
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim

CEPH = "ceph"
_OUTAGES = ("MON_DOWN", "OSD_DOWN", "OSD_HOST_DOWN", "PG_AVAILABILITY", "PG_DEGRADED")


def _unknown(facts: Facts) -> Iterator[str]:
    status, ids = health.cluster_status(facts.ceph_answers), facts.views.ids
    may_have_ceph = status or any(node in ids or not ids for node in facts.ceph.errors)
    if may_have_ceph and not (status and status.health):
        yield EVERYWHERE


CHECK = declare(
    CEPH,
    lambda facts: health.check_health(facts.ceph_answers, facts.read(CephHealthDetail).any),
    Topic(
        CEPH,
        verbatim("Ceph"),
        lambda facts: (facts.ceph,) if health.cluster_status(facts.ceph) or not facts.ceph.by_node else (),
        unknown=_unknown,
    ),
    # Not among the topic's reads: without it, the findings only lack names.
    reads=(Read(CephHealthDetail, lambda facts: detail_query(facts.ceph, facts.ceph_retry_query)),),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    traits=FindingTrait.ABOUT_CEPH | FindingTrait.OUTAGE_IF_PROBLEM,
    rollout_for={
        **dict.fromkeys((health.WARNING.code, health.UNRESPONSIVE.code), InRollout.WAIT),
        health.INSECURE_KEYS.code: InRollout.IGNORE,  # an update raises it, and the cure needs all nodes updated
    },
    is_on_cards=True,
    alerts=(
        Alert(
            CEPH,
            {("check",): (health.WARNING,)},
            is_cluster_wide=True,
            worse="ceph-error",
            severe_for=tuple(f"{CEPH} {check}" for check in _OUTAGES),
            resolved=Text("Ceph warning {check} has cleared or is muted"),
        ),
        Alert(
            "ceph-error",
            {("check",): (health.ERROR,)},
            is_cluster_wide=True,
            resolved=Text("Ceph error {check} has cleared or is muted"),
        ),
        Alert(
            "ceph-keys",
            {("check",): (health.INSECURE_KEYS,)},
            is_cluster_wide=True,
            resolved=Text("Ceph error {check} has cleared or is muted"),
        ),
        Alert(
            "ceph-unresponsive",
            {(): (health.UNRESPONSIVE, health.CONF_UNREADABLE)},
            is_cluster_wide=True,
            is_severe=True,
            resolved=Text("Ceph is no longer unresponsive"),
        ),
    ),
    without_alert=("ceph.notice", "ceph.few-monitors"),
)
