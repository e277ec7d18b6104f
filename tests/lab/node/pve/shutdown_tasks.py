"""The task of a shutdown or reboot that its guest ignores, which it does while /run/stall-VMID exists."""

import os
import signal
import time

from .command import CommandError
from .files import NODE, read, write

ACTIVE = "/var/log/pve/tasks/active"


def wait_for_guest(guest, subcommand: str) -> None:
    """Wait in a worker with its own process group, like RESTEnvironment.pm's fork_worker."""
    flag = f"/run/stall-{guest['vmid']}"
    if not os.path.exists(flag):
        return
    pid = os.fork()
    if not pid:
        os.setsid()
        while os.path.exists(flag):
            time.sleep(0.1)
        os._exit(0)
    since = int(read(f"/proc/{pid}/stat").rpartition(") ")[2].split()[19])
    kind = ("qm" if guest["type"] == "qemu" else "vz") + subcommand
    line = f"UPID:{NODE}:{pid:08X}:{since:08X}:{int(time.time()):08X}:{kind}:{guest['vmid']}:root@pam: 0\n"
    write(ACTIVE, line + read(ACTIVE))
    _, status = os.waitpid(pid, 0)
    write(ACTIVE, read(ACTIVE).replace(line, ""))
    if status:
        raise CommandError("received interrupt")


def end(upid: str) -> None:
    if upid in read(ACTIVE):
        os.killpg(int(upid.split(":")[2], 16), signal.SIGTERM)
