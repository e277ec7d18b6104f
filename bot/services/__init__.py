"""Use cases and background workers: commands, approvals, execution, monitoring and auditing.

Services reach Slack, the database and the nodes only through protocols. `bot.app` supplies the implementations.
"""
