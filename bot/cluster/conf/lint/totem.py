"""Lint rules for the totem section: versions, security and timeouts."""

from collections.abc import Iterator

from bot.cluster.conf.lint.issue import LintIssue, LintRule, line_of
from bot.cluster.conf.model import compute_timeouts
from bot.cluster.conf.parser import Section, Setting
from bot.core.action import Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

LOWEST_TOKEN_MS, HIGHEST_TOKEN_MS = 1000, 20_000
WATCHDOG_MS = 60_000  # CLIENT_WATCHDOG_TIMEOUT of watchdog-mux: then a node with HA guests resets itself
_MIN_TIMEOUT_MS = 30
_TUNING_DEFAULTS = {"join": 50, "max_messages": 17, "token_retransmits_before_loss_const": 4}


def totem_version(root: Section) -> Iterator[LintIssue]:
    setting = root.last("totem", "version")
    if setting is None or setting.value != "2":
        yield LintIssue("totem-version", line_of(root, setting, "totem"), Severity.BAD, VERSION, VERSION_FIX)


def config_version(root: Section) -> Iterator[LintIssue]:
    setting = root.last("totem", "config_version")
    if setting is None:
        yield LintIssue(
            "config-version", line_of(root, None, "totem"), Severity.BAD, NO_CONFIG_VERSION, CONFIG_VERSION_FIX
        )
    elif not _ms(setting):
        yield LintIssue("config-version", setting.line, Severity.BAD, CONFIG_VERSION, CONFIG_VERSION_FIX)


def cluster_name(root: Section) -> Iterator[LintIssue]:
    setting = root.last("totem", "cluster_name")
    if setting is None:
        yield LintIssue("cluster-name", line_of(root, None, "totem"), Severity.WARNING, NO_NAME, NO_NAME_FIX)
    elif len(setting.value) > 15:
        yield LintIssue("cluster-name", setting.line, Severity.WARNING, LONG_NAME, NO_NAME_FIX)


def secauth(root: Section) -> Iterator[LintIssue]:
    setting, cipher = root.last("totem", "secauth"), root.last("totem", "crypto_cipher")
    protected = cipher is not None and cipher.value != "none"
    if not protected and (setting is None or setting.value != "on"):
        yield LintIssue("secauth", line_of(root, setting, "totem"), Severity.WARNING, SECAUTH, SECAUTH_FIX)


def transport(root: Section) -> Iterator[LintIssue]:
    setting, auth = root.last("totem", "transport"), root.last("totem", "secauth")
    if setting is not None and setting.value in ("udp", "udpu"):
        refused = auth is not None and auth.value == "on"
        level = Severity.BAD if refused else Severity.WARNING
        yield LintIssue("transport", setting.line, level, TRANSPORT.format(name=setting.value), TRANSPORT_FIX)


def link_mode(root: Section) -> Iterator[LintIssue]:
    setting = root.last("totem", "link_mode")
    if setting is not None and setting.value in ("active", "rr"):
        yield LintIssue("link-mode", setting.line, Severity.NOTE, LINK_MODE.format(mode=setting.value), LINK_MODE_FIX)


def unlisted_ips(root: Section) -> Iterator[LintIssue]:
    setting = root.last("totem", "block_unlisted_ips")
    if setting is not None and setting.value == "no":
        yield LintIssue("unlisted-ips", setting.line, Severity.WARNING, UNLISTED, UNLISTED_FIX)


def token_range(root: Section) -> Iterator[LintIssue]:
    setting = root.last("totem", "token")
    if setting is None or setting.int_value is None:
        return
    if _ms(setting) == 0:
        yield LintIssue("token-range", setting.line, Severity.WARNING, TOKEN_ZERO, TOKEN_FIX)
    elif not LOWEST_TOKEN_MS <= _ms(setting) <= HIGHEST_TOKEN_MS:
        is_long = _ms(setting) > HIGHEST_TOKEN_MS
        yield LintIssue(
            "token-range", setting.line, Severity.BAD, TOKEN.format(ms=_ms(setting)), TOKEN_FIX, runs=is_long
        )


def consensus(root: Section) -> Iterator[LintIssue]:
    setting, times = root.last("totem", "consensus"), compute_timeouts(root)
    least = times.effective_token_ms * 6 // 5
    if setting is not None and _ms(setting) and times.consensus_ms < least:
        what = CONSENSUS.format(ms=times.consensus_ms, token=times.effective_token_ms, least=least)
        yield LintIssue("consensus", setting.line, Severity.BAD, what, CONSENSUS_FIX.format(least=least), runs=True)


def consensus_below_join(root: Section) -> Iterator[LintIssue]:
    setting, times = root.last("totem", "join"), compute_timeouts(root)
    if setting is not None and _ms(setting) > times.consensus_ms:
        what = BELOW_JOIN.format(join=_ms(setting), consensus=times.consensus_ms)
        yield LintIssue("consensus-below-join", setting.line, Severity.BAD, what, REMOVE_TUNING.format(key="join"))


def watchdog(root: Section) -> Iterator[LintIssue]:
    times = compute_timeouts(root)
    total = times.effective_token_ms + times.consensus_ms
    if total > WATCHDOG_MS // 2:
        level = Severity.BAD if total > WATCHDOG_MS * 5 // 6 else Severity.WARNING
        setting = root.last("totem", "token") or root.last("totem", "consensus")
        what = WATCHDOG.format(token=times.effective_token_ms, consensus=times.consensus_ms, total=total)
        yield LintIssue("watchdog", line_of(root, setting, "totem"), level, what, WATCHDOG_FIX, runs=True)


