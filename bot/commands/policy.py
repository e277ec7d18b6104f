"""Authorization: the risk of each subcommand, who may use it, and which approvals it needs."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import product
from typing import cast

from bot.approvals.requirements import ANYONE, NO_ACCESS, REQUESTER, ApprovalRequirements, ApproverQuota, is_reader
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Risk, Severity
from bot.core.declared_command import RUN_ACTION, policy_name
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import MembershipStatus, User, channel_group, check_membership, permanent_group_error
from bot.core.introspect import argument_value
from bot.core.names import ClusterName
from bot.core.opt_in import OptIn, enables, is_enabled_by_groups, names_action, needs_enabling
from bot.core.overrides import may_lose_data
from bot.core.units import HOUR_S


@dataclass(frozen=True)
class ActionPolicy:
    """What holds for an action before any rule of the config applies.

    Attributes:
        risks: The risk of each subcommand. One that is not listed is destructive.
        opt_in: What is off until a rule enables it, so that an upgrade opens nothing new to the workspace.
        routine: The subcommands that can be routine. `bot.approvals.routine` decides for each plan.
        raised_by_accept: The subcommands that `--accept` can make destructive. See `risk_of`.
        private: The reads that cannot be shared: they concern keys or accounts, may hold secrets, or only open a form.
    """

    risks: Mapping[str, Risk]
    opt_in: OptIn | None = None
    routine: tuple[str, ...] = ()
    raised_by_accept: tuple[str, ...] = ()
    private: tuple[str, ...] = ()


# An action never declares any of this itself, so that a reviewer has one table to read.
ACTION_POLICIES: Mapping[str, ActionPolicy] = {
    "status": ActionPolicy({"status": Risk.READ}),
    "overview": ActionPolicy({"overview": Risk.READ}),
    "nodes": ActionPolicy({"nodes": Risk.READ}),
    "expected": ActionPolicy({"expected": Risk.READ, "set": Risk.DESTRUCTIVE}),
    "reset": ActionPolicy({"reset": Risk.DESTRUCTIVE}),
    "build": ActionPolicy({"build": Risk.DESTRUCTIVE}),
    "create": ActionPolicy({"create": Risk.DESTRUCTIVE}),
    "join": ActionPolicy({"join": Risk.DESTRUCTIVE}),
    "remove": ActionPolicy({"remove": Risk.DESTRUCTIVE}),
    "evacuate": ActionPolicy({"evacuate": Risk.DESTRUCTIVE}),
    "updates": ActionPolicy(
        {"updates": Risk.READ, "refresh": Risk.CHANGE, "repair": Risk.DESTRUCTIVE}, routine=("refresh",)
    ),
    "update": ActionPolicy({"update": Risk.DESTRUCTIVE}),
    "reboot": ActionPolicy({"reboot": Risk.DESTRUCTIVE}),
    "poweroff": ActionPolicy({"poweroff": Risk.DESTRUCTIVE}, opt_in=OptIn(by_name_only=True)),
    "power": ActionPolicy(
        {"status": Risk.READ, "on": Risk.CHANGE, "off": Risk.DESTRUCTIVE, "cycle": Risk.DESTRUCTIVE},
        opt_in=OptIn(risks=(Risk.DESTRUCTIVE,), by_name_only=True),
        raised_by_accept=("on",),
    ),
    "return": ActionPolicy({"return": Risk.DESTRUCTIVE}),  # like evacuate, it restarts containers
    # These change a request, never a cluster, and `decide` authorizes them.
    "requests": ActionPolicy({"list": Risk.READ, "cancel": Risk.READ, "deny": Risk.READ, "stop": Risk.READ}),
    # These change what the bot says, never a cluster, so they take effect without a request.
    "ack": ActionPolicy({"list": Risk.READ, "set": Risk.CHANGE, "end": Risk.CHANGE}),
    "snooze": ActionPolicy({"list": Risk.READ, "set": Risk.CHANGE, "end": Risk.CHANGE}),
    "audit": ActionPolicy(
        {
            "list": Risk.READ,
            "show": Risk.READ,
            "request": Risk.READ,
            "verify": Risk.READ,
            "chart": Risk.READ,
            "export": Risk.CHANGE,
        },
        routine=("export",),
    ),
    "history": ActionPolicy({"list": Risk.READ, "export": Risk.CHANGE}, routine=("export",)),
    "qdevice": ActionPolicy(
        {"status": Risk.READ, "setup": Risk.DESTRUCTIVE, "restore": Risk.DESTRUCTIVE, "remove": Risk.DESTRUCTIVE}
    ),
    "links": ActionPolicy(
        {
            "status": Risk.READ,
            "add": Risk.DESTRUCTIVE,
            "remove": Risk.DESTRUCTIVE,
            "priority": Risk.CHANGE,
            "test": Risk.DESTRUCTIVE,
        }
    ),
    "wizard": ActionPolicy({"wizard": Risk.READ}, private=("wizard",)),  # opens a form that submits `build`
    "diagnose": ActionPolicy(
        {"diagnose": Risk.READ, "join": Risk.READ, "quorum": Risk.READ, "corosync": Risk.READ, "certs": Risk.READ}
    ),
    "certs": ActionPolicy(
        {
            "status": Risk.READ,
            "update": Risk.CHANGE,
            "renew": Risk.CHANGE,
            "backup": Risk.READ,
            "renew-ca": Risk.DESTRUCTIVE,
            "acme list": Risk.READ,
            "acme account register": Risk.CHANGE,
            "acme plugin add": Risk.CHANGE,
            "acme domain": Risk.CHANGE,
            "acme order": Risk.CHANGE,
        },
        private=("backup", "acme list"),
    ),
    "pmxcfs": ActionPolicy({"list": Risk.READ, "backup": Risk.CHANGE}, routine=("backup",)),
    "corosync": ActionPolicy(
        {
            "show": Risk.READ,
            "lint": Risk.READ,
            "log": Risk.READ,
            "edit": Risk.READ,  # opens an editor that submits `replace`
            "set": Risk.DESTRUCTIVE,
            "replace": Risk.DESTRUCTIVE,
            "reload": Risk.DESTRUCTIVE,
            "restart": Risk.DESTRUCTIVE,
            "restore": Risk.DESTRUCTIVE,
            "start": Risk.DESTRUCTIVE,
            "stop": Risk.DESTRUCTIVE,
        },
        private=("edit",),
    ),
    "maintenance": ActionPolicy(
        {"status": Risk.READ, "enter": Risk.CHANGE, "leave": Risk.CHANGE}, raised_by_accept=("enter", "leave")
    ),
    "ha": ActionPolicy(
        {
            "status": Risk.READ,
            "add": Risk.DESTRUCTIVE,
            "remove": Risk.DESTRUCTIVE,
            "set": Risk.DESTRUCTIVE,
            "disarm": Risk.DESTRUCTIVE,
            "arm": Risk.DESTRUCTIVE,
        }
    ),
    "storage": ActionPolicy({"storage": Risk.READ}),
    "backups": ActionPolicy({"backups": Risk.READ}),
    "replication": ActionPolicy(
        {"replication": Risk.READ, "disable": Risk.DESTRUCTIVE, "enable": Risk.DESTRUCTIVE}, routine=("disable",)
    ),
    # Like a snooze, a dismissal takes effect without a request.
    "guests": ActionPolicy({"guests": Risk.READ, "dismiss": Risk.CHANGE}),
    "tasks": ActionPolicy({"tasks": Risk.READ, "log": Risk.READ, "dismiss": Risk.CHANGE}, private=("log",)),
    "logs": ActionPolicy({"logs": Risk.READ}, opt_in=OptIn(risks=tuple(Risk), by_name_only=True), private=("logs",)),
    "ceph": ActionPolicy({"ceph": Risk.READ}),
    "impact": ActionPolicy({"impact": Risk.READ}),
    "recover": ActionPolicy({"recover": Risk.DESTRUCTIVE}, opt_in=OptIn()),
    "guest": ActionPolicy(
        {
            "start": Risk.CHANGE,
            "shutdown": Risk.DESTRUCTIVE,
            "reboot": Risk.DESTRUCTIVE,
            "migrate": Risk.DESTRUCTIVE,
            "resume": Risk.CHANGE,
            "thaw": Risk.CHANGE,
            "unlock": Risk.CHANGE,
            "snapshot": Risk.CHANGE,
            "rollback": Risk.DESTRUCTIVE,
            "delsnapshot": Risk.DESTRUCTIVE,
            "backup": Risk.CHANGE,
            "restore": Risk.DESTRUCTIVE,
        },
        opt_in=OptIn(),
        routine=("start", "migrate", "resume", "thaw", "unlock", "snapshot", "backup"),
        raised_by_accept=("start", "resume", "snapshot", "backup"),
    ),
    "daemon": ActionPolicy({"restart": Risk.CHANGE, "start": Risk.DESTRUCTIVE}, opt_in=OptIn()),
    # The declared commands are not listed, and so are destructive.
    "run": ActionPolicy({"list": Risk.READ}, opt_in=OptIn(by_name_only=True)),
    "selftest": ActionPolicy({"selftest": Risk.READ}, private=("selftest",)),
    "help": ActionPolicy({"help": Risk.READ}),
}


def _list_risks() -> dict[tuple[str, str], Risk]:
    risks = {}
    for action, entry in ACTION_POLICIES.items():
        for subcommand, risk in entry.risks.items():
            risks[action, subcommand] = risk
    return risks


def _collect(column: Callable[[ActionPolicy], Iterable[str]]) -> frozenset[tuple[str, str]]:
    """Return the (action, subcommand) pairs that one column of the table lists."""
    names = set()
    for action, entry in ACTION_POLICIES.items():
        for subcommand in column(entry):
            names.add((action, subcommand))
    return frozenset(names)


def _list_named_subcommands() -> frozenset[str]:
    names = set()
    for (action, subcommand), risk in _list_risks().items():
        if risk is not Risk.READ and subcommand != action:
            names.add(f"{action} {subcommand}")
    return frozenset(names)


RISKS = _list_risks()
"""The risk of each (action, subcommand). An installed action adds its own."""
NAMED_SUBCOMMANDS = _list_named_subcommands()
"""The subcommands that a rule can name. Reads share their data, so only a rule for the whole action can protect it."""
BUILT_IN_ACTIONS = frozenset(ACTION_POLICIES)
OPT_INS: Mapping[str, OptIn] = {action: entry.opt_in for action, entry in ACTION_POLICIES.items() if entry.opt_in}
ROUTINE_COMMANDS = _collect(lambda entry: entry.routine)
PRIVATE_READS = _collect(lambda entry: entry.private)
_RAISED_BY_ACCEPT = _collect(lambda entry: entry.raised_by_accept)

_DISMISSALS = frozenset({("tasks", "dismiss"), ("guests", "dismiss")})
_EXPORTS = frozenset({("audit", "export"), ("history", "export")})
_SILENCING = frozenset({"ack", "snooze"})
_TASK_LOG = ("tasks", "log")
# They show nothing of any cluster.
_WITHOUT_CLUSTER = frozenset({("help", "help"), ("selftest", "selftest"), ("requests", "cancel")})
_CHANGING_NO_CLUSTER = frozenset({"tasks", "guests", "audit", "history"})  # they only dismiss or export
_FENCING = frozenset({"expected", "recover"})  # they have `--fence`
_POWER_ON = ("power", "on")
_DAEMON_RESTART = ("daemon", "restart")
PMXCFS_UNIT = "pve-cluster"  # restarting it is destructive
# They show the same data.
_ALSO_GOVERNED_BY = {"history": "audit", "history export": "audit export", "overview": "status"}
VISIBILITY_ACTION = "requests"  # seeing a cluster's requests takes permission to list them


@dataclass(frozen=True)
class Rule:
    """A `[[policy]]` entry, or a rule that follows from the rest of the config.

    `actions`, `clusters` and `risks` select the commands it applies to; an empty set matches everything. The other
    fields add requirements, unless they are None or empty.

    Attributes:
        groups: The groups that may issue the command.
        typed: Whether approvers must type the cluster name even if the action needs no confirmation word.
        approvals_except: The subcommands, as "ACTION SUBCOMMAND", to which this rule's `approvals` do not apply.
        scheduled_hours: When a rollout with `--at` may start nodes. It replaces this rule's `hours` for that.
        self_confirm_routine: Whether the requester's confirmation replaces this rule's `approvals`, and the default
            one, for a routine change. It needs `groups`.
        readers: Further groups that have access to what the rule selects, or `ANYONE`. It restricts nobody.
        denies_by_default: See `DENY_BY_DEFAULT`.
    """

    actions: frozenset[str] = frozenset()
    clusters: frozenset[str] = frozenset()
    risks: frozenset[Risk] = frozenset()
    groups: frozenset[str] = frozenset()
    approvals: tuple[ApproverQuota, ...] = ()
    reason: bool = False
    ticket: str = ""
    typed: bool = False
    hours: str = ""
    approve_within_s: int | None = None
    execute_within_s: int | None = None
    cooldown_s: int = 0
    escalate_to: str | None = None
    approvals_except: frozenset[str] = frozenset()
    scheduled_hours: str = ""
    self_confirm_routine: bool = False
    readers: frozenset[str] = frozenset()
    denies_by_default: bool = False

    @property
    def named_groups(self) -> frozenset[str]:
        """The groups that the rule gives a part: requesters, approvers, those it escalates to, and readers."""
        deciders = {quota.group for quota in self.approvals}
        if self.escalate_to:
            deciders.add(self.escalate_to)
        return self.groups | self.readers | (deciders - {ANYONE})


DENY_BY_DEFAULT = Rule(denies_by_default=True)
"""The rule of every config: only those whom another rule names have access, or may request a change."""

_MAX_WAIT_S = 4 * HOUR_S  # covers a node's update, a long migration and the hour that Proxmox VE waits for a freeze
DEFAULTS: Mapping[Risk, ApprovalRequirements] = {
    Risk.READ: ApprovalRequirements(()),
    Risk.CHANGE: ApprovalRequirements((ApproverQuota(REQUESTER),)),
    Risk.DESTRUCTIVE: ApprovalRequirements((ApproverQuota(ANYONE),)),
}


def risk_of(command: Command) -> Risk:
    """Return the command's risk. Accepting a harmful boot, or a possible loss of data, makes any command destructive."""
    key = _key_of(command)
    if key == _DAEMON_RESTART and argument_value(command.args, "unit") == PMXCFS_UNIT:
        return Risk.DESTRUCTIVE
    if key in _RAISED_BY_ACCEPT:
        accepted = argument_value(command.args, "accept")
        if accepted and (key == _POWER_ON or may_lose_data(accepted)):
            return Risk.DESTRUCTIVE
    return _listed_risk(command)


