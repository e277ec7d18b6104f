"""certs backup: what of the certificates is worth keeping elsewhere. Reads only: no archive is made, and no private key is read."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from bot.action import Code, EachNode, Finding, Json, Level, NoArgs, Report, Table
from bot.actions.certs.status import day
from bot.cluster.authority_files import KEY
from bot.cluster.certificate_texts import CertificateTexts
from bot.cluster.certificates import CA, NODE, Certificates
from bot.cluster.silence import silent
from bot.text import Text, same

ARCHIVE = "/root/pve-certificates.tar"


@dataclass(frozen=True)
class Facts:
    certificates: EachNode[Certificates]
    texts: EachNode[CertificateTexts]


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    by_node = facts.certificates.by_node
    if not by_node or not facts.texts.by_node:
        return Report(Level.UNKNOWN, NOBODY, findings=tuple(_silences(facts)))
    data: dict[str, Json] = {node: dict(found.by_file) for node, found in facts.texts.by_node.items()}
    level = Level.WARNING if facts.certificates.silent else Level.GOOD
    return Report(
        level,
        HEADLINE,
        findings=(*_silences(facts), Finding(Level.NOTE, NO_KEYS.fill(key=KEY)), Finding(Level.NOTE, NOT_THIS)),
        tables=(_table(facts),),
        code=(*_certificates(facts), Code(BY_HAND, _commands())),
        next=(same("/pve-cluster certs"),),
        data={"certificates": data},
    )


def _silences(facts: Facts) -> Iterator[Finding]:
    yield from (silent(node, why) for node, why in facts.certificates.silent.items())


def _table(facts: Facts) -> Table:
    rows = tuple(
        (node, one.file, f"{day(one.not_before_us)} – {day(one.not_after_us)}", one.fingerprint)
        for node, found in facts.certificates.by_node.items()
        for one in found.by_file.values()
    )
    return Table((WHERE, FILE, UNTIL, FINGERPRINT), rows)


def _certificates(facts: Facts) -> Iterator[Code]:
    """The CA once, as long as all see the same one."""
    seen: set[str] = set()
    for node, found in facts.texts.by_node.items():
        for file, text in found.by_file.items():
            if text not in seen:
                seen.add(text)
                yield Code(OF_CLUSTER.fill(file=file) if file == CA else OF_NODE.fill(file=file, node=node), text)


def _commands() -> str:
    """All of it lies in /etc/pve, so on any one node; paths without a leading slash, as tar wants them."""
    kept = f"etc/pve/{CA} etc/pve/priv/pve-root-ca.key etc/pve/nodes/*/{NODE} etc/pve/nodes/*/pve-ssl.key"
    own = "$(ls -d etc/pve/nodes/*/pveproxy-ssl.* etc/pve/priv/acme 2>/dev/null)"
    return f"umask 077; cd /; tar -cf {ARCHIVE} {kept} {own}\ntar -tvf {ARCHIVE}"


HEADLINE = Text(
    en="The certificates, their dates and fingerprints: copy them to where they outlive the cluster",
    fr="Les certificats, leurs dates et leurs empreintes : copiez-les là où ils survivront au cluster",
)
NOBODY = Text(en="The certificates are unknown: no node answered", fr="Certificats inconnus : aucun nœud n'a répondu")
NO_KEYS = Text(
    code="cert.backup-excludes-keys",
    en="Private keys never leave a node through the bot, nor are they read: {key} alone can sign in the cluster's name. By hand, on one "
    "node, as root, into an archive that only root can read",
    fr="Les clés privées ne quittent jamais un nœud par le bot, et ne sont pas lues : {key} seule peut signer au nom du cluster. À la "
    "main, sur un nœud, en root, dans une archive que seul root peut lire",
)
NOT_THIS = Text(
    code="cert.backup-copy-unsafe",
    en="Not `cp -a /etc/pve /root/…`, as notes have it: that leaves every secret of the cluster lying in a second place",
    fr="Pas `cp -a /etc/pve /root/…`, comme on le lit : cela laisse tous les secrets du cluster à un second endroit",
)
OF_CLUSTER = Text(en="{file} of the cluster", fr="{file} du cluster")
OF_NODE = Text(en="{file} of {node}", fr="{file} de {node}")
BY_HAND = Text(
    en="To type on one node; take the archive off it by scp, then remove it",
    fr="À taper sur un nœud ; emportez l'archive par scp, puis supprimez-la",
)
WHERE = Text(en="Node", fr="Nœud")
FILE = Text(en="File", fr="Fichier")
UNTIL = Text(en="From – until (UTC)", fr="Du – au (UTC)")
FINGERPRINT = Text(en="SHA-256 fingerprint", fr="Empreinte SHA-256")