def cargo(root: Section) -> Iterator[LintIssue]:
    """Flag needless tuning that is commonly copied from old examples."""
    for key, default in _TUNING_DEFAULTS.items():
        setting = root.last("totem", key)
        if setting is not None and setting.int_value is not None and _ms(setting) != default:
            what = UNNEEDED_TUNING.format(key=key, value=setting.value, default=default)
            yield LintIssue("cargo", setting.line, Severity.WARNING, what, REMOVE_TUNING.format(key=key))


def too_many_retransmits(root: Section) -> Iterator[LintIssue]:
    """Flag a count that leaves under 30 ms of the token timeout per retransmit (totemconfig.c)."""
    setting = root.last("totem", "token_retransmits_before_loss_const")
    if setting is None or setting.int_value is None or root.last("totem", "token_retransmit"):
        return
    token = compute_timeouts(root).effective_token_ms
    if 10 * token < _MIN_TIMEOUT_MS * (10 * setting.int_value + 2):
        what = TOO_MANY_RETRANSMITS.format(n=setting.value, token=token, least=_MIN_TIMEOUT_MS)
        yield LintIssue("too-many-retransmits", setting.line, Severity.BAD, what, REMOVE_TUNING.format(key=setting.key))


def too_short(root: Section) -> Iterator[LintIssue]:
    for key in ("join", "consensus", "token_retransmit", "hold", "merge", "downcheck"):
        setting = root.last("totem", key)
        if setting is not None and setting.int_value is not None and 0 < _ms(setting) < _MIN_TIMEOUT_MS:
            what = TOO_SHORT.format(key=key, ms=_ms(setting), least=_MIN_TIMEOUT_MS)
            yield LintIssue("too-short", setting.line, Severity.BAD, what, REMOVE_TUNING.format(key=key))


def _ms(setting: Setting) -> int:
    return setting.int_value or 0


VERSION = Text("totem's `version` is not 2: corosync refuses to start", code="conf.totem-version")
VERSION_FIX = Text("Set `version: 2` in totem")
NO_CONFIG_VERSION = Text(
    "`config_version` is missing: nodes cannot tell which file is newer, and Proxmox VE ignores the change",
    code="conf.config-version-missing",
)
CONFIG_VERSION = Text(
    "`config_version` is not a positive integer: corosync aborts or Proxmox VE ignores the file",
    code="conf.config-version-invalid",
)
CONFIG_VERSION_FIX = Text("Set `config_version` to the current one plus 1")
NO_NAME = Text("the cluster has no `cluster_name`", code="conf.cluster-name-missing")
LONG_NAME = Text("`cluster_name` is longer than 15 characters", code="conf.cluster-name-too-long")
NO_NAME_FIX = Text("Keep the name given at creation: it cannot be changed on a running cluster")
SECAUTH = Text("cluster traffic is neither encrypted nor authenticated", code="conf.secauth-off")
SECAUTH_FIX = Text("Set `secauth: on` in totem")
TRANSPORT = Text(
    "transport {name} has one link and no encryption; with `secauth: on` corosync refuses to start",
    code="conf.legacy-transport",
)
TRANSPORT_FIX = Text("Remove the line: knet is the default and the one Proxmox VE supports")
LINK_MODE = Text(
    "link mode {mode} is not the one Proxmox VE uses, and takes effect only after a restart of corosync",
    code="conf.link-mode",
)
LINK_MODE_FIX = Text("Set `link_mode: passive`")
UNLISTED = Text("`block_unlisted_ips: no` accepts traffic from removed nodes", code="conf.unlisted-ips-allowed")
UNLISTED_FIX = Text("Remove the line: yes is the default")
TOKEN = Text(
    "token is {ms} ms: below 1000, network load can split the cluster; above 20000, failure detection is too slow",
    code="conf.token-out-of-range",
)
TOKEN_ZERO = Text("`token: 0` means the default, 3000 ms", code="conf.token-zero")
TOKEN_FIX = Text("Remove the line (3000 ms is the default since corosync 3.1, not 1000) or choose 1000 to 20000 ms")
CONSENSUS = Text(
    "consensus is {ms} ms, below {least} = 1.2 × the effective token of {token} ms; corosync does not check it",
    code="conf.consensus-too-short",
)
CONSENSUS_FIX = Text("Set `consensus` to at least {least}, or leave it out: that is its default")
BELOW_JOIN = Text(
    "join ({join} ms) is longer than consensus ({consensus} ms): corosync refuses to start",
    code="conf.consensus-below-join",
)
WATCHDOG = Text(
    "token {token} + consensus {consensus} = {total} ms to detect a failure; the HA watchdog fences nodes "
    "after 60000 ms",
    code="conf.timeouts-near-watchdog",
)
WATCHDOG_FIX = Text("Set `token_coefficient: 125` (the Proxmox VE default for new clusters) or lower `token`")
UNNEEDED_TUNING = Text(
    "`{key}` is {value} instead of {default}: this outdated tuning does not help on a slow network",
    code="conf.unneeded-tuning",
    traits=FindingTrait.MINOR,
)
REMOVE_TUNING = Text("Remove `{key}`; if the network is slow, change `token` only")
TOO_SHORT = Text("`{key}` is {ms} ms: corosync refuses less than {least}", code="conf.timeout-too-short")
TOO_MANY_RETRANSMITS = Text(
    "{n} retransmits within the token of {token} ms leave less than {least} ms for each: corosync refuses to start",
    code="conf.too-many-retransmits",
)

RULES: tuple[LintRule, ...] = (
    totem_version,
    config_version,
    cluster_name,
    secauth,
    transport,
    link_mode,
    unlisted_ips,
    token_range,
    consensus,
    consensus_below_join,
    watchdog,
    cargo,
    too_many_retransmits,
    too_short,
)
