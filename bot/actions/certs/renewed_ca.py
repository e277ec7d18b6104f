"""What is told after `renew-ca`: whether every node serves a certificate of the new CA, and what is left where one does not."""

from __future__ import annotations

from dataclasses import replace

from bot.action import Code, Finding, Json, Level, NoArgs, Report
from bot.actions.certs import words
from bot.actions.certs.authority_script import ARCHIVES, put_back
from bot.actions.certs.facts import Facts
from bot.actions.certs.renew import is_new, table
from bot.cluster.certificates import CA, CUSTOM
from bot.names import NodeName
from bot.text import Text, same

AGAIN = "/pve-cluster certs renew-ca"


def report(_args: NoArgs, before: Facts, after: Facts) -> Report:
    unseen = _unseen(before, after)
    if unseen:
        return _told(before, after, Level.UNKNOWN, UNSEEN.fill(nodes=", ".join(unseen)))
    rest = [node for node in before.members_asked if not _is_done(node, before, after)]
    if rest:
        return _told(before, after, Level.BAD, NOT_ALL.fill(nodes=", ".join(rest)))
    return _told(before, after, Level.GOOD, ALL)


def left(args: NoArgs, before: Facts, after: Facts, _number: int) -> Report:
    """Which of the states in between is seen. No private key is shown, and nothing is put back by itself."""
    first = before.first
    if any(first not in asked.by_node for asked in (after.authority, after.certificates, after.digest)):
        return _told(before, after, Level.UNKNOWN, NOBODY.fill(node=first), words.LATER)
    if _is_as_it_was(first, before, after):
        return _told(
            before, after, Level.BAD, NOTHING if before.authority.by_node[first].files else STILL_NONE, same(AGAIN)
        )
    if not after.authority.by_node[first].is_whole:
        return replace(
            _told(before, after, Level.BAD, GONE, same(AGAIN)),
            code=(go_back(first, before.authority.by_node[first].files),),
        )
    told = report(args, before, after)
    return told if told.level is not Level.GOOD else _told(before, after, Level.WARNING, ALL_THE_SAME)


def _is_as_it_was(node: NodeName, before: Facts, after: Facts) -> bool:
    return all(
        getattr(before, asked).by_node[node] == getattr(after, asked).by_node[node] for asked in ("authority", "digest")
    )


def go_back(node: NodeName, files: tuple[str, ...]) -> Code:
    return Code(GO_BACK.fill(node=node), "\n".join((f"ls {ARCHIVES}*.tar", *put_back(files))))


def _told(before: Facts, after: Facts, level: Level, text: Text, *following: Text) -> Report:
    nodes = before.members_asked
    rest = [node for node in nodes if not _is_done(node, before, after)]
    is_begun = any(after.fingerprint(node, CA) not in {"", before.fingerprint(node, CA)} for node in nodes)
    again = following or tuple(same(f"/pve-cluster certs renew --node {node}") for node in rest if is_begun)
    data: dict[str, Json] = {
        "ca": after.fingerprint(before.first, CA),
        "done": [node for node in nodes if node not in rest],
        "left": [*rest],
    }
    return Report(
        level,
        text,
        findings=tuple(_finding(node, before, after) for node in rest if is_begun),
        tables=(table(nodes, before, after),),
        next=(*again, same("/pve-cluster certs")),
        data=data,
    )


def _is_done(node: NodeName, before: Facts, after: Facts) -> bool:
    """Signed by the new CA, which every node sees as the first one does, and shown, unless a custom one is."""
    found, ca = after.certificates.by_node.get(node), after.fingerprint(before.first, CA)
    is_of_it = found is not None and found.signed is True and after.fingerprint(node, CA) == ca
    is_another = ca not in {"", before.fingerprint(before.first, CA)}
    return is_another and is_of_it and is_new(node, before, after) and after.serves(node)


def _unseen(before: Facts, after: Facts) -> list[NodeName]:
    answered = {*after.certificates.by_node} & {*after.served.by_node}
    return [node for node in before.members_asked if node not in answered]


def _finding(node: NodeName, before: Facts, after: Facts) -> Finding:
    if node not in after.certificates.by_node:
        return Finding(Level.UNKNOWN, NO_ANSWER.fill(node=node))
    if not is_new(node, before, after):
        return Finding(Level.WARNING, OF_OLD.fill(node=node))
    if after.fingerprint(node, CUSTOM):
        return Finding(Level.WARNING, OTHER_SHOWN.fill(node=node), words.RESTART.fill(node=node))
    return Finding(Level.WARNING, OLD_SHOWN.fill(node=node), words.RESTART.fill(node=node))


ALL = Text(
    en="Every node has a certificate of the new CA, and port 8006 shows what it is to show",
    fr="Chaque nœud a un certificat de la nouvelle CA, et le port 8006 montre ce qu'il doit montrer",
)
NOT_ALL = Text(
    en="Not every node shows a certificate of the new CA: {nodes}",
    fr="Tous les nœuds ne montrent pas un certificat de la nouvelle CA : {nodes}",
)
UNSEEN = Text(
    en="{nodes} does not say which certificate it has and shows", fr="{nodes} ne dit pas quel certificat il a et montre"
)
NOBODY = Text(en="{node} does not say what became of the CA", fr="{node} ne dit pas ce qu'est devenue la CA")
GONE = Text(
    en="The CA is not whole: its files are removed, and none has been made since. What nodes show goes on being shown; nothing is signed "
    "until there is one",
    fr="La CA n'est pas entière : ses fichiers sont enlevés, et aucune n'a été faite depuis. Ce que les nœuds montrent reste montré ; "
    "rien n'est signé tant qu'il n'y en a pas",
)
GO_BACK = Text(
    en="To put the old one back, on {node}, with the name that the first line shows for ARCHIVE",
    fr="Pour remettre l'ancienne, sur {node}, avec le nom que montre la première ligne pour ARCHIVE",
)
NOTHING = Text(
    en="The CA is the old one, and nothing was changed: ask again once the reason is out of the way",
    fr="La CA est l'ancienne, et rien n'a été changé : redemandez une fois la cause écartée",
)
STILL_NONE = Text(
    en="There was no CA, and none has been made: ask again once the reason is out of the way",
    fr="Il n'y avait pas de CA, et aucune n'a été faite : redemandez une fois la cause écartée",
)
ALL_THE_SAME = Text(
    en="The step did not end as it should, but every node has a certificate of the new CA and shows what it is to show",
    fr="L'étape ne s'est pas terminée comme prévu, mais chaque nœud a un certificat de la nouvelle CA et montre ce qu'il doit montrer",
)
NO_ANSWER = Text(
    code="cert.renewal-unverified",
    en="{node} does not say which certificate it has",
    fr="{node} ne dit pas quel certificat il a",
)
OF_OLD = Text(
    code="cert.signed-by-old-ca",
    en="{node} still has a certificate of the old CA",
    fr="{node} a encore un certificat de l'ancienne CA",
)
OLD_SHOWN = Text(
    code="cert.renewed-not-served",
    en="{node} has a certificate of the new CA, but port 8006 does not show it",
    fr="{node} a un certificat de la nouvelle CA, mais le port 8006 ne le montre pas",
)
OTHER_SHOWN = Text(
    code="cert.custom-not-served",
    en="{node} has a certificate of the new CA; port 8006 does not show its pveproxy-ssl.pem",
    fr="{node} a un certificat de la nouvelle CA ; le port 8006 ne montre pas son pveproxy-ssl.pem",
)
