# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
# Each installation is judged by itself. The series of one that is named mezo have no label `installation`.
groups:
  - name: mezo
    rules:
      - alert: MezoHalted
        expr: |
          max by (namespace, installation) (delta(cometbft_consensus_latest_block_height[1m])) < 1
          # Its pods are there, but none reports any more.
          or group by (namespace, installation) (last_over_time(cometbft_consensus_latest_block_height[1d]) and on (namespace, pod) up)
            unless on (namespace, installation) cometbft_consensus_latest_block_height
        for: 45s
        labels: { severity: critical, installation: &name "{{ or $labels.installation `mezo` }}" }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: The chain makes no blocks."
          action: "kubectl -n {{ $labels.namespace }} get pods -l app={{ or $labels.installation `mezo` }}: more than two thirds of the validators must run and reach each other. Their logs say why each round failed."
          runbook: docs/guides/mezo-troubleshooting.md#mezohalted
      # The same outage, if the pods are gone or have never answered. It waits longer, for an uninstall to show.
      - alert: MezoHalted
        expr: |
          group by (namespace, installation) (
            (
              # The first pod is gone, and its StatefulSet is not.
              last_over_time(cometbft_consensus_latest_block_height[1d])
                and on (namespace, pod) label_replace(kube_statefulset_replicas, "pod", "$1-0", "statefulset", "(.+)")
              # Without kube-state-metrics, nothing tells that from an uninstall.
              or last_over_time(cometbft_consensus_latest_block_height[1h]) unless on () kube_node_info
            ) unless on (namespace, pod) up
            or label_replace(up{job="mezo", pod=~".+-node-0-0"}, "installation", "$1", "pod", "mezo-node-0-0|(.+)-node-0-0")
              unless on (namespace, pod) last_over_time(cometbft_consensus_latest_block_height[1d])
          ) unless on (namespace, installation) cometbft_consensus_latest_block_height
        for: 2m
        labels: { severity: critical, installation: *name, reason: absent }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: Its pods are gone, or Prometheus has never reached them."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} says whether they run. If they do, look at Prometheus' targets."
          runbook: docs/guides/monitoring.md#all-pods-are-gone
      - alert: MezoValidatorDoesNotSign
        expr: max by (namespace, installation) (cometbft_consensus_missing_validators) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: A validator has not signed for ten minutes. With five, the chain stands still when another one fails."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }}, or the validators' logs, name it. Its pod, its disk, or a sign state that was lost: then it watches first."
          runbook: docs/guides/mezo-troubleshooting.md#mezovalidatordoesnotsign
      - alert: MezoDoubleVote
        # The median, because a node that catches up counts old evidence again.
        expr: quantile by (namespace, installation) (0.5, increase(cometbft_consensus_double_votes_total[15m])) > 0
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: Double signing: a validator has signed two different votes in one round."
          action: "Stop it, and look for a second process with its key, or a priv_validator_state.json out of a backup."
          runbook: docs/guides/mezo-troubleshooting.md#mezodoublevote
      - alert: MezoNodeBehind
        expr: cometbft_blocksync_syncing > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: {{ $labels.pod }} has not followed the chain for ten minutes."
          action: "kubectl -n {{ $labels.namespace }} logs {{ $labels.pod }}: it fetches blocks from others, or finds no peer."
          runbook: docs/guides/mezo-troubleshooting.md#mezonodebehind
      - alert: MezoSidecarAway
        expr: |
          max by (namespace, installation) (mezo_sidecar_failing) > 0
          or group by (namespace, installation) (mezo_data_repairs_total) unless on (namespace, installation) mezo_sidecar_failing
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: Ethereum has not been read for five minutes. The chain goes on, and deposits wait."
          action: "kubectl -n {{ $labels.namespace }} logs deployment/{{ with $labels.installation }}{{ . }}-{{ end }}ethereum-sidecar says why: the Ethereum node, its address in the Secret {{ with $labels.installation }}{{ . }}-{{ end }}ethereum-sidecar-config, or a gap in what it tells."
          runbook: docs/guides/mezo-troubleshooting.md#mezosidecaraway
      - alert: MezoBridgeStands
        expr: |
          min by (namespace, installation) (mezo_bridge_pending_locks) > 0
            and on (namespace, installation) max by (namespace, installation) (delta(mezo_bridge_locked_sequence[10m])) < 1
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: Deposits on Ethereum have waited for ten minutes, and none became BTC."
          action: "More than two thirds of the validators must see them: mezo_bridge_sidecar_failing names those that can't ask the sidecar."
          runbook: docs/guides/mezo-troubleshooting.md#mezobridgestands
      - alert: MezoTransferWaits
        expr: max by (namespace, installation) (mezo_bridge_oldest_transfer_seconds) > 3600
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: A deposit or withdrawal has not ended after an hour."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} names it, and what it waits for."
          runbook: docs/guides/mezo-troubleshooting.md#mezotransferwaits
      - alert: MezoBridgeTroubled
        expr: max by (namespace, installation) (mezo_bridge_problems) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: A validator knows a reason why transfers don't go on."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }}, or `health` in mezo_bridgeStatus, names the reason and what to do."
          runbook: docs/guides/mezo-troubleshooting.md#mezobridgetroubled
      - alert: MezoBridgeShort
        expr: max by (namespace, installation) (mezo_bridge_shortfall_btc) > 0
        for: 2m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: The contract on Ethereum lacks {{ $value }} tBTC to cover the chain's BTC."
          action: "coracle audit mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} compares both chains. Pause withdrawals with setBridgeLockdown until the contract is covered."
          runbook: docs/guides/mezo-troubleshooting.md#mezobridgeshort
      - alert: MezoSupplyWrong
        expr: max by (namespace, installation) (abs(mezo_bridge_surplus_btc)) > 0
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: There are more or fewer coins than came over the bridge."
          action: "Keep the data and the logs of a validator, and stop the bridge: kubectl -n {{ $labels.namespace }} scale deployment {{ with $labels.installation }}{{ . }}-{{ end }}ethereum-sidecar --replicas=0."
          runbook: docs/guides/mezo-troubleshooting.md#mezosupplywrong
      - alert: MezoPoolFull
        expr: max by (namespace, installation) (cometbft_mempool_size) > 9000
        for: 1m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: More than 9,000 transactions wait. At mempool.size, 10,000 unless you set it, the cheapest are refused."
          action: "Look at the blocks: full ones (cometbft_consensus_block_size_bytes) mean more demand than capacity, empty ones nonce gaps or low fees."
          runbook: docs/guides/mezo-troubleshooting.md#mezopoolfull
      - alert: MezoDiskFilling
        expr: |
          label_replace(
            min by (namespace, persistentvolumeclaim) (
              kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"mezo-node-data-.*|data-(.+-)?ethereum-[0-9]+"}
                / kubelet_volume_stats_capacity_bytes
            ) < 0.1,
            "installation", "$1", "persistentvolumeclaim", "(?:mezo-node-)?data-(?:mezo|(.+))-(?:node-[0-9]+|ethereum)-[0-9]+"
          )
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: {{ $labels.persistentvolumeclaim }} has less than a tenth left. A validator with a full disk stops."
          action: "Enlarge the PVC: kubectl -n {{ $labels.namespace }} edit pvc {{ $labels.persistentvolumeclaim }}."
          runbook: docs/guides/mezo-troubleshooting.md#mezodiskfilling
      - alert: MezoKilled
        expr: |
          group by (namespace, installation, pod) (last_over_time(mezo_data_repairs_total[1d]))
          and on (namespace, pod) (
            kube_pod_container_status_last_terminated_exitcode == 137
              and on (namespace, pod, container) increase(kube_pod_container_status_restarts_total{pod=~".+-node-.+"}[15m]) > 0
          )
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: {{ $labels.pod }} was killed, not stopped (exit code 137)."
          action: "kubectl -n {{ $labels.namespace }} describe pod {{ $labels.pod }}: OOMKilled asks for more memory; otherwise the grace period or the node."
          runbook: docs/guides/mezo-troubleshooting.md#mezokilled
      - alert: MezoDataMissing
        expr: min by (namespace, installation, record) (mezo_data_missing) > 0
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: All nodes have empty or old disks, so they make no blocks and serve nobody."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} names the command that restores a backup, and the one that accepts the loss."
          runbook: docs/guides/mezo-troubleshooting.md#mezodatamissing
      - alert: MezoDataDamaged
        expr: mezo_data_damaged == 1
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: {{ $labels.pod }} has corrupt data, and neither votes nor serves until it is repaired."
          action: "coracle verify mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} names the file. The node repairs itself if a peer has the chain; otherwise its log says what to do."
          runbook: docs/guides/mezo-troubleshooting.md#mezodatadamaged
      - alert: MezoDataDiverged
        expr: mezo_result_differs == 1
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: {{ $labels.pod }} computes another result than two thirds of the validators have committed."
          action: "It syncs anew once. If it still differs, give it the version that the others run."
          runbook: docs/guides/mezo-troubleshooting.md#mezodatadiverged
      - alert: MezoDataRepaired
        expr: increase(mezo_data_repairs_total[1d]) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: {{ $labels.pod }} has repaired corrupt data, so its disk is suspect."
          action: "Check the disk and the machine's memory. The damaged files are in data/quarantine."
          runbook: docs/guides/mezo-troubleshooting.md#mezodatarepaired
      - alert: MezoReaderTooOld
        expr: mezo_oldest_reader_age_seconds > 3600
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: A backup, snapshot or scan has been reading at {{ or $labels.pod $labels.instance }} for an hour. No space is reused meanwhile."
          action: "Find the slow backup or the member that is copying. End it, or give it a faster link or disk."
          runbook: docs/guides/monitoring.md#reader-too-old
  - name: mezo-backups
    rules:
      - alert: MezoNoBackups
        expr: |
          count by (namespace, installation) (mezo_data_repairs_total)
            unless max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="mezo"}) > 0
        for: 15m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: No agent reports a backup."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: MezoBackupTooOld
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="mezo"}) > 0)
            > 2 * max by (namespace, installation) (coracle_backup_interval_seconds{system="mezo"}) + 3600
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: A restore would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: MezoBaseBackupOverdue
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_last_base_timestamp_seconds{system="mezo"}) > 0)
            > max by (namespace, installation) (coracle_backup_base_interval_seconds{system="mezo"}) + 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: A scheduled base backup is more than an hour late."
          action: "coracle backup mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
      - alert: MezoBackupForked
        expr: time() - (max by (namespace, installation) (coracle_backup_fork_timestamp_seconds{system="mezo"}) > 0) < 86400
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: The members are a copy of the archived store, or have lost some of its data."
          action: "coracle backups mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} shows both histories."
          runbook: docs/guides/monitoring.md#backup-forked
      - alert: MezoCopyRunning
        expr: max by (namespace, installation) (coracle_backup_running_copies{system="mezo"}) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: Another store runs with the same data or keys."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} says where."
          runbook: docs/guides/monitoring.md#copy-running
      - alert: MezoBackupObjectLost
        expr: |
          sum by (namespace, installation) (increase(coracle_backup_lost_objects_total{system="mezo"}[1h])) > 0
            or sum by (namespace, installation) (coracle_backup_lost_objects_total{system="mezo"} unless coracle_backup_lost_objects_total{system="mezo"} offset 1h) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: An object is missing from the archive."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} names it."
          runbook: docs/guides/monitoring.md#backup-object-lost
      - alert: MezoBackupLacksKeys
        expr: max by (namespace, installation) (coracle_backup_missing_keys{system="mezo"}) > 0
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: The newest backup lacks private keys that an earlier one has."
          action: "coracle backups mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} lists the backups."
          runbook: docs/guides/monitoring.md#backup-lacks-keys
      - alert: MezoTrialRestoreFailing
        expr: |
          max by (namespace, installation) (coracle_backup_trial_failed{system="mezo"}) > 0
            or time() - (max by (namespace, installation) (coracle_backup_trial_due_timestamp_seconds{system="mezo"}) > 0) > 3 * 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: The last trial restore has failed, or is three hours late."
          action: "coracle backups mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} --verify runs one."
          runbook: docs/guides/monitoring.md#trial-restore-failing
  - name: mezo-capacity
    interval: 2m
    rules:
      # The days that are left: the room above the last day's peak, divided by the growth in a day. Growth is measured
      # between the lows of two days, which a sawtooth does not move. The least of five measurements in two days counts,
      # so a single step is no growth either. A pod that is too young for all five is not judged.
      - alert: MezoFullInTwoWeeks
        expr: |
          (1 - max by (namespace, installation, pod, resource) (max_over_time(mezo_capacity_used_ratio[1d])))
            / (min_over_time((
                min by (namespace, installation, pod, resource) (min_over_time(mezo_capacity_used_ratio[1d]))
                  - min by (namespace, installation, pod, resource) (min_over_time(mezo_capacity_used_ratio[1d] offset 1d))
              )[60h:12h]) > 0) < 15
            and on (namespace, installation, pod, resource) last_over_time(mezo_capacity_used_ratio[1d] offset 84h)
            and on (namespace, installation, pod, resource) last_over_time(mezo_capacity_used_ratio[1h])
        for: 1h
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: The {{ $labels.resource }} of {{ $labels.pod }} will be full in about {{ $value | printf `%.0f` }} days."
          action: "Enlarge the PVC or raise the limit, or store less."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
      - alert: MezoNearlyFull
        expr: max by (namespace, installation, pod, resource) (mezo_capacity_used_ratio) > 0.9
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: The {{ $labels.resource }} of {{ $labels.pod }} is {{ $value | humanizePercentage }} full."
          action: "Enlarge the PVC or raise the limit now."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
  # These need kube-state-metrics.
  - name: mezo-rollouts
    rules:
      - alert: MezoRolloutStuck
        expr: |
          group by (namespace, installation) (label_replace(
            kube_statefulset_status_replicas_updated{statefulset=~".+-node-[0-9]+"} < kube_statefulset_replicas,
            "installation", "$1", "statefulset", "(?:mezo|(.+?))-node-[0-9]+"
          )) unless group by (namespace, installation) (label_replace(
            changes(kube_statefulset_status_replicas_updated{statefulset=~".+-node-[0-9]+"}[10m]) > 0,
            "installation", "$1", "statefulset", "(?:mezo|(.+?))-node-[0-9]+"
          )) and on (namespace, installation) cometbft_consensus_latest_block_height
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: Its rollout is unfinished, and replaces no more pods."
          action: "coracle status mezo -n {{ $labels.namespace }} --release {{ or $labels.installation `mezo` }} says what it waits for."
          runbook: docs/guides/rollouts.md#a-rollout-is-stuck
      - alert: MezoGuardDown
        expr: |
          group by (namespace, installation) (label_replace(
            kube_deployment_status_replicas_available{deployment=~".+-guard"} == 0,
            "installation", "$1", "deployment", "(?:mezo|(.+))-guard"
          )) and on (namespace, installation) cometbft_consensus_latest_block_height
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mezo` }}: No pod of its rollout guard runs."
          action: "Begin no upgrade. kubectl -n {{ $labels.namespace }} describe pods -l app={{ or $labels.installation `mezo` }}-guard says why."
          runbook: docs/guides/rollouts.md#the-guard-is-down
