"""The text of a new config.toml."""

HEADER = "# Created by pve-cluster-bot init."
SLACK_URL = "https://slack.com/api/"
TOPICS = "# init will not ask again about:"
_TEMPLATE = """\
{header} You can edit this file; config.example.toml lists all settings.
{topics} audit.file

{mode}[slack]
bot_token = "file:bot_token"
app_token = "file:app_token"
base_url = "{slack_url}"

[ssh]
key = "id_ed25519"
known_hosts = "known_hosts"

[database]
url = "sqlite:///pve-cluster-bot.db"

[audit]
key = "file:audit.key"
file = "checkpoints.jsonl"  # reveals a restored or truncated database
sign_promptly = true
digest_reads = true  # one entry per node instead of one per read, which keeps the log small

# Operators, as WORKSPACE_ID/MEMBER_ID or a name in [people]. While this list is empty, nobody can request a change.
[groups.operators]
people = []

# Only operators can request a change, and a second operator must approve it, with the exceptions below.
[[policy]]
risks = ["change", "destructive"]
groups = ["operators"]
approvals = [{{ group = "operators" }}]
approvals_except = ["updates refresh"]  # installs nothing, so the requester confirms it alone
self_confirm_routine = true  # if true, likewise for routine changes, such as a guest's start or a live migration

# `poweroff`, `power off` and `power cycle` are off unless a rule names them.
[[policy]]
actions = ["poweroff", "power"]
groups = ["operators"]

# So is `logs`, because a journal can hold secrets that the bot does not recognize.
[[policy]]
actions = ["logs"]
groups = ["operators"]

[clusters.{cluster}]
# Only the operators and the members of these channels can read the cluster, unless you add workspace_reads = true.
# A public channel gives no access, and the cards and alerts in it are public.
channels = []
nodes = [
{nodes}
]
"""


def render(cluster: str, node_lines: str, *, is_read_only: bool = False) -> str:
    mode = "read_only = true  # while true, the bot refuses every change\n\n" if is_read_only else ""
    return _TEMPLATE.format(
        header=HEADER, topics=TOPICS, slack_url=SLACK_URL, cluster=cluster, nodes=node_lines, mode=mode
    )
