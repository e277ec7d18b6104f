"""Background observation of clusters: health snapshots, incidents and checks after a change.

`health_monitor` polls each cluster under a lease, and sooner when a heartbeat is lost. `_witnesses` decides whether a
silence is confirmed, and `incidents` derives incidents from successive snapshots. Flapping (`_flapping`, one rule for
all alerts) and snoozes decide only what notifies; `_absence_effects` tells both what a node's absence explains. An
alert about the bot's network belongs to a channel, and has its own lease (`network_alert`).
"""
