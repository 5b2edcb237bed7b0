# Prometheus alerting rules. For the Prometheus operator, put `groups` under `spec` of a PrometheusRule.
# Each installation is judged by itself. The series of one that is named mojave have no label `installation`.
groups:
  - name: mojave
    rules:
      - alert: MojaveStandsStill
        expr: |
          min by (namespace, installation) (mojave_block_age_seconds) > 30 unless on (namespace, installation) mojave_is_paused > 0
          # Its pods are there, but none reports any more.
          or group by (namespace, installation) (last_over_time(mojave_height[1d]) and on (namespace, pod) up)
            unless on (namespace, installation) mojave_height
        for: 45s
        labels: { severity: critical, installation: &name "{{ or $labels.installation `mojave` }}" }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The rollup makes no blocks."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} shows who leads. kubectl -n {{ $labels.namespace }} exec POD -- mojave-sequencer health says what is wrong."
          runbook: docs/guides/mojave-troubleshooting.md#mojavestandsstill
      # The same outage, if the pods are gone or have never answered. It waits longer, for an uninstall to show.
      - alert: MojaveStandsStill
        expr: |
          group by (namespace, installation) (
            (
              # The first pod is gone, and its StatefulSet is not.
              last_over_time(mojave_height[1d])
                and on (namespace, pod) label_replace(kube_statefulset_replicas, "pod", "$1-0", "statefulset", "(.+)")
              # Without kube-state-metrics, nothing tells that from an uninstall.
              or last_over_time(mojave_height[1h]) unless on () kube_node_info
            ) unless on (namespace, pod) up
            or label_replace(up{job="mojave", pod=~".+-sequencer-deployment-0"}, "installation", "$1", "pod", "(?:mojave|(.+))-sequencer-deployment-0")
              unless on (namespace, pod) last_over_time(mojave_height[1d])
          ) unless on (namespace, installation) mojave_height
        for: 2m
        labels: { severity: critical, installation: *name, reason: absent }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: Its pods are gone, or Prometheus has never reached them."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} says whether they run. If they do, look at Prometheus' targets."
          runbook: docs/guides/monitoring.md#all-pods-are-gone
      - alert: MojaveHeldByBitcoin
        expr: max by (namespace, installation) (mojave_is_held) > 0
        for: 2m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The sequencers have not read Bitcoin, or it contradicts their disks. They make nothing."
          action: "kubectl -n {{ $labels.namespace }} exec LEADER -- mojave-sequencer health says which, and what to run."
          runbook: docs/guides/mojave-troubleshooting.md#mojaveheldbybitcoin
      - alert: MojavePaused
        expr: max by (namespace, installation) (mojave_is_paused) > 0
        for: 30m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: An operator paused the blocks half an hour ago."
          action: "kubectl -n {{ $labels.namespace }} exec LEADER -- mojave-sequencer resume, once its reason is gone: mojave-sequencer status shows it."
          runbook: docs/guides/mojave-troubleshooting.md#mojavepaused
      - alert: MojaveUnprotected
        expr: |
          max by (namespace, installation) (mojave_in_sync_members * mojave_is_leader) < 2
          # Unless it has been alone all day.
          and count by (namespace, installation) (group by (namespace, installation, pod) (last_over_time(mojave_is_leader[1d]))) > 1
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: One sequencer alone has every block. Without its disk they are lost."
          action: "kubectl -n {{ $labels.namespace }} get pods -l app={{ or $labels.installation `mojave` }}-sequencer: bring the other one back. It copies what it lacks by itself."
          runbook: docs/guides/mojave-troubleshooting.md#mojaveunprotected
      - alert: MojaveStarved
        expr: max by (namespace, installation, pod) (rate(mojave_cpu_wait_seconds_total[5m])) > 0.5
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: {{ $labels.pod }} waits for a core more than half of the time."
          action: "Raise its CPU request or limit, or move it to a node with free cores: kubectl -n {{ $labels.namespace }} top pod {{ $labels.pod }}."
          runbook: docs/guides/busy-nodes.md#a-member-is-starved
      - alert: MojaveSlowMember
        expr: max by (namespace, installation, member, cause) (mojave_slow_member) > 0
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: {{ $labels.member }} has a much slower {{ $labels.cause }} than the other members."
          action: "Blocks wait for it unless two other sequencers are fast. Look at its volume and its node: kubectl -n {{ $labels.namespace }} describe pod {{ $labels.member }}."
          runbook: docs/guides/mojave-troubleshooting.md#mojaveslowmember
      - alert: MojaveDataDamaged
        expr: mojave_data_damaged > 0
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: {{ $labels.pod }} has corrupt data, and is not repaired yet."
          action: "coracle verify mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} names the file. The pod repairs itself if an intact copy exists. Delete no PVC: see docs/guides/mojave-data-integrity.md."
          runbook: docs/guides/mojave-troubleshooting.md#mojavedatadamaged
      - alert: MojaveDataDiverged
        expr: mojave_data_diverged > 0
        for: 1m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: {{ $labels.pod }} has other data than its peers, and nothing says who is right."
          action: "Pause the blocks and back up each sequencer before you choose one: see docs/guides/mojave-data-integrity.md."
          runbook: docs/guides/mojave-troubleshooting.md#mojavedatadiverged
      - alert: MojaveDataRepaired
        expr: increase(mojave_data_repairs_total[1d]) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: {{ $labels.pod }} had corrupt data and has repaired itself. Its disk is suspect."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} names the file. Look at the node's kernel log, and replace the disk if it happens again."
          runbook: docs/guides/mojave-troubleshooting.md#mojavedatarepaired
      - alert: MojaveReaderTooOld
        expr: mojave_oldest_reader_age_seconds > 3600
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: A backup, snapshot or scan has been reading at {{ or $labels.pod $labels.instance }} for an hour. No space is reused meanwhile."
          action: "Find the slow backup or the member that is copying. End it, or give it a faster link or disk."
          runbook: docs/guides/monitoring.md#reader-too-old
      - alert: MojaveLeadersChange
        expr: |
          sum by (namespace, installation) (increase(mojave_terms_total[15m])) > 4
          # Upgrades and drains replace pods, which hand over on purpose.
          unless on (namespace, installation) (last_over_time(mojave_is_leader[15m]) unless on (namespace, instance) up)
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The lead has changed hands again and again within a quarter of an hour."
          action: "The sequencers' logs say why each term ended: a slow disk, too little CPU, or an API server that does not answer."
          runbook: docs/guides/mojave-troubleshooting.md#mojaveleaderschange
      - alert: MojaveCommitsSlow
        expr: histogram_quantile(0.99, sum by (namespace, installation, le) (rate(mojave_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: It takes more than half a second until all sequencers have a block."
          action: "Every block waits for the disks of all sequencers in sync: look at their latency, and at the network between them."
          runbook: docs/guides/mojave-troubleshooting.md#mojavecommitsslow
      - alert: MojaveNodeBehind
        expr: mojave_node_behind_blocks > 10
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: {{ $labels.pod }} has been behind the sequencers for five minutes."
          action: "kubectl -n {{ $labels.namespace }} logs {{ $labels.pod }}: it lacks CPU, or reaches no sequencer."
          runbook: docs/guides/mojave-troubleshooting.md#mojavenodebehind
      - alert: MojaveProofsWait
        expr: max by (namespace, installation) (mojave_batches) - max by (namespace, installation) (mojave_proven_batches) > 3
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: More than three batches wait for a proof. Blocks go on."
          action: "kubectl -n {{ $labels.namespace }} logs {{ or $labels.installation `mojave` }}-prover-0: it is not there, or batches come faster than it executes them."
          runbook: docs/guides/mojave-troubleshooting.md#mojaveproofswait
      - alert: MojaveCommitmentsWait
        expr: |
          max by (namespace, installation) (mojave_uncommitted_batches) > 3
            unless on (namespace, installation) (max by (namespace, installation) (mojave_is_idle) > 0 and max by (namespace, installation) (mojave_settlement_waits) == 0)
        for: 30m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: More than three batches are proven and not on Bitcoin. Blocks go on."
          action: "mojave-sequencer health, in the leader's pod, says why: no coins for the fees, or no Bitcoin node that answers."
          runbook: docs/guides/mojave-troubleshooting.md#mojavecommitmentswait
      - alert: MojaveThrottled
        expr: max by (namespace, installation) (mojave_is_throttled) > 0
        for: 1m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: Bitcoin can't keep up with the transactions, so the blocks take only a few."
          action: "mojave-sequencer settlement says whether commitments wait. If they don't, the load is more than Bitcoin takes: raise DATA_FEE_PERCENT."
          runbook: docs/guides/mojave-troubleshooting.md#mojavethrottled
      - alert: MojaveWithdrawalsInTrouble
        expr: max by (namespace, installation) (mojave_bridge_problem) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: Bitcoin refuses a payout, its node lacks blocks, or a withdrawal was returned because the bridge has too few coins."
          action: "mojave-sequencer bridge, in any sequencer's pod, says which."
          runbook: docs/guides/mojave-troubleshooting.md#mojavewithdrawalsintrouble
      - alert: MojaveBridgeShortfall
        expr: max by (namespace, installation) (mojave_bridge_shortfall_btc > 0)
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The bridge lacks {{ $value }} BTC on Bitcoin, and pays no withdrawal."
          action: "mojave-sequencer bridge, in any sequencer's pod, says why and how to make up for it. coracle audit mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} names the transfers."
          runbook: docs/guides/mojave-troubleshooting.md#mojavebridgeshortfall
      - alert: MojaveChainRefused
        expr: max by (namespace, installation) (mojave_node_checks_refused) > 0
        for: 5m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: A node refuses the chain, which has coins that Bitcoin does not back, or leaves out a forced transaction."
          action: "The node's log and its /status say which. Unless a reorg has undone a deposit or the sequencers can't reach Bitcoin, treat their key as stolen."
          runbook: docs/guides/mojave-troubleshooting.md#mojavechainrefused
      - alert: MojaveChecksWait
        expr: max by (namespace, installation) (mojave_node_checks_waiting) > 0
        for: 30m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: A node can't check the chain against Bitcoin, and takes no block with a deposit meanwhile."
          action: "The node's /status says why. Usually its Bitcoin node is down or behind."
          runbook: docs/guides/mojave-troubleshooting.md#mojavecheckswait
      - alert: MojaveTransferWaits
        expr: max by (namespace, installation) (mojave_bridge_oldest_transfer_seconds) > 6 * 3600
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: A deposit or a withdrawal has been under way for six hours."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} shows which, and what it waits for."
          runbook: docs/guides/mojave-troubleshooting.md#mojavetransferwaits
      - alert: MojaveSignerCannotSign
        expr: mojave_signer_can_sign == 0 and mojave_signer_is_on == 1
        for: 30m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: {{ $labels.pod }} could sign no payout. Withdrawals wait if too few others can."
          action: "mojave-signer status, in its pod, says why. mojave-sequencer custody shows how many signers are left."
          runbook: docs/guides/mojave-troubleshooting.md#mojavesignercannotsign
      - alert: MojaveSignerGone
        expr: |
          (count by (namespace, installation) (mojave_signer_is_on == 1) or 0 * group by (namespace, installation) (mojave_height))
            < max_over_time(count by (namespace, installation) (mojave_signer_is_on == 1)[1d:5m])
        for: 30m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: Fewer signers answer than within the last day."
          action: "mojave-sequencer custody shows which. If its key is lost, replace it before another one is."
          runbook: docs/guides/mojave-troubleshooting.md#mojavesignergone
      - alert: MojaveVaultShortfall
        expr: max by (namespace, installation) (mojave_signer_shortfall_btc > 0)
        for: 10m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: A signer finds that the vault lacks {{ $value }} BTC, and signs no payout."
          action: "Run coracle audit mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }}. If no backup was restored, whoever has the sequencers' key may have minted coins."
          runbook: docs/guides/mojave-troubleshooting.md#mojavevaultshortfall
      - alert: MojaveDiskFilling
        expr: |
          label_replace(
            kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"(sequencer|node|signer)-datadir-.*"}
              / kubelet_volume_stats_capacity_bytes < 0.15,
            "installation", "$1", "persistentvolumeclaim", "[a-z]+-datadir-(?:mojave|(.+))-(?:sequencer-deployment|node|signer)-[0-9]+"
          )
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: Less than 15 % is free on {{ $labels.persistentvolumeclaim }}."
          action: "Enlarge the PVC, or prune old blocks with MIN_RETAIN_BLOCKS. A sequencer whose disk is full gives the lead to another."
          runbook: docs/guides/mojave-troubleshooting.md#mojavediskfilling
  - name: mojave-backups
    rules:
      - alert: MojaveNoBackups
        expr: |
          count by (namespace, installation) (mojave_height)
            unless max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="mojave"}) > 0
        for: 15m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: No agent reports a backup."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} says whether a destination is set, and why its agent fails."
          runbook: docs/guides/monitoring.md#no-backups
      - alert: MojaveBackupTooOld
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_restorable_timestamp_seconds{system="mojave"}) > 0)
            > 2 * max by (namespace, installation) (coracle_backup_interval_seconds{system="mojave"}) + 3600
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: A restore would lose the last {{ $value | humanizeDuration }}."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} shows the agent's error."
          runbook: docs/guides/monitoring.md#backup-too-old
      - alert: MojaveBaseBackupOverdue
        expr: |
          time() - (max by (namespace, installation) (coracle_backup_last_base_timestamp_seconds{system="mojave"}) > 0)
            > max by (namespace, installation) (coracle_backup_base_interval_seconds{system="mojave"}) + 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: A scheduled base backup is more than an hour late."
          action: "coracle backup mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} takes one, or says why it fails."
          runbook: docs/guides/monitoring.md#base-backup-overdue
      - alert: MojaveBackupForked
        expr: time() - (max by (namespace, installation) (coracle_backup_fork_timestamp_seconds{system="mojave"}) > 0) < 86400
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The members are a copy of the archived store, or have lost some of its data."
          action: "coracle backups mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} shows both histories."
          runbook: docs/guides/monitoring.md#backup-forked
      - alert: MojaveCopyRunning
        expr: max by (namespace, installation) (coracle_backup_running_copies{system="mojave"}) > 0
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: Another store runs with the same data or keys."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} says where."
          runbook: docs/guides/monitoring.md#copy-running
      - alert: MojaveBackupObjectLost
        expr: |
          sum by (namespace, installation) (increase(coracle_backup_lost_objects_total{system="mojave"}[1h])) > 0
            or sum by (namespace, installation) (coracle_backup_lost_objects_total{system="mojave"} unless coracle_backup_lost_objects_total{system="mojave"} offset 1h) > 0
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: An object is missing from the archive."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} names it."
          runbook: docs/guides/monitoring.md#backup-object-lost
      - alert: MojaveBackupLacksKeys
        expr: max by (namespace, installation) (coracle_backup_missing_keys{system="mojave"}) > 0
        for: 3m
        labels: { severity: critical, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The newest backup lacks private keys that an earlier one has."
          action: "coracle backups mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} lists the backups."
          runbook: docs/guides/monitoring.md#backup-lacks-keys
      - alert: MojaveTrialRestoreFailing
        expr: |
          max by (namespace, installation) (coracle_backup_trial_failed{system="mojave"}) > 0
            or time() - (max by (namespace, installation) (coracle_backup_trial_due_timestamp_seconds{system="mojave"}) > 0) > 3 * 3600
        for: 3m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The last trial restore has failed, or is three hours late."
          action: "coracle backups mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} --verify runs one."
          runbook: docs/guides/monitoring.md#trial-restore-failing
  - name: mojave-capacity
    interval: 2m
    rules:
      # The days that are left: the room above the last day's peak, divided by the growth in a day. Growth is measured
      # between the lows of two days, which a sawtooth does not move. The least of five measurements in two days counts,
      # so a single step is no growth either. A pod that is too young for all five is not judged.
      - alert: MojaveFullInTwoWeeks
        expr: |
          (1 - max by (namespace, installation, pod, resource) (max_over_time(mojave_capacity_used_ratio[1d])))
            / (min_over_time((
                min by (namespace, installation, pod, resource) (min_over_time(mojave_capacity_used_ratio[1d]))
                  - min by (namespace, installation, pod, resource) (min_over_time(mojave_capacity_used_ratio[1d] offset 1d))
              )[60h:12h]) > 0) < 15
            and on (namespace, installation, pod, resource) last_over_time(mojave_capacity_used_ratio[1d] offset 84h)
            and on (namespace, installation, pod, resource) last_over_time(mojave_capacity_used_ratio[1h])
        for: 1h
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The {{ $labels.resource }} of {{ $labels.pod }} will be full in about {{ $value | printf `%.0f` }} days."
          action: "Enlarge the PVC or raise the limit, or store less."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
      - alert: MojaveNearlyFull
        expr: max by (namespace, installation, pod, resource) (mojave_capacity_used_ratio) > 0.9
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: The {{ $labels.resource }} of {{ $labels.pod }} is {{ $value | humanizePercentage }} full."
          action: "Enlarge the PVC or raise the limit now."
          runbook: docs/guides/monitoring.md#running-out-of-disk-or-memory
  # These need kube-state-metrics.
  - name: mojave-rollouts
    rules:
      - alert: MojaveRolloutStuck
        expr: |
          group by (namespace, installation) (label_replace(
            kube_statefulset_status_replicas_updated{statefulset=~".+-sequencer-deployment"} < kube_statefulset_replicas,
            "installation", "$1", "statefulset", "(?:mojave|(.+?))-sequencer-deployment"
          )) unless group by (namespace, installation) (label_replace(
            changes(kube_statefulset_status_replicas_updated{statefulset=~".+-sequencer-deployment"}[10m]) > 0,
            "installation", "$1", "statefulset", "(?:mojave|(.+?))-sequencer-deployment"
          )) and on (namespace, installation) mojave_height
        for: 10m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: Its rollout is unfinished, and replaces no more pods."
          action: "coracle status mojave -n {{ $labels.namespace }} --release {{ or $labels.installation `mojave` }} says what it waits for."
          runbook: docs/guides/rollouts.md#a-rollout-is-stuck
      - alert: MojaveGuardDown
        expr: |
          group by (namespace, installation) (label_replace(
            kube_deployment_status_replicas_available{deployment=~".+-guard"} == 0,
            "installation", "$1", "deployment", "(?:mojave|(.+))-guard"
          )) and on (namespace, installation) mojave_height
        for: 5m
        labels: { severity: warning, installation: *name }
        annotations:
          summary: "{{ $labels.namespace }}/{{ or $labels.installation `mojave` }}: No pod of its rollout guard runs."
          action: "Begin no upgrade. kubectl -n {{ $labels.namespace }} describe pods -l app={{ or $labels.installation `mojave` }}-guard says why."
          runbook: docs/guides/rollouts.md#the-guard-is-down
