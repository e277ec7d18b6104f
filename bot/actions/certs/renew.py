"""certs renew --node NODE: a new pve-ssl.pem from the cluster's CA, and pveproxy made to show it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from bot.action import Cell, Finding, Json, Level, Report, Step, Table, Votes
from bot.actions.certs import check as forbids
from bot.actions.certs import steps
from bot.actions.certs import words as said
from bot.actions.certs.facts import Facts, votes_of
from bot.actions.certs.status import day
from bot.cluster.certificates import CUSTOM, NODE
from bot.names import NodeName
from bot.text import Text, same

SETTLE_S = 20  # reload returns before all workers are new


@dataclass(frozen=True)
class Args:
    node: NodeName = field(kw_only=True)


def on(args: Args) -> tuple[NodeName, ...]:
    return (args.node,)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [
        *forbids.of_nodes((args.node,), facts),
        *forbids.of_authority(facts),
        *forbids.of_signing(facts),
        *custom(args.node, facts),
        *_notes(args.node, facts),
    ]


def custom(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """What `updatecerts` never touches, and pveproxy shows before the node's own."""
    found = facts.certificate(node, CUSTOM)
    if found:
        yield Finding(
            Level.WARNING,
            STAYS.fill(node=node, issuer=found.issuer, until=day(found.not_after_us)),
            ELSEWHERE.fill(node=node),
        )


def _notes(node: NodeName, facts: Facts) -> Iterator[Finding]:
    if not facts.certificate(node, CUSTOM):
        yield Finding(Level.WARNING, PINNED.fill(node=node), PIN)
    yield Finding(Level.NOTE, DROPS.fill(node=node))
    yield Finding(Level.NOTE, LASTS)
    if facts.fingerprint(node) and not facts.serves(node):
        yield Finding(Level.NOTE, OLD_SHOWN.fill(node=node))


def words(args: Args, facts: Facts) -> Text:
    found = facts.certificate(args.node)
    until = day(found.not_after_us) if found else said.NONE
    return WORDS.fill(node=args.node, until=until)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    return steps.renew(args.node, facts), steps.reload(args.node)


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    node = args.node
    return {
        "cluster": facts.identity.by_node[node].cluster,
        "config_version": facts.version(node),
        "node": node,
        "certificate": facts.fingerprint(node),
        "custom": facts.fingerprint(node, CUSTOM),
    }


def votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = votes_of(facts, args.node)
    return now, now


def undo(_args: Args, _facts: Facts) -> Text:
    return UNDO


def report(args: Args, before: Facts, after: Facts) -> Report:
    level, text = _seen(args.node, before, after)
    return _told(args.node, before, after, level, text)


def _seen(node: NodeName, before: Facts, after: Facts) -> tuple[Level, Text]:
    if node not in after.certificates.by_node or node not in after.served.by_node:
        return Level.UNKNOWN, UNSEEN
    if not is_new(node, before, after):
        return Level.BAD, NOT_RENEWED
    if after.serves(node):
        return Level.GOOD, RENEWED_BEHIND if after.fingerprint(node, CUSTOM) else RENEWED
    return Level.BAD, OLD_SERVED if after.shown(node) else NOT_SERVED


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    level, text = _seen(args.node, before, after)
    if level is Level.GOOD:
        level, text = Level.WARNING, ALL_THE_SAME
    return _told(args.node, before, after, level, text)


def _told(node: NodeName, before: Facts, after: Facts, level: Level, text: Text) -> Report:
    fix = FIXES.get(text.code)
    findings = (Finding(Level.NOTE, fix.fill(node=node)),) if fix else ()
    data: dict[str, Json] = {
        "before": before.fingerprint(node),
        "after": after.fingerprint(node),
        "served": after.shown(node),
        "custom": bool(after.fingerprint(node, CUSTOM)),
    }
    tables = (table((node,), before, after),)
    return Report(
        level, text.fill(node=node), findings=findings, tables=tables, next=(same("/pve-cluster certs"),), data=data
    )


def is_new(node: NodeName, before: Facts, after: Facts) -> bool:
    return after.fingerprint(node) not in {"", before.fingerprint(node)}


def table(nodes: tuple[NodeName, ...], before: Facts, after: Facts) -> Table:
    """Fingerprints and dates: before, now, and what port 8006 shows."""
    rows = [row for node in nodes for row in _rows(node, before, after)]
    return Table((WHERE, WHICH, UNTIL, FINGERPRINT), tuple(rows))


def _rows(node: NodeName, before: Facts, after: Facts) -> Iterator[tuple[Cell, ...]]:
    for when, facts in ((BEFORE, before), (NOW, after)):
        for file in (NODE, CUSTOM):
            found = facts.certificate(node, file)
            if found:
                yield (
                    node,
                    when.fill(file=file),
                    f"{day(found.not_before_us)} – {day(found.not_after_us)}",
                    found.fingerprint,
                )
    if node in after.served.by_node:
        yield node, SHOWN, "", after.shown(node) or after.served.by_node[node].why or "—"


