"""Execution of approved requests: dispatching, retrying, running steps and following them on the nodes.

A step runs at most once, in a systemd unit on its node. A wait is instead a read-only probe that the bot repeats, and a
BMC step runs on the bot's host. A run whose remaining steps only follow Proxmox tasks releases the cluster
(`background`). See docs/approvals.md.

Start at `runner`. It and the modules that it imports know no Proxmox logic, and reach it only through `protocols`.
`cluster_support` implements the runner's side of those, with the reports (`finisher`) and the follow-up of a run.
"""
