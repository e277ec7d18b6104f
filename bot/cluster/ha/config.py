"""HA configuration: resources.cfg, rules.cfg (Proxmox VE 9) and groups.cfg (earlier versions)."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import pairwise
from typing import ClassVar, Self
from urllib.parse import unquote

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import CONFIG_NOTES
from bot.cluster.parsing.section_config import (
    MAX_FILE_BYTES,
    ConfigSection,
    parse_config_output,
    parse_node_name,
    parse_sections,
    split_head_output,
)
from bot.core.action import CommandResult, ParseError
from bot.core.masks import Masks
from bot.core.names import NodeName

IGNORED = "ignored"

_PATHS = ("/etc/pve/ha/rules.cfg", "/etc/pve/ha/groups.cfg")
_NODE = re.compile(r"([^:]+)(:\d{1,4})?")
GROUP = "group"


@dataclass(frozen=True)
class HaResource:
    """One configured HA resource.

    Attributes:
        state: The requested state.
        group: Its HA group, up to Proxmox VE 8; "" for none.
        failback: Whether it returns to a node of higher priority.
        settings: All options except the state, named as in `ha-manager add`.
        auto_rebalance: Whether the load balancer may move it (Proxmox VE 9.2).
    """

    state: str
    group: str = ""
    failback: bool = True
    settings: Mapping[str, str] = field(default_factory=dict, compare=False)
    auto_rebalance: bool = field(default=True, kw_only=True)

    @property
    def wants_start(self) -> bool:
        return self.state in {"started", "enabled"}  # `enabled` is an alias


@dataclass(frozen=True)
class HaResources:
    """The resources by service ID, such as `vm:100`. HA does not manage ignored ones (ha-manager(1))."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/ha/resources.cfg")
    CLUSTER_WIDE: ClassVar[bool] = True
    MASKS: ClassVar[Masks] = CONFIG_NOTES
    RECORDED: ClassVar[filters.Filter] = filters.sections(
        {**filters.whole("auto-rebalance failback group max_relocate max_restart state"), "comment": ()}
    )

    by_sid: Mapping[str, HaResource] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls({f"{entry.type}:{entry.id}": _parse_resource(entry) for entry in parse_config_output(output)})

    def group(self, sid: str) -> str:
        return self.by_sid[sid].group if sid in self.by_sid else ""

    def manages(self, sid: str) -> bool:
        return sid in self.by_sid and self.by_sid[sid].state != IGNORED


def _parse_resource(entry: ConfigSection) -> HaResource:
    failback = "failback" not in entry.keys or entry.get_bool("failback")
    # Comments are percent-encoded (Tools.pm, encode_text).
    settings = {key: unquote(value) for key, value in entry.keys.items() if key != "state"}
    auto_rebalance = "auto-rebalance" not in entry.keys or entry.get_bool("auto-rebalance")
    state = entry.keys.get("state", "started")
    return HaResource(state, entry.keys.get("group", ""), failback, settings, auto_rebalance=auto_rebalance)


@dataclass(frozen=True)
class HaRule:
    """A node affinity rule or an HA group.

    Attributes:
        kind: "node-affinity" or "group".
        nodes: Each node's priority suffix as written, such as ":2" or "".
        resources: The rule's service IDs. Empty for a group, because resources refer to their group instead.
        strict: Whether resources are restricted to the selected nodes.
        failback: Whether resources return to a node of higher priority.
        negative: Whether the rule selects all nodes except `nodes`.
    """

    kind: str
    name: str
    nodes: Mapping[NodeName, str]
    resources: tuple[str, ...] = ()
    strict: bool = False
    is_on: bool = True
    failback: bool = True
    negative: bool = False

    def priority(self, node: NodeName) -> int | None:
        """Return `node`'s priority, 0 by default (HA/Groups.pm), or None if the rule does not select it."""
        if self.negative:
            return None if node in self.nodes else 0
        return int(self.nodes[node].lstrip(":") or 0) if node in self.nodes else None

    def allows(self, node: str) -> bool:
        """Whether its resources may run on `node`, if only as a last resort."""
        return not (self.is_on and self.strict) or (node in self.nodes) != self.negative

    def nodes_without(self, node: str) -> tuple[str, ...]:
        """Return the node list without `node`, keeping the priority suffixes."""
        return tuple(f"{name}{priority}" for name, priority in self.nodes.items() if name != node)


@dataclass(frozen=True)
class Affinity:
    """A resource affinity rule, which keeps resources on one node or, if `apart`, on different nodes."""

    name: str
    resources: tuple[str, ...]
    apart: bool


_RECORDED_RULE_KEYS: filters.Keys = filters.whole("affinity disable nodes nofailback resources restricted strict")


