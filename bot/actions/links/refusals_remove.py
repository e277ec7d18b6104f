"""What forbids `links remove` alone."""

from bot.text import Text

NOT_THERE = Text(
    code="links.remove-unknown-link",
    en="There is no link {link}: the cluster has {links}",
    fr="Il n'y a pas de lien {link} : le cluster a {links}",
)
LAST = Text(
    code="links.last-link",
    en="Link {link} is the only one: without it no node reaches another",
    fr="Le lien {link} est le seul : sans lui, aucun nœud n'en atteint un autre",
)
APART = Text(
    code="links.remove-would-partition",
    en="Without link {link} these would be apart, for no other link connects them now: {pairs}",
    fr="Sans le lien {link}, ceux-ci seraient séparés, car aucun autre lien ne les relie maintenant : {pairs}",
)
UNSEEN = Text(
    code="links.remove-state-unknown",
    en="{node} does not say which links connect it ({why}), and the others may be down",
    fr="{node} ne dit pas quels liens le relient ({why}), et les autres peuvent être coupés",
)
