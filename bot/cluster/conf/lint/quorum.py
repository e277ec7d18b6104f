"""Lint rules for the quorum section: the provider, special modes and the QDevice."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.conf.lint.issue import LintIssue, LintRule, line_of
from bot.cluster.conf.model import default_device_votes, is_ip, node_addresses
from bot.cluster.conf.parser import Section, Setting
from bot.core.action import Severity
from bot.core.i18n import Text
from bot.core.names import truncate

# Corosync does not start with a QDevice and any of these (votequorum.c). wait_for_all is compatible.
QDEVICE_CONFLICTS = ("two_node", "last_man_standing", "auto_tie_breaker", "allow_downscale")
_UNSUPPORTED_MODES = ("last_man_standing", "auto_tie_breaker", "allow_downscale", "wait_for_all")


def no_provider(root: Section) -> Iterator[LintIssue]:
    if root.last("quorum", "provider") is None:
        yield LintIssue("no-provider", line_of(root, None, "quorum"), Severity.BAD, NO_PROVIDER, PROVIDER_FIX)


def two_node(root: Section) -> Iterator[LintIssue]:
    setting = root.last("quorum", "two_node")
    if not _is_enabled(setting) or setting is None:
        return
    nodes = _node_count(root)
    if _device(root):
        yield LintIssue("two-node", setting.line, Severity.BAD, TWO_NODE_DEVICE, TWO_NODE_FIX)
    elif nodes != 2:
        yield LintIssue(
            "two-node", setting.line, Severity.BAD, TWO_NODE_COUNT.format(nodes=_format_nodes(nodes)), TWO_NODE_FIX
        )
    else:
        yield LintIssue("two-node", setting.line, Severity.WARNING, TWO_NODE, TWO_NODE_FIX)


def foreign_mode(root: Section) -> Iterator[LintIssue]:
    """Flag votequorum modes that Proxmox VE does not use."""
    for key in _UNSUPPORTED_MODES:
        setting = root.last("quorum", key)
        if setting is not None and _is_enabled(setting):
            level = Severity.BAD if _device(root) and key in QDEVICE_CONFLICTS else Severity.WARNING
            yield LintIssue(
                "foreign-mode", setting.line, level, UNSUPPORTED.format(key=key), UNSUPPORTED_FIX.format(key=key)
            )


def expected_votes(root: Section) -> Iterator[LintIssue]:
    setting = root.last("quorum", "expected_votes")
    if setting is not None and _node_count(root):
        yield LintIssue("expected-votes", setting.line, Severity.WARNING, EXPECTED, EXPECTED_FIX)


def two_nodes_alone(root: Section) -> Iterator[LintIssue]:
    if _node_count(root) == 2 and not _device(root) and not _is_enabled(root.last("quorum", "two_node")):
        yield LintIssue("two-nodes-alone", line_of(root, None, "quorum"), Severity.NOTE, NO_QDEVICE, NO_QDEVICE_FIX)


def device_model(root: Section) -> Iterator[LintIssue]:
    device = _device(root)
    if device and device.setting("model") is None:
        yield LintIssue("device-model", device.line, Severity.BAD, NO_MODEL, NO_MODEL_FIX)


def device_host(root: Section) -> Iterator[LintIssue]:
    device = _device(root)
    if device is None or device.get("model") != "net":
        return
    setting = root.last("quorum", "device", "net", "host")
    nodes = {value for node in root.sections("nodelist", "node") for value in node_addresses(node).values()}
    if setting is None:
        yield LintIssue("device-host", device.line, Severity.BAD, NO_HOST, HOST_FIX)
    elif setting.value in nodes:
        yield LintIssue(
            "device-host", setting.line, Severity.BAD, HOST_IS_MEMBER.format(host=setting.value), HOST_FIX, runs=True
        )
    elif not is_ip(setting.value):
        yield LintIssue(
            "device-host", setting.line, Severity.NOTE, HOST_NAME.format(host=truncate(setting.value)), HOST_FIX
        )


def device_votes(root: Section) -> Iterator[LintIssue]:
    device, nodes = _device(root), _node_count(root)
    algorithm = root.last("quorum", "device", "net", "algorithm")
    if device is None or algorithm is None or not nodes:
        return
    right = {"ffsplit": "1", "lms": str(nodes - 1)}.get(algorithm.value)
    setting = device.setting("votes")
    has = setting.value if setting else str(default_device_votes(root))
    if right is None:
        what = ALGORITHM.format(name=truncate(algorithm.value))
        yield LintIssue("device-votes", algorithm.line, Severity.BAD, what, ALGORITHM_FIX)
    elif setting is None and not _has_default_votes(root):
        yield LintIssue("device-votes", device.line, Severity.BAD, VOTES_REQUIRED, DEVICE_VOTES_FIX.format(right=right))
    elif has != right:
        what = DEVICE_VOTES.format(algorithm=algorithm.value, right=_format_votes(int(right)), has=truncate(has))
        line = setting.line if setting else device.line
        yield LintIssue("device-votes", line, Severity.BAD, what, DEVICE_VOTES_FIX.format(right=right), runs=True)


def device_with_odd_nodes(root: Section) -> Iterator[LintIssue]:
    device, nodes = _device(root), _node_count(root)
    if device and nodes % 2:
        yield LintIssue(
            "device-with-odd-nodes", device.line, Severity.WARNING, ODD.format(nodes=_format_nodes(nodes)), ODD_FIX
        )


def _has_default_votes(root: Section) -> bool:
    """Whether corosync can derive the device's votes (3.1.9, exec/votequorum.c, votequorum_readconfig)."""
    settings = (node.setting("quorum_votes") for node in root.sections("nodelist", "node"))
    total = sum((setting.int_value or 0) if setting else 1 for setting in settings)
    return total == _node_count(root) and not _is_enabled(root.last("quorum", "expected_votes"))