def _listed_risk(command: Command) -> Risk:
    return RISKS.get(_key_of(command), Risk.DESTRUCTIVE)


def _key_of(command: Command) -> tuple[str, str]:
    return command.action.name, command.subcommand.name


def full_name(action: str, subcommand: str) -> str:
    """Return the most specific name by which a rule selects the subcommand. The action's name selects it too."""
    name = f"{action} {subcommand}"
    return name if name in NAMED_SUBCOMMANDS else policy_name(action, subcommand)


def governing_actions(command: Command) -> tuple[str, ...]:
    """Return the actions whose rules apply. `--fence` cuts a node's power, so it also needs what `power off` needs."""
    name = full_name(command.action.name, command.subcommand.name)
    if _key_of(command) in _DISMISSALS:
        return name, "snooze set"  # it silences alerts too
    if _key_of(command) == _TASK_LOG:
        return name, "logs"  # a hook script can print anything into it
    if argument_value(command.args, "fence"):
        return name, "power off"
    return (name,)


def _find_disclosed_read(command: Command) -> str | None:
    """Return the action whose data the command's reply or file shows, so that its user must be able to read that."""
    if command.action.name in _SILENCING:
        return "status"
    if _key_of(command) in _DISMISSALS | _EXPORTS:
        return command.action.name
    return None


