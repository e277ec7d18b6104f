"""`qdevice setup --prepare`: install packages, start qnetd and give the executor a temporary login.

The bot reaches the qnetd host over its own login, whose host key is pinned. The host keys that it passes on to the
executor are therefore verified, not trusted on first use.
"""

from collections.abc import Iterator
from ipaddress import ip_address

from bot.actions.qdevice import common, messages, qnetd_host
from bot.actions.qdevice.facts import QdeviceState, SetupArgs
from bot.actions.qdevice.qnetd_host import explain_apt_failure
from bot.cluster.changes import guards
from bot.cluster.host import apt, temporary_login
from bot.cluster.host.apt import QDEVICE_PACKAGE, QNETD_PACKAGE, AptObstacle, AptTrial
from bot.cluster.host.ssh_keys import LoginKey, add_known_hosts_argv, remove_known_hosts_argv
from bot.cluster.host.temporary_login import QDEVICE_TAG, VALID_HOURS
from bot.cluster.operations.join.messages import MAKE_HOST_KEYS
from bot.cluster.operations.join.state import routable_addresses
from bot.cluster.quorum.qnetd_evidence import SEE_UNIT
from bot.core.action import Finding, Json, Severity, Step, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName

INSTALL_TIMEOUT_S, STEP_TIMEOUT_S = 600, 60
_AUTHORIZED_KEYS = "/root/.ssh/authorized_keys"
_KNOWN_HOSTS = "/root/.ssh/known_hosts"


def preparation_steps(standing: QdeviceState, address: str) -> tuple[Step, ...]:
    """Return the steps that provide whatever pvecm needs and is still missing."""
    installed = tuple(_install_step(host, package, address) for host, package in missing_packages(standing))
    return (*installed, *_start_steps(standing, address), *_login_steps(standing, address))


def revocation_steps(standing: QdeviceState, address: str) -> tuple[Step, ...]:
    """Return the steps that revoke the temporary login after the setup."""
    if not needs_login(standing, address):
        return ()
    host, executor = qnetd_host.require_qnetd_host(standing), standing.executor
    names = {"node": executor, "host": host}
    revoke = temporary_login.revoke_login_argv(_executor_key(standing), key_comment(executor))
    qnetd_guard, executor_guard = (
        guards.build_guard(qnetd_host.address_guard(address)),
        guards.build_guard(guards.require_hostname(executor)),
    )
    return (
        Step(
            host,
            REVOKE_LOGIN.format(**names),
            revoke,
            qnetd_guard,
            STEP_TIMEOUT_S,
            key_files=(_AUTHORIZED_KEYS,),
        ),
        Step(
            executor,
            REMOVE_HOST_KEYS.format(**names),
            remove_known_hosts_argv(_known_hosts_lines(standing, address)),
            executor_guard,
            STEP_TIMEOUT_S,
            key_files=(_KNOWN_HOSTS,),
        ),
    )


def required_packages(state: QdeviceState) -> dict[NodeName, str]:
    """Map each node, and the qnetd host if configured, to the package that it needs."""
    packages = dict.fromkeys(state.nodes, QDEVICE_PACKAGE)
    if state.qnetd_host is not None:
        packages[state.qnetd_host] = QNETD_PACKAGE
    return packages


def missing_packages(standing: QdeviceState) -> Iterator[tuple[NodeName, str]]:
    """Yield each host that lacks a package, with the package's name."""
    daemons, qnetd = standing.facts.daemon.by_node, standing.facts.qnetd.by_node
    for node in standing.nodes:
        if node in daemons and not daemons[node].installed:
            yield node, QDEVICE_PACKAGE
    if standing.qnetd_host is not None and standing.qnetd_host in qnetd and not qnetd[standing.qnetd_host].installed:
        yield standing.qnetd_host, QNETD_PACKAGE


