"""The script that summarizes the kernel log on a node."""

from bot.cluster.host.logs import kernel_messages as messages
from bot.cluster.parsing.perl_read import perl_read
from bot.core.script_files import load_script

HOURS = 24
MAX_KILLS = 20  # of VMs or by the host, and as many others


PERL_READ = perl_read(
    "kernel-log",
    load_script(__name__, "kernel_log.pl"),
    LASTING=f"{messages.LASTING}|{messages.NIC_REMOVED}",
    HOURS=HOURS,
    MAX_KILLS=MAX_KILLS,
    VOLATILE="; ".join(f"s~{old}~{new}~" for old, new in messages.VOLATILE),
    NOISE=messages.NOISE,
    REFUSED_COMMAND=messages.REFUSED_COMMAND,
    WANTED=messages.WANTED,
    EXT4_UNREPAIRED=messages.EXT4_UNREPAIRED,
)
