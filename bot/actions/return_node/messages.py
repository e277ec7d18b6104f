"""The messages about a node that is off, after a planned power-off or an outage."""

from bot.core.i18n import Text

REMOVED = Text("{node} is not a member of the cluster, so `return` does not power it on", code="return.node-removed")
NOT_OFF = Text(
    "{node} has power but does not respond, so it may be booting or still shutting down", code="return.node-not-off"
)
RETRY_LATER = Text("Try again in a few minutes. If nothing changes, check its console")
HANDS_OFF = Text("Approve only once nobody is working on the machine")
UNCHECKED = Text(
    "While {node} is off, the bot cannot check its free memory and space, bridges, devices or version for the guests "
    "that return. The run compares processors and QEMU machine versions before it migrates a VM live",
    code="return.fit-unchecked",
)
POWER_ON_AND_RETURN = Text("Power on {node} and return it to service")
ONLY_POWER_ON = Text("Power on {node}, without returning it to service")