def needs_login(standing: QdeviceState, address: str) -> bool:
    """Return whether the plan must grant a temporary login.

    A login left by an earlier attempt does not count: it may expire at any moment and must be revoked too.
    """
    return not can_log_in(standing, address) or bool(has_temporary_login(standing))


def can_log_in(standing: QdeviceState, address: str) -> bool:
    trust = standing.facts.trust.by_node.get(standing.executor)
    return trust is not None and trust.can_log_in(address)


def has_temporary_login(standing: QdeviceState) -> bool | None:
    """Return whether the qnetd host has a temporary key for the executor, or None if unknown."""
    logins = standing.facts.brief.by_node.get(standing.qnetd_host) if standing.qnetd_host else None
    return key_comment(standing.executor) in logins.comments if logins else None


def needs_qnetd_start(standing: QdeviceState) -> bool:
    """Return whether qnetd must be started, in which case its port is expected to be closed."""
    qnetd = standing.facts.qnetd.by_node.get(standing.qnetd_host) if standing.qnetd_host else None
    return qnetd is not None and not qnetd.running


def preconditions(standing: QdeviceState, address: str) -> dict[str, Json]:
    """Bind the approval to what is missing and to the dependencies that apt would install."""
    return {
        "lacking": dict(missing_packages(standing)),
        "coming": {host: [*standing.facts.apt.by_node[host].fresh] for host, _ in missing_packages(standing)},
        "starts": needs_qnetd_start(standing),
        "login": needs_login(standing, address),
    }


def key_comment(node: NodeName) -> str:
    """Return the comment that marks temporary keys. It always has several words."""
    return f"{QDEVICE_TAG} {node}"


def _install_step(host: NodeName, package: str, address: str) -> Step:
    same = guards.require_hostname(host) if package == QDEVICE_PACKAGE else qnetd_host.address_guard(address)
    lines = same, qnetd_host.no_upgrade_guard((*apt.INSTALL, package))
    title = INSTALL.format(package=package, host=host)
    return Step(host, title, apt.install_argv(package), guards.build_guard(*lines), INSTALL_TIMEOUT_S)


def _start_steps(standing: QdeviceState, address: str) -> tuple[Step, ...]:
    """Start qnetd explicitly, since policy-rc.d can prevent Debian from doing so on installation."""
    if not needs_qnetd_start(standing):
        return ()
    host, argv = qnetd_host.require_qnetd_host(standing), ("systemctl", "enable", "--now", QNETD_PACKAGE)
    return (
        Step(
            host, START.format(host=host), argv, guards.build_guard(qnetd_host.address_guard(address)), STEP_TIMEOUT_S
        ),
    )


def _login_steps(standing: QdeviceState, address: str) -> tuple[Step, ...]:
    if not needs_login(standing, address):
        return ()
    host, executor = qnetd_host.require_qnetd_host(standing), standing.executor
    names = {"node": executor, "host": host, "hours": temporary_login.VALID_HOURS}
    grant = temporary_login.grant_login_argv(
        _executor_key(standing), routable_addresses(standing.facts.addresses.by_node[executor]), key_comment(executor)
    )
    qnetd_guard, executor_guard = (
        guards.build_guard(qnetd_host.address_guard(address)),
        guards.build_guard(guards.require_hostname(executor)),
    )
    return (
        Step(
            executor,
            ADD_HOST_KEYS.format(**names),
            add_known_hosts_argv(_known_hosts_lines(standing, address)),
            executor_guard,
            STEP_TIMEOUT_S,
            key_files=(_KNOWN_HOSTS,),
        ),
        Step(host, GRANT_LOGIN.format(**names), grant, qnetd_guard, STEP_TIMEOUT_S, key_files=(_AUTHORIZED_KEYS,)),
    )


def _known_hosts_lines(standing: QdeviceState, address: str) -> tuple[str, ...]:
    keys = standing.facts.host_keys.by_node[qnetd_host.require_qnetd_host(standing)].keys
    return tuple(f"{ip_address(address)} {key.type} {key.blob} {key_comment(standing.executor)}" for key in keys)


