"""certs update [--node NODE]: `pvecm updatecerts`, which works on one node, so once on each that is meant."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field

from bot.action import Finding, Json, Level, Report, Step, Votes
from bot.actions.certs import check as forbids
from bot.actions.certs import steps
from bot.actions.certs import words as said
from bot.actions.certs.facts import Facts, votes_of
from bot.cluster.certificate_findings import ending
from bot.names import NodeName
from bot.text import Text, same

SETTLE_S = 20  # where a certificate was made: reload returns before all workers are new


@dataclass(frozen=True)
class Args:
    node: NodeName | None = field(default=None, kw_only=True)


def on(args: Args) -> tuple[NodeName, ...] | None:
    return (args.node,) if args.node else None


def targets(args: Args, facts: Facts) -> tuple[NodeName, ...]:
    return on(args) or facts.members_asked


def check(args: Args, facts: Facts) -> list[Finding]:
    nodes = targets(args, facts)
    bare = [node for node in nodes if _is_bare(node, facts)]
    refusals = [
        *(() if args.node else forbids.of_cluster(facts)),
        *forbids.of_nodes(nodes, facts, said.ONE_BY_ONE if len(nodes) > 1 else said.REACH),
        *forbids.of_authority(facts),
        *(forbids.of_signing(facts) if bare else ()),
    ]
    return refusals or [*_notes(nodes, facts), *(Finding(Level.NOTE, MAKES.fill(node=node)) for node in bare)]


def _notes(nodes: tuple[NodeName, ...], facts: Facts) -> Iterator[Finding]:
    yield Finding(Level.NOTE, LOCAL.fill(nodes=", ".join(nodes)))
    yield Finding(Level.NOTE, KEEPS, RENEW.fill(node=nodes[0] if len(nodes) == 1 else "NODE"))
    for node in nodes:
        found = facts.certificate(node)
        if found:
            yield from ending(node, found, facts.certificates.by_node[node])


def words(args: Args, facts: Facts) -> Text:
    nodes = targets(args, facts)
    return WORDS.fill(nodes=", ".join(nodes), count=said.nodes(len(nodes)))


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    return tuple(step for node in targets(args, facts) for step in _steps(node, facts))


def _steps(node: NodeName, facts: Facts) -> Iterator[Step]:
    yield steps.update(node, facts)
    if _is_bare(node, facts):
        yield steps.reload(node)


def _is_bare(node: NodeName, facts: Facts) -> bool:
    """Whether `updatecerts` will make it a certificate, which pveproxy must then be told of."""
    return node in facts.certificates.by_node and not facts.fingerprint(node)


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    nodes = targets(args, facts)
    return {
        "cluster": facts.identity.by_node[nodes[0]].cluster,
        "config_version": facts.version(nodes[0]),
        "nodes": [*nodes],
        "certificates": [facts.fingerprint(node) for node in nodes],
    }


def votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = votes_of(facts, targets(args, facts)[0])
    return now, now


def undo(_args: Args, _facts: Facts) -> Text:
    return UNDO


def report(args: Args, before: Facts, after: Facts) -> Report:
    nodes = targets(args, before)
    silent = [node for node in nodes if node not in after.files.by_node]
    undone = [node for node in nodes if node not in silent and not _is_written(node, before, after, nodes)]
    unshown = [node for node in nodes if node not in silent and not _is_shown(node, before, after)]
    if silent:
        level, text = Level.UNKNOWN, UNSEEN.fill(nodes=", ".join(silent))
    elif undone or unshown:
        level, text = Level.BAD, (NOT_DONE if undone else NOT_SHOWN).fill(nodes=", ".join(undone or unshown))
    else:
        level, text = Level.GOOD, DONE.fill(nodes=", ".join(nodes))
    findings = tuple(_certificate(node, before, after) for node in nodes if node not in silent)
    data: dict[str, Json] = {"written": [node for node in nodes if node not in {*silent, *undone}]}
    return Report(level, text, findings=findings, next=(same("/pve-cluster certs"),), data=data)


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    """Each step is whole, or did nothing that a second time does not mend."""
    nodes = targets(args, before)
    succeeded = {step.on for step in plan(args, before)[:_number]}
    done = [node for node in nodes if _is_written(node, before, after, succeeded) and _is_shown(node, before, after)]
    rest = [node for node in nodes if node not in done]
    undone = [node for node in rest if node in after.files.by_node]
    if not rest:
        return Report(Level.WARNING, ALL_THE_SAME.fill(nodes=", ".join(done)), next=(same("/pve-cluster certs"),))
    text = (SOME if done else NONE).fill(done=", ".join(done), rest=", ".join(undone))
    findings = tuple(found for node in rest for found in _lacks(node, before, after, succeeded))
    again = (same(f"/pve-cluster certs update --node {node}") for node in rest)
    level, headline = (Level.BAD, text) if undone else (Level.UNKNOWN, UNSEEN.fill(nodes=", ".join(rest)))
    return Report(
        level, headline, findings=findings, next=(*again, same("/pve-cluster status")), data={"left": [*rest]}
    )


def _lacks(node: NodeName, before: Facts, after: Facts, succeeded: Collection[NodeName]) -> Iterator[Finding]:
    if node not in after.files.by_node:
        yield Finding(Level.UNKNOWN, UNSEEN.fill(nodes=node))
    elif _is_written(node, before, after, succeeded):
        yield Finding(Level.BAD, NOT_SHOWN.fill(nodes=node), said.RESTART.fill(node=node))


def _is_written(node: NodeName, before: Facts, after: Facts, succeeded: Collection[NodeName]) -> bool:
    """*succeeded*: the nodes on which the `pvecm updatecerts` step succeeded."""
    was, now = before.files.by_node.get(node), after.files.by_node.get(node)
    if was and now and was.written_us is None and now.written_us is None:
        # pve-cluster before 8.0.6 never writes ssh_known_hosts (changelog, #4886). Through a pipe the command
        # prints nothing either, which leaves its exit code.
        return node in succeeded
    return now is not None and now.written_us is not None and now.written_us > ((was and was.written_us) or 0)


def _is_shown(node: NodeName, before: Facts, after: Facts) -> bool:
    """That a certificate made by this is shown on port 8006; one that was there is as it was."""
    return after.serves(node) if _is_bare(node, before) else bool(after.fingerprint(node))


def _certificate(node: NodeName, before: Facts, after: Facts) -> Finding:
    if before.fingerprint(node) == after.fingerprint(node):
        return Finding(Level.NOTE, UNCHANGED.fill(node=node))
    return Finding(Level.NOTE, CHANGED.fill(node=node, fingerprint=after.fingerprint(node)))


WORDS = Text(
    en="Run `pvecm updatecerts` on {count}, one after the other: {nodes}",
    fr="Exécuter `pvecm updatecerts` sur {count}, l'un après l'autre : {nodes}",
)
LOCAL = Text(
    code="cert.update-per-node",
    en="`pvecm updatecerts` works on the node where it runs and on no other: so it runs on {nodes}",
    fr="`pvecm updatecerts` n'agit que sur le nœud où il s'exécute : il s'exécute donc sur {nodes}",
)
KEEPS = Text(
    code="cert.update-keeps-existing",
    en="Without --force it changes no certificate that is there, not even an expired one",
    fr="Sans --force il ne change aucun certificat présent, même expiré",
)
RENEW = Text(
    en="To renew one: /pve-cluster certs renew --node {node}",
    fr="Pour en renouveler un : /pve-cluster certs renew --node {node}",
)
MAKES = Text(
    code="cert.update-creates-missing",
    en="{node} has no pve-ssl.pem: it gets one, and its pveproxy is reloaded to show it",
    fr="{node} n'a pas de pve-ssl.pem : il en reçoit un, et son pveproxy est rechargé pour le montrer",
)
UNDO = Text(
    en="There is nothing to undo: missing files are made, keys are added to the lists, nothing is taken away",
    fr="Il n'y a rien à annuler : les fichiers manquants sont créés, des clés ajoutées aux listes, rien n'est enlevé",
)
DONE = Text(en="The files were written anew on {nodes}", fr="Les fichiers ont été réécrits sur {nodes}")
NOT_DONE = Text(en="The files were not written anew on {nodes}", fr="Les fichiers n'ont pas été réécrits sur {nodes}")
NOT_SHOWN = Text(
    code="cert.update-not-served",
    en="The files were written anew, but port 8006 of {nodes} does not show the certificate that was made",
    fr="Les fichiers ont été réécrits, mais le port 8006 de {nodes} ne montre pas le certificat qui a été fait",
)
UNSEEN = Text(
    code="cert.update-unverified",
    en="{nodes} does not say whether the files were written anew",
    fr="{nodes} ne dit pas si les fichiers ont été réécrits",
)
UNCHANGED = Text(code="cert.unchanged", en="{node} keeps its certificate", fr="{node} garde son certificat")
CHANGED = Text(
    code="cert.changed",
    en="{node} has a new certificate: {fingerprint}",
    fr="{node} a un nouveau certificat : {fingerprint}",
)
NONE = Text(
    en="{rest} is not done: ask again once the reason is out of the way",
    fr="{rest} n'est pas fait : redemandez une fois la cause écartée",
)
SOME = Text(
    en="{done} is done, {rest} is not: ask again for what is left",
    fr="{done} est fait, {rest} ne l'est pas : redemandez pour le reste",
)
ALL_THE_SAME = Text(
    en="The step did not end as it should, but the files were written anew on {nodes}",
    fr="L'étape ne s'est pas terminée comme prévu, mais les fichiers ont été réécrits sur {nodes}",
)
