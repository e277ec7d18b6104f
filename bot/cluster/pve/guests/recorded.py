"""What a recording keeps of a guest's configuration."""

from bot.cluster.parsing import filters

_VOLUME = ("", "backup", "discard", "file", "media", "replicate", "shared", "size", "volume")
_KEYS: filters.Keys = {
    **filters.whole(
        "bootdisk cicustom cores hookscript hostname hugepages lock migrate_speed name onboot snapstate sockets"
    ),
    **filters.whole("ostype startup tags template"),
    **dict.fromkeys(("rootfs", "vmstate", "mp#", "ide#", "sata#", "scsi#", "virtio#", "unused#"), _VOLUME),
    **dict.fromkeys(("efidisk#", "tpmstate#"), _VOLUME),
    **dict.fromkeys(("net#", "ipconfig#"), ("bridge", "firewall", "ip", "ip6", "link_down", "tag", "trunks")),
    **dict.fromkeys(("hostpci#", "usb#", "virtiofs#", "dev#"), ("", "dirid", "host", "mapping", "path")),
    **dict.fromkeys(("serial#", "parallel#"), ("",)),
    **dict.fromkeys(("amd-sev", "intel-tdx", "ivshmem"), ()),
    **dict.fromkeys(("machine", "runningmachine"), ("", "type")),
    "boot": ("order",),
    "cpu": ("", "cputype"),
    "memory": ("", "current"),
    "meta": ("creation-qemu", "ctime", "uid"),
}
GUEST_LINE = filters.setting(_KEYS)
GUEST_FILES = filters.after({r"/etc/pve/nodes/[^:]+\.conf:": GUEST_LINE})
"""For the output of grep."""