def _executor_key(standing: QdeviceState) -> LoginKey:
    """Return root's public key on the executor. The checks have already refused if there is none."""
    key = standing.facts.own_key.by_node[standing.executor].key
    if key is None:
        raise ValueError(f"{standing.executor} has no key")
    return key


def check_preparation(standing: QdeviceState, address: str) -> Iterator[Finding]:
    """Check the qnetd host and the apt dry run of every host that lacks a package."""
    facts, host = standing.facts, standing.qnetd_host
    keys = (facts.host_keys, messages.FACT_HOST_KEYS), (facts.brief, messages.FACT_LOGINS)
    queried = (facts.qnetd, messages.FACT_QNETD), *keys, (facts.apt, messages.FACT_APT)
    yield from qnetd_host.check_qnetd_login(standing, address, *queried)
    yield from common.require_fact(standing, facts.apt, messages.FACT_APT)
    if host is not None and host in facts.host_keys.by_node and not facts.host_keys.by_node[host].keys:
        yield blocker(qnetd_host.NO_HOST_KEY.format(host=host), MAKE_HOST_KEYS.format(host=host))
    for each, package in _packages_to_check(standing):
        if trial := facts.apt.by_node.get(each):
            yield from qnetd_host.check_apt(each, package, trial)
            yield from _check_install(each, package, trial)


def _packages_to_check(standing: QdeviceState) -> Iterator[tuple[NodeName, str]]:
    """Yield the hosts whose package is missing or half installed."""
    wanted = dict(missing_packages(standing))
    for host, package in required_packages(standing).items():
        trial = standing.facts.apt.by_node.get(host)
        if host in wanted or (trial and trial.obstacle is AptObstacle.UNFINISHED and package in trial.said):
            yield host, package


def _check_install(host: NodeName, package: str, trial: AptTrial) -> Iterator[Finding]:
    values = {"host": host, "package": package}
    if trial.obstacle is AptObstacle.UNKNOWN:
        yield blocker(qnetd_host.NO_SUCH_PACKAGE.format(**values), messages.ADD_REPOSITORY.format(host=host))
    if trial.renewed:
        yield blocker(
            qnetd_host.WOULD_UPGRADE.format(others=", ".join(trial.renewed), **values),
            messages.UPGRADE_FIRST.format(host=host),
        )
    if trial.can_proceed and trial.fresh and not trial.renewed:
        yield Finding(Severity.NOTE, WILL_INSTALL.format(host=host, packages=", ".join(trial.fresh)))


def package_findings(before: QdeviceState, now: QdeviceState) -> Iterator[Finding]:
    """Report the result for each package that was missing before the run."""
    still = dict(missing_packages(now))
    for host, package in missing_packages(before):
        values = {"host": host, "package": package}
        if not _is_package_state_known(now, host):
            yield Finding(Severity.UNKNOWN, INSTALL_UNKNOWN.format(**values))
        elif host in still:
            yield Finding(Severity.BAD, INSTALL_FAILED.format(**values))
            yield from explain_apt_failure(host, package, now.facts.apt.by_node.get(host))
        else:
            yield Finding(Severity.NOTE, INSTALLED.format(**values), UNINSTALL.format(**values))
            yield from _half_installed_findings(host, package, now)


def qnetd_findings(before: QdeviceState, now: QdeviceState) -> Iterator[Finding]:
    host = now.qnetd_host
    qnetd = now.facts.qnetd.by_node.get(host) if host else None
    if needs_qnetd_start(before) and qnetd is not None and qnetd.installed:
        text, level = (QNETD_STARTED, Severity.NOTE) if qnetd.running else (QNETD_NOT_STARTED, Severity.BAD)
        yield Finding(level, text.format(host=host), None if qnetd.running else SEE_UNIT.format(host=host))


