"""Failed OSDs on simulated nodes. The answers follow tests/data/ceph-18.2/osd-down.json."""

import json
from dataclasses import replace

from bot.demo.cluster.handlers import ceph


def fail_osds(monkeypatch):
    """Return a set. The OSDs whose IDs are added to it stay down. pve02 has 2 and 3."""
    osds = set()
    healthy_answers = ceph._answers

    def answers(state):
        outputs = healthy_answers(state)
        if not osds or "osd dump" not in outputs:
            return outputs
        status = json.loads(outputs[ceph.STATUS].stdout)
        dump = outputs["osd dump"].stdout
        for osd in osds:
            dump = dump.replace(f"osd.{osd} up  ", f"osd.{osd} down")
        status["osdmap"]["num_up_osds"] = dump.count(" up  ")
        status["pgmap"]["pgs_by_state"] = [{"state_name": "active+undersized+degraded", "count": ceph.PGS}]
        detail = "[WRN] OSD_DOWN: 1 osds down\n[WRN] PG_DEGRADED: Degraded data redundancy\n"
        texts = {ceph.STATUS: json.dumps(status), "osd dump": dump, "health detail": detail}
        return outputs | {command: replace(outputs[command], stdout=text) for command, text in texts.items()}

    monkeypatch.setattr(ceph, "_answers", answers)
    return osds
