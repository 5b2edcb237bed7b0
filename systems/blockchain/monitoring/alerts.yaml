# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
# Each installation is judged by itself. The series of one that is named blockchain have no label `installation`.
groups:
  - name: blockchain
    rules:
      - alert: BlockchainDown
        expr: |
          group by (namespace, installation) (last_over_time(blockchain_height[1d]) and on (namespace, pod) up)
            unless on (namespace, installation) blockchain_height
        for: 2m
        labels: { severity: critical, installation: &name "{{ or $labels.installation `blockchain` }}" }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: No node answers."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} says what the pods wait for."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchaindown
      # The same outage, if the pods are gone or have never answered. It waits longer, for an uninstall to show.
      - alert: BlockchainDown
        expr: |
          group by (namespace, installation) (
            (
              # The first pod is gone, and its StatefulSet is not.
              last_over_time(blockchain_height[1d])
                and on (namespace, pod) label_replace(kube_statefulset_replicas, "pod", "$1-0", "statefulset", "(.+)")
              # Without kube-state-metrics, nothing tells that from an uninstall.
              or last_over_time(blockchain_height[1h]) unless on () kube_node_info
            ) unless on (namespace, pod) up
            or label_replace(up{job="blockchain", pod=~"(.+-)?miner-0"}, "installation", "$1", "pod", "(.+)-miner-0")
              unless on (namespace, pod) last_over_time(blockchain_height[1d])
          ) unless on (namespace, installation) blockchain_height
        for: 2m
        labels: { severity: critical, installation: *name, reason: absent }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Its pods are gone, or Prometheus has never reached them."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} says whether they run. If they do, look at Prometheus' targets."
          runbook: docs/guides/monitoring.md#all-pods-are-gone
      - alert: BlockchainStateFailed
        expr: max by (namespace, installation) (blockchain_chain_state) > 0
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: A node takes no blocks (1 disk full, 2 failed, 3 closed)."
          action: "kubectl -n {{ $labels.namespace }} logs POD -c blockchain-node says why. A full disk is tried again by itself once there is free space."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchainstatefailed
      - alert: BlockchainDataMissing
        expr: min by (namespace, installation, record) (blockchain_data_missing) > 0
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Nodes serve nobody, because all chains are empty or old, or a volume has lost its wallets."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} names the command that restores a backup, and the one that accepts the loss."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchaindatamissing
      - alert: BlockchainDataDamaged
        expr: blockchain_data_damaged == 1
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: A node's chain or wallet file is damaged, and it does not serve."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} names the file. A chain is repaired once a peer has all blocks; a wallet file needs its backup."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchaindatadamaged
      - alert: BlockchainDataDiverged
        expr: |
          max by (namespace, installation, block) (blockchain_utxo_digest)
            != min by (namespace, installation, block) (blockchain_utxo_digest)
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Nodes have different coins after the same block."
          action: "coracle verify blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} names the node that differs. Replace its PVC with -data- in the name: coracle replace-disk --claim."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchaindatadiverged
      - alert: BlockchainDataRepaired
        expr: increase(blockchain_data_repairs_total[1h]) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: A node has repaired damaged data, so its disk is suspect."
          action: "Back up its wallets, and check or replace the disk. A damaged database is kept in the folder quarantine."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchaindatarepaired
      - alert: BlockchainReaderTooOld
        expr: blockchain_oldest_reader_age_seconds > 3600
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: A backup, snapshot or scan has been reading at {{ or $labels.pod $labels.instance }} for an hour. No space is reused meanwhile."
          action: "Find the slow backup or the member that is copying. End it, or give it a faster link or disk."
          runbook: docs/guides/monitoring.md#reader-too-old
      - alert: BlockchainNoPeers
        expr: |
          min by (namespace, installation) (blockchain_peers_inbound + blockchain_peers_outbound) < 1
          # Unless it has been alone all day.
          and count by (namespace, installation) (group by (namespace, installation, pod) (last_over_time(blockchain_height[1d]))) > 1
        for: 2m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: A node has no peer; payments made there reach nobody."
          action: "kubectl -n {{ $labels.namespace }} get endpoints {{ with $labels.installation }}{{ . }}-{{ end }}miner-headless; look for network policies and bans (blockchain_bans)."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchainnopeers
      - alert: BlockchainNodesDisagree
        expr: max by (namespace, installation) (blockchain_height) - min by (namespace, installation) (blockchain_height) > 6
        for: 2m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: One node is more than six blocks behind another."
          action: "blockchain_syncing says whether it catches up; if not, compare getchaintips of both."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchainnodesdisagree
      - alert: BlockchainNoBlocks
        expr: |
          time() - max by (namespace, installation) (blockchain_tip_time_seconds) > 300
            and max by (namespace, installation) (blockchain_mining) == 1
        for: 2m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Miners work and no block came for five minutes."
          action: "Expected on regtest. On devnet: compare blockchain_hash_rate and blockchain_difficulty; the difficulty falls by itself."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchainnoblocks
      - alert: BlockchainDeepReorganisation
        expr: increase(blockchain_blocks_disconnected_total[10m]) > 6
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Reorgs have undone more than six blocks within ten minutes."
          action: "Usually a healed partition: see since when nodes had no common peers."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchaindeepreorganisation
      - alert: BlockchainRateLimitsLocal
        expr: max by (namespace, installation) (blockchain_rate_limits_degraded) == 1
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Redis is down; each webserver counts requests for itself, so that clients get a multiple of their limit."
          action: "kubectl -n {{ $labels.namespace }} get pods -l app={{ with $labels.installation }}{{ . }}-{{ end }}redis. Limits are shared again within a second of its return."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchainratelimitslocal
      - alert: BlockchainPeersBanned
        expr: increase(blockchain_peers_banned_total[10m]) > 3
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Several peers broke the rules within ten minutes."
          action: "The log names them (peer misbehaves); of your own nodes, one may run another version or network."
          runbook: docs/guides/blockchain-troubleshooting.md#blockchainpeersbanned
  - name: blockchain-backups
    rules:
      - alert: BlockchainNoBackups
        expr: |
          count by (namespace, installation) (blockchain_data_repairs_total)
            unless max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="blockchain"}) > 0
        for: 15m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: No agent reports a backup."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: BlockchainBackupTooOld
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="blockchain"}) > 0)
            > 2 * max by (namespace, installation) (coracle_backup_interval_seconds{system="blockchain"}) + 3600
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: A restore would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: BlockchainBaseBackupOverdue
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_last_base_timestamp_seconds{system="blockchain"}) > 0)
            > max by (namespace, installation) (coracle_backup_base_interval_seconds{system="blockchain"}) + 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: A scheduled base backup is more than an hour late."
          action: "coracle backup blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
      - alert: BlockchainBackupForked
        expr: time() - (max by (namespace, installation) (coracle_backup_fork_timestamp_seconds{system="blockchain"}) > 0) < 86400
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: The members are a copy of the archived store, or have lost some of its data."
          action: "coracle backups blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} shows both histories."
          runbook: docs/guides/monitoring.md#backup-forked
      - alert: BlockchainCopyRunning
        expr: max by (namespace, installation) (coracle_backup_running_copies{system="blockchain"}) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: Another store runs with the same data or keys."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} says where."
          runbook: docs/guides/monitoring.md#copy-running
      - alert: BlockchainBackupObjectLost
        expr: |
          sum by (namespace, installation) (increase(coracle_backup_lost_objects_total{system="blockchain"}[1h])) > 0
            or sum by (namespace, installation) (coracle_backup_lost_objects_total{system="blockchain"} unless coracle_backup_lost_objects_total{system="blockchain"} offset 1h) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: An object is missing from the archive."
          action: "coracle status blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} names it."
          runbook: docs/guides/monitoring.md#backup-object-lost
      - alert: BlockchainBackupLacksKeys
        expr: max by (namespace, installation) (coracle_backup_missing_keys{system="blockchain"}) > 0
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: The newest backup lacks private keys that an earlier one has."
          action: "coracle backups blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} lists the backups."
          runbook: docs/guides/monitoring.md#backup-lacks-keys
      - alert: BlockchainTrialRestoreFailing
        expr: |
          max by (namespace, installation) (coracle_backup_trial_failed{system="blockchain"}) > 0
            or time() - (max by (namespace, installation) (coracle_backup_trial_due_timestamp_seconds{system="blockchain"}) > 0) > 3 * 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: The last trial restore has failed, or is three hours late."
          action: "coracle backups blockchain -n {{ $labels.namespace }} --release {{ or $labels.installation `blockchain` }} --verify runs one."
          runbook: docs/guides/monitoring.md#trial-restore-failing
  - name: blockchain-capacity
    interval: 2m
    rules:
      # The days that are left: the room above the last day's peak, divided by the growth in a day. Growth is measured
      # between the lows of two days, which a sawtooth does not move. The least of five measurements in two days counts,
      # so a single step is no growth either. A pod that is too young for all five is not judged.
      - alert: BlockchainFullInTwoWeeks
        expr: |
          (1 - max by (namespace, installation, pod, resource) (max_over_time(blockchain_capacity_used_ratio[1d])))
            / (min_over_time((
                min by (namespace, installation, pod, resource) (min_over_time(blockchain_capacity_used_ratio[1d]))
                  - min by (namespace, installation, pod, resource) (min_over_time(blockchain_capacity_used_ratio[1d] offset 1d))
              )[60h:12h]) > 0) < 15
            and on (namespace, installation, pod, resource) last_over_time(blockchain_capacity_used_ratio[1d] offset 84h)
            and on (namespace, installation, pod, resource) last_over_time(blockchain_capacity_used_ratio[1h])
        for: 1h
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: The {{ $labels.resource }} of {{ $labels.pod }} will be full in about {{ $value | printf `%.0f` }} days."
          action: "Enlarge the PVC or raise the limit, or store less."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
      - alert: BlockchainNearlyFull
        expr: max by (namespace, installation, pod, resource) (blockchain_capacity_used_ratio) > 0.9
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: The {{ $labels.resource }} of {{ $labels.pod }} is {{ $value | humanizePercentage }} full."
          action: "Enlarge the PVC or raise the limit now."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
  # These need kube-state-metrics.
  - name: blockchain-rollouts
    rules:
      - alert: BlockchainGuardDown
        expr: |
          group by (namespace, installation) (label_replace(
            kube_deployment_status_replicas_available{deployment=~".+-guard"} == 0,
            "installation", "$1", "deployment", "(?:blockchain|(.+))-guard"
          )) and on (namespace, installation) blockchain_height
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `blockchain` }}: No pod of its rollout guard runs."
          action: "Begin no upgrade. kubectl -n {{ $labels.namespace }} describe pods -l app={{ or $labels.installation `blockchain` }}-guard says why."
          runbook: docs/guides/rollouts.md#the-guard-is-down
