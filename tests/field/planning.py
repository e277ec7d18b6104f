"""Field cases that can also answer the reads of a reboot or migration. Packages and tasks come from a healthy demo."""

import json
import re

from bot.cluster.pve.migration import NOT_ASKED
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.usage import ClusterUsage
from bot.core.action import CommandResult, RemoteCommand
from tests.field.node import NOW
from tests.field.player import FieldNodes
from tests.support.healthy_cluster import HealthyNodes

_GUEST_FILE = re.compile(r"/etc/pve/nodes/(\w+)/qemu-server/(\d+)\.conf")


class PlanningNodes(FieldNodes):
    def __init__(self, case, changes=None):
        super().__init__(case, changes)
        self._demo = HealthyNodes()
        for state in filter(None, self.states.values()):
            state["files"] = {
                "/proc/sys/kernel/random/boot_id": f"{'1' * 8}{'-1111' * 3}-{'1' * 12}\n",
                **state["files"],
            }

    def _answer(self, call):
        answer = super()._answer(call)
        if not isinstance(answer, CommandResult):
            return answer
        files = self.states[call.node]["files"]
        match call.argv:
            case Resources.ARGV if answer.exit == 0:
                stdout = json.dumps([*json.loads(answer.stdout), *self._published(call.node)])
            case ("grep", "-rE", "--include=*.conf", pattern, *folders):
                lines = (
                    f"{path}:{line}\n"
                    for path, text in files.items()
                    for line in text.splitlines()
                    if _GUEST_FILE.fullmatch(path) and path.startswith(tuple(folders)) and re.search(pattern, line)
                )
                stdout = "".join(lines)
            case ("sh", "-c", _, "move-conditions", node, *_):
                ids = [match[2] for path in files if (match := _GUEST_FILE.fullmatch(path)) and match[1] == node]
                stdout = "".join(f"guest qemu {id_} {NOT_ASKED}\n" for id_ in ids) + f"all {len(ids)}\n"
            case _:
                return self._demo.ask([call])[0] if call in self.unknown or call.argv[0] == "ls" else answer
        return CommandResult(call.node, 0, stdout, sent_at_us=NOW * 1_000_000)

    def _published(self, node):
        """Yield the guests and storages of /cluster/resources, which the API derives from .vmlist and .rrd."""
        output = super()._answer(RemoteCommand(node, ClusterUsage.ARGV))
        usage = ClusterUsage.parse(output) if isinstance(output, CommandResult) else ClusterUsage()
        for vmid, guest in usage.guests.items():
            row = {"type": guest.kind, "vmid": vmid, "node": guest.node, "status": guest.state}
            if found := re.search(rf"-vm[^/]*/{vmid}:\d*:([^:]*)(?::[^:]*){{5}}:(\d+):(\d*)", output.stdout):
                row |= {"name": found[1], "maxmem": int(found[2]), "mem": int(found[3] or 0)}
            yield row
        for (name, id_), storage in usage.storages.items():
            row = {"type": "storage", "storage": id_, "node": name, "status": "available"}
            yield row | {"maxdisk": storage.total, "disk": storage.used}
