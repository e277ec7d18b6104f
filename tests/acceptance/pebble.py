"""Pebble, Let's Encrypt's test CA, on a node's loopback address."""

import json
from collections.abc import Sequence

from tests.acceptance.hosts import Node

ACCOUNT = "pve-cluster-bot-acceptance"
DOMAIN = "pve.acceptance.test"
DIRECTORY = "https://localhost:14000/dir"
CERTIFICATE = "/etc/pve/local/pveproxy-ssl.pem"
FOLDER = "/var/lib/acceptance-pebble"
_UNIT = "acceptance-pebble"
_TRUSTED = "/usr/local/share/ca-certificates/acceptance-pebble.crt"
_SETTINGS = {"listenAddress": "127.0.0.1:14000", "certificate": "cert.pem", "privateKey": "key.pem", "httpPort": 80}
_FORGET_DOMAIN = f"sed -i '/ {DOMAIN}$/d' /etc/hosts"

_START = f"""# start Pebble
mkdir -m 700 {FOLDER}
cd {FOLDER}
openssl req -x509 -newkey rsa:2048 -nodes -days 1 -keyout key.pem -out cert.pem \\
  -subj /CN={_UNIT} -addext subjectAltName=DNS:localhost
install -m 644 cert.pem {_TRUSTED}
update-ca-certificates
echo '{json.dumps({"pebble": _SETTINGS})}' >config.json
systemd-run --collect --unit {_UNIT} --same-dir \\
  -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 -E PEBBLE_AUTHZREUSE=0 pebble -config config.json"""
_REMOVE = f"""# remove Pebble, its account and its certificate
rm -f /etc/pve/priv/acme/{ACCOUNT}
test -d {FOLDER} || exit 0
! systemctl -q is-active {_UNIT} || systemctl stop {_UNIT}
{_FORGET_DOMAIN}
rm -f {_TRUSTED} /etc/ssl/certs/{_UNIT}.pem
update-ca-certificates
pvenode config set --delete acme,acmedomain0
pvenode cert delete 1
rm -r {FOLDER}"""


def choose_node(nodes: Sequence[Node]) -> Node:
    """The bot registers an account on the first node by name."""
    return min(nodes, key=str)


def start(node: Node) -> None:
    node.run(_START)
    node.wait_for("ss -Hltn sport 14000 | grep -q .", 60)


def point_domain(node: Node, address: str) -> None:
    node.run(f"{_FORGET_DOMAIN}; sed -i '$a {address} {DOMAIN}' /etc/hosts")


def remove(node: Node) -> None:
    node.run(_REMOVE)
