# Alert rules for Prometheus; docs/monitoring.md says what to do about each. The job of the bot is called pve-cluster-bot.
groups:
  - name: pve-cluster-bot
    rules:
      - alert: PveClusterBotDown
        expr: up{job="pve-cluster-bot"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The bot on {{ $labels.instance }} does not answer
      - alert: PveClusterBotNotReady
        expr: pve_cluster_bot_amiss{part=~"database|ledger|slack"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Commands are not recorded or not answered by {{ $labels.instance }}: {{ $labels.part }}"
      - alert: PveClusterBotAmiss
        expr: pve_cluster_bot_amiss{part!~"database|ledger|slack"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A part of the bot on {{ $labels.instance }} does not do its work: {{ $labels.part }}"
      - alert: PveClusterBotOutcomeUnknown
        expr: pve_cluster_bot_requests{state="indeterminate"} > 0
        labels: { severity: critical }
        annotations:
          summary: Nobody can tell what became of a run; its cluster takes no change until people have said so
      - alert: PveClusterBotApprovedNotRun
        expr: min_over_time(pve_cluster_bot_requests{state="approved"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: For an hour there has always been an approved request that does not run
      - alert: PveClusterBotNotRecorded
        expr: increase(pve_cluster_bot_ack_seconds_count{recorded="no"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Somebody was told that their command was not recorded
      - alert: PveClusterBotSlowAcks
        expr: histogram_quantile(0.95, sum by (instance, le) (rate(pve_cluster_bot_ack_seconds_bucket[15m]))) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Slack waits for more than a second of the three that it grants
      - alert: PveClusterBotFailed
        expr: >-
          increase(pve_cluster_bot_commands_total{outcome="failed"}[15m]) > 0
          or (pve_cluster_bot_commands_total{outcome="failed"} unless pve_cluster_bot_commands_total{outcome="failed"} offset 15m)
        labels: { severity: warning }
        annotations:
          summary: "A command failed because of a mistake in the bot: {{ $labels.action }}"
      - alert: PveClusterBotMessagesWait
        expr: min_over_time(pve_cluster_bot_outbox_behind[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: For ten minutes there have always been messages that Slack did not take
      - alert: PveClusterBotFeedBehind
        expr: min_over_time(pve_cluster_bot_feed_behind[30m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "For half an hour a receiver has not had all events: {{ $labels.feed }}"
      - alert: PveClusterBotWatchOld
        expr: pve_cluster_bot_watch_age_seconds > 900
        labels: { severity: warning }
        annotations:
          summary: "A watched cluster was not looked at for a quarter of an hour: {{ $labels.cluster }}"
      - alert: PveClusterBotNoConnections
        expr: pve_cluster_bot_database_connections{use="free"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The bot on {{ $labels.instance }} has used up its connections to the database
      - alert: PveClusterBotNotSigned
        expr: time() - pve_cluster_bot_checkpoint_timestamp_seconds > 7200
        labels: { severity: warning }
        annotations:
          summary: The ledger was not signed for two hours
      - alert: PveClusterBotNotVerified
        expr: time() - pve_cluster_bot_verified_timestamp_seconds > 8 * 86400
        labels: { severity: warning }
        annotations:
          summary: The whole ledger was not verified for more than a week, or never
      - alert: PveClusterBotConfigNotTaken
        expr: pve_cluster_bot_config_taken == 0
        labels: { severity: warning }
        annotations:
          summary: The bot on {{ $labels.instance }} works with an older configuration than the file has
