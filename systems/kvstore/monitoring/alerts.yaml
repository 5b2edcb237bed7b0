# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
# Each installation is judged by itself. The series of one that is named kvstore have no label `installation`.
groups:
  - name: kvstore
    rules:
      - alert: KvstoreNoPrimary
        expr: |
          max by (namespace, installation, shard) (kvstore_is_primary) < 1
          # Its pods are there, but none reports any more.
          or group by (namespace, installation) (last_over_time(kvstore_is_primary[1d]) and on (namespace, pod) up)
            unless on (namespace, installation) kvstore_is_primary
          # Shard 0 is silent. Of any other, it would report that in KvstoreSlotsUnavailable.
          or label_replace(group by (namespace, installation) (kvstore_is_primary), "shard", "0", "", "")
            unless on (namespace, installation) kvstore_is_primary{shard=~"0|"}
        for: 45s
        labels: { severity: critical, installation: &name "{{ or $labels.installation `kvstore` }}" }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: No member of kvstore, or of one of its shards, is primary; nothing can be written or read."
          action: "kubectl -n {{ $labels.namespace }} get pods,lease, then kubectl -n {{ $labels.namespace }} logs -l app={{ or $labels.installation `kvstore` }}: each member says why it does not lead."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstorenoprimary
      # The same outage, if the pods are gone or have never answered. It waits longer, for an uninstall to show.
      - alert: KvstoreNoPrimary
        expr: |
          group by (namespace, installation) (
            (
              # The first pod is gone, and its StatefulSet is not.
              last_over_time(kvstore_is_primary[1d])
                and on (namespace, pod) label_replace(kube_statefulset_replicas, "pod", "$1-0", "statefulset", "(.+)")
              # Without kube-state-metrics, nothing tells that from an uninstall.
              or last_over_time(kvstore_is_primary[1h]) unless on () kube_node_info
            ) unless on (namespace, pod) up
            or label_replace(up{job="kvstore", pod=~".+-0", pod!~".+-shard-[0-9]+-0"}, "installation", "$1", "pod", "kvstore-0|(.+)-0")
              unless on (namespace, pod) last_over_time(kvstore_is_primary[1d])
          ) unless on (namespace, installation) kvstore_is_primary
        for: 2m
        labels: { severity: critical, installation: *name, reason: absent }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Its pods are gone, or Prometheus has never reached them."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} says whether they run. If they do, look at Prometheus' targets."
          runbook: docs/guides/monitoring.md#all-pods-are-gone
      - alert: KvstoreTwoPrimaries
        expr: sum by (namespace, installation, shard) (max by (namespace, installation, shard, instance) (kvstore_is_primary)) > 1
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Two members count themselves primary for a minute. Only one of them can acknowledge writes, but something is wrong."
          action: "kubectl -n {{ $labels.namespace }} get lease {{ or $labels.installation `kvstore` }}-leader -o yaml (for shard N, append -N) names the right one; delete the other pod."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoretwoprimaries
      - alert: KvstoreWritesBlocked
        expr: max by (namespace, installation, shard) (kvstore_writes_blocked and kvstore_is_primary == 1) > 0
        for: 30s
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The primary refuses writes."
          action: "kvstore status on the primary gives the reason: too few members in sync (MIN_IN_SYNC), or a full or damaged disk."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstorewritesblocked
      - alert: KvstoreOneCopy
        expr: |
          max by (namespace, installation, shard) (
            kvstore_in_sync_members and kvstore_is_primary == 1 unless kvstore_desired_members == 1
          ) < 2
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Writes are on one disk only; losing the primary now loses the last of them."
          action: "kubectl -n {{ $labels.namespace }} get pods: bring the replicas back, or set MIN_IN_SYNC to 2 to refuse writes instead."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoreonecopy
      - alert: KvstoreSlotsUnavailable
        expr: max by (namespace, installation) (kvstore_slots_unavailable) > 0
        for: 30s
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: {{ $value }} slots have no shard that serves them; their keys can't be written or read."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} names the shard. If its pods were scaled away, scale up again: their PVCs have the data."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoreslotsunavailable
      - alert: KvstoreShardProblem
        expr: max by (namespace, installation) (kvstore_shard_problems) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The settings for shards are wrong or differ, or slots can't move."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }}, or the log of shard 0's primary, says what to do."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoreshardproblem
      - alert: KvstoreReplicaBehind
        expr: |
          max by (namespace, installation, replica) (kvstore_replica_lag_seconds) > 30
          # A slow replica never has the newest write. KvstoreSlowMember names it, with the cause.
          unless on (namespace, installation, replica) label_replace(kvstore_slow_member, "replica", "$1", "member", "(.*)")
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Replica {{ $labels.replica }} has lagged behind for ten minutes."
          action: "Look at its disk and its log: kubectl -n {{ $labels.namespace }} logs {{ $labels.replica }}."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstorereplicabehind
      - alert: KvstoreFailovers
        expr: |
          sum by (namespace, installation, shard) (increase(kvstore_promotions_total[15m])) > 3
          # Upgrades and drains replace pods, which hand over on purpose.
          unless on (namespace, installation) (last_over_time(kvstore_is_primary[15m]) unless on (namespace, instance) up)
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The primary changed more than three times in 15 minutes."
          action: "Look for restarts, slow disks (kvstore_commit_seconds) and a Kubernetes API that answers late."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstorefailovers
      - alert: KvstoreStarved
        expr: max by (namespace, installation, pod) (rate(kvstore_cpu_wait_seconds_total[5m])) > 0.5
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: {{ $labels.pod }} waits for a core more than half of the time."
          action: "Raise its CPU request or limit, or move it to a node with free cores: kubectl -n {{ $labels.namespace }} top pod {{ $labels.pod }}."
          runbook: docs/guides/busy-nodes.md#a-member-is-starved
      - alert: KvstoreSlowMember
        expr: max by (namespace, installation, member, cause) (kvstore_slow_member) > 0
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: {{ $labels.member }} has a much slower {{ $labels.cause }} than the other members."
          action: "Writes go on without it while enough fast members are in sync. Look at its volume and its node: kubectl -n {{ $labels.namespace }} describe pod {{ $labels.member }}."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoreslowmember
      - alert: KvstoreSlowCommits
        expr: histogram_quantile(0.99, sum by (namespace, installation, shard, le) (rate(kvstore_commit_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: One write in a hundred takes longer than 250 ms to be acknowledged."
          action: "In sync mode the slowest in-sync disk decides. Unless KvstoreSlowMember names one, most disks are slow, or the load is too high."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoreslowcommits
      - alert: KvstoreDataDamaged
        expr: max by (namespace, installation, instance, pod) (kvstore_data_damaged) > 0
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The data at {{ or $labels.pod $labels.instance }} is damaged, and has not been repaired for five minutes."
          action: "coracle verify kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} names the file. A large copy takes time. Without an intact primary nothing is repaired: delete no PVC."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoredatadamaged
      - alert: KvstoreDataDiverged
        expr: max by (namespace, installation, shard) (kvstore_data_diverged) > 0
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Members hold different data, and no majority says which is right. Nobody is repaired."
          action: "coracle verify kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} names them. Back up each, switch over to the one that you trust, and run coracle replace-disk for the others."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoredatadiverged
      - alert: KvstoreDataRepaired
        expr: max by (namespace, installation, instance, pod) (increase(kvstore_data_repairs_total[1d])) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: {{ or $labels.pod $labels.instance }} has replaced damaged data within the last day. Its disk is suspect."
          action: "The damaged files are in /data/quarantine. Check the node's disk and memory; if it happens again, replace the volume."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoredatarepaired
      - alert: KvstoreReaderTooOld
        expr: kvstore_oldest_reader_age_seconds > 3600
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: A backup, snapshot or scan has been reading at {{ or $labels.pod $labels.instance }} for an hour. No space is reused meanwhile."
          action: "Find the slow backup or the member that is copying. End it, or give it a faster link or disk."
          runbook: docs/guides/monitoring.md#reader-too-old
      - alert: KvstoreDiskFilling
        expr: min by (namespace, installation, instance, pod) (kvstore_disk_free_bytes >= 0) < 268435456
        for: 1m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Less than 256 MiB is free at {{ or $labels.pod $labels.instance }}; below DISK_RESERVE_MIB writes are refused."
          action: "Enlarge the PVC, or remove keys: removals pass until half of the reserve is used."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstorediskfilling
      - alert: KvstoreClientsTurnedAway
        expr: sum by (namespace, installation) (increase(kvstore_rejected_connections_total[5m])) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Connections over MAX_CLIENTS were refused."
          action: "Raise MAX_CLIENTS, or find the client that opens connections and keeps them."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoreclientsturnedaway
      - alert: KvstoreClockWrong
        expr: abs(kvstore_clock_offset_seconds) > 3
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The clock of {{ or $labels.pod $labels.instance }} differs from the other members'. Keys expire by theirs."
          action: "Check the time synchronization of that pod's node."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoreclockwrong
      - alert: KvstoreTimeAhead
        expr: max by (namespace, installation) (kvstore_time_ahead_seconds) > 3
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The store's time is ahead of the clock, so no key expires."
          action: "Check the nodes' clocks. If they are right, send CLOCK RESET to the primary."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoretimeahead
      - alert: KvstoreCertificateExpires
        expr: min by (namespace, installation) (kvstore_tls_certificate_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The certificate for clients expires within seven days; from then on, they can't connect."
          action: "Renew its Secret; no restart is needed. If cert-manager should: kubectl -n {{ $labels.namespace }} describe certificate."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstorecertificateexpires
      - alert: KvstoreTlsFilesRejected
        expr: max by (namespace, installation) (kvstore_tls_files_rejected) > 0
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The files in the Secret for TLS can't be used. Members keep the former ones, but one that restarts may stay down."
          action: "kubectl -n {{ $labels.namespace }} logs -l app={{ or $labels.installation `kvstore` }} --tail=-1 | grep 'TLS for clients' says what is wrong with them."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstoretlsfilesrejected
  - name: kvstore-backups
    rules:
      - alert: KvstoreWaitsForBackup
        expr: max by (namespace, installation) (coracle_backup_awaited{system="kvstore"}) > 0
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The new store serves nobody, because it waits for its backup."
          action: "kubectl -n {{ $labels.namespace }} logs -l app={{ or $labels.installation `kvstore` }}-backup-agent shows the progress, or why there is none."
          runbook: docs/guides/monitoring.md#waits-for-backup
      - alert: KvstoreNoBackups
        expr: |
          count by (namespace, installation) (kvstore_is_primary)
            unless max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="kvstore"}) > 0
            unless on (namespace, installation) coracle_standby_state{system="kvstore"}
        for: 15m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: No agent reports a backup."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      # Needs kube-state-metrics. A CronJob's time of its last success won't do: without a history of successful Jobs,
      # older versions of Kubernetes don't always set it.
      - alert: KvstoreNightlyBackupFailing
        expr: |
          (
            # The Job of the last scheduled time has failed.
            max by (namespace, installation) (label_replace(
              kube_job_created{job_name=~".+-backup-[0-9]+"} and on (namespace, job_name) kube_job_failed{condition="true"} == 1,
              "installation", "$1", "job_name", "kvstore-backup-[0-9]+|(.+)-backup-[0-9]+"
            )) >= max by (namespace, installation) (label_replace(
              kube_cronjob_status_last_schedule_time{cronjob=~".+-backup"},
              "installation", "$1", "cronjob", "kvstore-backup|(.+)-backup"
            ))
            # A Job was due two hours ago, and has not begun.
            or max by (namespace, installation) (label_replace(
              time() - kube_cronjob_next_schedule_time{cronjob=~".+-backup"},
              "installation", "$1", "cronjob", "kvstore-backup|(.+)-backup"
            )) > 7200
          ) and on (namespace, installation) kvstore_is_primary
            unless on (namespace, installation) coracle_standby_state{system="kvstore"}
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The last nightly backup has failed, or is two hours late."
          action: "kubectl -n {{ $labels.namespace }} create job backup-now --from=cronjob/{{ or $labels.installation `kvstore` }}-backup tries again, and its log says what to change."
          runbook: docs/guides/kvstore-troubleshooting.md#kvstorenightlybackupfailing
      - alert: KvstoreBackupTooOld
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="kvstore"}) > 0)
            > 2 * max by (namespace, installation) (coracle_backup_interval_seconds{system="kvstore"}) + 120
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: A restore would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: KvstoreBaseBackupOverdue
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_last_base_timestamp_seconds{system="kvstore"}) > 0)
            > max by (namespace, installation) (coracle_backup_base_interval_seconds{system="kvstore"}) + 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: A scheduled base backup is more than an hour late."
          action: "coracle backup kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
      - alert: KvstoreBackupGap
        expr: |
          sum by (namespace, installation) (increase(coracle_backup_gaps_total{system="kvstore"}[1h])) > 0
            or sum by (namespace, installation) (coracle_backup_gaps_total{system="kvstore"} unless coracle_backup_gaps_total{system="kvstore"} offset 1h) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The archived log has a gap, whose moments can't be restored."
          action: "coracle backups kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} shows the gap and its cause."
          runbook: docs/guides/monitoring.md#backup-gap
      - alert: KvstoreBackupForked
        expr: time() - (max by (namespace, installation) (coracle_backup_fork_timestamp_seconds{system="kvstore"}) > 0) < 86400
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The members are a copy of the archived store, or have lost some of its data."
          action: "coracle backups kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} shows both histories."
          runbook: docs/guides/monitoring.md#backup-forked
      - alert: KvstoreCopyRunning
        expr: max by (namespace, installation) (coracle_backup_running_copies{system="kvstore"}) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Another store runs with the same data or keys."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} says where."
          runbook: docs/guides/monitoring.md#copy-running
      - alert: KvstoreBackupObjectLost
        expr: |
          sum by (namespace, installation) (increase(coracle_backup_lost_objects_total{system="kvstore"}[1h])) > 0
            or sum by (namespace, installation) (coracle_backup_lost_objects_total{system="kvstore"} unless coracle_backup_lost_objects_total{system="kvstore"} offset 1h) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: An object is missing from the archive."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} names it."
          runbook: docs/guides/monitoring.md#backup-object-lost
      - alert: KvstoreTrialRestoreFailing
        expr: |
          max by (namespace, installation) (coracle_backup_trial_failed{system="kvstore"}) > 0
            or time() - (max by (namespace, installation) (coracle_backup_trial_due_timestamp_seconds{system="kvstore"}) > 0) > 3 * 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The last trial restore has failed, or is three hours late."
          action: "coracle backups kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} --verify runs one."
          runbook: docs/guides/monitoring.md#trial-restore-failing
  - name: kvstore-standby
    rules:
      # An idle source confirms every 30 s that nothing was written. If its agent is dead, the lag grows.
      - alert: KvstoreStandbyBehind
        expr: |
          max by (namespace, installation) (coracle_standby_lag_seconds{system="kvstore"}) > 90
            unless on (namespace, installation) coracle_standby_state{system="kvstore", state="starting"} == 1
        for: 2m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: A promotion of this standby would lose more than 90 seconds of writes."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} says whether the source's archive has ended, or the standby is slow."
          runbook: docs/guides/standby.md#the-standby-is-behind
      - alert: KvstoreStandbyNotFollowing
        expr: |
          max by (namespace, installation, state) (coracle_standby_state{system="kvstore", state=~"degraded|stalled|stopped|promoting"}) == 1
            or min by (namespace, installation, state) (min_over_time(coracle_standby_state{system="kvstore", state="starting"}[2h])) == 1
              and on (namespace, installation) coracle_standby_state{system="kvstore"} offset 2h
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The standby does not follow its source with all members. Its state is {{ $labels.state }}."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} says what to do. If a promotion was interrupted, repeat its command."
          runbook: docs/guides/standby.md#the-standby-does-not-follow
      - alert: KvstoreStandbyAgentDown
        expr: |
          group by (namespace, installation) (last_over_time(coracle_standby_state{system="kvstore"}[1d]))
            and on (namespace, installation) kvstore_is_primary
            unless on (namespace, installation) coracle_standby_state{system="kvstore"}
            unless on (namespace, installation) coracle_backup_restorable_timestamp_seconds{system="kvstore"}
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The standby's agent does not report, so nothing feeds its members."
          action: "kubectl -n {{ $labels.namespace }} describe pods -l app={{ or $labels.installation `kvstore` }}-backup-agent says why."
          runbook: docs/guides/standby.md#the-standby-does-not-follow
      - alert: KvstoreStandbyScrubOverdue
        expr: |
          time() - min by (namespace, installation) (coracle_standby_scrub_timestamp_seconds{system="kvstore"}) > 6 * 3600
            unless on (namespace, installation) coracle_standby_state{system="kvstore", state="starting"} == 1
        for: 1h
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: A copy of the standby has not been checked for six hours."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} --json has each member's last scrub, and the agent's log says why one fails."
          runbook: docs/guides/standby.md#a-scrub-is-overdue
      - alert: KvstoreStoreClosed
        expr: max by (namespace, installation) (coracle_backup_store_closed{system="kvstore"}) > 0
        for: 1m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: A standby has taken this store's place, so it serves no client."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} names the successor, and the writes that it lacks."
          runbook: docs/guides/standby.md#the-store-is-closed
      - alert: KvstoreParentServing
        expr: max by (namespace, installation) (coracle_backup_parent_serving{system="kvstore"}) > 0
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The store that this one has replaced has not closed, and may serve clients."
          action: "Keep clients away from the old site, and scale its members to 0 if it does not close."
          runbook: docs/guides/standby.md#the-parent-still-serves
  - name: kvstore-capacity
    interval: 2m
    rules:
      # The days that are left: the room above the last day's peak, divided by the growth in a day. Growth is measured
      # between the lows of two days, which a sawtooth does not move. The least of five measurements in two days counts,
      # so a single step is no growth either. A pod that is too young for all five is not judged.
      - alert: KvstoreFullInTwoWeeks
        expr: |
          (1 - max by (namespace, installation, pod, resource) (max_over_time(kvstore_capacity_used_ratio[1d])))
            / (min_over_time((
                min by (namespace, installation, pod, resource) (min_over_time(kvstore_capacity_used_ratio[1d]))
                  - min by (namespace, installation, pod, resource) (min_over_time(kvstore_capacity_used_ratio[1d] offset 1d))
              )[60h:12h]) > 0) < 15
            and on (namespace, installation, pod, resource) last_over_time(kvstore_capacity_used_ratio[1d] offset 84h)
            and on (namespace, installation, pod, resource) last_over_time(kvstore_capacity_used_ratio[1h])
        for: 1h
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The {{ $labels.resource }} of {{ $labels.pod }} will be full in about {{ $value | printf `%.0f` }} days."
          action: "Enlarge the PVC or raise the limit, or store less."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
      - alert: KvstoreNearlyFull
        expr: max by (namespace, installation, pod, resource) (kvstore_capacity_used_ratio) > 0.9
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: The {{ $labels.resource }} of {{ $labels.pod }} is {{ $value | humanizePercentage }} full."
          action: "Enlarge the PVC or raise the limit now."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
  # These need kube-state-metrics.
  - name: kvstore-rollouts
    rules:
      - alert: KvstoreRolloutStuck
        expr: |
          group by (namespace, installation) (label_replace(
            kube_statefulset_status_replicas_updated < kube_statefulset_replicas,
            "installation", "$1", "statefulset", "(?:kvstore|(.+?))(?:-shard-[0-9]+)?"
          )) unless group by (namespace, installation) (label_replace(
            changes(kube_statefulset_status_replicas_updated[10m]) > 0,
            "installation", "$1", "statefulset", "(?:kvstore|(.+?))(?:-shard-[0-9]+)?"
          )) and on (namespace, installation) kvstore_is_primary
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: Its rollout is unfinished, and replaces no more pods."
          action: "coracle status kvstore -n {{ $labels.namespace }} --release {{ or $labels.installation `kvstore` }} says what it waits for."
          runbook: docs/guides/rollouts.md#a-rollout-is-stuck
      - alert: KvstoreGuardDown
        expr: |
          group by (namespace, installation) (label_replace(
            kube_deployment_status_replicas_available{deployment=~".+-guard"} == 0,
            "installation", "$1", "deployment", "(?:kvstore|(.+))-guard"
          )) and on (namespace, installation) kvstore_is_primary
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `kvstore` }}: No pod of its rollout guard runs."
          action: "Begin no upgrade. kubectl -n {{ $labels.namespace }} describe pods -l app={{ or $labels.installation `kvstore` }}-guard says why."
          runbook: docs/guides/rollouts.md#the-guard-is-down
