# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
groups:
  - name: whitewater
    rules:
      - alert: WhitewaterNoLeader
        expr: max(whitewater_is_leader) < 1 or absent(whitewater_is_leader)
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: No member of whitewater leads; nothing can be written, and only stale reads are answered.
          action: "kubectl get pods -l app=whitewater: more than half of the voters must be up and reach each other."
      - alert: WhitewaterNoMajorityToSpare
        expr: max(whitewater_inactive_members * on (instance) (whitewater_is_leader == 1)) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The leader has not heard a member for two minutes.
          action: "whitewater members names it. Its pod, its disk, or the network; a lost disk is replaced by deleting claim and pod."
      - alert: WhitewaterLearnerStuck
        expr: max(whitewater_learners * on (instance) (whitewater_is_leader == 1)) > 0
        for: 30m
        labels: { severity: info }
        annotations:
          summary: A member has been a learner for half an hour.
          action: "Expected of ordinals from MAX_VOTERS on; of a lower one, look at its log and its disk."
      - alert: WhitewaterElections
        expr: sum(increase(whitewater_elections_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: More than five elections in 15 minutes.
          action: "Look for slow disks (whitewater_append_seconds), starved pods, or an ELECTION_MS that is too short for the network."
      - alert: WhitewaterSlowCommits
        expr: histogram_quantile(0.99, sum by (le) (rate(whitewater_commit_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: One write in a hundred takes longer than 250 ms.
          action: "Compare whitewater_append_seconds of the members: a majority's disks decide."
      - alert: WhitewaterQuota
        expr: max(whitewater_store_bytes / (whitewater_store_quota_bytes > 0)) > 0.8
        labels: { severity: warning }
        annotations:
          summary: The store has used 80 % of its quota; at 100 % writes are refused.
          action: "Delete keys and compact (etcdctl compact), or raise QUOTA_MIB together with the memory limit."
      - alert: WhitewaterMemory
        expr: max(whitewater_store_memory_ratio) > 0.8
        labels: { severity: warning }
        annotations:
          summary: The store has used 80 % of the memory that it may have; at 100 % writes are refused.
          action: "Delete keys and compact (etcdctl compact), or raise the memory limit."
      - alert: WhitewaterAlarm
        expr: max(whitewater_alarms) > 0
        labels: { severity: critical }
        annotations:
          summary: An alarm is active, so writes are refused.
          action: "etcdctl alarm list; that member's log names the limit. Make room, then etcdctl alarm disarm."
      - alert: WhitewaterDiskFilling
        expr: min by (instance) (whitewater_disk_free_bytes) < 268435456
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Less than 256 MiB is free at {{ $labels.instance }}; below DISK_RESERVE_MIB it takes no writes and gives up leadership."
          action: "Grow the claim."
      - alert: WhitewaterDataDamaged
        expr: max by (instance) (whitewater_data_damaged) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The data of {{ $labels.instance }} is corrupt or incomplete, and not repaired yet."
          action: "coracle verify whitewater names the file. A repair needs a majority of intact voters that are up."
      - alert: WhitewaterDataDiverged
        expr: max(whitewater_data_diverged) > 0
        labels: { severity: critical }
        annotations:
          summary: Members hold different data, and nothing says which one is right.
          action: "coracle verify whitewater names them. Save a snapshot of each, then replace the disks of the wrong ones."
      - alert: WhitewaterDataRepaired
        expr: delta(whitewater_data_repairs_total[1d]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has repaired its data; its disk is suspect."
          action: "GET /integrity at port 8090 names the file. If it happens again, replace the disk."
  - name: whitewater-backups
    rules:
      - alert: WhitewaterNoBackups
        expr: |
          count by (namespace) (whitewater_is_leader)
            unless max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="whitewater"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No agent reports a backup of whitewater in {{ $labels.namespace }}."
          action: "coracle status whitewater -n {{ $labels.namespace }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: WhitewaterBackupTooOld
        expr: |
          time() - (max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="whitewater"}) > 0)
            > 2 * max by (namespace) (coracle_backup_interval_seconds{system="whitewater"}) + 120
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "A restore of whitewater in {{ $labels.namespace }} would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status whitewater -n {{ $labels.namespace }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: WhitewaterBaseBackupOverdue
        expr: |
          time() - (max by (namespace) (coracle_backup_last_base_timestamp_seconds{system="whitewater"}) > 0)
            > max by (namespace) (coracle_backup_base_interval_seconds{system="whitewater"}) + 3600
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "A scheduled base backup of whitewater in {{ $labels.namespace }} is more than an hour late."
          action: "coracle backup whitewater -n {{ $labels.namespace }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
      - alert: WhitewaterBackupGap
        expr: |
          sum by (namespace) (increase(coracle_backup_gaps_total{system="whitewater"}[1h])) > 0
            or sum by (namespace) (coracle_backup_gaps_total{system="whitewater"} unless coracle_backup_gaps_total{system="whitewater"} offset 1h) > 0
        labels: { severity: warning }
        annotations:
          summary: "The archived log of whitewater in {{ $labels.namespace }} has a gap, whose moments can't be restored."
          action: "coracle backups whitewater -n {{ $labels.namespace }} shows the gap and its cause."
          runbook: docs/guides/monitoring.md#backup-gap
