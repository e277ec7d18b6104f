"""Plan commands on the demo's sample cluster while other requests are running."""

import json

from bot.approvals.staleness import stale_reason
from bot.cluster.work import Run, Work
from bot.demo.cluster.model.pve import GuestSnapshot
from tests.actions.recover.helpers import DEAD, sample_site
from tests.support import in_process

QCOW2 = {"image_format": "qcow2"}


def healthy_site(**changed):
    """110 and 111 are on new01, 120 and 121 (stopped) on new02, 130 to 133 on new03. HA manages 110 and 130."""
    site = sample_site(**dict.fromkeys(("web1", "web2", "mail", "wiki"), QCOW2) | changed)
    site.cluster.power(DEAD, "on")
    site.write(snapshots=tuple(GuestSnapshot(vmid, "first", 1_798_813_269) for vmid in (120, 130, 131)))
    return site


def claims_of(site, line, **options):
    return in_process.run(site, line, **options).plan.claims


def running(site, line, number=0):
    """Return the run of a command at the step `number`."""
    plan = in_process.run(site, line).plan
    claims = plan.claims.with_steps(range(number, len(plan.steps)))
    return Run("62w7tc2bxa", plan.summary, claims=claims, step=plan.steps[number])


def beside(*runs):
    """Return the options of a cluster with these runs."""
    return {"load_work": lambda _read_us: Work(runs)}


def recheck(site, asked, **options):
    replanned = in_process.build_processor(site, **options).replanner.replan(
        asked.plan, asked.answer.proposal.requirements
    )
    return stale_reason(asked.plan, replanned.plan)


def attach(site, node, vmid, drive):
    """Add a drive to a VM, in what the bot reads of its node's configurations."""
    line = f"/etc/pve/nodes/{node}/qemu-server/{vmid}.conf:scsi5: {drive}\n"
    earlier = site.answers.get((node, "memory|hugepages"), str)
    site.answers[node, "memory|hugepages"] = lambda text: line + earlier(text)


GIB = 1 << 30


def publish(site, changes):
    """Change rows of /cluster/resources, by their `id`."""
    site.answers["", "cluster-resources"] = lambda text: json.dumps(
        [row | changes.get(row["id"], {}) for row in json.loads(text)]
    )
