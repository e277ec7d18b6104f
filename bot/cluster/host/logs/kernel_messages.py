"""Patterns of the kernel's messages, as in Linux 6.12 and earlier, for the node's script and the parser.

The script counts lines by the text that matches, so a pattern ends before the details of a single event.
"""

BLOCK = (
    "(blk_update_request: )?(I/O|critical (medium|target|nexus)|timeout|recoverable transport|device offline|protection)"
    " error, dev ((sd|vd|xvd|nvme|mmcblk|pmem)[a-z0-9]+),"
)
_RAID_MEMBER = "md/raid[0-9]*:[a-z0-9_]+: Disk failure on ([a-z0-9]+)"
ATA = "(ata[0-9]+)[.][0-9]+: failed command: ((READ|WRITE) (FPDMA|DMA|SECTOR|MULTIPLE)|FLUSH)"
NVME = "nvme (nvme[0-9]+): (I/O timeout, (abort|reset|disable)|controller is down|Disabling device|Device not ready)"
FILE_SYSTEM = (
    "(EXT4-fs error|BTRFS error|BTRFS: error|XFS) [(](device )?([a-z0-9-]+)[^)]*[)]"
    "(: (metadata I/O error|log I/O error|Corruption|Metadata (corruption|CRC)|Filesystem has been shut down))?"
)
NIC = (
    "[a-zA-Z0-9_-]+ ([^ ]+)( ([a-zA-Z0-9_.-]+))?: (NETDEV WATCHDOG|Detected (Hardware|Tx) Unit Hang|Reset adapter|"
    "TX timeout|transmit timed out|PCIe link lost|Adapter removed)"
)
OLD_NIC = "NETDEV WATCHDOG: ([a-zA-Z0-9_.-]+) "
EDAC = "EDAC (MC[0-9]+): ([0-9]+) (CE|UE) ([^(]*)"
POISONED = "(Memory failure: recovery action|mce: Uncorrected hardware memory error)"
MACHINE_CHECK = (
    "(mce: )?.Hardware Error.: (Machine check events logged|Machine Check[^:]*: [0-9a-f]+ Bank [0-9]+: ([0-9a-f])|"
    "(Corrected|Deferred|Uncorrected,|System Fatal) |event severity: (corrected|recoverable|fatal))"
)
FAILED_PATH = "device-mapper: multipath: ([0-9:]+ )?Failing path ([0-9]+):([0-9]+)"
SUPPRESSED = "blk_print_req_error: "
_DEVICE_ERRORS = (
    f"{BLOCK}|{_RAID_MEMBER}|{ATA}|{NVME}|{FILE_SYSTEM}|{NIC}|{OLD_NIC}|{EDAC}|{POISONED}|{MACHINE_CHECK}|"
    f"{FAILED_PATH}|{SUPPRESSED}"
)
# The parts that differ between two lines of one fault, and their replacements.
VOLATILE = (
    ("^[{][0-9]+[}]", ""),
    ("CPU [0-9]+: Machine", "Machine"),
    ("I/O .*QID [0-9]+ timeout", "I/O timeout"),
    ("^Memory failure: 0x[0-9a-f]+:", "Memory failure:"),
    (r"^[A-Za-z][\w ,:-]*: [0-9a-f]{4} \[#\d+\]", "Oops:"),  # __die_header() names the trap
    (r"^INFO: task .*:\d+ blocked", "INFO: task blocked"),
    (r"^(NMI )?watchdog: (CPU\d+: )?", ""),
)
_PCI_ADDRESS = r"[0-9a-f]{4,5}:[0-9a-f]{2}:[0-9a-f]{2}[.][0-7]"
_DISK_OR_NIC_DRIVER = (
    "(?:nvme|ahci|mpt3sas|mpi3mr|megaraid_sas|hpsa|smartpqi|aacraid|qla2xxx|lpfc|"
    "e1000e|igb|igc|ixgbe|i40e|ice|tg3|bnx2x?|bnxt_en|mlx[45]_core|r8169|atlantic)"
)

