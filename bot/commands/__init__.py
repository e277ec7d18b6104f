"""The command pipeline: parse a line, authorize it, gather facts, then report or plan.

`pipeline` decides who may ask, with `cluster_choice`, `gatekeeper`, `policy` and `delegation`. `responder` then gathers
the facts (`reads.collectors`), and for a change calls `plans.proposer`. `processor` ties both to one configuration.
After approval, `plans.replanner` rechecks a plan and `replies.run_reporter` reports on its run. Nodes are reached only
through the protocols in `cluster_access` and `bot.core.node_access`. Individual commands belong in `bot.actions`.

A line that is no command goes to `phrases`, which matches it to a command or to buttons. `reads.read_log` collects a
command's reads for its audit event, and `bot.services.audited_reads` condenses them.

The commands that a report suggests are values, which `replies.suggestions` turns into buttons
(docs/development/suggestions.md). If the report is about a silent node, `replies.way_out` adds the commands that lead
on. `replies.button_check` first runs their checks, as it does for the buttons of a refusal, a diagnosis or a result.

For a change, `plans.planner` builds the plan, and `plans.receiver_health` adds what `status` says about the nodes that
receive guests. `bot.approvals.routine` decides whether the requester may confirm it alone (ADR 25).

A follow-up fact that can take minutes, such as a backup listing, is a `SlowFact`. It runs in the background and
is cached per cluster. The health watch never waits for it, and a change never gets it from the cache.

`status`, `diagnose` and the health watch read a fact marked `CLUSTER_WIDE` from one member of each partition
(`reads.shared_reads`). A node whose membership or file hashes differ, or whose status is over 60 s old, is asked for
its own copy. After a failed read the other members are asked, except for the guests' locks and backup options, which are then
"not checked". `reboot`, `update`, `poweroff` and `return` of a node, and rollouts, share only the published status
(.vmlist and .rrd) in this way. Other changes share nothing, and guards always check on the node.
"""