def _is_private_export(command: Command) -> bool:
    return _key_of(command) in _EXPORTS and not argument_value(command.args, "public")


def _rules_for_private_export(rules: Sequence[Rule]) -> list[Rule]:
    """Return the rules that name actions. To any other, the export is a read: it holds only what its requester can read.

    The operators' rule would otherwise keep auditors out, or let the people under review refuse the export.
    """
    return [rule for rule in rules if rule.actions]


def _governing_rules(command: Command, rules: Sequence[Rule]) -> Sequence[Rule]:
    return _rules_for_private_export(rules) if _is_private_export(command) else rules


def requirements_for(
    command: Command, cluster: ClusterName | None, rules: Sequence[Rule], *, is_routine: bool = False
) -> ApprovalRequirements:
    """Return the default requirements for the command's risk, tightened by every matching rule.

    A command without a cluster may disclose data from any of them, so the rules of all clusters apply to it.
    `is_routine` is the verdict on its plan, and has no effect on a command that is never routine.
    """
    risk = risk_of(command)
    default = DEFAULTS[risk]
    matching = find_matching(command, cluster, rules)
    if argument_value(command.args, "accept"):
        is_routine = False
    quotas = approver_quotas(command.action.name, command.subcommand.name, matching, risk, is_routine=is_routine)

    tickets = {rule.ticket for rule in matching if rule.ticket}
    hours = {rule.hours for rule in matching if rule.hours}
    escalations = [rule.escalate_to for rule in matching if rule.escalate_to]
    has_start_limit = any(rule.execute_within_s for rule in matching)
    is_scheduled = bool(argument_value(command.args, "at"))
    return replace(
        default,
        slots=quotas,
        needs_reason=any(rule.reason for rule in matching),
        typed=any(rule.typed for rule in matching),
        tickets=tuple(sorted(tickets)),
        hours=tuple(sorted(hours)),
        approve_within_s=_shortest(default.approve_within_s, [rule.approve_within_s for rule in matching]),
        execute_within_s=_shortest(default.execute_within_s, [rule.execute_within_s for rule in matching]),
        max_wait_s=_MAX_WAIT_S if cluster and not has_start_limit else 0,
        cooldown_s=max((rule.cooldown_s for rule in matching), default=0),
        escalate_to=escalations[0] if escalations else None,
        seen_by=_viewer_groups(cluster, rules),
        readers=tuple(sorted(find_readers(VISIBILITY_ACTION, cluster, rules))),
        scheduled_hours=_scheduled_hours(matching) if is_scheduled else (),
    )


