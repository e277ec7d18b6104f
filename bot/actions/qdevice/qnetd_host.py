"""Login checks, apt checks and guards shared by `qdevice setup --prepare` and `qdevice remove --server`."""

from __future__ import annotations

from collections.abc import Iterator
from shlex import join, quote
from typing import Any

from bot.actions.qdevice import messages
from bot.actions.qdevice.facts import QdeviceState
from bot.cluster.changes import guards
from bot.cluster.host.apt import LOCK_S, AptObstacle, AptTrial
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName

_TOUCHED = r"'s/^Inst \([^ ]*\) \[.*/\1/p; s/^Remv \([^ ]*\).*/\1/p'"
_REMOVED = r"'s/^Remv \([^ ]*\).*/\1/p'"


def require_qnetd_host(standing: QdeviceState) -> NodeName:
    """Return the qnetd host. The checks have already refused if none is configured."""
    if standing.qnetd_host is None:
        raise ValueError("no login of the QDevice's host is configured")
    return standing.qnetd_host


def address_guard(address: str) -> str:
    """Return a guard line that requires the host to have this address."""
    own = quote(address)
    return f"ip -o addr | tr ' /' '\\n\\n' | grep -qxF {own} || {{ echo 'not the host of' {own} >&2; exit 1; }}"


def no_upgrade_guard(words: tuple[str, ...]) -> str:
    """Return guard lines that fail if the apt arguments `words` would upgrade or remove a package."""
    dry_run = f'said=$(apt-get -q -s -y {join(words)}) || {{ echo "apt does not say what it would do" >&2; exit 1; }}'
    touched = guards.require_output(
        "what apt would renew or remove", f"""printf '%s\\n' "$said" | sed -n {_TOUCHED}""", ""
    )
    return f"{dry_run}\n{touched}"


def removal_guard(package: str) -> str:
    """Return a guard line that requires apt to remove this package and no other."""
    command = f"apt-get -q -s -y remove {package} | sed -n {_REMOVED} | xargs echo"
    return guards.require_output("what apt would remove", command, package)


def check_qnetd_login(standing: QdeviceState, address: str, *asked: tuple[PerNode[Any], Text]) -> Iterator[Finding]:
    """Require a working login on the right qnetd host.

    Args:
        standing: The current state.
        address: An address that the host must have, or "" for any.
        *asked: The facts required from the host, each with its description.
    """
    host, outside = standing.qnetd_host, standing.facts.outside
    if host is None:
        yield blocker(NO_LOGIN, messages.ADD_LOGIN)
        return
    for each, what in ((outside, messages.FACT_ADDRESSES), *asked):
        if host in each.silent:
            message = HOST_READ_FAILED.format(host=host, what=what, why=each.silent[host])
            yield blocker(message, messages.REPAIR_LOGIN.format(host=host))
    if address and host in outside.by_node and not standing.is_qnetd_address(address):
        yield blocker(ADDRESS_MISMATCH.format(host=host, address=address), messages.CHECK_CONFIG)


def check_apt(host: NodeName, package: str, trial: AptTrial) -> Iterator[Finding]:
    """Report problems that affect any apt operation on the host."""
    if trial.obstacle is AptObstacle.UNFINISHED:
        yield blocker(DPKG_INTERRUPTED.format(host=host, said=trial.said), messages.REPAIR_DPKG.format(host=host))
    if trial.obstacle is AptObstacle.OTHER:
        yield blocker(APT_FAILS.format(host=host, package=package, said=trial.said), messages.TRY_APT.format(host=host))
    if trial.obstacle is AptObstacle.LOCKED:
        yield Finding(Severity.WARNING, APT_BUSY.format(host=host, seconds=LOCK_S))


def explain_apt_failure(host: NodeName, package: str, trial: AptTrial | None) -> Iterator[Finding]:
    """Explain a failed installation from a new apt dry run."""
    if trial is not None:
        text, fix = _APT_FAILURES[trial.obstacle]
        values = {"host": host, "package": package, "said": trial.said, "seconds": LOCK_S}
        yield Finding(Severity.WARNING, text.format(**values), fix.format(**values))


NO_LOGIN = Text(
    code="qdevice.host-login-missing",
    en="The bot has no login on the QDevice's host, which this needs",
    fr="Le bot n'a pas d'accès à l'hôte du QDevice, ce que ceci demande",
)
HOST_READ_FAILED = Text(
    code="qdevice.host-read-failed",
    en="{host}, outside of the cluster, does not say {what}: {why}",
    fr="{host}, hors du cluster, ne dit pas {what} : {why}",
)
ADDRESS_MISMATCH = Text(
    code="qdevice.host-address-mismatch",
    en="The host of the bot's login, {host}, does not have the address {address}",
    fr="L'hôte de l'accès du bot, {host}, n'a pas l'adresse {address}",
)
DPKG_INTERRUPTED = Text(
    code="qdevice.dpkg-interrupted",
    en="dpkg on {host} has something to finish first, whoever began it: {said}",
    fr="dpkg sur {host} doit d'abord finir quelque chose, qui que ce soit qui l'ait commencé : {said}",
)
APT_FAILS = Text(
    code="qdevice.apt-failed",
    en="apt on {host} would not do it for {package}: {said}",
    fr="apt sur {host} ne le ferait pas pour {package} : {said}",
)

NO_SUCH_PACKAGE = Text(
    code="qdevice.package-unavailable",
    en="apt on {host} knows no package {package}",
    fr="apt sur {host} ne connaît pas de paquet {package}",
)
WOULD_UPGRADE = Text(
    code="qdevice.install-would-upgrade",
    en="To install {package} on {host}, apt would also bring newer versions of what runs there: {others}",
    fr="Pour installer {package} sur {host}, apt mettrait aussi à jour ce qui y tourne : {others}",
)
NO_HOST_KEY = Text(
    code="qdevice.host-key-missing", en="{host} has no SSH host key", fr="{host} n'a pas de clé d'hôte SSH"
)

APT_BUSY = Text(
    code="qdevice.apt-busy",
    en="Another apt or dpkg runs on {host}; it is waited for, {seconds} s at most",
    fr="Un autre apt ou dpkg tourne sur {host} ; il est attendu, {seconds} s au plus",
)

APT_LOCK_TIMEOUT = Text(
    code="qdevice.apt-lock-timeout",
    en="Another apt or dpkg runs on {host}: {said}. It was waited for, {seconds} s",
    fr="Un autre apt ou dpkg tourne sur {host} : {said}. Il a été attendu, {seconds} s",
)
RETRY_AFTER_APT = Text(en="When it is done, the same again", fr="Quand il aura fini, la même chose")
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
_APT_FAILURES: dict[AptObstacle, tuple[Text, Text]] = {
    AptObstacle.LOCKED: (APT_LOCK_TIMEOUT, RETRY_AFTER_APT),
    AptObstacle.UNFINISHED: (DPKG_INTERRUPTED, messages.REPAIR_DPKG),
    AptObstacle.UNKNOWN: (NO_SUCH_PACKAGE, messages.ADD_REPOSITORY),
    AptObstacle.OTHER: (APT_FAILS, messages.TRY_APT),
    AptObstacle.NONE: (NOT_FETCHED, UPDATE),
}
