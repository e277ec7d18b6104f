"""What forbids `build NAME` beside all that forbids `create` and `join`."""

from __future__ import annotations

from bot.text import Text

TWICE = Text(code="build.duplicate-node", en="{node} is named twice", fr="{node} est nommé deux fois")
OTHER_LINKS = Text(
    code="build.links-mismatch",
    en="{node} is given {links}, {first} {wanted}: every node needs an address on every link",
    fr="{node} reçoit {links}, {first} {wanted} : chaque nœud a besoin d'une adresse sur chaque lien",
)
OTHER_ADDRESSES = Text(
    code="build.address-mismatch",
    en="{node} is in the cluster {name} already, with {own} and not with {typed}",
    fr="{node} est déjà dans le cluster {name}, avec {own} et non avec {typed}",
)
ALL_THERE = Text(
    code="build.already-complete",
    en="All of these are in the cluster {name} already: {nodes}",
    fr="Tous ceux-ci sont déjà dans le cluster {name} : {nodes}",
)
