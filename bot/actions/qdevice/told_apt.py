"""Why apt did not do it, as apt itself says when it is asked again."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level
from bot.actions.qdevice import refusals_outside, refusals_prepare, words
from bot.cluster.apt import LOCK_S, AptTrial, Obstacle
from bot.names import NodeName
from bot.text import Text


def why_not(host: NodeName, package: str, trial: AptTrial | None) -> Iterator[Finding]:
    if trial is not None:
        text, fix = _WHY[trial.obstacle]
        values = {"host": host, "package": package, "said": trial.said, "seconds": LOCK_S}
        yield Finding(Level.WARNING, text.fill(**values), fix.fill(**values))


HELD = Text(
    code="qdevice.apt-lock-timeout",
    en="Another apt or dpkg runs on {host}: {said}. It was waited for, {seconds} s",
    fr="Un autre apt ou dpkg tourne sur {host} : {said}. Il a été attendu, {seconds} s",
)
LET_END = Text(en="When it is done, the same again", fr="Quand il aura fini, la même chose")
NOT_FETCHED = Text(
    code="qdevice.apt-fetch-failed",
    en="dpkg on {host} is whole, and apt knows what to do: it could not fetch or unpack something. The output of the step says "
    "what (a proxy, a repository, an index that is too old, a full disk)",
    fr="dpkg sur {host} est en ordre, et apt sait quoi faire : il n'a pas pu télécharger ou déballer quelque chose. La sortie de "
    "l'étape dit quoi (un proxy, un dépôt, un index trop vieux, un disque plein)",
)
UPDATE = Text(
    en="On {host}: apt-get update; then the same again", fr="Sur {host} : apt-get update ; puis la même chose"
)
_WHY: dict[Obstacle, tuple[Text, Text]] = {
    Obstacle.LOCKED: (HELD, LET_END),
    Obstacle.UNFINISHED: (refusals_outside.UNFINISHED, words.CONFIGURE_ALL),
    Obstacle.UNKNOWN: (refusals_prepare.NO_SUCH_PACKAGE, words.ADD_REPOSITORY),
    Obstacle.OTHER: (refusals_outside.APT_FAILS, words.TRY_APT),
    Obstacle.NONE: (NOT_FETCHED, UPDATE),
}
