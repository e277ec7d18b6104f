"""What forbids `links test`."""

from bot.text import Text

NO_CLUSTER = Text(
    code="links.test-no-cluster",
    en="No node that answers has a corosync.conf: there is no link to test",
    fr="Aucun nœud qui répond n'a de corosync.conf : il n'y a pas de lien à tester",
)
NO_SUCH_NODE = Text(
    code="links.test-unknown-node",
    en="{node} is not in {cluster}: it has {known}",
    fr="{node} n'est pas dans {cluster}, qui a {known}",
)
NOT_CONFIGURED = Text(
    code="links.test-node-not-configured",
    en="{node} is a member, and the bot was not told of it: it can cut nothing there",
    fr="{node} est membre, et le bot ne le connaît pas : il n'y peut rien couper",
)
NO_SUCH_LINK = Text(
    code="links.test-unknown-link",
    en="There is no link {link}: there is {known}",
    fr="Il n'y a pas de lien {link} : il y a {known}",
)
ONE_LINK = Text(
    code="links.test-single-link",
    en="Link {link} is the only one: cutting it would cut {node} off",
    fr="Le lien {link} est le seul : le couper isolerait {node}",
)
SILENT = Text(
    code="links.test-node-unreachable",
    en="{node} does not say how it is ({why}), and the test runs there",
    fr="{node} ne dit pas comment il va ({why}), et le test s'y exécute",
)
NOT_RUNNING = Text(
    code="links.test-corosync-stopped", en="corosync does not run on {node}", fr="corosync ne tourne pas sur {node}"
)
NO_QUORUM = Text(code="links.test-no-quorum", en="{node} has no quorum now", fr="{node} n'a pas le quorum en ce moment")
NO_MARGIN = Text(
    code="links.test-no-quorum-margin",
    en="If link {link} is all that carries after all, the others lose the quorum without {node}: {rest} {rest:vote is|votes are} left, {needed} needed",
    fr="Si le lien {link} est finalement seul à porter, les autres perdent le quorum sans {node} : il reste {rest} voix, il en faut {needed}",
)
LINK_DOWN = Text(
    code="links.test-link-down",
    en="Link {link} of {node} is not connected to {peers}: there is nothing to switch over from",
    fr="Le lien {link} de {node} n'est pas connecté à {peers} : il n'y a rien à basculer",
)
OTHERS_DOWN = Text(
    code="links.test-no-fallback",
    en="No other link connects {node} and {peers} right now: it would be cut off",
    fr="Aucun autre lien ne relie {node} et {peers} en ce moment : il serait isolé",
)
FENCED = Text(
    code="links.test-node-ha-armed",
    en="HA is armed on {node}: if the test cuts it off, it resets itself with all its guests",
    fr="La HA est armée sur {node} : si le test l'isole, il se réinitialise avec toutes ses machines",
)
TOO_SHORT = Text(
    code="links.test-too-short",
    en="{seconds} s are too short: with a token of {token} ms a cut that long need not be noticed",
    fr="{seconds} s, c'est trop court : avec un token de {token} ms, une telle coupure peut passer inaperçue",
)
LATE_TIMERS = Text(
    code="links.test-stale-timers",
    en="{node} takes a link for down after {ping} ms only, and the token is lost after {token} ms: its timers are those of an older "
    "token, and a member would be lost before another link carries",
    fr="{node} ne tient un lien pour coupé qu'après {ping} ms, et le token est perdu après {token} ms : ses minuteries sont celles "
    "d'un ancien token, et un membre serait perdu avant qu'un autre lien porte",
)
NO_NFT = Text(code="links.test-nft-missing", en="There is no nft on {node}", fr="Il n'y a pas de nft sur {node}")
LEFT_OVER = Text(
    code="links.test-leftover-table",
    en="The table {table} of another test is on {node}",
    fr="La table {table} d'un autre test est sur {node}",
)
NO_ADDRESS = Text(
    code="links.test-address-unknown",
    en="corosync.conf does not give every node an address on link {link}, all of one family: what would be cut is not known",
    fr="corosync.conf ne donne pas à chaque nœud une adresse sur le lien {link}, toutes d'une même famille : on ne sait pas ce qui serait coupé",
)
OTHER_TRANSPORT = Text(
    code="links.test-udp-required",
    en="Link {link} does not go over UDP but {transport}: the test knows only UDP",
    fr="Le lien {link} ne passe pas par UDP mais par {transport} : le test ne connaît qu'UDP",
)
