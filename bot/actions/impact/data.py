"""The `--json` form of an outage. Unlike the report, it leaves out no guest and no reason."""

from dataclasses import asdict

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.found_disks import OldVolumes
from bot.cluster.impact.outage import Outage
from bot.cluster.impact.storage import CephImpact
from bot.cluster.impact.summary import severity
from bot.cluster.impact.verdicts import GuestImpact, Verdict
from bot.core.action import Json

STOPPED_ELSEWHERE = "stopped_elsewhere"


def outage_to_json(outage: Outage, now_s: int) -> Json:
    # Guests with equal needs share their reasons, so each is rendered once.
    distinct = {id(reason): reason for impact in outage.guests for reason in impact.reasons}
    reasons = {key: reason.render("en") for key, reason in distinct.items()}
    return {
        "node": outage.node,
        "level": str(severity(outage)),
        "member": outage.is_member,
        "down": outage.is_down,
        "quorum": asdict(outage.votes) if outage.votes else None,
        "fenced_nodes": [*outage.fenced],
        "fenced_guests": [*outage.fenced_guests],
        "ceph": _ceph_to_json(outage.ceph) if outage.ceph else None,
        "storages": [
            {"id": id_, "reason": loss.why.render("en"), "data_lost": loss.loses_data, "unknown": loss.is_unknown}
            for id_, loss in outage.storages.items()
        ],
        "stalled_guests": [*outage.stalled_guests],
        "crowded_nodes": [*outage.crowded],
        "not_checked": outage.unread.render("en") if outage.unread else None,
        "counts": {str(verdict): outage.counts[verdict] for verdict in Verdict},
        "guests": [_guest_to_json(impact, reasons, now_s) for impact in outage.guests],
        "recovered": [
            {
                "id": guest.id,
                "node": guest.node,
                "state": guest.state,
                "running": guest.is_running,
                "old_volumes": _old_volumes_to_json(guest.old_volumes) if guest.old_volumes else None,
            }
            for guest in outage.recovered
        ],
        "reversed_jobs": [{"id": job.id, "enabled": job.is_enabled} for job in outage.reversed_jobs],
        "can_recover": outage.can_recover,
    }


def stopped_elsewhere_to_json(outage: Outage, facts: ImpactFacts) -> Json:
    """List the members' stopped guests. Only the bot's database knows which of them `recover` moved off the node."""
    lrm = facts.lrm_statuses.by_node.get(outage.node) if facts.lrm_statuses else None
    entries = facts.index.any.by_id if facts.index.any else {}
    templates = {vmid for vmid, entry in entries.items() if entry.is_template}
    guests: list[Json] = [
        {"id": guest.id, "name": guest.name, "node": guest.node}
        for guest in facts.model.resources.guests.values()
        if guest.node in facts.online and guest.status == "stopped" and guest.id not in templates
    ]
    return {"last_seen": lrm.at_s if lrm else 0, "guests": guests}


def _ceph_to_json(ceph: CephImpact) -> Json:
    if ceph.unknown:
        return {"not_checked": ceph.unknown.render("en")}
    return {
        "not_checked": None,
        "monitors": ceph.monitors,
        "monitors_left": ceph.monitors_left,
        "quorum": ceph.has_quorum,
        "osds": [*ceph.osds],
        "blocked_pools": [*ceph.blocked_pools],
        "lost_pools": [*ceph.lost_pools],
        "unknown_pools": [*ceph.unknown_pools],
        "manager_left": ceph.keeps_manager,
    }


def _guest_to_json(impact: GuestImpact, reasons: dict[int, str], now_s: int) -> Json:
    guest = impact.guest
    return {
        "id": guest.id,
        "name": guest.resource.name if guest.resource else "",
        "type": guest.kind,
        "stopped": impact.is_idle,
        "template": impact.is_template,
        "verdict": str(impact.verdict),
        "reasons": [reasons[id(reason)] for reason in impact.reasons],
        "caveats": [caveat.render("en") for caveat in impact.caveats],
        "lost_disks": [*impact.lost],
        "surviving_disks": [*impact.surviving],
        "old_volumes": [*map(_old_volumes_to_json, impact.old_volumes)],
        "ha": str(impact.ha) if impact.ha else None,
        "nodes": [*impact.nodes],
        "data": _data_to_json(impact, now_s),
    }


def _old_volumes_to_json(old_volumes: OldVolumes) -> Json:
    why = old_volumes.unknown.render("en") if old_volumes.unknown else None
    return {"node": old_volumes.node, "volumes": [*old_volumes.volumes], "not_checked": why}


def _data_to_json(impact: GuestImpact, now_s: int) -> Json:
    if impact.backup and (backup := impact.backup.backup):
        return {
            "source": "backup",
            "time": backup.at_s,
            "age_s": max(0, now_s - backup.at_s),
            "storage": backup.storage,
            "node": backup.node or None,
            "excluded_disks": [*impact.backup.excluded_disks],
        }
    if impact.replica_s is not None:
        return {"source": "replica", "time": impact.replica_s, "age_s": max(0, now_s - impact.replica_s)}
    return {"source": "shared", "time": None, "age_s": 0} if impact.has_data else None
