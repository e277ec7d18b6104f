"""Background observation of clusters: health snapshots, incidents and checks after a change.

`health_monitor` polls each cluster under a lease, and sooner when a heartbeat is lost. `witnesses` decides whether a
silence is confirmed, and `incidents` derives incidents from successive snapshots. Flapping (`flapping`, one rule for
all alerts) and snoozes decide only what notifies; `absence_effects` tells both what a node's absence explains. An
alert about the bot's network belongs to a channel, and has its own lease (`network_alert`).
"""
