"""The operation behind each type of task. The history and the rule for failures share this table."""

START, STOP, SHUTDOWN, REBOOT, RESET, RESUME = "start", "stop", "shutdown", "reboot", "reset", "resume"
MIGRATE, CREATE, RESTORE, CLONE, DESTROY = "migrate", "create", "restore", "clone", "destroy"
CERTIFICATE, SERVICE, DOWNLOAD, REFRESH = "certificate", "service", "download", "refresh"

# Worker names in pve-manager 9.2.11, qemu-server 9.2.6 and pve-container 6.1.10.
_TYPES = {
    START: "qmstart vzstart hastart",
    STOP: "qmstop vzstop hastop",
    SHUTDOWN: "qmshutdown vzshutdown",
    REBOOT: "qmreboot vzreboot",
    RESET: "qmreset",
    "suspend": "qmsuspend qmpause vzsuspend",
    RESUME: "qmresume vzresume",
    MIGRATE: "qmigrate vzmigrate hamigrate",
    CREATE: "qmcreate vzcreate",
    RESTORE: "qmrestore vzrestore",
    "rollback": "qmrollback vzrollback",  # stops the guest without a task for that
    DESTROY: "qmdestroy vzdestroy",
    "shell": "vncshell spiceshell",
    "bulk-start": "startall bulk-start",
    "bulk-shutdown": "stopall bulk-shutdown",
    "bulk-suspend": "suspendall bulk-suspend",
    "bulk-migrate": "migrateall bulk-migrate",
    CLONE: "qmclone vzclone",
    CERTIFICATE: "acmenewcert acmerenew",
    SERVICE: "srvstart srvrestart srvreload",
    DOWNLOAD: "download",
    REFRESH: "aptupdate",
}
BY_TYPE = {type_: operation for operation, types in _TYPES.items() for type_ in types.split()}
HA_REQUESTS = frozenset({"hastart", "hastop", "hamigrate"})
"""These only file a request. Another task does the work."""
SHUTDOWN_TYPES = "(qm|vz)(shutdown|reboot)"
"""A pattern for the tasks that hold a guest's lock while they wait for it to shut down. `--force` ends them."""