WORDS = Text(
    en="Renew the certificate of {node} (pve-ssl.pem, until now {until}), and have pveproxy show it",
    fr="Renouveler le certificat de {node} (pve-ssl.pem, jusqu'ici {until}), et le faire montrer par pveproxy",
)
STAYS = Text(
    code="cert.custom-kept",
    en="pveproxy of {node} shows pveproxy-ssl.pem (signed by {issuer}, until {until}), which this does not touch: on port 8006 "
    "nothing changes",
    fr="pveproxy de {node} montre pveproxy-ssl.pem (signé par {issuer}, jusqu'au {until}), que ceci ne touche pas : sur le port "
    "8006 rien ne change",
)
ELSEWHERE = Text(
    en="Renew that one where it came from; if the node has ACME domains, with `certs acme order --node {node} --force`",
    fr="Renouvelez celui-là d'où il vient ; si le nœud a des domaines ACME, avec `certs acme order --node {node} --force`",
)
PINNED = Text(
    code="cert.fingerprint-changes",
    en="The fingerprint of {node} changes: whoever has it by heart (Proxmox Backup Server, Datacenter Manager, Terraform, other bots, "
    "[clusters.NAME.api] of this one) must be told the new one",
    fr="L'empreinte de {node} change : qui la connaît par cœur (Proxmox Backup Server, Datacenter Manager, Terraform, d'autres bots, "
    "[clusters.NOM.api] de celui-ci) doit recevoir la nouvelle",
)
PIN = Text(en="The report shows it, and /pve-cluster certs", fr="Le rapport la montre, et /pve-cluster certs")
DROPS = Text(
    code="cert.sessions-interrupted",
    en="The web sessions and API calls of {node} break off for a moment; guests and the cluster do not notice",
    fr="Les sessions web et appels d'API de {node} sont coupés un instant ; les machines et le cluster ne remarquent rien",
)
LASTS = Text(
    code="cert.validity-period",
    en="The new one lasts 2 years, or until 2 days before the CA ends. It is renewed by itself 14 days before the end, where "
    "pve-daily-update.timer runs",
    fr="Le nouveau dure 2 ans, ou jusqu'à 2 jours avant la fin de la CA. Il se renouvelle seul 14 jours avant la fin, là où "
    "pve-daily-update.timer tourne",
)
OLD_SHOWN = Text(
    code="cert.served-mismatch",
    en="Now pveproxy of {node} does not show the certificate that its files have",
    fr="Actuellement pveproxy de {node} ne montre pas le certificat de ses fichiers",
)
UNDO = Text(
    en="It is not undone: the old certificate is not kept. Whatever knew its fingerprint gets the new one",
    fr="Cela ne s'annule pas : l'ancien certificat n'est pas gardé. Ce qui connaissait son empreinte reçoit la nouvelle",
)
RENEWED = Text(
    en="{node} has a new certificate, and port 8006 shows it",
    fr="{node} a un nouveau certificat, et le port 8006 le montre",
)
RENEWED_BEHIND = Text(
    en="{node} has a new pve-ssl.pem; port 8006 shows pveproxy-ssl.pem as before",
    fr="{node} a un nouveau pve-ssl.pem ; le port 8006 montre pveproxy-ssl.pem comme avant",
)
NOT_RENEWED = Text(
    code="cert.renew-failed", en="{node} has no new certificate", fr="{node} n'a pas de nouveau certificat"
)
OLD_SERVED = Text(
    code="cert.renew-old-served",
    en="{node} has a new certificate, but port 8006 shows another",
    fr="{node} a un nouveau certificat, mais le port 8006 en montre un autre",
)
NOT_SERVED = Text(
    code="cert.renew-not-served",
    en="{node} has a new certificate, but port 8006 shows none",
    fr="{node} a un nouveau certificat, mais le port 8006 n'en montre aucun",
)
UNSEEN = Text(
    code="cert.renew-unverified",
    en="{node} does not say which certificate it has",
    fr="{node} ne dit pas quel certificat il a",
)
ALL_THE_SAME = Text(
    en="The step did not end as it should, but {node} has a new certificate, and port 8006 shows what it is to show",
    fr="L'étape ne s'est pas terminée comme prévu, mais {node} a un nouveau certificat, et le port 8006 montre ce qu'il doit montrer",
)
AGAIN = Text(
    code="cert.retry-renewal",
    en="Nothing was changed. Once the reason is out of the way: /pve-cluster certs renew --node {node}",
    fr="Rien n'a été changé. Une fois la cause écartée : /pve-cluster certs renew --node {node}",
)
FIXES = {NOT_RENEWED.code: AGAIN, OLD_SERVED.code: said.RESTART, NOT_SERVED.code: said.RESTART, UNSEEN.code: said.LATER}
WHERE = Text(en="Node", fr="Nœud")
WHICH = Text(en="Certificate", fr="Certificat")
UNTIL = Text(en="From – until (UTC)", fr="Du – au (UTC)")
FINGERPRINT = Text(en="SHA-256 fingerprint", fr="Empreinte SHA-256")
BEFORE = Text(en="{file} before", fr="{file} avant")
NOW = Text(en="{file} now", fr="{file} maintenant")
SHOWN = Text(en="port 8006", fr="port 8006 montre")
