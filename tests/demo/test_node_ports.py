"""A simulated node keeps its SSH port while it is off."""

import errno
import socket
from contextlib import closing

import pytest

from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.nodes import SimulatedNodes
from bot.demo.sshd import LOOPBACK


def test_node_that_is_off_refuses_connections_and_keeps_its_port(tmp_path):
    with closing(SimulatedNodes.start(tmp_path, SimulatedCluster())) as nodes, socket.socket() as other:
        address = LOOPBACK, nodes.endpoints["pve02"].port
        nodes.power("pve02", "off")
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(address)
        with pytest.raises(OSError, match=str(errno.EADDRINUSE)):
            other.bind(address)
        nodes.power("pve02", "on")
        with socket.create_connection(address, timeout=30) as connection:
            assert connection.recv(4) == b"SSH-"
