"""The refusals of the `ha` subcommands, and the checks and warnings they share."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.actions.ha import messages
from bot.actions.ha.facts import Facts
from bot.actions.ha.steps import ResourceArgs
from bot.cluster.ha import checks
from bot.cluster.ha.status import Ha
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.i18n import Text

SHUTDOWN_S = 60  # pve-ha-manager 5.2.0, HA/Resources/PVEVM.pm; PVECT.pm does not pass forceStop


def check_prerequisites(facts: Facts, *asked: tuple[PerNode[Any], Text]) -> list[Finding]:
    """Check for quorum, a node to run the command and the facts that other checks need.

    Each item of `asked` is an additional required fact with its description.
    """
    best = facts.views.best
    if best is None:
        return [blocker(NO_VIEW, facts.start_advice)]
    if not best.quorate:
        return [blocker(NO_QUORUM.format(present=best.total, needed=best.needed), checks.RESTORE_QUORUM)]
    if facts.executor is None:
        return [blocker(NO_WRITABLE_NODE, checks.READ_ONLY_FIX)]
    always = ((facts.ha, checks.STATE_LABEL), (facts.services, checks.SERVICES_LABEL))
    return [*_require_facts(*always, *asked)]


def _require_facts(*required: tuple[PerNode[Any], Text]) -> Iterator[Finding]:
    yield from (blocker(NOT_KNOWN.format(what=what), checks.RETRY_LATER) for each, what in required if each.any is None)


def warn_disarmed(facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and facts.state.disarm:
        yield Finding(
            Severity.WARNING,
            DISARMED_WARNING.format(state=facts.state.disarm),
            ask="ha arm" if facts.accepts_commands else "",
        )


def warn_shutdown(sid: str, node: str) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, STOPS.format(sid=sid, node=node))
    if sid.startswith("vm:"):
        yield Finding(Severity.WARNING, FORCED_STOP.format(sid=sid, seconds=SHUTDOWN_S))


def warn_watchdog_armed(node: str, facts: Facts) -> Iterator[Finding]:
    """Warn that the node's watchdog will be armed, and state how many failures the cluster tolerates."""
    best = facts.views.best
    if node in facts.armed or best is None:
        return
    votes = as_votes(best)
    text = ARMS_FIRST_WATCHDOG if not facts.armed else ARMS_WATCHDOG
    yield Finding(
        Severity.WARNING, text.format(node=node, seconds=Ha.WATCHDOG_S, failures=failure_count(votes.survives))
    )


def failure_count(failures: int) -> Text:
    return FAILURE_COUNT.format(n=failures)


def watchdog_release_note(args: ResourceArgs, facts: Facts) -> Iterator[Finding]:
    """Note that removing a node's last service releases its watchdog. Stopped services count too (LRM.pm)."""
    status, placed = facts.service_status(args.sid), facts.state.services if facts.state else {}
    if status and [sid for sid, (node, _) in placed.items() if node == status[0]] == [facts.full_sid(args.sid)]:
        yield Finding(Severity.NOTE, RELEASES_WATCHDOG.format(node=status[0]))


def warn_no_master(facts: Facts) -> Iterator[Finding]:
    """Warn if there is no master. Taking a guest out of HA must stay possible, to regain manual control."""
    if problem := facts.master_problem:
        yield replace(problem, level=Severity.WARNING)


def check_managed(args: ResourceArgs, facts: Facts) -> Iterator[Finding]:
    if facts.service_config(args.sid) is None:
        known = ", ".join(sorted(facts.resource_config.by_sid)) if facts.resource_config else ""
        fix: Text | None = MANAGED_SERVICES.format(services=known) if known else None
        yield blocker(NOT_MANAGED.format(sid=facts.full_sid(args.sid)), fix)


def check_disarm_supported(facts: Facts) -> Iterator[Finding]:
    """Require disarm support on every online node: each has a watchdog, and any may become master."""
    online = {node: package for node, package in facts.ha_package.by_node.items() if facts.views.online(node)}
    if old := [node for node, package in online.items() if not package.can_disarm]:
        yield blocker(TOO_OLD.format(nodes=", ".join(old)), messages.UPGRADE)


