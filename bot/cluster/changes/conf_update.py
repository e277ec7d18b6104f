"""The facts, checks, preconditions and step shared by all corosync.conf updates.

Corosync tests the candidate file on every node during planning, so an invalid file never reaches the cluster.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from bot.cluster.changes import guards
from bot.cluster.changes.conf_lock import LOCK, STAGING_PATH, ConfChange
from bot.cluster.changes.conf_refusals import (
    COPIES_DIFFER,
    HAS_KEY,
    INVALID,
    LOADED_VERSION_MISMATCH,
    LOCKED,
    MIXED_COROSYNC,
    NO_CLUSTER,
    NO_QUORUM,
    NODE_OFFLINE,
    NODE_UNREACHABLE,
    NOT_CONFIGURED,
    NOTHING_CHANGES,
    REJECTED,
    UNTESTED,
)
from bot.cluster.changes.conf_swap import IN_FORCE, SWAP_COMMAND, TIMEOUT_S, SwapScript
from bot.cluster.conf.diff import TIMEOUT_KEYS, changed_keys
from bot.cluster.conf.files import ConfCopies, LocalConf, SharedConf, check_copies
from bot.cluster.conf.lint.engine import lint
from bot.cluster.conf.model import CorosyncConf, digest
from bot.cluster.conf.parser import ConfSyntaxError, diff, mask_secret_key, parse, render, with_version_bumped
from bot.cluster.corosync.cmap import LoadedTotem, RunningConfig
from bot.cluster.corosync.conf_test import Candidate
from bot.cluster.corosync.service import CorosyncPackage
from bot.cluster.ha.clock import NO_CLOCKS
from bot.cluster.ha.package import HaPackage
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.ha.watchdog import WatchdogState
from bot.cluster.host.clock import Clock
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews, errors_by_node
from bot.cluster.quorum.votes import as_votes
from bot.core.action import (
    NOT_QUERIED,
    Finding,
    Json,
    ParseError,
    PerNode,
    Severity,
    Step,
    Votes,
    blocker,
    inconclusive_blocker,
)
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName


@dataclass(frozen=True)
class ConfUpdateFacts(Membership):
    """The facts that every update needs. Actions may add more in a subclass."""

    shared: PerNode[SharedConf]
    local: PerNode[LocalConf]
    loaded: PerNode[LoadedTotem]
    running: PerNode[RunningConfig]
    change: PerNode[ConfChange]
    corosync: PerNode[CorosyncPackage]
    ha: PerNode[Ha]
    ha_package: PerNode[HaPackage]
    lrm: PerNode[Lrms]
    candidate: PerNode[Candidate] = NOT_QUERIED
    clocks: PerNode[Clock] = field(default=NO_CLOCKS, kw_only=True)

    @property
    def views(self) -> ClusterViews:
        return self.build_views()

    @property
    def copies(self) -> ConfCopies:
        return ConfCopies(self.shared, self.local)

    @property
    def text(self) -> str:
        """The corosync.conf that most nodes have; "" if none has one."""
        return next(iter(self.copies.texts.values()), "")


@dataclass(frozen=True)
class ConfUpdate:
    """A proposed replacement of corosync.conf.

    Attributes:
        new: The complete candidate file, with config_version already raised.
        links: The links on which every peer must be connected afterwards.
    """

    facts: ConfUpdateFacts
    new: str
    links: Sequence[int] = ()

    @property
    def old(self) -> str:
        return self.facts.text

    @cached_property
    def conf(self) -> CorosyncConf:
        """The current file, parsed. `findings` blocks the update if there is none."""
        return CorosyncConf.from_tree(parse(self.old))

    @cached_property
    def candidate(self) -> CorosyncConf:
        return CorosyncConf.from_tree(parse(self.new))

    @property
    def parse_error(self) -> str:
        """Why the old or new file cannot be parsed; "" if both can."""
        try:
            _ = self.conf, self.candidate
        except ParseError as why:
            return mask_secret_key(str(why))
        return ""

    @property
    def is_noop(self) -> bool:
        """Whether only config_version would change."""
        return render(with_version_bumped(parse(self.old))) == self.new

    @property
    def ring(self) -> dict[NodeName, QuorumView]:
        """The views of the responding nodes in the main partition."""
        best = self.facts.views.best
        seen = self.facts.views.by_node.items()
        return {node: view for node, view in seen if view.node_id in best.member_ids} if best else {}

    @property
    def executor(self) -> NodeName:
        """The node that runs the step: the responding member with the lowest ID."""
        return min(self.ring, key=lambda node: self.ring[node].node_id)

    @property
    def ha(self) -> WatchdogState:
        return WatchdogState(self.facts.ha, self.facts.ha_package, self.facts.lrm, self.facts.clocks)

    def followup_facts(self) -> Mapping[str, Mapping[NodeName, tuple[str, ...]]]:
        """Return the commands that test the candidate on every node."""
        return {"candidate": dict.fromkeys(self.ring, Candidate.argv(self.new))} if self.old and self.new else {}

    def step(self, title: Text, *more: str) -> Step:
        """Build the swap step. `more` adds guard lines to those for the host, file and ring."""
        view = self.ring[self.executor]
        back = render(with_version_bumped(with_version_bumped(parse(self.old))))
        version, members = self.candidate.version, len(view.members)
        script = SwapScript(
            self.old, self.new, back, version, members, self.links, self.ha.will_disarm, bool(self.stale_timer_nodes)
        )
        lines = (
            guards.require_hostname(self.executor),
            *guards.require_conf(self.conf.name, self.conf.version),
            *guards.require_ring(view),
            *more,
        )
        return Step(
            self.executor,
            title,
            script.argv,
            guards.build_guard(*lines),
            timeout_s=TIMEOUT_S,
            marker=IN_FORCE,
            key_commands=(SWAP_COMMAND,),
        )

    @property
    def stale_timer_nodes(self) -> tuple[NodeName, ...]:
        """The nodes whose link timers keep using the old token timeout until a second reload."""
        if not any(path[-1] in TIMEOUT_KEYS for path in changed_keys(parse(self.old), parse(self.new))):
            return ()
        return tuple(sorted(node for node, package in self.facts.corosync.by_node.items() if package.keeps_old_timers))

    def preconditions(self) -> dict[str, Json]:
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
        """The votes before and after, which are equal because no permitted update affects them."""
        current = as_votes(self.ring[self.executor])
        return current, current

    @property
    def diff_finding(self) -> Finding:
        """A note with the unified diff, whose context lines show the section of each change."""
        lines = diff(parse(self.old), parse(self.new)).splitlines()[2:]
        return Finding(Severity.NOTE, DIFF.format(lines="\n".join(lines)))

    def findings(self) -> list[Finding]:
        """Return the blockers, followed by warnings and notes."""
        if not self.old or not self.ring:
            return [inconclusive_blocker(NO_CLUSTER)]
        if self.parse_error:
            return [blocker(INVALID.format(what=self.parse_error)), *general_blockers(self.facts)]
        if any(mask_secret_key(text) != text for text in (self.old, self.new)):
            return [blocker(HAS_KEY), *general_blockers(self.facts)]
        return [*self.check_cluster(), *self.check_loaded_versions(), *self._check_candidate(), *self.ha.findings()]

    def check_cluster(self) -> Iterator[Finding]:
        """Yield blockers unrelated to the content: missing nodes, differing copies, locks, mixed versions."""
        yield from self._check_members()
        yield from self._check_copies()
        yield from self._check_lock()
        versions = {corosync.version for corosync in self.facts.corosync.by_node.values()}
        if len(versions) > 1:
            yield blocker(MIXED_COROSYNC.format(versions=", ".join(sorted(versions))), UPGRADE)

    def _check_copies(self) -> Iterator[Finding]:
        """Require the same file everywhere, because the swap identifies it by digest."""
        for finding in check_copies(self.facts.copies):
            yield blocker(COPIES_DIFFER.format(finding=finding.text), finding.fix)

    def check_loaded_versions(self) -> Iterator[Finding]:
        for node, loaded in self.facts.loaded.by_node.items():
            conf = self.facts.conf.by_node.get(node)
            if conf and loaded.version is not None and loaded.version != conf.version:
                fix = DIAGNOSE if any(finding.blocks for finding in self.check_cluster()) else RELOAD
                yield blocker(
                    LOADED_VERSION_MISMATCH.format(node=node, loaded=loaded.version, version=conf.version), fix
                )

    def _check_lock(self) -> Iterator[Finding]:
        for node, change in self.facts.change.by_node.items():
            if change.locked or change.prepared:
                yield blocker(LOCKED.format(node=node, what=LOCK if change.locked else STAGING_PATH), WAIT)

    def _check_members(self) -> Iterator[Finding]:
        """Require every node to be online and configured in the bot, because all receive the file."""
        facts, view = self.facts, self.ring[self.executor]
        errors = errors_by_node(facts.quorum, facts.shared, facts.local, facts.loaded, facts.change, facts.corosync)
        for node in self.conf.nodes:
            yield from (blocker(NODE_UNREACHABLE.format(node=node, why=reason)) for reason in errors.get(node, ()))
            if node not in facts.quorum.by_node and node not in errors:
                yield blocker(NOT_CONFIGURED.format(node=node), facts.views.enrollment_fix(node))
        offline = [node for node, listed in self.conf.nodes.items() if listed.id not in view.member_ids]
        if offline:
            yield blocker(NODE_OFFLINE.format(nodes=", ".join(offline)))
        if not view.quorate:
            yield blocker(NO_QUORUM)

    def _check_candidate(self) -> Iterator[Finding]:
        if self.is_noop:
            yield blocker(NOTHING_CHANGES)
            return
        yield from self._check_lint()
        results = self.facts.candidate
        yield from (
            blocker(REJECTED.format(node=node, why=result.why))
            for node, result in results.by_node.items()
            if result.why
        )
        yield from (blocker(UNTESTED.format(node=node, why=reason)) for node, reason in results.errors.items())

    def _check_lint(self) -> Iterator[Finding]:
        """Report the lint issues that the candidate introduces."""
        known = {(issue.rule, issue.what.render("en")) for issue in lint(self.old)}
        for issue in (issue for issue in lint(self.new) if (issue.rule, issue.what.render("en")) not in known):
            if issue.level is Severity.BAD:
                yield blocker(INVALID.format(what=issue.what), issue.fix)
            else:
                yield Finding(issue.level, _AFTERWARDS.format(what=issue.what).with_code(issue.what.code), issue.fix)


def general_blockers(facts: ConfUpdateFacts) -> list[Finding]:
    """Return the blockers that apply even without a candidate, so that the user sees them all at once."""
    current = ConfUpdate(facts, facts.text)
    if not current.old or not current.ring:
        return [inconclusive_blocker(NO_CLUSTER)]
    return [] if current.parse_error else [*current.check_cluster(), *current.check_loaded_versions()]


def failed_edit_blockers(facts: ConfUpdateFacts, why: UserError | ConfSyntaxError) -> list[Finding]:
    """Return the error that prevented building a candidate, followed by the general blockers."""
    if isinstance(why, UserError):
        return [blocker(why.text), *general_blockers(facts)]
    return [
        blocker(INVALID.format(what=LINE.format(line=why.line, why=why.why))),
        *general_blockers(facts),
    ]


LINE = Text("line {line}: {why}")
DIFF = Text("Changes to corosync.conf:\n{lines}", code="conf.diff")
WAIT = Text("Wait for that change to finish; a stale lock expires after two minutes")
RELOAD = Text("Once all nodes are online, reload the config: {suggestion}").suggest("corosync reload")
DIAGNOSE = Text("Find out why the file was not loaded: {suggestion}").suggest("diagnose")
UPGRADE = Text("Upgrade all nodes to the same version first")

# A node that was offline during an update joins with the old file and exits at once, which can hang pmxcfs on the
# others (corosync-pve, changelog of 3.1.10-pve3).
OFFLINE_NODE_OUTDATED = Text(
    "{other} is offline and keeps config version {version}. Before corosync 3.1.10-pve3, its return can hang "
    "/etc/pve on all nodes. Bring it online first, or copy the new corosync.conf to it before it reconnects.",
    code="conf.offline-node-outdated",
)
_AFTERWARDS = Text("After the change: {what}")
