"""One change of a cluster's corosync.conf, whatever it changes: what it rests on, what forbids it, and the step that makes it.

`Facts` is what every such action looks at; a class of its own may add to it. The candidate is tried by corosync itself on every
node while people look at the plan, so a broken one is stopped before any node has it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from bot.action import NOT_ASKED, EachNode, Finding, Json, Level, Step, Unreadable, Votes, no
from bot.cluster import guard
from bot.cluster.candidate import Candidate
from bot.cluster.clock import Clock
from bot.cluster.cmap import LoadedTotem, RunningConfig
from bot.cluster.conf_change import LOCK, NEW, ConfChange
from bot.cluster.conf_copies import Copies
from bot.cluster.conf_copies import findings as copy_findings
from bot.cluster.conf_files import LocalConf, SharedConf
from bot.cluster.conf_holds import IN_FORCE
from bot.cluster.conf_keys import TIMED, differing
from bot.cluster.conf_swap import TIMEOUT_S, Swap
from bot.cluster.corosync_conf import CorosyncConf, digest
from bot.cluster.corosync_document import BadCorosyncConf, diff, parse, render, with_version_bumped, without_key
from bot.cluster.corosync_lint import lint
from bot.cluster.corosync_package import CorosyncPackage
from bot.cluster.ha import Ha
from bot.cluster.ha_clock import NO_CLOCKS
from bot.cluster.ha_package import HaPackage
from bot.cluster.ha_standing import HaStanding
from bot.cluster.lrm import Lrms
from bot.cluster.members import Members
from bot.cluster.quorum import Quorum, View
from bot.cluster.rewrite_refusals import (
    CHANGING,
    COPIES_DIFFER,
    FLAWED,
    HAS_KEY,
    MIXED_COROSYNC,
    NO_CLUSTER,
    NO_QUORUM,
    NOT_ALL_THERE,
    NOT_CONFIGURED,
    NOT_TRIED,
    NOTHING_CHANGES,
    OTHER_LOADED,
    REJECTED,
    SILENT,
)
from bot.cluster.views import Views, silences
from bot.cluster.vote_rules import survived_failures
from bot.names import NodeName
from bot.text import Refused, Text


@dataclass(frozen=True)
class Facts:
    quorum: EachNode[Quorum]
    members: EachNode[Members]
    conf: EachNode[CorosyncConf]
    shared: EachNode[SharedConf]
    local: EachNode[LocalConf]
    loaded: EachNode[LoadedTotem]
    running: EachNode[RunningConfig]
    change: EachNode[ConfChange]
    corosync: EachNode[CorosyncPackage]
    ha: EachNode[Ha]
    ha_package: EachNode[HaPackage]
    lrm: EachNode[Lrms]
    candidate: EachNode[Candidate] = NOT_ASKED
    clocks: EachNode[Clock] = field(default=NO_CLOCKS, kw_only=True)

    @property
    def views(self) -> Views:
        return Views(self.quorum, self.members, self.conf)

    @property
    def copies(self) -> Copies:
        return Copies(self.shared, self.local)

    @property
    def text(self) -> str:
        """The file that most nodes have; "" if nobody has one."""
        return next(iter(self.copies.texts.values()), "")


@dataclass(frozen=True)
class Rewrite:
    """*new*: the whole candidate, its config_version raised. *links*: every peer must be connected on these afterwards."""

    facts: Facts
    new: str
    links: Sequence[int] = ()

    @property
    def old(self) -> str:
        return self.facts.text

    @cached_property
    def conf(self) -> CorosyncConf:
        """`findings` refuses where there is none."""
        return CorosyncConf.of(parse(self.old))

    @cached_property
    def candidate(self) -> CorosyncConf:
        return CorosyncConf.of(parse(self.new))

    @property
    def unreadable(self) -> str:
        """Why the old file or the new one says nothing that could be reckoned with; "" where both do."""
        try:
            _ = self.conf, self.candidate
        except Unreadable as why:
            return without_key(str(why))
        return ""

    @property
    def is_the_same(self) -> bool:
        """Whether nothing but the version would be another."""
        return render(with_version_bumped(parse(self.old))) == self.new

    @property
    def ring(self) -> dict[NodeName, View]:
        """The views of the ring that counts, of its nodes that answer."""
        best = self.facts.views.best
        seen = self.facts.views.seen.items()
        return {node: view for node, view in seen if view.node_id in best.member_ids} if best else {}

    @property
    def executor(self) -> NodeName:
        """The node with the lowest id that answers."""
        return min(self.ring, key=lambda node: self.ring[node].node_id)

    @property
    def ha(self) -> HaStanding:
        return HaStanding(self.facts.ha, self.facts.ha_package, self.facts.lrm, self.facts.clocks)

    def further(self) -> Mapping[str, Mapping[NodeName, tuple[str, ...]]]:
        """Try the candidate on every node."""
        return {"candidate": dict.fromkeys(self.ring, Candidate.argv(self.new))} if self.old and self.new else {}

    def step(self, title: Text, *more: str) -> Step:
        """*more*: lines of its guard, beside host, file and ring."""
        view = self.ring[self.executor]
        back = render(with_version_bumped(with_version_bumped(parse(self.old))))
        version, members = self.candidate.version, len(view.members)
        made = Swap(self.old, self.new, back, version, members, self.links, self.ha.disarms, bool(self.late))
        lines = (guard.host(self.executor), *guard.conf(self.conf.name, self.conf.version), *guard.ring(view), *more)
        return Step(self.executor, title, made.argv, guard.guard(*lines), timeout_s=TIMEOUT_S, marker=IN_FORCE)

    @property
    def late(self) -> tuple[NodeName, ...]:
        """The nodes on which the timers of the links go on by the old token, unless it is loaded a second time."""
        if not any(path[-1] in TIMED for path in differing(parse(self.old), parse(self.new))):
            return ()
        return tuple(sorted(node for node, own in self.facts.corosync.by_node.items() if own.keeps_old_timers))

    def rests_on(self) -> dict[str, Json]:
        view = self.ring[self.executor]
        return {
            "cluster": self.conf.name,
            "config_version": self.conf.version,
            "digest": digest(self.old),
            "ring": [*sorted(view.member_ids)],
            "votes": view.total,
            "expected": view.expected,
            "quorate": view.quorate,
        }

    @property
    def votes(self) -> tuple[Votes, Votes]:
        """Nothing that may be changed so changes them."""
        view = self.ring[self.executor]
        now = Votes(view.total, view.expected, view.needed, view.quorate, survived_failures(view))
        return now, now

    @property
    def difference(self) -> Finding:
        """What the file loses and gains, as `diff -u` marks it, with what stands around: a line says not which section it is in."""
        lines = diff(parse(self.old), parse(self.new)).splitlines()[2:]
        return Finding(Level.NOTE, DIFF.fill(lines="\n".join(lines)))

    def findings(self) -> list[Finding]:
        """All of them: what forbids it, then what people must know."""
        if not self.old or not self.ring:
            return [no(NO_CLUSTER)]
        if self.unreadable:
            return [no(FLAWED.fill(rule=UNREADABLE, what=self.unreadable)), *anyhow(self.facts)]
        if any(without_key(text) != text for text in (self.old, self.new)):
            return [no(HAS_KEY), *anyhow(self.facts)]
        return [*self.standing(), *self.loaded(), *self._file(), *self.ha.findings()]

    def standing(self) -> Iterator[Finding]:
        """What forbids it whatever is in the file: somebody is not there, or is at it, or has another one."""
        yield from self._members()
        yield from self._copies()
        yield from self._changing()
        versions = {found.version for found in self.facts.corosync.by_node.values()}
        if len(versions) > 1:
            yield no(MIXED_COROSYNC.fill(versions=", ".join(sorted(versions))), UPGRADE)

    def _copies(self) -> Iterator[Finding]:
        """One file everywhere: what is put in its place goes by its digest."""
        for found in copy_findings(self.facts.copies):
            yield no(COPIES_DIFFER.fill(finding=found.text), found.fix)

    def loaded(self) -> Iterator[Finding]:
        for node, loaded in self.facts.loaded.by_node.items():
            if loaded.version is not None and loaded.version != self.conf.version:
                fix = DIAGNOSE if any(found.blocks for found in self.standing()) else RELOAD
                yield no(OTHER_LOADED.fill(node=node, loaded=loaded.version, version=self.conf.version), fix)

    def _changing(self) -> Iterator[Finding]:
        for node, change in self.facts.change.by_node.items():
            if change.locked or change.prepared:
                yield no(CHANGING.fill(node=node, what=LOCK if change.locked else NEW), WAIT)

    def _members(self) -> Iterator[Finding]:
        """Every node takes the file, so every node must be there, and be known."""
        facts, view = self.facts, self.ring[self.executor]
        unsaid = silences(facts.quorum, facts.shared, facts.local, facts.loaded, facts.change, facts.corosync)
        for node in self.conf.nodes:
            yield from (no(SILENT.fill(node=node, why=why)) for why in unsaid.get(node, ()))
            if node not in facts.quorum.by_node and node not in unsaid:
                yield no(NOT_CONFIGURED.fill(node=node))
        away = [node for node, listed in self.conf.nodes.items() if listed.id not in view.member_ids]
        if away:
            yield no(NOT_ALL_THERE.fill(nodes=", ".join(away)))
        if not view.quorate:
            yield no(NO_QUORUM)

    def _file(self) -> Iterator[Finding]:
        if self.is_the_same:
            yield no(NOTHING_CHANGES)
            return
        yield from self._flaws()
        tried = self.facts.candidate
        yield from (no(REJECTED.fill(node=node, why=one.why)) for node, one in tried.by_node.items() if one.why)
        yield from (no(NOT_TRIED.fill(node=node, why=why)) for node, why in tried.silent.items())

    def _flaws(self) -> Iterator[Finding]:
        """Those that the file does not have already."""
        known = {(flaw.rule, flaw.what.to("en")) for flaw in lint(self.old)}
        for flaw in (flaw for flaw in lint(self.new) if (flaw.rule, flaw.what.to("en")) not in known):
            if flaw.level is Level.BAD:
                yield no(FLAWED.fill(rule=flaw.rule, what=flaw.what), flaw.fix)
            else:
                yield Finding(flaw.level, flaw.what, flaw.fix)


def anyhow(facts: Facts) -> list[Finding]:
    """What forbids any change, for where there is no new file to look at: who mends the one reason reads of the others now."""
    now = Rewrite(facts, facts.text)
    if not now.old or not now.ring:
        return [no(NO_CLUSTER)]
    return [] if now.unreadable else [*now.standing(), *now.loaded()]


def unmade(facts: Facts, why: Refused | BadCorosyncConf) -> list[Finding]:
    """What forbids a change that gives no new file, and what forbids any."""
    if isinstance(why, Refused):
        return [no(why.text), *anyhow(facts)]
    return [no(FLAWED.fill(rule=UNREADABLE, what=LINE.fill(line=why.line, why=why.why))), *anyhow(facts)]


UNREADABLE = "unreadable"
LINE = Text(en="line {line}: {why}", fr="ligne {line} : {why}")
DIFF = Text(code="conf.diff", en="What changes in the file:\n{lines}", fr="Ce qui change dans le fichier :\n{lines}")
WAIT = Text(
    en="Wait for it to end; what a killed one left is given up after two minutes",
    fr="Attendez qu'elle finisse ; ce qu'une commande tuée a laissé est abandonné après deux minutes",
)
RELOAD = Text(
    en="Once all are in the ring, have every node load its file: /pve-cluster corosync reload",
    fr="Quand tous sont dans l'anneau, faites relire son fichier à chacun : /pve-cluster corosync reload",
)
DIAGNOSE = Text(
    en="Find out why the file was not loaded: /pve-cluster diagnose",
    fr="Cherchez pourquoi le fichier n'a pas été chargé : /pve-cluster diagnose",
)
UPGRADE = Text(en="Bring all nodes to the same version first", fr="Mettez d'abord tous les nœuds à la même version")