OOPS = "Oops:|kernel BUG at |BUG: (?:unable to handle|kernel NULL pointer|Bad page (?:state|map) in)"
HARD_LOCKUP = "Watchdog detected hard LOCKUP"
LOCKUP = rf"{HARD_LOCKUP}|BUG: soft lockup|(?:rcu: )?INFO: rcu_\w+ (?:self-)?detected stall"
HUNG_TASK = "INFO: task blocked"
RAID = r"md/raid\d*:\w+: Disk failure on ([a-z0-9-]+)"
PCIE = rf"\S+ ({_PCI_ADDRESS}): (?:AER: )?PCIe Bus Error: severity=Uncorrect\w+ [(](Fatal|Non-Fatal)"
# The script joins these lines of one record.
FIRMWARE_PCIE = (
    ".Hardware Error.: event severity: (corrected|recoverable|fatal); section_type: PCIe error"
    f"(?:; device_id: ({_PCI_ADDRESS}))?"
)
EXT4_READ_ONLY = r"EXT4-fs [(]([a-z0-9-]+)[)]: Remounting filesystem read-only"
EXT4_UNREPAIRED = r"EXT4-fs [(]([a-z0-9-]+)[)]: error count since last fsck: (?=(\d+))"
# libata also disables a healthy disk that is unplugged, or whose controller is passed to a VM.
ATA_DISABLED = r"(ata\d+)[.]\d+: disable(?: device|d$)"
ATA_UNRESPONSIVE = r"(ata\d+)[.\d]*: (?:failed to IDENTIFY|(?:revalidation|COMRESET|softreset|hardreset) failed)"

# In the next two, each alternative captures only the device.
CONTROLLER = (
    r"(mpt[23]sas_cm\d+): (?:fault_state|SAS host is non-operational)"
    rf"|megaraid_sas ({_PCI_ADDRESS}): (?:Found )?FW in FAULT state"
)
LOST = (
    r"nvme (nvme\d+): (?:Removing after probe failure|Disabling device|Device not ready; aborting (?:init|reset))"
    r"|(ata\d+)[.\d]*: reset failed, giving up"
    r"|(mpt[23]sas_cm\d+): (?:diag reset: FAILED|failure at \S+_scsih_probe)"
    rf"|megaraid_sas ({_PCI_ADDRESS}): (?:Failed from megasas_init_fw|Reset [a-z ]+, killing adapter)"
    rf"|(?:hpsa|smartpqi) ({_PCI_ADDRESS}): (?:Controller lockup detected|controller is offline)"
    rf"|{_DISK_OR_NIC_DRIVER} ({_PCI_ADDRESS}): probe with driver \w+ failed"
    rf"|{_DISK_OR_NIC_DRIVER}: probe of ({_PCI_ADDRESS}) failed"
    rf"|\w+ {_PCI_ADDRESS} ([\w.-]+): (?:PCIe link lost|Adapter removed)"
)
NIC_REMOVED = rf"\w+ ({_PCI_ADDRESS}): Adapter removed"  # ixgbe does not name the interface

LASTING = f"{OOPS}|{LOST}|{ATA_DISABLED}|{ATA_UNRESPONSIVE}"
"""Logged once, although the damage stays."""
# The first alternative that matches wins, and some of these extend one of `_DEVICE_ERRORS`.
WANTED = (
    f"{LASTING}|{LOCKUP}|{HUNG_TASK}|{RAID}|{PCIE}|{FIRMWARE_PCIE}|{CONTROLLER}|{EXT4_READ_ONLY}|{EXT4_UNREPAIRED}|"
    f"{_DEVICE_ERRORS}"
)
REFUSED_COMMAND = (
    "critical target error.*(?:DISCARD|WRITE_ZEROES)"
    "|^BTRFS error [^)]*[)]: (?:balance: (?:reduces|invalid|mixed)|unrecognized |target device |cannot disable |"
    "unable to set label|.*(?:not supported on|not a valid subvolume|does not match subvolid|must be used with))"
)
NOISE = (
    r"\S+: received packet on \S+ with own address as source|net_ratelimit: |IPv4: martian |ll header: "
    r"|x86/split lock detection: |.{0,64}IN=\S* OUT="
)
"""Warnings about packets and guests, which a healthy node can log all day."""
