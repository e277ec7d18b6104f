"""Use cases and background workers: commands, approvals, execution, monitoring and auditing.

Services reach Slack, the database and the nodes only through protocols. `bot.app` supplies the implementations.

`inbox_worker` claims commands, and `command_intake` and `request_intake` decide their outcome. Another replica takes
over a claim whose heartbeat stops; SQLite allows only one `serve`.

`rollouts` advances each active rollout once a second, up to four clusters in parallel, and keeps no progress in memory.
"""
