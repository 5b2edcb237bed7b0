# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
groups:
  - name: mezo
    rules:
      - alert: MezoHalted
        expr: max(delta(cometbft_consensus_latest_block_height[1m])) < 1 or absent(cometbft_consensus_latest_block_height)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The chain makes no blocks.
          action: "kubectl get pods -l type=node: more than two thirds of the validators must run and reach each other. Their logs say why each round failed."
      - alert: MezoValidatorDoesNotSign
        expr: max(cometbft_consensus_missing_validators) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A validator has not signed for two minutes. With five, the chain stands still when another one fails.
          action: "coracle status mezo, or the validators' logs, name it. Its pod, its disk, or a sign state that was lost: then it watches first."
      - alert: MezoDoubleVote
        expr: max(cometbft_consensus_byzantine_validators) > 0
        labels: { severity: critical }
        annotations:
          summary: A validator has signed two different votes at one place.
          action: "Stop it, and look for a second process with its key, or a priv_validator_state.json out of a backup."
      - alert: MezoNodeBehind
        expr: cometbft_blocksync_syncing > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.pod }} has not followed the chain for ten minutes."
          action: "kubectl logs {{ $labels.pod }}: it fetches blocks from others, or finds no peer."
      - alert: MezoSidecarAway
        expr: max(mezo_sidecar_failing) > 0 or absent(mezo_sidecar_failing)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Ethereum has not been read for five minutes. The chain goes on, and no coins come over.
          action: "kubectl logs deployment/ethereum-sidecar says why: the Ethereum node, its address in the Secret ethereum-sidecar-config, or a gap in what it tells."
      - alert: MezoBridgeStands
        expr: min(mezo_bridge_pending_locks) > 0 and on () max(delta(mezo_bridge_locked_sequence[10m])) < 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Locks on Ethereum have waited for ten minutes, and none became BTC.
          action: "More than two thirds of the validators must see them: mezo_bridge_sidecar_failing names those that can't ask the sidecar."
      - alert: MezoTransferWaits
        expr: max(mezo_bridge_oldest_transfer_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A deposit or withdrawal has not ended after an hour.
          action: "coracle status mezo names it, and what it waits for."
      - alert: MezoBridgeTroubled
        expr: max(mezo_bridge_problems) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A validator knows a reason why transfers don't go on.
          action: "coracle status mezo, or `health` in mezo_bridgeStatus, names the reason and what to do."
      - alert: MezoBridgeShort
        expr: max(mezo_bridge_shortfall_btc) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The contract on Ethereum lacks {{ $value }} tBTC to cover the chain's BTC."
          action: "coracle audit mezo compares both chains. Pause withdrawals with setBridgeLockdown until the contract is covered."
      - alert: MezoSupplyWrong
        expr: max(abs(mezo_bridge_surplus_btc)) > 0
        labels: { severity: critical }
        annotations:
          summary: There are more or fewer coins than came over the bridge.
          action: "Keep the data and the logs of a validator, and stop the bridge: kubectl scale deployment ethereum-sidecar --replicas=0."
      - alert: MezoPoolFull
        expr: max(cometbft_mempool_size) > 9000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: More than 9,000 transactions wait. At mempool.size, 10,000 unless you set it, the cheapest are refused.
          action: "Look at the blocks: full ones (cometbft_consensus_block_size_bytes) mean more demand than room, empty ones a halted chain."
      - alert: MezoDiskFilling
        expr: |
          min by (persistentvolumeclaim) (
            kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"mezo-node-data-.*|data-ethereum-.*"}
              / kubelet_volume_stats_capacity_bytes
          ) < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.persistentvolumeclaim }} has less than a tenth left. A validator without room stops."
          action: "Grow the claim: kubectl edit pvc {{ $labels.persistentvolumeclaim }}."
      - alert: MezoKilled
        expr: |
          kube_pod_container_status_last_terminated_exitcode{pod=~"mezo-node-.*"} == 137
            and on (pod, container) increase(kube_pod_container_status_restarts_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.pod }} was killed, not stopped (exit code 137)."
          action: "kubectl describe pod {{ $labels.pod }}: OOMKilled asks for more memory; otherwise the grace period or the node."
      - alert: MezoDataDamaged
        expr: mezo_data_damaged == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.pod }} has corrupt data, and neither votes nor serves until it is repaired."
          action: "coracle verify mezo names the file. The node repairs itself if a peer has the chain; otherwise its log says what to do."
      - alert: MezoDataDiverged
        expr: mezo_result_differs == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.pod }} computes another result than two thirds of the validators have committed."
          action: "It syncs anew once. If it still differs, give it the version that the others run."
      - alert: MezoDataRepaired
        expr: increase(mezo_data_repairs_total[1d]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.pod }} has repaired corrupt data, so its disk is suspect."
          action: "Check the disk and the machine's memory. The damaged files are in data/quarantine."
  - name: mezo-backups
    rules:
      - alert: MezoNoBackups
        expr: |
          count by (namespace) (mezo_data_repairs_total)
            unless max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="mezo"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No agent reports a backup of mezo in {{ $labels.namespace }}."
          action: "coracle status mezo -n {{ $labels.namespace }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: MezoBackupTooOld
        expr: |
          time() - (max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="mezo"}) > 0)
            > 2 * max by (namespace) (coracle_backup_interval_seconds{system="mezo"}) + 3600
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "A restore of mezo in {{ $labels.namespace }} would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status mezo -n {{ $labels.namespace }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: MezoBaseBackupOverdue
        expr: |
          time() - (max by (namespace) (coracle_backup_last_base_timestamp_seconds{system="mezo"}) > 0)
            > max by (namespace) (coracle_backup_base_interval_seconds{system="mezo"}) + 3600
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "A scheduled base backup of mezo in {{ $labels.namespace }} is more than an hour late."
          action: "coracle backup mezo -n {{ $labels.namespace }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
