"""Released constants of the Home tab, from before it showed the overview and the history."""

from bot.core.events import EventType
from bot.core.i18n import Text
from bot.services.monitoring.snapshot import CERTS, LINKS, STATUS

CLUSTERS_MAX = 20
ISSUES_MAX = 3
EVENT_MAX = 160
CLUSTER_TITLE = Text("{mark} {cluster} · {verdict}")
VERDICT = Text("{mark} {said}")
LINKS_LABEL = Text("Links")
CERTS_LABEL = Text("Certificates")
CHANGED = Text("Last change")
CHANGE = Text("{words} ({when})")
SEEN = Text("Last checked {when}")
NOT_SEEN = Text("Checking {cluster} for the first time…", code="home.not-checked-yet")
OTHERS = Text("Not shown: {names}. Use /pve-cluster status --cluster NAME", code="home.clusters-omitted")
EVENT = Text("{what} · {where}")
COMMAND_LABELS = {
    "diagnose": Text("Diagnose"),
    STATUS: Text("Status"),
    LINKS: Text("Links"),
    CERTS: Text("Certificates"),
}
SHOWN_EVENT_TYPES = frozenset(
    {
        *(
            kind
            for kind in EventType
            if kind.startswith(("incident.", "breakglass.", "request.", "config.", "policy."))
        ),
        *(
            EventType.RUN_SUCCEEDED,
            EventType.RUN_FAILED,
            EventType.RUN_ABORTED,
            EventType.RUN_INDETERMINATE,
            EventType.RUN_UNDONE,
        ),
    }
)
