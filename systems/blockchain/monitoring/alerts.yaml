# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
groups:
  - name: blockchain
    rules:
      - alert: BlockchainStateFailed
        expr: max(blockchain_chain_state) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A node takes no blocks (1 disk full, 2 failed, 3 closed).
          action: "kubectl logs -n blockchain POD -c blockchain-node says why. A full disk is tried again by itself once there is room."
      - alert: BlockchainDataDamaged
        expr: blockchain_data_damaged == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: A node's chain or wallet file is damaged, and it does not serve.
          action: "coracle status blockchain names the file. A chain is repaired once a peer has all blocks; a wallet file needs its backup."
      - alert: BlockchainDataDiverged
        expr: max by (block) (blockchain_utxo_digest) != min by (block) (blockchain_utxo_digest)
        labels: { severity: critical }
        annotations:
          summary: Nodes have different coins after the same block.
          action: "coracle verify blockchain names the node that differs. Delete its claim with -data- in the name, and its pod."
      - alert: BlockchainDataRepaired
        expr: increase(blockchain_data_repairs_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: A node has repaired damaged data, so its disk is suspect.
          action: "Back up its wallets, and check or replace the disk. A damaged database is kept in the folder quarantine."
      - alert: BlockchainNoPeers
        expr: min(blockchain_peers_inbound + blockchain_peers_outbound) < 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: A node has no peer; payments made there reach nobody.
          action: "kubectl get endpoints -n blockchain miner-headless; look for network policies and bans (blockchain_bans)."
      - alert: BlockchainNodesDisagree
        expr: max(blockchain_height) - min(blockchain_height) > 6
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: One node is more than six blocks behind another.
          action: "blockchain_syncing says whether it catches up; if not, compare getchaintips of both."
      - alert: BlockchainNoBlocks
        expr: time() - max(blockchain_tip_time_seconds) > 300 and max(blockchain_mining) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Miners work and no block came for five minutes.
          action: "Expected on regtest. On devnet: compare blockchain_hash_rate and blockchain_difficulty; the difficulty falls by itself."
      - alert: BlockchainDeepReorganisation
        expr: increase(blockchain_blocks_disconnected_total[10m]) > 6
        labels: { severity: warning }
        annotations:
          summary: Payments with several confirmations were undone.
          action: "Usually a healed partition: see since when nodes had no common peers."
      - alert: BlockchainRateLimitsLocal
        expr: max(blockchain_rate_limits_degraded) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Redis is away; each webserver counts requests for itself, so that clients get a multiple of their limit.
          action: "kubectl get pods -n blockchain -l app=redis. Limits are shared again within a second of its return."
      - alert: BlockchainPeersBanned
        expr: increase(blockchain_peers_banned_total[10m]) > 3
        labels: { severity: warning }
        annotations:
          summary: Several peers broke the rules within ten minutes.
          action: "The log names them (peer misbehaves); of your own nodes, one may run another version or network."
  - name: blockchain-backups
    rules:
      - alert: BlockchainNoBackups
        expr: |
          count by (namespace) (blockchain_data_repairs_total)
            unless max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="blockchain"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No agent reports a backup of blockchain in {{ $labels.namespace }}."
          action: "coracle status blockchain -n {{ $labels.namespace }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: BlockchainBackupTooOld
        expr: |
          time() - (max by (namespace) (coracle_backup_restorable_timestamp_seconds{system="blockchain"}) > 0)
            > 2 * max by (namespace) (coracle_backup_interval_seconds{system="blockchain"}) + 3600
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "A restore of blockchain in {{ $labels.namespace }} would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status blockchain -n {{ $labels.namespace }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: BlockchainBaseBackupOverdue
        expr: |
          time() - (max by (namespace) (coracle_backup_last_base_timestamp_seconds{system="blockchain"}) > 0)
            > max by (namespace) (coracle_backup_base_interval_seconds{system="blockchain"}) + 3600
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "A scheduled base backup of blockchain in {{ $labels.namespace }} is more than an hour late."
          action: "coracle backup blockchain -n {{ $labels.namespace }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
