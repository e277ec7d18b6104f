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
from bot.core.i18n import Text, pluralize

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
    return pluralize(failures, en=("more failure", "more failures"), fr=("panne de plus", "pannes de plus"))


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
    en="On no node that answers does corosync run: nobody can say how the cluster stands",
    fr="Corosync ne tourne sur aucun nœud qui répond : personne ne peut dire où en est le cluster",
)
NO_QUORUM = Text(
    code="ha.quorum-required",
    en="There is no quorum ({present} of {needed} votes needed): HA can be told nothing",
    fr="Il n'y a pas de quorum ({present} voix sur {needed} nécessaires) : on ne peut rien dire à la HA",
)
NO_WRITABLE_NODE = Text(
    code="ha.no-writable-node",
    en="No node of the ring can be told: on none that answers does /etc/pve take writes",
    fr="Aucun nœud de l'anneau ne peut recevoir l'ordre : /etc/pve n'accepte d'écriture sur aucun de ceux qui répondent",
)
NOT_KNOWN = Text(
    code="ha.facts-missing",
    en="No node says {what}, so nothing is done on a guess",
    fr="Aucun nœud ne dit {what} ; rien n'est fait au jugé",
)
NO_SUCH_GUEST = Text(
    code="ha.unknown-guest", en="This cluster has no guest {id}", fr="Ce cluster n'a pas de machine {id}"
)
WRONG_KIND = Text(code="ha.wrong-guest-type", en="{typed} is {is_}", fr="{typed} est {is_}")
TEMPLATE = Text(
    code="ha.guest-is-template",
    en="{sid} is a template: it never runs, so there is nothing to keep running",
    fr="{sid} est un modèle : il ne tourne jamais, il n'y a rien à faire tourner",
)
ALREADY_MANAGED = Text(
    code="ha.already-managed",
    en="HA looks after {sid} already, and keeps it {state}",
    fr="La HA s'occupe déjà de {sid} et le garde {state}",
)
NOT_MANAGED = Text(code="ha.not-managed", en="HA does not look after {sid}", fr="La HA ne s'occupe pas de {sid}")
STATE_UNCHANGED = Text(
    code="ha.state-unchanged", en="HA keeps {sid} {state} already", fr="La HA garde déjà {sid} {state}"
)
IN_ERROR = Text(
    code="ha.error-not-cleared",
    en="{sid} is in error: HA does nothing with it until somebody has mended and cleared it",
    fr="{sid} est en erreur : la HA n'y touche plus avant que quelqu'un l'ait réparé et remis à zéro",
)
TOO_OLD = Text(
    code="ha.disarm-unsupported",
    en="{nodes}: this pve-ha-manager cannot be disarmed as a whole, which came with 5.1.3",
    fr="{nodes} : ce pve-ha-manager ne sait pas désarmer l'ensemble, ce qui est venu avec 5.1.3",
)
NOT_USED = Text(
    code="ha.nothing-to-disarm",
    en="HA looks after nothing: no watchdog is armed, so there is nothing to disarm",
    fr="La HA ne s'occupe de rien : aucun watchdog n'est armé, il n'y a rien à désarmer",
)
DISARMED_ALREADY = Text(code="ha.already-disarmed", en="HA is {state} already", fr="La HA est déjà {state}")
NOT_DISARMED = Text(code="ha.not-disarmed", en="HA is not disarmed", fr="La HA n'est pas désarmée")

DISARMED_WARNING = Text(
    code="ha.disarmed",
    en="HA is {state}: it neither recovers nor moves anything until it is armed again",
    fr="La HA est {state} : elle ne récupère ni ne déplace rien tant qu'elle n'est pas réarmée",
)

ARMS_FIRST_WATCHDOG = Text(
    code="ha.arms-first-watchdog",
    en="This arms the first HA watchdog: from then on {node} resets itself {seconds} s after it has lost the quorum. The cluster "
    "survives {failures} before that",
    fr="Cela arme le premier watchdog HA : dès lors {node} se réinitialise {seconds} s après avoir perdu le quorum. Le cluster "
    "survit à {failures} avant cela",
)
ARMS_WATCHDOG = Text(
    code="ha.arms-watchdog",
    en="From then on {node} too resets itself {seconds} s after it has lost the quorum; the cluster survives {failures} "
    "before that",
    fr="Dès lors {node} aussi se réinitialise {seconds} s après avoir perdu le quorum ; le cluster survit à {failures} "
    "avant cela",
)
STARTS = Text(
    code="ha.starts-guest",
    en="HA starts {sid} on {node} if it does not run",
    fr="La HA démarre {sid} sur {node} s'il ne tourne pas",
)
STOPS = Text(
    code="ha.stops-guest",
    en="HA shuts {sid} down on {node}: it is away until somebody has it started again; HA still moves it if the node fails",
    fr="La HA arrête {sid} sur {node} : absent jusqu'à ce que quelqu'un le fasse redémarrer ; la HA le déplace encore si le nœud tombe",
)
UNPROTECTED = Text(
    code="ha.guest-unprotected",
    en="{sid} stays as it is, running or not; if its node fails, nobody starts it elsewhere",
    fr="{sid} reste en l'état, en marche ou non ; si son nœud tombe, personne ne le démarre ailleurs",
)
RELEASES_WATCHDOG = Text(
    code="ha.releases-watchdog",
    en="It is the last that HA has on {node}: ten minutes later its watchdog is let go",
    fr="C'est le dernier que la HA ait sur {node} : dix minutes après, son watchdog est lâché",
)
FORCED_STOP = Text(
    code="ha.forced-stop",
    en="If {sid} has not shut down after {seconds} s, HA powers it off by force. Unsaved data is lost",
    fr="Si {sid} ne s'est pas arrêtée après {seconds} s, la HA l'éteint de force. Les données non enregistrées sont perdues",
)

MANAGED_SERVICES = Text(en="It looks after {services}", fr="Elle s'occupe de {services}")
