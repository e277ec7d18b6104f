"""The scripts that summarize the kernel log on a node."""

from functools import partial

from bot.cluster.host.logs import kernel_messages as messages
from bot.cluster.parsing.perl_read import perl_read
from bot.core.script_files import load_script

HOURS = 24
MAX_KILLS = 20  # of VMs or by the host, and as many others

RELEASED_SCRIPT = load_script(
    __name__,
    "kernel_log.sh",
    SINCE=f"--since=-{HOURS}h",
    VOLATILE="; ".join(f'sub("{old}", "{new}", text)' for old, new in messages.RELEASED_VOLATILE),
    WANTED=messages.RELEASED_WANTED,
).removesuffix("\n")

_PERL_SCRIPT = load_script(__name__, "kernel_log.pl")
# igc detaches a dead NIC and leaves its operstate up, but a detached device has no speed. Reading the speed takes the
# RTNL lock, which a hung driver can hold, so only lost NICs are asked.
_NIC_WORKS = r"""
sub nic_works {
    my ($device) = @_;
    return 0 unless grep / \Q$device\E: (?:PCIe link lost|Adapter removed)/, map keys %$_, values %latest;
    for my $name ($device, names_in("/sys/bus/pci/devices/$device/net")) {
        return 1 if value_of("/sys/class/net/$name/operstate") eq "up" and length value_of("/sys/class/net/$name/speed");
    }
    return 0;
}"""
_build_read = partial(
    perl_read,
    "kernel-log",
    HOURS=HOURS,
    MAX_KILLS=MAX_KILLS,
    VOLATILE="; ".join(f"s~{old}~{new}~" for old, new in messages.VOLATILE),
    NOISE=messages.NOISE,
    REFUSED_COMMAND=messages.REFUSED_COMMAND,
    WANTED=messages.WANTED,
    EXT4_UNREPAIRED=messages.EXT4_UNREPAIRED,
)
PERL_READ = _build_read(
    _PERL_SCRIPT + _NIC_WORKS, LASTING=f"{messages.LASTING}|{messages.NIC_REMOVED}", NIC_WORKS="nic_works($device)"
)
PERL_READ_0_6 = _build_read(
    _PERL_SCRIPT, LASTING=messages.LASTING, NIC_WORKS='value_of("/sys/class/net/$device/operstate") eq "up"'
)
