"""What forbids `links priority` alone."""

from bot.text import Text

NO_SUCH_LINK = Text(
    code="links.priority-unknown-link",
    en="No link {unknown} to rank: the cluster has {links}",
    fr="Pas de lien {unknown} à classer : le cluster a {links}",
)
RANKED_TWICE = Text(
    code="links.duplicate-priority",
    en="Link {ranked} is given more than one priority",
    fr="Plus d'une priorité est donnée au lien {ranked}",
)