def login_findings(args: SetupArgs, before: QdeviceState, now: QdeviceState) -> Iterator[Finding]:
    """Report whether the temporary login was revoked."""
    host, executor = now.qnetd_host, before.executor
    if host is None or not needs_login(before, args.address):
        return
    values = {"node": executor, "host": host, "tag": key_comment(executor), "hours": VALID_HOURS}
    if not now.ring or now.executor != executor or executor not in now.facts.trust.by_node:
        yield Finding(Severity.UNKNOWN, LOGIN_UNKNOWN.format(**values))
    elif not can_log_in(now, args.address):
        yield Finding(Severity.NOTE, LOGIN_REMOVED.format(**values))
    elif has_temporary_login(now) is False:
        yield Finding(Severity.NOTE, ROOT_LOGIN_KEPT.format(address=args.address))
    else:
        yield Finding(Severity.WARNING, LOGIN_ACTIVE.format(**values), REVOKE_MANUALLY.format(**values))


def _is_package_state_known(now: QdeviceState, host: NodeName) -> bool:
    return host in (now.facts.qnetd.by_node if host == now.qnetd_host else now.facts.daemon.by_node)


def _half_installed_findings(host: NodeName, package: str, now: QdeviceState) -> Iterator[Finding]:
    trial = now.facts.apt.by_node.get(host)
    if trial is not None and package in trial.said:
        yield Finding(
            Severity.BAD, HALF_INSTALLED.format(host=host, package=package), messages.REPAIR_DPKG.format(host=host)
        )


INSTALL = Text("Install {package} on {host}")
START = Text("Enable and start qnetd on {host}")
ADD_HOST_KEYS = Text("Trust {host}'s host keys on {node}")
GRANT_LOGIN = Text("Allow root SSH from {node} to {host} for up to {hours} h")
REVOKE_LOGIN = Text("Revoke the temporary login on {host}")
REMOVE_HOST_KEYS = Text("Remove {host}'s host keys from {node}")

WILL_INSTALL = Text("apt will install {packages} on {host}", code="qdevice.packages-to-install")

INSTALL_UNKNOWN = Text("Cannot check whether {package} is installed on {host}", code="qdevice.install-unknown")
INSTALL_FAILED = Text("{package} is still not installed on {host}", code="qdevice.install-failed")
INSTALLED = Text("{package} was installed on {host} and is harmless while unused", code="qdevice.package-installed")
UNINSTALL = Text("To uninstall it, run on {host}: apt-get remove {package}")
HALF_INSTALLED = Text(
    "{package} on {host} is only half installed: package configuration failed", code="qdevice.package-half-installed"
)
QNETD_STARTED = Text("qnetd is now running on {host}, with no clients yet", code="qdevice.qnetd-started")
QNETD_NOT_STARTED = Text("qnetd is not running on {host}", code="qdevice.qnetd-not-started")
ROOT_LOGIN_KEPT = Text(
    "A node still has root SSH access to {address}, which only the setup needed. You can remove its key from "
    "/root/.ssh/authorized_keys there.",
    code="qdevice.root-login-kept",
)
LOGIN_ACTIVE = Text(
    "root on {node} can still log in to {host}. The authorized_keys entry “{tag}” expires within {hours} h. "
    "The matching known_hosts entries on {node} are harmless.",
    code="qdevice.temporary-login-active",
)
REVOKE_MANUALLY = Text("To revoke it now, run on {host}: sed -i '/{tag}$/d' /root/.ssh/authorized_keys")
LOGIN_UNKNOWN = Text(
    "Cannot check whether root on {node} can still log in to {host}. The authorized_keys entry “{tag}” "
    "expires within {hours} h.",
    code="qdevice.temporary-login-unknown",
)
LOGIN_REMOVED = Text(
    "root on {node} can no longer log in to {host}. Any remaining “{tag}” entries in known_hosts are harmless.",
    code="qdevice.temporary-login-removed",
)
