# Prometheus alert rules for the scrape job pve-cluster-bot. See docs/monitoring.md for how to respond to each.
#
# Some alerts have a more conventional name in their `alias` label. Routes and silences can match either name, and
# each condition has only one rule, so nothing pages twice. The rules use the metric names that every version exports.
groups:
  - name: pve-cluster-bot
    rules:
      - alert: PveClusterBotDown
        expr: up{job="pve-cluster-bot"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The bot on {{ $labels.instance }} does not respond
      - alert: PveClusterBotNotReady
        expr: pve_cluster_bot_amiss{part=~"database|ledger|slack"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The bot on {{ $labels.instance }} cannot process commands: {{ $labels.part }}"
      - alert: PveClusterBotAmiss
        expr: pve_cluster_bot_amiss{part!~"database|ledger|slack"} == 1
        for: 10m
        labels: { severity: warning, alias: PveClusterBotComponentUnhealthy }
        annotations:
          summary: "A component of the bot on {{ $labels.instance }} is unhealthy: {{ $labels.part }}"
      - alert: PveClusterBotOutcomeUnknown
        expr: pve_cluster_bot_requests{state="indeterminate"} > 0
        labels: { severity: critical }
        annotations:
          summary: A run has an unknown outcome; conflicting changes wait until it is resolved on the card
      - alert: PveClusterBotApprovedNotRun
        expr: min_over_time(pve_cluster_bot_requests{state="approved"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: The queue of approved requests has not been empty for an hour
      - alert: PveClusterBotNotRecorded
        expr: increase(pve_cluster_bot_ack_seconds_count{recorded="no"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: A command could not be recorded
      - alert: PveClusterBotSlowAcks
        expr: histogram_quantile(0.95, sum by (instance, le) (rate(pve_cluster_bot_ack_seconds_bucket[15m]))) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The p95 acknowledgement time exceeds 1 s (Slack times out at 3 s)
      - alert: PveClusterBotFailed
        expr: >-
          increase(pve_cluster_bot_commands_total{outcome="failed"}[15m]) > 0
          or (pve_cluster_bot_commands_total{outcome="failed"} unless pve_cluster_bot_commands_total{outcome="failed"} offset 15m)
        labels: { severity: warning, alias: PveClusterBotCommandFailed }
        annotations:
          summary: "A command failed because of an internal error: {{ $labels.action }}"
      - alert: PveClusterBotMessagesWait
        expr: min_over_time(pve_cluster_bot_outbox_behind[10m]) > 0
        labels: { severity: warning, alias: PveClusterBotOutboxBacklog }
        annotations:
          summary: The Slack outbox has had a backlog for 10 minutes
      - alert: PveClusterBotFeedBehind
        expr: min_over_time(pve_cluster_bot_feed_behind[30m]) > 0
        labels: { severity: warning, alias: PveClusterBotFeedBacklog }
        annotations:
          summary: "An audit feed has had a backlog for 30 minutes: {{ $labels.feed }}"
      - alert: PveClusterBotWatchOld
        expr: pve_cluster_bot_watch_age_seconds > 900
        labels: { severity: warning, alias: PveClusterBotWatchStale }
        annotations:
          summary: "The health watch has not polled a cluster for 15 minutes: {{ $labels.cluster }}"
      - alert: PveClusterBotNoConnections
        expr: pve_cluster_bot_database_connections{use="free"} == 0
        for: 2m
        labels: { severity: warning, alias: PveClusterBotDatabasePoolExhausted }
        annotations:
          summary: The bot on {{ $labels.instance }} has exhausted its database connection pool
      - alert: PveClusterBotNotSigned
        expr: time() - pve_cluster_bot_checkpoint_timestamp_seconds > 7200
        labels: { severity: warning, alias: PveClusterBotCheckpointStale }
        annotations:
          summary: No audit checkpoint has been signed for two hours
      - alert: PveClusterBotNotVerified
        expr: time() - pve_cluster_bot_verified_timestamp_seconds > 8 * 86400
        labels: { severity: warning }
        annotations:
          summary: The audit log has not been fully verified in the last 8 days
      - alert: PveClusterBotConfigNotTaken
        expr: pve_cluster_bot_config_taken == 0
        labels: { severity: warning, alias: PveClusterBotConfigReloadFailed }
        annotations:
          summary: Config reload failed on {{ $labels.instance }}; the previous config is still active
