"""Released constants that the bot no longer uses and that have no successor."""

from bot.core.i18n import Text

ODD_EN = ("more unhealthy connection", "more unhealthy connections")
ODD_FR = ("autre connexion dégradée", "autres connexions dégradées")
NORMAL_EN = ("healthy connection", "healthy connections")
NORMAL_FR = ("connexion en bon état", "connexions en bon état")
UNREACHED_EN = ("connection of an unreachable node", "connections of unreachable nodes")
UNREACHED_FR = ("connexion d'un nœud injoignable", "connexions de nœuds injoignables")
GUESTS_EN = ("guest", "guests")
GUESTS_FR = ("invité", "invités")

TYPE = Text("Command")
SHOWS = Text("Description")
EXPLAINS = Text("Topic")
ANYWHERE = Text("Common options")
CLUSTER_OPTION = Text("--cluster NAME selects the cluster. Default: the channel's cluster, or the only one")
WHAT_IT_DOES = Text("Details")
ASKED_BY = Text("Requested by")

MAINTENANCE_SCRIPTS: dict[str, object] = {}  # the demo now runs the real probe
DEMO_CLUSTER_SETTINGS = ('channels = ["C0OPS"]\ndefault = true\n', 'channels = ["C0NEW"]\n')
