# Alerts for Prometheus. Give each cluster a job of its own with "syncpay" in its name, and its
# uploaders one with "bucket" in its name.
# Sources/Manual/Guides/Troubleshoot.md says what to do about each.
groups:
  - name: syncpay
    rules:
      - alert: SyncpayNoLeader
        expr: max by (job) (syncpay_raft_is_leader) == 0 or max by (job) (up{job=~".*syncpay.*",job!~".*bucket.*"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} has no leader, and accepts no payments.", runbook: "Troubleshoot.md#syncpaynoleader"}
      - alert: SyncpayNoTargets
        expr: >-
          max by (job) (last_over_time(syncpay_raft_is_leader[1d])) unless on (job) (up{job=~".*syncpay.*",job!~".*bucket.*"} or syncpay_raft_is_leader)
          or absent(up{job=~".*syncpay.*",job!~".*bucket.*"} or last_over_time(syncpay_raft_is_leader[1d]))
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "Prometheus knows no node any more.", runbook: "Troubleshoot.md#syncpaynotargets"}
      - alert: SyncpayNoMetrics
        expr: up{job=~".*syncpay.*",job!~".*bucket.*"} == 1 unless on (job, instance) syncpay_raft_is_leader
        for: 10m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} responds without a node's metrics.", runbook: "Troubleshoot.md#syncpaynometrics"}
      - alert: SyncpayTwoLedgers
        expr: count by (job) (count by (job, ledger) (syncpay_ledger_info)) > 1 or sum by (job) (syncpay_raft_is_leader) > 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} has two ledgers, and may pay one id twice.", runbook: "Troubleshoot.md#syncpaytwoledgers"}
      - alert: SyncpayNodeDown
        expr: up{job=~".*syncpay.*",job!~".*bucket.*"} == 0 or (up == 0 and on (job, instance) last_over_time(syncpay_node_info[1d]))
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not respond.", runbook: "Troubleshoot.md#syncpaynodedown"}
      - alert: SyncpayRestarts
        expr: max by (job, instance) (changes(process_start_time_seconds[15m]) > 2 and on (job, instance) last_over_time(syncpay_raft_is_leader[15m]) or resets(syncpay_uptime_seconds[15m]) > 2 or changes(up{job=~".*syncpay.*",job!~".*bucket.*"}[15m]) > 5)
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} restarts again and again.", runbook: "Troubleshoot.md#syncpayrestarts"}
      - alert: SyncpayPeerLost
        expr: min by (job, instance) (syncpay_peer_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot reach a peer.", runbook: "Troubleshoot.md#syncpaypeerlost"}
      - alert: SyncpayPaymentsRefused
        expr: syncpay_payments_taken == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses payments.", runbook: "Troubleshoot.md#syncpaypaymentsrefused"}
      - alert: SyncpayLeaderChanges
        expr: increase(syncpay_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} sees the leader change often.", runbook: "Troubleshoot.md#syncpayleaderchanges"}
      - alert: SyncpayFollowerBehind
        expr: max by (job, instance) (syncpay_raft_peer_match_lag) > 1000
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "A follower of {{ $labels.instance }} is far behind.", runbook: "Troubleshoot.md#syncpayfollowerbehind"}
      - alert: SyncpayApplyStuck
        expr: syncpay_raft_commit_index > syncpay_raft_applied_index and changes(syncpay_raft_applied_index[2m]) == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not apply its log.", runbook: "Troubleshoot.md#syncpayapplystuck"}
      - alert: SyncpaySlowFlushes
        expr: histogram_quantile(0.99, rate(syncpay_log_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} is slow.", runbook: "Troubleshoot.md#syncpayslowflushes"}
      - alert: SyncpayIDFilterFilling
        expr: syncpay_id_filter_full_seconds < 30 * 86400 and syncpay_id_filter_needed_ratio >= 0.1
        for: 20m
        labels: {severity: warning}
        annotations: {summary: "The id filter of {{ $labels.instance }} will be full within 30 days. Use ids that ascend, or raise ledger.id_filter_bytes.", runbook: "Troubleshoot.md#syncpayidfilterfilling"}
      - alert: SyncpayDiskFilling
        expr: syncpay_disk_full_seconds < 3 * 86400
        for: 20m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} will be full within three days.", runbook: "Troubleshoot.md#syncpaydiskfilling"}
      - alert: SyncpayDiskFull
        expr: syncpay_disk_free_bytes < clamp_min(2 * syncpay_disk_reserve_bytes, 2^28)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} is nearly full.", runbook: "Troubleshoot.md#syncpaydiskfull"}
      - alert: SyncpayDamagedSegment
        expr: syncpay_scrub_damaged_segments > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has a corrupted segment.", runbook: "Troubleshoot.md#syncpaydamagedsegment"}
      - alert: SyncpayDamageFound
        expr: time() - (syncpay_damage_last_timestamp_seconds > 0) < 86400
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has found a corrupted or missing file.", runbook: "Troubleshoot.md#syncpaydamagefound"}
      - alert: SyncpayResultsLost
        expr: syncpay_results_lost_files > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot read the entries of some segments.", runbook: "Troubleshoot.md#syncpayresultslost"}
      - alert: SyncpayEquivocation
        expr: syncpay_equivocations_total > 0
        labels: {severity: critical}
        annotations: {summary: "A peer of {{ $labels.instance }} has signed another log.", runbook: "Troubleshoot.md#syncpayequivocation"}
      - alert: SyncpayRaftFault
        expr: sum by (job, instance) (syncpay_raft_faults_total) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} got a message that no correct node sends.", runbook: "Troubleshoot.md#syncpayraftfault"}
      - alert: SyncpayImbalance
        expr: max by (job, instance) (abs(syncpay_ledger_imbalance)) > 0
        labels: {severity: critical}
        annotations: {summary: "The balances of {{ $labels.instance }} do not add up to 0.", runbook: "Troubleshoot.md#syncpayimbalance"}
      - alert: SyncpayCheckpointOld
        expr: syncpay_checkpoint_age_seconds > 30 or syncpay_uptime_seconds > 30 unless syncpay_checkpoint_age_seconds
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has no recent signed checkpoint.", runbook: "Troubleshoot.md#syncpaycheckpointold"}
      - alert: SyncpayWitnessSilent
        expr: syncpay_witness_age_seconds > 300
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.witness }} does not cosign for {{ $labels.instance }}.", runbook: "Troubleshoot.md#syncpaywitnesssilent"}
      - alert: SyncpayClockBound
        expr: syncpay_clock_bound_seconds > (syncpay_clock_tolerance_seconds > 0)
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The clock of {{ $labels.instance }} is less exact than the tolerance.", runbook: "Troubleshoot.md#syncpayclockbound"}
      - alert: SyncpayClockWithoutSource
        expr: syncpay_clock_void_after_seconds < 600 and on (job, instance) syncpay_clock_state{state="synchronized"} == 0 and on (job, instance) syncpay_peer_up
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The clock of {{ $labels.instance }} is unsynchronized, or will soon be.", runbook: "Troubleshoot.md#syncpayclockwithoutsource"}
      - alert: SyncpayOldHold
        expr: max by (job) (syncpay_ledger_oldest_hold_age_seconds) > 31 * 86400
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} has a hold that is older than 31 days.", runbook: "Troubleshoot.md#syncpayoldhold"}
      - alert: SyncpayCertificateExpires
        expr: min by (job, instance) (syncpay_tls_certificate_not_after_timestamp_seconds) - time() < 7 * 86400
        labels: {severity: critical}
        annotations: {summary: "A certificate of {{ $labels.instance }} expires within 7 days.", runbook: "Troubleshoot.md#syncpaycertificateexpires"}
      - alert: SyncpayKeyExpires
        expr: min by (job) (syncpay_api_key_next_expiry_timestamp_seconds) - time() < 7 * 86400
        labels: {severity: warning}
        annotations: {summary: "An API key of {{ $labels.job }} expires within 7 days.", runbook: "Troubleshoot.md#syncpaykeyexpires"}
      - alert: SyncpayNoBackup
        expr: time() - max by (job) (syncpay_backup_last_success_timestamp_seconds) > 26 * 3600
        for: 20m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} has no backup of the last 26 hours.", runbook: "Troubleshoot.md#syncpaynobackup"}
      - alert: SyncpayBucketBehind
        expr: >-
          min by (job) (syncpay_bucket_lag_seconds) > 60
          or max by (job) (last_over_time(syncpay_bucket_lag_seconds[27h]) or up{job=~".*bucket.*"}) unless on (job) syncpay_bucket_lag_seconds
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The bucket of {{ $labels.job }} may lack more than a minute of payments.", runbook: "Troubleshoot.md#syncpaybucketbehind"}
      - alert: SyncpayArchiveAbsent
        expr: syncpay_archive_out_of_reach > 0 or syncpay_archive_directory_missing > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has no archive.", runbook: "Troubleshoot.md#syncpayarchiveabsent"}
      - alert: SyncpayArchiveFails
        expr: increase(syncpay_archive_failures_total[2h]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot move segments to its archive.", runbook: "Troubleshoot.md#syncpayarchivefails"}
