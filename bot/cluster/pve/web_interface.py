"""Links to Proxmox VE's web interface and to a guest's console.

The formats are the same in pve-manager 8.4.21 and 9.2.11:

- www/manager6/StateProvider.js, `decodeHToken`: `#v1:VIEW:=ID` selects a resource. View 0 is the server view.
- PVE/Service/pveproxy.pm, `get_index`: a phone gets the mobile interface unless `mobile=0`. That interface has other
  routes, and in version 8 answers this fragment with "no such page" (www/mobile/Workspace.js).
- www/manager6/VNCConsole.js and Utils.js, `openVNCViewer` and `defaultViewer`: the console's query, with xterm.js for
  a container. `get_index` serves both consoles to phones too.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from ipaddress import ip_address
from urllib.parse import quote, urlencode

from bot.core.action import Report
from bot.core.attachments import WebLink, WebTarget
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.plan import Plan

_PORT = 8006
_DNS_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]*")


@dataclass(frozen=True)
class WebInterface:
    """Where people reach one cluster. A link's host comes only from the config, never from a node.

    Attributes:
        hosts: The SSH host of each node.
        url: The configured `web_url`, if any.
    """

    cluster: str
    hosts: Mapping[str, str]
    url: str = ""

    def links(self, target: WebTarget) -> tuple[WebLink, ...]:
        """Return the link to the target, and to its console if it has one. There is none if no node serves it."""
        base = self._base_url(target)
        if not base:
            return ()
        if target.vmid is not None:
            name = f"{guest_type(target.kind)} {target.vmid}"
            resource = f"{'lxc' if target.kind == 'lxc' else 'qemu'}/{target.vmid}"
        elif target.node:
            name = target.node
            resource = f"node/{target.node}"
        else:
            name = self.cluster
            resource = "root"
        page = WebLink("page", _PAGE.format(name=name), f"{base}/?mobile=0#v1:0:={quote(resource, safe='')}")
        if not target.has_console:
            return (page,)
        return page, WebLink("console", _CONSOLE, f"{base}/?{_console_query(target)}")

    def link_result(self, report: Report, plan: Plan) -> Report:
        """Add the links of a run's report. Without a target, advice leads to the cluster, on a node of the plan."""
        if report.web_target:
            return replace(report, links=self.links(report.web_target))
        if report.refers_to_web:
            return replace(report, links=self.links(WebTarget(via=next(iter(plan.hosts), ""))))
        return report

    def _base_url(self, target: WebTarget) -> str:
        # `web_url` does not lead to a host beside the cluster, where the same VMID is another guest.
        is_beside_cluster = target.is_standalone and len(self.hosts) > 1
        if self.url and not is_beside_cluster:
            return self.url.rstrip("/")
        if target.via not in self.hosts:
            return ""
        return f"https://{_browser_host(self.hosts[target.via]) or target.via}:{_PORT}"


def _browser_host(ssh_host: str) -> str:
    """Return the host as a URL has it, or "" if it means nothing on the reader's device, as the end of a tunnel."""
    try:
        address = ip_address(ssh_host)
    except ValueError:
        return ssh_host if _DNS_NAME.fullmatch(ssh_host) and ssh_host.lower() != "localhost" else ""
    if address.is_loopback or "%" in ssh_host:  # a zone names an interface of the bot's host
        return ""
    return f"[{address}]" if address.version == 6 else str(address)


def _console_query(guest: WebTarget) -> str:
    viewer = {"console": "lxc", "xtermjs": 1} if guest.kind == "lxc" else {"console": "kvm", "novnc": 1}
    return urlencode({**viewer, "vmid": guest.vmid, "node": guest.node, "resize": "scale"})


_PAGE = Text("{name} in Proxmox VE")
_CONSOLE = Text("Console")
