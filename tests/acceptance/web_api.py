"""Log in to a node's API as a person does, without the bot."""

import json
import secrets

from tests.acceptance.hosts import Node

API = "https://127.0.0.1:8006/api2/json"


def log_in(node: Node, user: str) -> str:
    """Log in as the web interface does, and return curl's options for the session."""
    password = secrets.token_hex()
    node.run(f"# set a password\npvesh set /access/password --userid {user} --password {password}")
    answer = node.run(f"# log in\ncurl -fsSk {API}/access/ticket -d username={user} -d password={password}")
    login = json.loads(answer)["data"]
    return f"-b 'PVEAuthCookie={login['ticket']}' -H 'CSRFPreventionToken: {login['CSRFPreventionToken']}'"
