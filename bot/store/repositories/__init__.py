"""The bot's working state: requests, the inbox, cards, drafts, jobs and health snapshots.

A rollout's row is locked before a child's, so one lock orders Stop, child creation and step starts
(`bot.approvals.family`). Of a cluster's active rollouts, `rollout_turns` lets one run at a time.
"""
