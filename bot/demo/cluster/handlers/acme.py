"""Simulate the Proxmox VE ACME client, with a CA that signs immediately."""

from bot.cluster.certs.acme import CONFIG, AcmeAccounts, AcmePlugins
from bot.cluster.certs.facts import CUSTOM
from bot.demo.cluster.handlers.etc_pve import ROOT
from bot.demo.cluster.host import Argv, Files, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.cert_files import repair
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import (
    PACE,
    Invocation,
    NotSimulatedError,
    ProcessOutput,
    Program,
    ProgramExitError,
    Scripts,
    single_stage,
)

FOLDER = "priv/acme"
PLUGINS = f"{FOLDER}/plugins.cfg"


def pvenode(words: tuple[str, ...], secret: str) -> Program:
    name = next((name for name in PVENODE if " ".join(words).startswith(name)), "")
    if not name:
        raise NotSimulatedError
    return PVENODE[name](Invocation(words[2:] if name.startswith("config") else words[3:], secret))


def _register(invocation: Invocation) -> Program:
    name, mail, directory = invocation.words

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        _require_writable(state, node, clock)
        if f"{FOLDER}/{name}" in dict(state.pve_of(node).files):
            raise ProgramExitError(
                ProcessOutput("", REFUSED.format(f"name: ACME account config file '{name}' already exists."), 255)
            )
        return ProcessOutput(REGISTERED.format(directory=directory)), _write_file(
            state, node, f"{FOLDER}/{name}", f"{mail}\n"
        )

    return single_stage(effect, 3 * PACE)


def _plugin_add(invocation: Invocation) -> Program:
    """Add a DNS plugin, without storing its credentials."""
    _, name, _, api, *_ = invocation.words

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        _require_writable(state, node, clock)
        old = dict(state.pve_of(node).files).get(PLUGINS, "")
        if f"dns: {name}\n" in old:
            raise ProgramExitError(ProcessOutput("", f"ACME plugin ID '{name}' already exists\n", 255))
        if not invocation.secret:
            raise ProgramExitError(ProcessOutput("", "missing value for required option 'data'\n", 255))
        return ProcessOutput(), _write_file(
            state, node, PLUGINS, f"{old}dns: {name}\n\tapi {api}\n\tdata c2ltdWxhdGVk\n\n"
        )

    return single_stage(effect, PACE)


def _config_set(invocation: Invocation) -> Program:
    """Simulate `pvenode config set`, whose options are node configuration keys."""
    given = dict(zip(invocation.words[::2], invocation.words[1::2], strict=True))

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        _require_writable(state, node, clock)
        gone = given.get("--delete", "").split(",")
        keys = {key: value for key, value in _settings(state, node).items() if key not in gone}
        keys |= {option.removeprefix("--"): value for option, value in given.items() if option != "--delete"}
        text = "".join(f"{key}: {value}\n" for key, value in sorted(keys.items()))
        return ProcessOutput(), _write_file(state, node, f"nodes/{node}/config", text)

    return single_stage(effect, PACE)


def _order(_invocation: Invocation) -> Program:
    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        _require_writable(state, node, clock)
        domains = [value for key, value in _settings(state, node).items() if key.startswith("acmedomain")]
        if not domains:
            raise ProgramExitError(ProcessOutput("", "ACME domain list in node configuration is missing!\n", 255))
        pve = state.pve_of(node)
        return ProcessOutput(ORDERED), repair(pmxcfs.write(state, node, certs=pve.certs.with_order(node)), node, CUSTOM)

    return single_stage(effect, 5 * PACE)


def _require_writable(state: ClusterState, node: str, clock: float) -> None:
    if not state.can_write(node, clock):
        raise ProgramExitError(ProcessOutput("", "cluster not ready - no quorum?\n", 255))


def _settings(state: ClusterState, node: str) -> dict[str, str]:
    text = dict(state.pve_of(node).files).get(f"nodes/{node}/config", "")
    return dict(line.split(": ", 1) for line in text.splitlines())


def _write_file(state: ClusterState, node: str, path: str, text: str) -> ClusterState:
    files = {**dict(state.pve_of(node).files), path: text}
    return pmxcfs.write(state, node, files=tuple(sorted(files.items())))


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    files = dict(host.now.pve_of(host.node).files)
    known = [path for path in files if path.startswith(f"{FOLDER}/")]
    if argv == AcmeAccounts.ARGV:
        return ProcessOutput("".join(f"{ROOT}/{path}\n" for path in known))
    if argv == AcmePlugins.ARGV:
        lines = [line for line in files.get(PLUGINS, "").splitlines() if "\tdata " not in line]
        missing = ProcessOutput("", f"grep: {ROOT}/{PLUGINS}: No such file or directory\n", 2)
        return ProcessOutput("".join(f"{line}\n" for line in lines)) if PLUGINS in files else missing
    return None


def _files(host: HostContext) -> Files:
    text = dict(host.now.pve_of(host.node).files).get(f"nodes/{host.node}/config")
    return {CONFIG: lambda: text} if text is not None else {}


REFUSED = "400 Parameter verification failed.\n{}\n"
REGISTERED = (
    "\nAttempting to fetch Terms of Service from '{directory}'..\nTerms of Service: https://acme.example.com/terms\n"
    "Do you agree to the above terms? [y|N]: \nAttempting to register account with '{directory}'..\n"
    "Generating ACME account key..\nRegistering ACME account..\nRegistration successful\nTask OK\n"
)
ORDERED = (
    "Loading ACME account details\nPlacing ACME order\n\nAll domains validated!\n\nCreating CSR\nChecking order status\n"
    "Order is ready, finalizing order\nvalid!\n\nDownloading certificate\nSetting pveproxy certificate and key\n"
    "Restarting pveproxy\nTask OK\n"
)
SCRIPTS: Scripts = {"register-acme": _register}
PVENODE: Scripts = {"acme plugin add": _plugin_add, "acme cert order": _order, "config set --acme": _config_set}
HANDLER = ReadHandler(_answer, _files, guarded=lambda _host: (("cat", CONFIG),))