@dataclass(frozen=True)
class HaRules:
    """The node rules and groups (`rules`) and the enabled resource affinity rules (`affinities`)."""

    # Unlike cat, `head -v` labels each file.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(MAX_FILE_BYTES), *_PATHS)
    CLUSTER_WIDE: ClassVar[bool] = True
    MASKS: ClassVar[Masks] = CONFIG_NOTES
    RECORDED: ClassVar[filters.Filter] = filters.files(
        dict.fromkeys(("/etc/pve/ha/rules.cfg", "/etc/pve/ha/groups.cfg"), filters.sections(_RECORDED_RULE_KEYS))
    )

    rules: tuple[HaRule, ...] = ()
    affinities: tuple[Affinity, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        text_by_path = split_head_output(output, _PATHS)
        known = [entry for path in _PATHS for entry in parse_sections(text_by_path[path])]
        rules = tuple(_parse_rule(entry) for entry in known if "nodes" in entry.keys)
        return cls(rules, tuple(_parse_affinity(entry) for entry in known if _is_affinity(entry)))

    def names_for_service(self, sid: str) -> tuple[str, ...]:
        """Return the names of the rules that list `sid`. Groups list no services."""
        named = [rule.name for rule in self.rules if sid in rule.resources]
        return (*named, *(rule.name for rule in self.affinities if sid in rule.resources))

    def separated(self, sid: str) -> dict[str, str]:
        """Return the services that must run apart from `sid`, each with the rule.

        Positive rules extend a negative one to the partners of one side at a time. So two services that it does not
        list may share a node (Rules/ResourceAffinity.pm: create_implicit_negative_resource_affinity_rules).
        """
        bundle = self.colocated(sid)
        rivals = {}
        for rule in self.negative_rules(bundle):
            for listed in rule.resources:
                if listed not in bundle:
                    services = self.colocated(listed) if sid in rule.resources else (listed,)
                    rivals.update(dict.fromkeys(services, rule.name))
        return rivals

    def negative_rules(self, bundle: frozenset[str]) -> Sequence[Affinity]:
        """Return the negative rules that list a service of `bundle`, which is a result of `colocated(sid)`."""
        return self._negative_rules.get(bundle, ())

    def colocated(self, *sids: str) -> frozenset[str]:
        """Return `sids` and the services that move with them. Overlapping rules merge (Rules/ResourceAffinity.pm)."""
        bundles = {self._bundles.get(sid) or frozenset({sid}) for sid in sids}
        return bundles.pop() if len(bundles) == 1 else frozenset().union(*bundles)

    @cached_property
    def _bundles(self) -> dict[str, frozenset[str]]:
        merged: dict[str, list[str]] = {}
        for rule in self.affinities:
            for pair in () if rule.apart else pairwise(rule.resources):
                small, large = sorted((merged.setdefault(sid, [sid]) for sid in pair), key=len)
                if small is not large:
                    large.extend(small)
                    merged.update(dict.fromkeys(small, large))
        bundles = (frozenset(members) for sid, members in merged.items() if sid == members[0])
        return {sid: bundle for bundle in bundles for sid in bundle}

    @cached_property
    def _negative_rules(self) -> dict[frozenset[str], list[Affinity]]:
        by_bundle: dict[frozenset[str], list[Affinity]] = {}
        for rule in self.affinities:
            for bundle in set(map(self.colocated, rule.resources)) if rule.apart else ():
                by_bundle.setdefault(bundle, []).append(rule)
        return by_bundle

    def without(self, sid: str) -> HaRules:
        def others(resources: tuple[str, ...]) -> tuple[str, ...]:
            return tuple(other for other in resources if other != sid)

        rules = (replace(rule, resources=others(rule.resources)) for rule in self.rules)
        affinities = (replace(rule, resources=others(rule.resources)) for rule in self.affinities)
        return HaRules(tuple(rules), tuple(affinities))

    def for_node(self, node: str) -> tuple[HaRule, ...]:
        return tuple(rule for rule in self.rules if node in rule.nodes)


def _parse_rule(entry: ConfigSection) -> HaRule:
    nodes = dict(_parse_node(word, entry.line) for word in entry.get_list("nodes"))
    strict = entry.get_bool("strict") or entry.get_bool("restricted")
    is_on, failback = not entry.get_bool("disable"), not entry.get_bool("nofailback")
    # pve-ha-manager after 5.2.0, HA/Rules/NodeAffinity.pm: `properties` and `invert_negative_node_affinity_rules`.
    affinity = entry.keys.get("affinity", "positive")
    if affinity not in {"positive", "negative"}:
        raise ParseError(f"line {entry.line}: {entry.id!r} is neither positive nor negative")
    return HaRule(
        entry.type, entry.id, nodes, entry.get_list("resources"), strict, is_on, failback, affinity == "negative"
    )


def _is_affinity(entry: ConfigSection) -> bool:
    return entry.type == "resource-affinity" and not entry.get_bool("disable")


def _parse_affinity(entry: ConfigSection) -> Affinity:
    kind = entry.keys.get("affinity", "")
    if kind not in {"positive", "negative"}:
        raise ParseError(f"line {entry.line}: {entry.id!r} is neither positive nor negative")
    return Affinity(entry.id, entry.get_list("resources"), kind == "negative")


def _parse_node(word: str, line: int) -> tuple[NodeName, str]:
    match = _NODE.fullmatch(word)
    if match is None:
        raise ParseError(f"line {line}: {word[:80]!r}")
    return parse_node_name(match[1], line), match[2] or ""
