# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
# Each installation is judged by itself. The series of one that is named whitewater have no label `installation`.
groups:
  - name: whitewater
    rules:
      - alert: WhitewaterNoLeader
        expr: |
          max by (namespace, installation) (whitewater_is_leader) < 1
          # Its pods are there, but none reports any more.
          or group by (namespace, installation) (last_over_time(whitewater_is_leader[1d]) and on (namespace, pod) up)
            unless on (namespace, installation) whitewater_is_leader
        for: 45s
        labels: { severity: critical, installation: &name "{{ or $labels.installation `whitewater` }}" }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: No member of whitewater leads; nothing can be written, and only stale reads are answered."
          action: "kubectl -n {{ $labels.namespace }} get pods -l app={{ or $labels.installation `whitewater` }}: more than half of the voters must be up and reach each other."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaternoleader
      # The same outage, if the pods are gone or have never answered. It waits longer, for an uninstall to show.
      - alert: WhitewaterNoLeader
        expr: |
          group by (namespace, installation) (
            (
              # The first pod is gone, and its StatefulSet is not.
              last_over_time(whitewater_is_leader[1d])
                and on (namespace, pod) label_replace(kube_statefulset_replicas, "pod", "$1-0", "statefulset", "(.+)")
              # Without kube-state-metrics, nothing tells that from an uninstall.
              or last_over_time(whitewater_is_leader[1h]) unless on () kube_node_info
            ) unless on (namespace, pod) up
            or label_replace(up{job="whitewater", pod=~".+-0"}, "installation", "$1", "pod", "whitewater-0|(.+)-0")
              unless on (namespace, pod) last_over_time(whitewater_is_leader[1d])
          ) unless on (namespace, installation) whitewater_is_leader
        for: 2m
        labels: { severity: critical, installation: *name, reason: absent }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: Its pods are gone, or Prometheus has never reached them."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} says whether they run. If they do, look at Prometheus' targets."
          runbook: docs/guides/monitoring.md#all-pods-are-gone
      - alert: WhitewaterNoMajorityToSpare
        expr: max by (namespace, installation) (whitewater_inactive_members and whitewater_is_leader == 1) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The leader has not heard a member for ten minutes."
          action: "whitewater members names it. Check its pod, its disk and the network. For a lost disk, run coracle replace-disk."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaternomajoritytospare
      - alert: WhitewaterLearnerStuck
        expr: max by (namespace, installation) (whitewater_learners and whitewater_is_leader == 1) > 0
        for: 30m
        labels: { severity: info, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: A member has been a learner for half an hour."
          action: "Expected of ordinals from MAX_VOTERS on; of a lower one, look at its log and its disk."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterlearnerstuck
      - alert: WhitewaterElections
        expr: |
          sum by (namespace, installation) (increase(whitewater_elections_total[15m])) > 5
          # Upgrades and drains replace pods, which hand over on purpose.
          unless on (namespace, installation) (last_over_time(whitewater_is_leader[15m]) unless on (namespace, instance) up)
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: More than five elections in 15 minutes."
          action: "Look for slow disks (whitewater_append_seconds), starved pods, or an ELECTION_MS that is too short for the network."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterelections
      - alert: WhitewaterStarved
        expr: max by (namespace, installation, pod) (rate(whitewater_cpu_wait_seconds_total[5m])) > 0.5
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: {{ $labels.pod }} waits for a core more than half of the time."
          action: "Raise its CPU request or limit, or move it to a node with free cores: kubectl -n {{ $labels.namespace }} top pod {{ $labels.pod }}."
          runbook: docs/guides/busy-nodes.md#a-member-is-starved
      - alert: WhitewaterSlowMember
        expr: max by (namespace, installation, member, cause) (whitewater_slow_member) > 0
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: {{ $labels.member }} has a much slower {{ $labels.cause }} than the other members."
          action: "It does not lead while a majority is fast, but its own clients wait for it. Look at its volume and its node: kubectl -n {{ $labels.namespace }} describe pod {{ $labels.member }}."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterslowmember
      - alert: WhitewaterSlowCommits
        expr: histogram_quantile(0.99, sum by (namespace, installation, le) (rate(whitewater_commit_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: One write in a hundred takes longer than 250 ms."
          action: "Compare whitewater_append_seconds of the members: a majority's disks decide."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterslowcommits
      - alert: WhitewaterQuota
        expr: max by (namespace, installation) (whitewater_store_bytes / (whitewater_store_quota_bytes > 0)) > 0.8
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The store has used 80 % of its quota; at 100 % writes are refused."
          action: "Delete keys and compact (etcdctl compact), or raise QUOTA_MIB together with the memory limit."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterquota
      - alert: WhitewaterMemory
        expr: max by (namespace, installation) (whitewater_store_memory_ratio) > 0.8
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The store has used 80 % of the memory that it may have; at 100 % writes are refused."
          action: "Delete keys and compact (etcdctl compact), or raise the memory limit."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewatermemory
      - alert: WhitewaterAlarm
        expr: max by (namespace, installation) (whitewater_alarms) > 0
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: An alarm is active, so writes are refused."
          action: "etcdctl alarm list; that member's log names the limit. Free space, then etcdctl alarm disarm."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewateralarm
      - alert: WhitewaterDiskFilling
        expr: min by (namespace, installation, instance, pod) (whitewater_disk_free_bytes) < 268435456
        for: 1m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: Less than 256 MiB is free at {{ or $labels.pod $labels.instance }}; below DISK_RESERVE_MIB it takes no writes and gives up leadership."
          action: "Enlarge the PVC."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterdiskfilling
      - alert: WhitewaterDataMissing
        expr: min by (namespace, installation, record) (whitewater_data_missing) > 0
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: All members have empty or old disks, and serve nobody."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} names the command that restores a backup, and the one that accepts the loss."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterdatamissing
      - alert: WhitewaterDataDamaged
        expr: max by (namespace, installation, instance, pod) (whitewater_data_damaged) > 0
        for: 2m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The data of {{ or $labels.pod $labels.instance }} is corrupt or incomplete, and not repaired yet."
          action: "coracle verify whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} names the file. A repair needs a majority of intact voters that are up."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterdatadamaged
      - alert: WhitewaterDataDiverged
        expr: max by (namespace, installation) (whitewater_data_diverged) > 0
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: Members hold different data, and nothing says which one is right."
          action: "coracle verify whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} names them. Save a snapshot of each, then replace the disks of the wrong ones."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterdatadiverged
      - alert: WhitewaterDataRepaired
        expr: delta(whitewater_data_repairs_total[1d]) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: {{ or $labels.pod $labels.instance }} has repaired its data; its disk is suspect."
          action: "GET /integrity at port 8090 names the file. If it happens again, replace the disk."
          runbook: docs/guides/whitewater-troubleshooting.md#whitewaterdatarepaired
      - alert: WhitewaterReaderTooOld
        expr: whitewater_oldest_reader_age_seconds > 3600
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: A backup, snapshot or scan has been reading at {{ or $labels.pod $labels.instance }} for an hour. No space is reused meanwhile."
          action: "Find the slow backup or the member that is copying. End it, or give it a faster link or disk."
          runbook: docs/guides/monitoring.md#reader-too-old
  - name: whitewater-backups
    rules:
      - alert: WhitewaterWaitsForBackup
        expr: max by (namespace, installation) (coracle_backup_awaited{system="whitewater"}) > 0
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The new store serves nobody, because it waits for its backup."
          action: "kubectl -n {{ $labels.namespace }} logs -l app={{ or $labels.installation `whitewater` }}-backup-agent shows the progress, or why there is none."
          runbook: docs/guides/monitoring.md#waits-for-backup
      - alert: WhitewaterNoBackups
        expr: |
          count by (namespace, installation) (whitewater_is_leader)
            unless max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="whitewater"}) > 0
            unless on (namespace, installation) coracle_standby_state{system="whitewater"}
        for: 15m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: No agent reports a backup."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: WhitewaterBackupTooOld
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="whitewater"}) > 0)
            > 2 * max by (namespace, installation) (coracle_backup_interval_seconds{system="whitewater"}) + 120
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: A restore would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: WhitewaterBaseBackupOverdue
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_last_base_timestamp_seconds{system="whitewater"}) > 0)
            > max by (namespace, installation) (coracle_backup_base_interval_seconds{system="whitewater"}) + 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: A scheduled base backup is more than an hour late."
          action: "coracle backup whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
      - alert: WhitewaterBackupGap
        expr: |
          sum by (namespace, installation) (increase(coracle_backup_gaps_total{system="whitewater"}[1h])) > 0
            or sum by (namespace, installation) (coracle_backup_gaps_total{system="whitewater"} unless coracle_backup_gaps_total{system="whitewater"} offset 1h) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The archived log has a gap, whose moments can't be restored."
          action: "coracle backups whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} shows the gap and its cause."
          runbook: docs/guides/monitoring.md#backup-gap
      - alert: WhitewaterBackupForked
        expr: time() - (max by (namespace, installation) (coracle_backup_fork_timestamp_seconds{system="whitewater"}) > 0) < 86400
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The members are a copy of the archived store, or have lost some of its data."
          action: "coracle backups whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} shows both histories."
          runbook: docs/guides/monitoring.md#backup-forked
      - alert: WhitewaterCopyRunning
        expr: max by (namespace, installation) (coracle_backup_running_copies{system="whitewater"}) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: Another store runs with the same data or keys."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} says where."
          runbook: docs/guides/monitoring.md#copy-running
      - alert: WhitewaterBackupObjectLost
        expr: |
          sum by (namespace, installation) (increase(coracle_backup_lost_objects_total{system="whitewater"}[1h])) > 0
            or sum by (namespace, installation) (coracle_backup_lost_objects_total{system="whitewater"} unless coracle_backup_lost_objects_total{system="whitewater"} offset 1h) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: An object is missing from the archive."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} names it."
          runbook: docs/guides/monitoring.md#backup-object-lost
      - alert: WhitewaterTrialRestoreFailing
        expr: |
          max by (namespace, installation) (coracle_backup_trial_failed{system="whitewater"}) > 0
            or time() - (max by (namespace, installation) (coracle_backup_trial_due_timestamp_seconds{system="whitewater"}) > 0) > 3 * 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The last trial restore has failed, or is three hours late."
          action: "coracle backups whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} --verify runs one."
          runbook: docs/guides/monitoring.md#trial-restore-failing
  - name: whitewater-standby
    rules:
      # An idle source confirms every 30 s that nothing was written. If its agent is dead, the lag grows.
      - alert: WhitewaterStandbyBehind
        expr: |
          max by (namespace, installation) (coracle_standby_lag_seconds{system="whitewater"}) > 90
            unless on (namespace, installation) coracle_standby_state{system="whitewater", state="starting"} == 1
        for: 2m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: A promotion of this standby would lose more than 90 seconds of writes."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} says whether the source's archive has ended, or the standby is slow."
          runbook: docs/guides/standby.md#the-standby-is-behind
      - alert: WhitewaterStandbyNotFollowing
        expr: |
          max by (namespace, installation, state) (coracle_standby_state{system="whitewater", state=~"degraded|stalled|stopped|promoting"}) == 1
            or min by (namespace, installation, state) (min_over_time(coracle_standby_state{system="whitewater", state="starting"}[2h])) == 1
              and on (namespace, installation) coracle_standby_state{system="whitewater"} offset 2h
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The standby does not follow its source with all members. Its state is {{ $labels.state }}."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} says what to do. If a promotion was interrupted, repeat its command."
          runbook: docs/guides/standby.md#the-standby-does-not-follow
      - alert: WhitewaterStandbyAgentDown
        expr: |
          group by (namespace, installation) (last_over_time(coracle_standby_state{system="whitewater"}[1d]))
            and on (namespace, installation) whitewater_is_leader
            unless on (namespace, installation) coracle_standby_state{system="whitewater"}
            unless on (namespace, installation) coracle_backup_restorable_timestamp_seconds{system="whitewater"}
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The standby's agent does not report, so nothing feeds its members."
          action: "kubectl -n {{ $labels.namespace }} describe pods -l app={{ or $labels.installation `whitewater` }}-backup-agent says why."
          runbook: docs/guides/standby.md#the-standby-does-not-follow
      - alert: WhitewaterStandbyScrubOverdue
        expr: |
          time() - min by (namespace, installation) (coracle_standby_scrub_timestamp_seconds{system="whitewater"}) > 6 * 3600
            unless on (namespace, installation) coracle_standby_state{system="whitewater", state="starting"} == 1
        for: 1h
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: A copy of the standby has not been checked for six hours."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} --json has each member's last scrub, and the agent's log says why one fails."
          runbook: docs/guides/standby.md#a-scrub-is-overdue
      - alert: WhitewaterStoreClosed
        expr: max by (namespace, installation) (coracle_backup_store_closed{system="whitewater"}) > 0
        for: 1m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: A standby has taken this store's place, so it serves no client."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} names the successor, and the writes that it lacks."
          runbook: docs/guides/standby.md#the-store-is-closed
      - alert: WhitewaterParentServing
        expr: max by (namespace, installation) (coracle_backup_parent_serving{system="whitewater"}) > 0
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The store that this one has replaced has not closed, and may serve clients."
          action: "Keep clients away from the old site, and scale its members to 0 if it does not close."
          runbook: docs/guides/standby.md#the-parent-still-serves
  - name: whitewater-capacity
    interval: 2m
    rules:
      # The days that are left: the room above the last day's peak, divided by the growth in a day. Growth is measured
      # between the lows of two days, which a sawtooth does not move. The least of five measurements in two days counts,
      # so a single step is no growth either. A pod that is too young for all five is not judged.
      - alert: WhitewaterFullInTwoWeeks
        expr: |
          (1 - max by (namespace, installation, pod, resource) (max_over_time(whitewater_capacity_used_ratio[1d])))
            / (min_over_time((
                min by (namespace, installation, pod, resource) (min_over_time(whitewater_capacity_used_ratio[1d]))
                  - min by (namespace, installation, pod, resource) (min_over_time(whitewater_capacity_used_ratio[1d] offset 1d))
              )[60h:12h]) > 0) < 15
            and on (namespace, installation, pod, resource) last_over_time(whitewater_capacity_used_ratio[1d] offset 84h)
            and on (namespace, installation, pod, resource) last_over_time(whitewater_capacity_used_ratio[1h])
        for: 1h
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The {{ $labels.resource }} of {{ $labels.pod }} will be full in about {{ $value | printf `%.0f` }} days."
          action: "Enlarge the PVC or raise the limit, or store less."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
      - alert: WhitewaterNearlyFull
        expr: max by (namespace, installation, pod, resource) (whitewater_capacity_used_ratio{resource=~"disk|heap|memory"}) > 0.9
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: The {{ $labels.resource }} of {{ $labels.pod }} is {{ $value | humanizePercentage }} full."
          action: "Enlarge the PVC or raise the limit now."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
  # These need kube-state-metrics.
  - name: whitewater-rollouts
    rules:
      - alert: WhitewaterRolloutStuck
        expr: |
          group by (namespace, installation) (label_replace(
            kube_statefulset_status_replicas_updated < kube_statefulset_replicas,
            "installation", "$1", "statefulset", "(?:whitewater|(.+?))"
          )) unless group by (namespace, installation) (label_replace(
            changes(kube_statefulset_status_replicas_updated[10m]) > 0,
            "installation", "$1", "statefulset", "(?:whitewater|(.+?))"
          )) and on (namespace, installation) whitewater_is_leader
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: Its rollout is unfinished, and replaces no more pods."
          action: "coracle status whitewater -n {{ $labels.namespace }} --release {{ or $labels.installation `whitewater` }} says what it waits for."
          runbook: docs/guides/rollouts.md#a-rollout-is-stuck
      - alert: WhitewaterGuardDown
        expr: |
          group by (namespace, installation) (label_replace(
            kube_deployment_status_replicas_available{deployment=~".+-guard"} == 0,
            "installation", "$1", "deployment", "(?:whitewater|(.+))-guard"
          )) and on (namespace, installation) whitewater_is_leader
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `whitewater` }}: No pod of its rollout guard runs."
          action: "Begin no upgrade. kubectl -n {{ $labels.namespace }} describe pods -l app={{ or $labels.installation `whitewater` }}-guard says why."
          runbook: docs/guides/rollouts.md#the-guard-is-down