def _device(root: Section) -> Section | None:
    return next(root.sections("quorum", "device"), None)


def _node_count(root: Section) -> int:
    return len(list(root.sections("nodelist", "node")))


def _format_nodes(n: int) -> Text:
    return Text(en="{n} {n:node|nodes}", fr="{n} {n:nœud|nœuds}").format(n=n)


def _format_votes(n: int) -> Text:
    return Text(en="{n} {n:vote|votes}", fr="{n} voix").format(n=n)


def _is_enabled(setting: Setting | None) -> bool:
    return setting is not None and bool(setting.int_value)


NO_PROVIDER = Text(
    code="conf.quorum-provider-missing",
    en="no quorum provider: votes are not counted and /etc/pve stays read-only",
    fr="aucun fournisseur de quorum : les voix ne sont pas comptées et /etc/pve reste en lecture seule",
)
PROVIDER_FIX = Text(
    en="Set `provider: corosync_votequorum` in quorum", fr="Définissez `provider: corosync_votequorum` dans quorum"
)
TWO_NODE_DEVICE = Text(
    code="conf.two-node-with-qdevice",
    en="`two_node` cannot be used with a QDevice",
    fr="`two_node` est incompatible avec un QDevice",
)
TWO_NODE_COUNT = Text(
    code="conf.two-node-wrong-count",
    en="`two_node` requires exactly two nodes, but the file lists {nodes}",
    fr="`two_node` exige exactement deux nœuds, mais le fichier liste {nodes}",
)
TWO_NODE = Text(
    code="conf.two-node",
    en="`two_node` keeps both nodes quorate when separated: guests may run twice; Proxmox VE does not use it",
    fr="`two_node` laisse le quorum à deux nœuds séparés : des invités peuvent tourner en double ; Proxmox VE ne "
    "l'utilise pas",
)
TWO_NODE_FIX = Text(
    en="Remove `two_node` and set up a QDevice as tie-breaker",
    fr="Supprimez `two_node` et installez un QDevice comme arbitre",
)
UNSUPPORTED = Text(
    code="conf.unsupported-quorum-option",
    en="`{key}` changes how votes are counted, and Proxmox VE never uses it",
    fr="`{key}` change la façon de compter les voix, et Proxmox VE ne l'utilise jamais",
)
UNSUPPORTED_FIX = Text(en="Remove `{key}`", fr="Supprimez `{key}`")
EXPECTED = Text(
    code="conf.expected-votes-set",
    en="`expected_votes` is hard-coded: it becomes wrong when a node is added or removed",
    fr="`expected_votes` est figé : il deviendra faux à l'ajout ou au retrait d'un nœud",
)
EXPECTED_FIX = Text(
    en="Remove it: corosync computes it from the nodelist",
    fr="Supprimez-le : corosync le calcule à partir de la nodelist",
)
NO_QDEVICE = Text(
    code="conf.two-nodes-without-qdevice",
    en="two nodes without a QDevice: when one stops, the other loses quorum",
    fr="deux nœuds sans QDevice : quand l'un s'arrête, l'autre perd le quorum",
)
NO_QDEVICE_FIX = Text(
    en="Set up a QDevice on a machine outside the cluster",
    fr="Mettez en place un QDevice sur une machine hors du cluster",
)
NO_MODEL = Text(
    code="conf.qdevice-model-missing",
    en="the quorum device has no `model`: its vote is expected but never cast",
    fr="le périphérique de quorum n'a pas de `model` : sa voix est attendue mais jamais donnée",
)
NO_MODEL_FIX = Text(
    en="Set `model: net` or remove the device section", fr="Définissez `model: net` ou supprimez la section device"
)
NO_HOST = Text(
    code="conf.qdevice-host-missing",
    en="the QDevice has no `host` in its net section",
    fr="le QDevice n'a pas de `host` dans sa section net",
)
HOST_IS_MEMBER = Text(
    code="conf.qdevice-host-is-member",
    en="the QDevice host {host} is a cluster node: both votes are lost if it fails",
    fr="l'hôte du QDevice {host} est un nœud du cluster : sa panne fait perdre les deux voix",
)
HOST_NAME = Text(
    code="conf.qdevice-hostname",
    en="the QDevice's host “{host}” is a name: its vote then depends on DNS",
    fr="l'hôte « {host} » du QDevice est un nom : sa voix dépend alors du DNS",
)
HOST_FIX = Text(
    en="Use the IP address of a host outside the cluster", fr="Utilisez l'adresse IP d'un hôte extérieur au cluster"
)
ALGORITHM = Text(
    code="conf.qdevice-algorithm-invalid",
    en="unknown QDevice algorithm “{name}”",
    fr="algorithme de QDevice inconnu : « {name} »",
)
ALGORITHM_FIX = Text(en="Use ffsplit (even node count) or lms", fr="Utilisez ffsplit (nombre pair de nœuds) ou lms")
DEVICE_VOTES = Text(
    code="conf.qdevice-votes",
    en="with {algorithm} the QDevice must have {right}, not {has}",
    fr="avec {algorithm}, le QDevice doit avoir {right}, et non {has}",
)
VOTES_REQUIRED = Text(
    code="conf.qdevice-votes-required",
    en="the QDevice needs `votes` when `expected_votes` is set or nodes do not have one vote each: corosync refuses to start",
    fr="le QDevice exige `votes` si `expected_votes` est défini ou si les nœuds n'ont pas une voix chacun : corosync refuse de démarrer",
)
DEVICE_VOTES_FIX = Text(en="Set `votes: {right}` in device", fr="Définissez `votes: {right}` dans device")
ODD = Text(
    code="conf.qdevice-odd-nodes",
    en="with {nodes}, an odd number, a QDevice adds more risk than redundancy",
    fr="avec {nodes}, un nombre impair, un QDevice apporte plus de risque que de redondance",
)
ODD_FIX = Text(
    en="Remove the QDevice or make the number of nodes even",
    fr="Retirez le QDevice ou rendez le nombre de nœuds pair",
)

RULES: tuple[LintRule, ...] = (
    no_provider,
    two_node,
    foreign_mode,
    expected_votes,
    two_nodes_alone,
    device_model,
    device_host,
    device_votes,
    device_with_odd_nodes,
)
