"""Who must agree to a subcommand under the configured policy, for `help`, which has no plan."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from bot.approvals.requirements import REQUESTER, ApproverQuota
from bot.commands import policy
from bot.core.names import ClusterName

_WITHOUT_CLUSTER = frozenset({"audit", "history"})


@dataclass(frozen=True)
class ClusterPolicy:
    """The rules as they apply to one cluster."""

    rules: Sequence[policy.Rule] = ()
    cluster: ClusterName | None = None

    def _matching(self, action: str, subcommand: str) -> list[policy.Rule]:
        if action in _WITHOUT_CLUSTER:
            return policy.matching_rules(action, subcommand, None, [_everywhere(rule) for rule in self.rules])
        rules = self.rules
        if self.cluster is None:  # promise only what holds on every cluster
            rules = [
                _everywhere(replace(rule, self_confirm_routine=False)) if rule.clusters else rule for rule in rules
            ]
        return policy.matching_rules(action, subcommand, self.cluster, rules)

    def confirms_alone(self, action: str, subcommand: str, *, is_routine: bool = False) -> bool:
        quotas = policy.approver_quotas(action, subcommand, self._matching(action, subcommand), is_routine=is_routine)
        return quotas == (ApproverQuota(REQUESTER),)


def _everywhere(rule: policy.Rule) -> policy.Rule:
    return replace(rule, clusters=frozenset())
