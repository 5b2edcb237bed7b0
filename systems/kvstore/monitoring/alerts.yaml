# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
groups:
  - name: kvstore
    rules:
      - alert: KvstoreNoPrimary
        expr: max by (shard) (kvstore_is_primary) < 1 or absent(kvstore_is_primary)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No member of kvstore, or of one of its shards, is primary; nothing can be written or read.
          action: "kubectl get pods,lease -n kvstore, then kubectl logs -n kvstore -l app=kvstore: each member says why it does not stand."
      - alert: KvstoreTwoPrimaries
        expr: sum by (shard) (kvstore_is_primary) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Two members count themselves primary for a minute. Only one of them can acknowledge writes, but something is wrong.
          action: "kubectl get lease -n kvstore kvstore-leader -o yaml (for shard N: kvstore-leader-N) names the right one; delete the other pod."
      - alert: KvstoreWritesBlocked
        expr: max by (shard) (kvstore_writes_blocked * on (instance) (kvstore_is_primary == 1)) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The primary refuses writes.
          action: "kvstore status on the primary gives the reason: too few members in sync (MIN_IN_SYNC)."
      - alert: KvstoreOneCopy
        expr: max by (shard) (kvstore_in_sync_members * on (instance) (kvstore_is_primary == 1)) < 2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Writes are on one disk only; losing the primary now loses the last of them.
          action: "kubectl get pods -n kvstore: bring the replicas back, or set MIN_IN_SYNC to 2 to refuse writes instead."
      - alert: KvstoreSlotsUnavailable
        expr: max(kvstore_slots_unavailable) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} slots have no shard that serves them; their keys can't be written or read."
          action: "coracle status kvstore names the shard. If its pods were scaled away, scale up again: their claims have the data."
      - alert: KvstoreShardProblem
        expr: max(kvstore_shard_problems) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The settings for shards are wrong, or slots can't move.
          action: "coracle status kvstore, or the log of shard 0's primary, says what to do."
      - alert: KvstoreReplicaBehind
        expr: max by (replica) (kvstore_replica_lag_seconds) > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} has not held everything for 30 seconds."
          action: "Look at its disk and its log: kubectl logs -n kvstore {{ $labels.replica }}."
      - alert: KvstoreFailovers
        expr: sum by (shard) (increase(kvstore_promotions_total[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: The primary changed more than three times in 15 minutes.
          action: "Look for restarts, slow disks (kvstore_commit_seconds) and a Kubernetes API that answers late."
      - alert: KvstoreSlowCommits
        expr: histogram_quantile(0.99, sum by (shard, le) (rate(kvstore_commit_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: One write in a hundred takes longer than 250 ms to be acknowledged.
          action: "In sync mode the slowest in-sync disk decides: compare the members' disks and the lag of replicas."
      - alert: KvstoreDataDamaged
        expr: max by (instance) (kvstore_data_damaged) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The data at {{ $labels.instance }} is damaged, and has not been repaired for five minutes."
          action: "coracle verify kvstore names the file. A large copy takes time. Without an intact primary nothing is repaired: delete no claim, and see 'Damaged data' in the operating guide."
      - alert: KvstoreDataDiverged
        expr: max by (shard) (kvstore_data_diverged) > 0
        labels: { severity: critical }
        annotations:
          summary: Members hold different data, and no majority says which is right. Nobody is repaired.
          action: "coracle verify kvstore names them. Back up each, switch over to the one that you trust, and delete the others' claims and pods."
      - alert: KvstoreDataRepaired
        expr: max by (instance) (increase(kvstore_data_repairs_total[1d])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has replaced damaged data within the last day. Its disk is suspect."
          action: "The damaged files are in /data/quarantine. Check the node's disk and memory; if it happens again, replace the volume."
      - alert: KvstoreDiskFilling
        expr: min by (instance) (kvstore_disk_free_bytes >= 0) < 268435456
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Less than 256 MiB is free at {{ $labels.instance }}; below DISK_RESERVE_MIB writes are refused."
          action: "Grow the claim, or remove keys: removals pass until half of the reserve is used."
      - alert: KvstoreClientsTurnedAway
        expr: sum(increase(kvstore_rejected_connections_total[5m])) > 0
        labels: { severity: warning }
        annotations:
          summary: Connections over MAX_CLIENTS were refused.
          action: "Raise MAX_CLIENTS, or find the client that opens connections and keeps them."
      - alert: KvstoreClockWrong
        expr: abs(kvstore_clock_offset_seconds) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the other members'. Keys expire by theirs."
          action: "Check the time synchronization of that pod's node."
      - alert: KvstoreTimeAhead
        expr: max(kvstore_time_ahead_seconds) > 3
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The store's time is ahead of the clock, so no key expires.
          action: "Check the nodes' clocks. If they are right, send CLOCK RESET to the primary."
      - alert: KvstoreCertificateExpires
        expr: min(kvstore_tls_certificate_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The certificate for clients expires within seven days; from then on, they can't connect.
          action: "Renew the Secret kvstore-tls; no restart is needed. If cert-manager should: kubectl describe certificate -n kvstore."
      - alert: KvstoreTlsFilesRejected
        expr: max(kvstore_tls_files_rejected) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The files in the Secret kvstore-tls can't be used. Members keep the former ones, but one that restarts may stay down.
          action: "kubectl logs -n kvstore -l app=kvstore --tail=-1 | grep 'TLS for clients' says what is wrong with them."
  - name: kvstore-backups
    rules:
      - alert: KvstoreNoBackups
        expr: |
          count by (namespace) (kvstore_is_primary)
            unless max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="kvstore"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No agent reports a backup of kvstore in {{ $labels.namespace }}."
          action: "coracle status kvstore -n {{ $labels.namespace }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: KvstoreBackupTooOld
        expr: |
          time() - (max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="kvstore"}) > 0)
            > 2 * max by (namespace) (coracle_backup_interval_seconds{system="kvstore"}) + 120
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "A restore of kvstore in {{ $labels.namespace }} would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status kvstore -n {{ $labels.namespace }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: KvstoreBaseBackupOverdue
        expr: |
          time() - (max by (namespace) (coracle_backup_last_base_timestamp_seconds{system="kvstore"}) > 0)
            > max by (namespace) (coracle_backup_base_interval_seconds{system="kvstore"}) + 3600
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "A scheduled base backup of kvstore in {{ $labels.namespace }} is more than an hour late."
          action: "coracle backup kvstore -n {{ $labels.namespace }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
      - alert: KvstoreBackupGap
        expr: |
          sum by (namespace) (increase(coracle_backup_gaps_total{system="kvstore"}[1h])) > 0
            or sum by (namespace) (coracle_backup_gaps_total{system="kvstore"} unless coracle_backup_gaps_total{system="kvstore"} offset 1h) > 0
        labels: { severity: warning }
        annotations:
          summary: "The archived log of kvstore in {{ $labels.namespace }} has a gap, whose moments can't be restored."
          action: "coracle backups kvstore -n {{ $labels.namespace }} shows the gap and its cause."
          runbook: docs/guides/monitoring.md#backup-gap