NO_VIEW = Text(
    code="ha.no-corosync",
    en="The cluster state is unknown: corosync is not running on any reachable node",
    fr="L'état du cluster est inconnu : corosync ne tourne sur aucun nœud joignable",
)
NO_QUORUM = Text(
    code="ha.quorum-required",
    en="HA accepts no commands without quorum ({present} of {needed} required votes)",
    fr="La HA n'accepte aucune commande sans quorum ({present} voix sur {needed} requises)",
)
NO_WRITABLE_NODE = Text(
    code="ha.no-writable-node",
    en="/etc/pve is not writable on any reachable member",
    fr="/etc/pve n'est accessible en écriture sur aucun membre joignable",
)
NOT_KNOWN = Text(
    code="ha.facts-missing",
    en="Cannot read {what} from any node",
    fr="Aucun nœud ne permet de lire {what}",
)
NO_SUCH_GUEST = Text(
    code="ha.unknown-guest", en="This cluster has no guest {id}", fr="Ce cluster n'a pas d'invité {id}"
)
WRONG_KIND = Text(
    code="ha.wrong-guest-type",
    en="{typed} has the wrong guest type. Use {is_}",
    fr="Le type d'invité de {typed} est incorrect. Utilisez {is_}",
)
TEMPLATE = Text(
    code="ha.guest-is-template",
    en="{sid} is a template and cannot be an HA resource",
    fr="{sid} est un modèle et ne peut pas être une ressource HA",
)
ALREADY_MANAGED = Text(
    code="ha.already-managed",
    en="{sid} is already an HA resource (state {state})",
    fr="{sid} est déjà une ressource HA (état {state})",
)
NOT_MANAGED = Text(code="ha.not-managed", en="{sid} is not an HA resource", fr="{sid} n'est pas une ressource HA")
STATE_UNCHANGED = Text(
    code="ha.state-unchanged",
    en="The requested state of {sid} is already {state}",
    fr="L'état demandé de {sid} est déjà {state}",
)
IN_ERROR = Text(
    code="ha.error-not-cleared",
    en="{sid} is in error state. HA ignores it until the error is fixed and cleared",
    fr="{sid} est en erreur. La HA l'ignore tant que l'erreur n'est pas corrigée et acquittée",
)
TOO_OLD = Text(
    code="ha.disarm-unsupported",
    en="{nodes}: disarming HA requires pve-ha-manager 5.1.3 or later",
    fr="{nodes} : désarmer la HA exige pve-ha-manager 5.1.3 minimum",
)
NOT_USED = Text(
    code="ha.nothing-to-disarm",
    en="Nothing to disarm: HA has no resources and no watchdog is armed",
    fr="Rien à désarmer : aucune ressource HA ni aucun watchdog armé",
)
DISARMED_ALREADY = Text(code="ha.already-disarmed", en="HA is already {state}", fr="La HA est déjà à l'état {state}")
NOT_DISARMED = Text(code="ha.not-disarmed", en="HA is not disarmed", fr="La HA n'est pas désarmée")

DISARMED_WARNING = Text(
    code="ha.disarmed",
    en="HA is {state}: no guest is recovered or migrated until it is rearmed",
    fr="La HA est à l'état {state} : aucune reprise ni migration avant son réarmement",
)

ARMS_FIRST_WATCHDOG = Text(
    code="ha.arms-first-watchdog",
    en="This arms the first HA watchdog: {node} will self-fence (reset) {seconds} s after losing quorum. The "
    "cluster tolerates {failures}",
    fr="Le premier watchdog HA sera armé : {node} redémarrera de force {seconds} s après une perte de quorum. Le "
    "cluster tolère {failures}",
)
ARMS_WATCHDOG = Text(
    code="ha.arms-watchdog",
    en="{node} will also self-fence (reset) {seconds} s after losing quorum. The cluster tolerates {failures}",
    fr="{node} redémarrera lui aussi de force {seconds} s après une perte de quorum. Le cluster tolère {failures}",
)
STARTS = Text(
    code="ha.starts-guest",
    en="HA starts {sid} on {node} if it is not running",
    fr="La HA démarre {sid} sur {node} s'il est arrêté",
)
STOPS = Text(
    code="ha.stops-guest",
    en="HA shuts {sid} down on {node} and keeps it stopped. HA still relocates it if the node fails",
    fr="La HA arrête {sid} sur {node} et le maintient arrêté. Elle le déplace encore si le nœud tombe",
)
UNPROTECTED = Text(
    code="ha.guest-unprotected",
    en="{sid} keeps its current state, but is no longer recovered if its node fails",
    fr="{sid} garde son état actuel, mais ne sera plus relancé si son nœud tombe",
)
RELEASES_WATCHDOG = Text(
    code="ha.releases-watchdog",
    en="This is the last HA resource on {node}. Its watchdog is released 10 minutes later",
    fr="C'est la dernière ressource HA de {node}. Son watchdog sera libéré 10 minutes plus tard",
)
FORCED_STOP = Text(
    code="ha.forced-stop",
    en="If {sid} has not shut down after {seconds} s, HA powers it off by force. Unsaved data is lost",
    fr="Si {sid} ne s'est pas arrêtée après {seconds} s, la HA l'éteint de force. Les données non enregistrées sont perdues",
)

MANAGED_SERVICES = Text(en="HA resources: {services}", fr="Ressources HA : {services}")
FAILURE_COUNT = Text(en="{n} more {n:failure|failures}", fr="{n} {n:panne|pannes} de plus")
