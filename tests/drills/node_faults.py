"""Faults that leave a node running, but half broken."""

from dataclasses import replace

from bot.demo.cluster.model.state import Service
from tests.actions.corosync.restore_helpers import with_conf


def _stop(service):
    return lambda state, node: state.with_service(node, service, runs=False)


def _hang_pmxcfs(state, node):
    return replace(state, hung_pmxcfs=state.hung_pmxcfs | {node}) if state.has_pmxcfs(node) else state


def _replace_authkey(state, node):
    return with_conf(state, node, key=f"key of {node}")


def _revert_conf(state, node):
    """corosync exits when it meets a member with a later version."""
    return with_conf(state.with_service(node, Service.COROSYNC, runs=False), node, version=1)


def _lose_certificates(state, node):
    return replace(state, lost_certificates=state.lost_certificates | {node})


NODE_FAULTS = {
    "lrm-exits": _stop(Service.LRM),
    "pmxcfs-exits": _stop(Service.PMXCFS),
    "pmxcfs-hangs": _hang_pmxcfs,
    "wrong-authkey": _replace_authkey,
    "outdated-conf": _revert_conf,
    "qdevice-exits": _stop(Service.QDEVICE),
    "qdevice-loses-certificates": _lose_certificates,
}
REPAIRS = {
    "lrm-exits": "daemon start",
    "pmxcfs-exits": "daemon start",
    "pmxcfs-hangs": "daemon restart pve-cluster",
    "wrong-authkey": "corosync restore",
    "outdated-conf": "corosync restore",
    "qdevice-exits": "daemon start",
    "qdevice-loses-certificates": "corosync restore",
}


def possible_node_faults(*, has_qdevice):
    return [fault for fault in NODE_FAULTS if has_qdevice or not fault.startswith("qdevice")]


def has_broken_service(state, node):
    return not state.has_lrm(node) or (node, Service.QDEVICE) in state.stopped or node in state.lost_certificates


def copy_corosync_files(state, source, target):
    conf = state.conf_of(source)
    return with_conf(state, target, key=conf.key, version=conf.version)
