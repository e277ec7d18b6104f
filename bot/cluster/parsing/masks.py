"""Masks for the formats of Proxmox VE and corosync that several facts read."""

from bot.core.masks import JSON_STRING, Masks

COMMENT_LINE = r"^[ \t]*#\K.+"
COMMENT = r"#\K.+"
"""A comment anywhere in a line."""

# In the list of active tasks, a flag precedes the end time.
TASK_STATUS = r"UPID:\S+(?: [01])? [0-9A-F]{8} \K(?!OK$).+"

_SHELL_WORD = r"""(?:'[^'\n]*'?|"(?:[^"\\\n]|\\.)*"?|\\.|[^\s;&|])++"""
VZDUMP_NOTES = rf"[ \t]--?(?:comment|mailto|notes-template)(?:=|[ \t]++)\K{_SHELL_WORD}"
"""The options of a vzdump command that hold free text."""

# The keys whose values the bot uses; recordings keep the same. Third-party plugins keep credentials under other keys.
STORAGE_KEYS = (
    "base bwlimit content data-pool datastore disable export monhost namespace nodes path pool port portal portals "
    "server server2 shared snapshot-as-volume-chain sparse target thinpool username vgname"
)
BACKUP_KEYS = "all enabled exclude node pool schedule storage vmid"

CONFIG_NOTES = Masks(hidden=(COMMENT_LINE, r"^[ \t]+(?:comment|description)[ \t]+\K.+", r"\bdescription=\K[^,\n]+"))
"""For a file like ha/resources.cfg, in which only comments and descriptions hold free text."""
COROSYNC_CONF = Masks(hidden=(r"^[ \t]*key[ \t]*:[ \t]*+\K.+",), free_text=(COMMENT,))
"""The bot compares the copies of corosync.conf, so its other values and comments stay."""
CMAP_KEYS = Masks(hidden=(r"^\S*\.key \(\w+\) = \K.+",))
"""For the output of corosync-cmapctl."""
KEY_OPTIONS = Masks(hidden=(COMMENT_LINE, rf'(?i)\b(?:command|environment)="\K{JSON_STRING}'))
"""For lines of authorized_keys."""
TASK_LIST = Masks(free_text=(TASK_STATUS,))
"""For the lists of tasks in /var/log/pve/tasks."""
JSON_ERRORS = Masks(free_text=(rf'"(?:error|status)" ?: ?"\K{JSON_STRING}',))
"""For JSON that quotes the error of a task or job."""
CEPH_MESSAGES = Masks(free_text=(rf'"message" ?: ?"\K{JSON_STRING}',))
"""For Ceph's health checks, as JSON."""


def values_except(keys: str) -> str:
    """Match the values in a file like storage.cfg, apart from section headers and the given keys."""
    return rf"^(?!==> |[\w-]+:[ \t]*\S+[ \t]*$|[ \t]+(?:{'|'.join(keys.split())})(?!\S))[ \t]*+#?+[\w.-]*+[ \t]*+\K.+"