def find_matching(command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> list[Rule]:
    """Return the rules that set the requirements of the command with its arguments."""
    applicable = _applicable_rules(_governing_rules(command, rules), cluster)
    return [rule for rule in applicable if _matches_command(rule, command, cluster)]


def matching_rules(action: str, subcommand: str, cluster: ClusterName | None, rules: Sequence[Rule]) -> list[Rule]:
    """Return the rules that match a subcommand whatever its arguments."""
    if (action, subcommand) in _EXPORTS:
        rules = _rules_for_private_export(rules)
    risk = RISKS.get((action, subcommand), Risk.DESTRUCTIVE)
    return [rule for rule in rules if _matches(rule, full_name(action, subcommand), risk, cluster)]


def approver_quotas(
    action: str, subcommand: str, matching: Sequence[Rule], risk: Risk | None = None, *, is_routine: bool = False
) -> tuple[ApproverQuota, ...]:
    """Return who must approve under the `matching` rules. `risk` defaults to the listed one."""
    default = DEFAULTS[risk or RISKS.get((action, subcommand), Risk.DESTRUCTIVE)]
    approving = [rule for rule in matching if f"{action} {subcommand}" not in rule.approvals_except]
    waiving = [rule for rule in matching if rule.self_confirm_routine and rule.groups]
    if waiving and is_routine and (action, subcommand) in ROUTINE_COMMANDS:
        default = DEFAULTS[Risk.CHANGE]
        approving = [rule for rule in approving if rule not in waiving]
    return _merge_quotas(default, approving)


def _scheduled_hours(rules: Sequence[Rule]) -> tuple[str, ...]:
    """Keep the `hours` of a rule without `scheduled_hours`, so that one rule cannot loosen another."""
    if not any(rule.scheduled_hours for rule in rules):
        return ()
    windows = {rule.scheduled_hours or rule.hours for rule in rules}
    return tuple(sorted(windows - {""}))


def _viewer_groups(cluster: ClusterName | None, rules: Sequence[Rule]) -> tuple[tuple[str, ...], ...]:
    """Return the groups of each rule that restricts who may see the cluster's requests."""
    restrictions = set()
    for rule in rules:
        if rule.groups and _matches(rule, VISIBILITY_ACTION, Risk.READ, cluster):
            restrictions.add(tuple(sorted(rule.groups)))
    return tuple(sorted(restrictions))


def _merge_quotas(default: ApprovalRequirements, rules: Sequence[Rule]) -> tuple[ApproverQuota, ...]:
    """Take the highest count per group. Like the default, configured quotas exclude the requester."""
    counts: dict[str, int] = {}
    for rule in rules:
        for quota in rule.approvals:
            counts[quota.group] = max(quota.count, counts.get(quota.group, 0))
    if not counts:
        return default.slots
    return tuple(ApproverQuota(group, count) for group, count in sorted(counts.items()))


def _shortest(default_s: int, limits_s: Iterable[int | None]) -> int:
    configured_s = [limit_s for limit_s in limits_s if limit_s is not None]
    return min([default_s, *configured_s])


def authorize(who: User, command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> None:
    """Raise `UserError` unless the user may issue the command. `cluster` is None if not yet resolved.

    The user needs access to the cluster, and must satisfy every matching rule. One of `OPT_INS` also needs a
    rule that enables it.
    """
    require_access(who, command, cluster, rules)
    if _key_of(command) in _EXPORTS:
        _authorize_export(who, command, cluster, rules)
    else:
        for action in governing_actions(command):
            _authorize(who, action, _listed_risk(command), cluster, rules)
            _require_groups(who, action, risk_of(command), cluster, rules)
    if read := _find_disclosed_read(command):
        _require_reader(who, read, cluster, rules)
        _authorize(who, read, Risk.READ, cluster, rules)


def _authorize_export(who: User, command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> None:
    """Apply the rules that name the export and, if it is posted in a channel, the rules for all changes too."""
    name = full_name(*_key_of(command))
    naming = []
    for rule in _rules_for_private_export(rules):
        # A rule that also covers reading keeps its clusters out of the file. No other does, so it holds for every file.
        covers_reading = _matches(replace(rule, clusters=frozenset()), command.action.name, Risk.READ, None)
        naming.append(rule if covers_reading else replace(rule, clusters=frozenset()))
    _authorize(who, name, Risk.CHANGE, cluster, naming)
    if _is_private_export(command):
        return
    _authorize(who, command.action.name, Risk.READ, cluster, rules)  # first, so that the advice below holds
    try:
        _require_groups(who, name, Risk.CHANGE, cluster, rules)
    except UserError as refused:
        if not refused.text.is_from(NOT_IN_GROUP):
            raise
        raise UserError(_PUBLIC_EXPORT.format(groups=refused.text.values["groups"])) from None


def require_access(who: User, command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> None:
    """Raise `UserError` unless the user is a full member or in the shell, and one of the command's readers."""
    if _key_of(command) in _WITHOUT_CLUSTER:
        _require_standing(who)
    else:
        _require_reader(who, full_name(command.action.name, command.subcommand.name), cluster, rules)


def _require_standing(who: User) -> None:
    if who.standing not in ALLOWED_STATUSES:
        raise UserError(STATUS_REFUSALS[who.standing].format(name=who.name))


def _require_reader(who: User, action: str, cluster: ClusterName | None, rules: Sequence[Rule]) -> None:
    _require_standing(who)
    readers = find_readers(action, cluster, rules)
    if not check_membership(lambda candidate: is_reader(candidate, readers), who):
        raise UserError(NO_ACCESS)


def find_readers(action: str, cluster: ClusterName | None, rules: Sequence[Rule]) -> frozenset[str]:
    """Return the groups that have access to an action on a cluster, or `ANYONE`. A rule's `groups` can narrow that.

    A rule for changes gives its groups access to the whole cluster, and any other rule to its own actions.
    Without a cluster, return the groups that have access to anything.
    """
    if DENY_BY_DEFAULT not in rules:
        return frozenset({ANYONE})
    readers: set[str] = set()
    for rule in rules:
        if cluster is None or _gives_access(rule, action, cluster):
            readers |= rule.named_groups
    return frozenset(readers)


def _gives_access(rule: Rule, action: str, cluster: ClusterName) -> bool:
    if not _covers(rule, cluster):
        return False
    return _covers_changes(rule) or _selects(rule, action)


def has_any_access(who: User, cluster: ClusterName, rules: Sequence[Rule]) -> bool:
    """Return whether the user has access to anything on the cluster. Nobody else is told its name."""
    covering = [rule for rule in rules if _covers(rule, cluster)]
    return is_reader(who, find_readers(VISIBILITY_ACTION, None, covering))


def describe_closed(closed: Mapping[ClusterName, Text], named: Text, unnamed: Text) -> list[Finding]:
    """Note what `forbidden_clusters` hides. `named` takes a cluster and the reason, if the user has access to it."""
    notes: list[Finding] = []
    for name, why in closed.items():
        if why.is_from(NOT_IN_GROUP) or why.is_from(GROUP_UNKNOWN):
            text = named.format(cluster=name, why=why)
        elif why.is_from(NO_ACCESS):
            text = unnamed
        else:  # access could not be looked up
            text = join_texts((unnamed, why), ". ").with_code(unnamed.code)
        note = Finding(Severity.NOTE, text)
        if note not in notes:
            notes.append(note)
    return notes


def find_operators(cluster: ClusterName, rules: Sequence[Rule]) -> frozenset[str]:
    """Return the groups to which a rule for changes gives access to the whole cluster."""
    operators: set[str] = set()
    for rule in rules:
        if _covers(rule, cluster) and _covers_changes(rule):
            operators |= rule.named_groups - rule.readers
    return frozenset(operators)


def is_open_to_channel(action: str, cluster: ClusterName, channel: str, rules: Sequence[Rule]) -> bool:
    """Return whether a channel has access, so that the action's reports may be posted there."""
    return not find_readers(action, cluster, rules).isdisjoint({ANYONE, channel_group(channel)})


def are_logs_open(cluster: str | None, rules: Sequence[Rule]) -> bool:
    """Return whether everyone with access to the cluster may use `logs`, so that a card may show step output."""
    name = cast("ClusterName | None", cluster)
    return is_enabled("logs", Risk.READ, name, rules) and not requester_groups("logs", "logs", name, rules)


def require_logs(who: User, cluster: str | None, rules: Sequence[Rule]) -> None:
    """Raise `UserError` unless the user may use `logs` on the cluster. Step output needs the same permission."""
    name = cast("ClusterName | None", cluster)
    _require_reader(who, "logs", name, rules)
    _authorize(who, "logs", Risk.READ, name, rules)


def lacks_requesters(command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> bool:
    """Return whether a change waits for a rule that names who may request it. Without a cluster, whether on all."""
    if DENY_BY_DEFAULT not in rules:
        return False
    naming = [rule for rule in rules if rule.groups and _covers_changes(rule)]
    action = full_name(command.action.name, command.subcommand.name)
    if not is_enabled(action, _listed_risk(command), cluster, rules):  # a first rule for operators may enable it too
        return not naming and is_enabled_by_groups(action, OPT_INS)
    risks = (_listed_risk(command), risk_of(command))
    return not any(_matches_any(rule, [action], risks, cluster) for rule in _applicable_rules(naming, cluster))


def _covers_changes(rule: Rule) -> bool:
    if rule.risks == {Risk.READ}:
        return False
    if not rule.actions:
        return True
    actions = {name.partition(" ")[0] for name in rule.actions}
    return not actions <= _find_reading_actions()


def _find_reading_actions() -> set[str]:
    """Return the actions that change no cluster. An installed action may have added to `RISKS`."""
    actions = set()
    changing = {RUN_ACTION}
    for (action, _subcommand), risk in RISKS.items():
        actions.add(action)
        if risk is not Risk.READ and action not in _CHANGING_NO_CLUSTER:
            changing.add(action)
    return actions - changing


def _applicable_rules(rules: Sequence[Rule], cluster: ClusterName | None) -> Sequence[Rule]:
    """Return the rules as they apply. Without a cluster, those of every cluster do."""
    if cluster:
        return rules
    return [replace(rule, clusters=frozenset()) for rule in rules]


def authorize_as_read(who: User, command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> None:
    """Like `authorize`, but apply only the rules that would match if the command were a read."""
    require_access(who, command, cluster, rules)
    _authorize(who, command.action.name, Risk.READ, cluster, rules)


def _authorize(who: User, action: str, risk: Risk, cluster: ClusterName | None, rules: Sequence[Rule]) -> None:
    if who.standing is MembershipStatus.UNMAPPED and risk is not Risk.READ:
        raise UserError(STATUS_REFUSALS[MembershipStatus.UNMAPPED].format(name=who.name))
    _require_groups(who, action, risk, cluster, rules)
    is_shell_read = risk is Risk.READ and who.standing is not MembershipStatus.MEMBER
    if not is_shell_read and not is_enabled(action, risk, cluster, rules):
        name = _name_in_message(action, rules)
        raise UserError(NOT_ENABLED.format(action=name, rule=_enabling_rule(name, risk)))


def _require_groups(who: User, action: str, risk: Risk, cluster: ClusterName | None, rules: Sequence[Rule]) -> None:
    for rule in rules:
        is_excluded = bool(rule.groups) and rule.groups.isdisjoint(who.groups)
        if is_excluded and _matches(rule, action, risk, cluster):
            raise UserError(_not_in_group(who, rule).format(action=_name_in_message(action, [rule])))


def _name_in_message(action: str, rules: Sequence[Rule]) -> str:
    """Name the subcommand only if the rules tell those of its action apart."""
    if action not in NAMED_SUBCOMMANDS:
        return action
    whole_action = action.partition(" ")[0]
    for rule in rules:
        for name in rule.actions:
            named_action, _, subcommand = name.partition(" ")
            if named_action == whole_action and subcommand:
                return action
    return whole_action


def is_enabled(action: str, risk: Risk, cluster: ClusterName | None, rules: Sequence[Rule]) -> bool:
    """Return whether the config allows the action at all. Without a cluster, whether it does on any.

    One of `OPT_INS` needs a matching rule that names it, or that restricts who may request it. See
    `OptIn` for the exception.
    """
    if not needs_enabling(action, risk, OPT_INS):
        return True
    for rule in _applicable_rules(rules, cluster):
        if enables(action, rule.actions, rule.groups, OPT_INS) and _matches(rule, action, risk, cluster):
            return True
    return False


def _enabling_rule(action: str, risk: Risk) -> str:
    rule = f'[[policy]]\nactions = ["{action}"]\ngroups = ["operators"]'
    return rule if risk is Risk.READ else rule + '\napprovals = [{ group = "operators" }]'


def is_authorized(who: User, command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> bool:
    """Return whether `authorize` accepts the command."""
    try:
        authorize(who, command, cluster, rules)
    except UserError:
        return False
    return True


def forbidden_clusters(
    who: User, command: Command, rules: Sequence[Rule], former: Collection[str] = ()
) -> dict[ClusterName, Text]:
    """Return the clusters on which the user may not issue the command, with the reasons.

    The rules name every configured cluster. `former` adds those that only stored data names.
    """
    refusals: dict[ClusterName, Text] = {}
    for name in list_clusters(rules, former):
        try:
            authorize(who, command, name, rules)
        except UserError as refused:
            refusals[name] = refused.text
    return refusals


def list_clusters(rules: Sequence[Rule], former: Collection[str]) -> list[ClusterName]:
    names = set(former)
    for rule in rules:
        names |= rule.clusters
    return [cast("ClusterName", name) for name in sorted(names)]


def find_requesters(command: Command, cluster: ClusterName | None, rules: Sequence[Rule]) -> frozenset[str]:
    """Return the `groups` of the rules that match the command with its arguments."""
    groups: set[str] = set()
    for rule in rules:
        if _matches_command(rule, command, cluster):
            groups |= rule.groups
    return frozenset(groups)


def requester_groups(action: str, subcommand: str, cluster: ClusterName | None, rules: Sequence[Rule]) -> set[str]:
    """Return the groups that `authorize` consults for a command."""
    key = (action, subcommand)
    actions = [full_name(action, subcommand)]  # and those that `governing_actions` can add
    if action in _FENCING:
        actions.append("power off")
    if key in _DISMISSALS:
        actions.append("snooze set")
    if key == _TASK_LOG:
        actions.append("logs")

    risks = [RISKS.get(key, Risk.DESTRUCTIVE)]  # and the one to which `risk_of` can raise it
    if key in _RAISED_BY_ACCEPT or key == _DAEMON_RESTART:
        risks.append(Risk.DESTRUCTIVE)

    groups: set[str] = set()
    for rule in rules:
        if _matches_any(rule, actions, risks, cluster):
            groups |= rule.groups
    return groups


def _not_in_group(user: User, rule: Rule) -> Text:
    unknown = sorted(rule.groups & user.unknown_groups.keys())
    if unknown:
        groups = ", ".join(unknown)
        reason = user.unknown_groups[unknown[0]]
        return permanent_group_error(groups, reason) or GROUP_UNKNOWN.format(groups=groups, reason=reason)
    return NOT_IN_GROUP.format(groups=", ".join(sorted(rule.groups)))


def _matches_command(rule: Rule, command: Command, cluster: ClusterName | None) -> bool:
    """Keep the rules for the listed risk, so that `--accept` never loosens a policy."""
    return _matches_any(rule, governing_actions(command), (_listed_risk(command), risk_of(command)), cluster)


def _matches_any(rule: Rule, actions: Sequence[str], risks: Sequence[Risk], cluster: ClusterName | None) -> bool:
    return any(_matches(rule, action, risk, cluster) for action, risk in product(actions, risks))


def _matches(rule: Rule, action: str, risk: Risk, cluster: ClusterName | None) -> bool:
    if rule.risks and risk not in rule.risks:
        return False
    return _selects(rule, action) and _covers(rule, cluster)


def _selects(rule: Rule, action: str) -> bool:
    if not rule.actions or names_action(rule.actions, action):
        return True
    return action in _ALSO_GOVERNED_BY and names_action(rule.actions, _ALSO_GOVERNED_BY[action])


def _covers(rule: Rule, cluster: ClusterName | None) -> bool:
    return not rule.clusters or cluster in rule.clusters


ALLOWED_STATUSES = frozenset({MembershipStatus.MEMBER, MembershipStatus.OPERATOR, MembershipStatus.UNMAPPED})
STATUS_REFUSALS: Mapping[MembershipStatus, Text] = {
    MembershipStatus.GUEST: Text("{name} is a guest in this workspace: only full members may use this bot"),
    MembershipStatus.INVITED: Text("{name} has not joined this workspace yet. Accept the invitation first."),
    MembershipStatus.BOT: Text("{name} is a bot account. Only people can run commands."),
    MembershipStatus.DEACTIVATED: Text("{name}'s account is deactivated"),
    MembershipStatus.EXTERNAL: Text("{name} belongs to another organization. External users cannot use this bot."),
    MembershipStatus.UNMAPPED: Text("The login {name} is not in [people] in the config, so it has read-only access"),
}
NOT_ENABLED = Text(
    "“{action}” is off until a policy says who may use it. The bot's administrator can add this to the config, "
    "with the name of a group in [groups]:\n{rule}"
)
NOT_IN_GROUP = Text("“{action}” is for members of: {groups}. Ask one of them or the bot's administrator.")
GROUP_UNKNOWN = Text(
    "“{action}” is for members of {groups}, but the Slack group lookup failed ({reason}). Try again in a "
    "minute, or list the members under [groups] in the config."
)
_PUBLIC_EXPORT = Text(
    "Only members of {groups} can post an export in a channel. Remove --public to get it as a direct message.",
    code="policy.public-export",
)
