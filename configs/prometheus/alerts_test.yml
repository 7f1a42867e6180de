# promtool test rules configs/prometheus/alerts_test.yml
# Each alert fires for one set of series, and is silent for a similar one.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="a"}', values: 0x60}
      - {series: 'up{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayNoLeader
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay}
            exp_annotations: {summary: "syncpay has no leader, and accepts no payments.", runbook: "Troubleshoot.md#syncpaynoleader"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="a"}', values: 1x60}
      - {series: 'up{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test: [{alertname: SyncpayNoLeader, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'up{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test:
      - alertname: SyncpayNodeDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a does not respond.", runbook: "Troubleshoot.md#syncpaynodedown"}
  - interval: 1m
    input_series:
      - {series: 'up{job="syncpay",instance="a"}', values: 1 0 1x58}
    alert_rule_test: [{alertname: SyncpayNodeDown, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_peer_up{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test:
      - alertname: SyncpayPeerLost
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a cannot reach a peer.", runbook: "Troubleshoot.md#syncpaypeerlost"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_peer_up{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test: [{alertname: SyncpayPeerLost, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_payments_taken{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test:
      - alertname: SyncpayPaymentsRefused
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "a refuses payments.", runbook: "Troubleshoot.md#syncpaypaymentsrefused"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_payments_taken{job="syncpay",instance="a"}', values: 0 1x59}
    alert_rule_test: [{alertname: SyncpayPaymentsRefused, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_leader_changes_total{job="syncpay",instance="a"}', values: 0+1x60}
    alert_rule_test:
      - alertname: SyncpayLeaderChanges
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a sees the leader change often.", runbook: "Troubleshoot.md#syncpayleaderchanges"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_leader_changes_total{job="syncpay",instance="a"}', values: 0x25 3x35}
    alert_rule_test: [{alertname: SyncpayLeaderChanges, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_peer_match_lag{job="syncpay",instance="a"}', values: 2000x60}
    alert_rule_test:
      - alertname: SyncpayFollowerBehind
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "A follower of a is far behind.", runbook: "Troubleshoot.md#syncpayfollowerbehind"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_peer_match_lag{job="syncpay",instance="a"}', values: 5x60}
    alert_rule_test: [{alertname: SyncpayFollowerBehind, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_commit_index{job="syncpay",instance="a"}', values: 9+1x60}
      - {series: 'syncpay_raft_applied_index{job="syncpay",instance="a"}', values: 9x60}
    alert_rule_test:
      - alertname: SyncpayApplyStuck
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "a does not apply its log.", runbook: "Troubleshoot.md#syncpayapplystuck"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_commit_index{job="syncpay",instance="a"}', values: 10+1x60}
      - {series: 'syncpay_raft_applied_index{job="syncpay",instance="a"}', values: 9+1x60}
    alert_rule_test: [{alertname: SyncpayApplyStuck, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_log_fsync_duration_seconds_bucket{job="syncpay",instance="a",le="0.05"}', values: 0+90x60}
      - {series: 'syncpay_log_fsync_duration_seconds_bucket{job="syncpay",instance="a",le="0.5"}', values: 0+100x60}
      - {series: 'syncpay_log_fsync_duration_seconds_bucket{job="syncpay",instance="a",le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - alertname: SyncpaySlowFlushes
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "The disk of a is slow.", runbook: "Troubleshoot.md#syncpayslowflushes"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_log_fsync_duration_seconds_bucket{job="syncpay",instance="a",le="0.05"}', values: 0+100x60}
      - {series: 'syncpay_log_fsync_duration_seconds_bucket{job="syncpay",instance="a",le="+Inf"}', values: 0+100x60}
    alert_rule_test: [{alertname: SyncpaySlowFlushes, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_id_filter_full_seconds{job="syncpay",instance="a"}', values: 2000000x60}
      - {series: 'syncpay_id_filter_needed_ratio{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayIDFilterFilling
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "The id filter of a will be full within 30 days. Use ids that ascend, or raise ledger.id_filter_bytes.", runbook: "Troubleshoot.md#syncpayidfilterfilling"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_id_filter_full_seconds{job="syncpay",instance="a"}', values: 0x60}
      - {series: 'syncpay_id_filter_needed_ratio{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayIDFilterFilling, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_disk_full_seconds{job="syncpay",instance="a"}', values: 100000x60}
    alert_rule_test:
      - alertname: SyncpayDiskFilling
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "The disk of a will be full within three days.", runbook: "Troubleshoot.md#syncpaydiskfilling"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_disk_full_seconds{job="syncpay",instance="a"}', values: 900000x60}
    alert_rule_test: [{alertname: SyncpayDiskFilling, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_disk_free_bytes{job="syncpay",instance="a"}', values: 1.5e9x60}
      - {series: 'syncpay_disk_reserve_bytes{job="syncpay",instance="a"}', values: 1e9x60}
    alert_rule_test:
      - alertname: SyncpayDiskFull
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "The disk of a is nearly full.", runbook: "Troubleshoot.md#syncpaydiskfull"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_disk_free_bytes{job="syncpay",instance="a"}', values: 2.5e9x60}
      - {series: 'syncpay_disk_reserve_bytes{job="syncpay",instance="a"}', values: 1e9x60}
    alert_rule_test: [{alertname: SyncpayDiskFull, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_scrub_damaged_segments{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayDamagedSegment
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "a has a corrupted segment.", runbook: "Troubleshoot.md#syncpaydamagedsegment"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_scrub_damaged_segments{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayDamagedSegment, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_equivocations_total{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayEquivocation
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "A peer of a has signed another log.", runbook: "Troubleshoot.md#syncpayequivocation"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_equivocations_total{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayEquivocation, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_faults_total{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayRaftFault
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "a got a message that no correct node sends.", runbook: "Troubleshoot.md#syncpayraftfault"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_faults_total{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayRaftFault, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_ledger_imbalance{job="syncpay",instance="a"}', values: -5x60}
    alert_rule_test:
      - alertname: SyncpayImbalance
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "The balances of a do not add up to 0.", runbook: "Troubleshoot.md#syncpayimbalance"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_ledger_imbalance{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayImbalance, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_checkpoint_age_seconds{job="syncpay",instance="a"}', values: 0+60x60}
    alert_rule_test:
      - alertname: SyncpayCheckpointOld
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a has no recent signed checkpoint.", runbook: "Troubleshoot.md#syncpaycheckpointold"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_checkpoint_age_seconds{job="syncpay",instance="a"}', values: 8x60}
    alert_rule_test: [{alertname: SyncpayCheckpointOld, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_witness_age_seconds{job="syncpay",instance="a",witness="w"}', values: 0+60x60}
    alert_rule_test:
      - alertname: SyncpayWitnessSilent
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a, witness: w}
            exp_annotations: {summary: "w does not cosign for a.", runbook: "Troubleshoot.md#syncpaywitnesssilent"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_witness_age_seconds{job="syncpay",instance="a",witness="w"}', values: 59x60}
    alert_rule_test: [{alertname: SyncpayWitnessSilent, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_clock_bound_seconds{job="syncpay",instance="a"}', values: 0.5x60}
      - {series: 'syncpay_clock_tolerance_seconds{job="syncpay",instance="a"}', values: 0.1x60}
    alert_rule_test:
      - alertname: SyncpayClockBound
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "The clock of a is less exact than the tolerance.", runbook: "Troubleshoot.md#syncpayclockbound"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_clock_bound_seconds{job="syncpay",instance="a"}', values: 0.5x60}
      - {series: 'syncpay_clock_tolerance_seconds{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayClockBound, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_clock_void_after_seconds{job="syncpay",instance="a"}', values: 100x60}
      - {series: 'syncpay_clock_state{job="syncpay",instance="a",state="synchronized"}', values: 0x60}
      - {series: 'syncpay_peer_up{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayClockWithoutSource
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "The clock of a is unsynchronized, or will soon be.", runbook: "Troubleshoot.md#syncpayclockwithoutsource"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_clock_void_after_seconds{job="syncpay",instance="a"}', values: 100x60}
      - {series: 'syncpay_clock_state{job="syncpay",instance="a",state="synchronized"}', values: 1x60}
      - {series: 'syncpay_peer_up{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test: [{alertname: SyncpayClockWithoutSource, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_ledger_oldest_hold_age_seconds{job="syncpay",instance="a"}', values: 3000000x60}
    alert_rule_test:
      - alertname: SyncpayOldHold
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay}
            exp_annotations: {summary: "syncpay has a hold that is older than 31 days.", runbook: "Troubleshoot.md#syncpayoldhold"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_ledger_oldest_hold_age_seconds{job="syncpay",instance="a"}', values: 90000x60}
    alert_rule_test: [{alertname: SyncpayOldHold, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_tls_certificate_not_after_timestamp_seconds{job="syncpay",instance="a"}', values: 500000x60}
    alert_rule_test:
      - alertname: SyncpayCertificateExpires
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: a}
            exp_annotations: {summary: "A certificate of a expires within 7 days.", runbook: "Troubleshoot.md#syncpaycertificateexpires"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_tls_certificate_not_after_timestamp_seconds{job="syncpay",instance="a"}', values: 700000x60}
    alert_rule_test: [{alertname: SyncpayCertificateExpires, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_backup_last_success_timestamp_seconds{job="syncpay",instance="a"}', values: -100000x60}
    alert_rule_test:
      - alertname: SyncpayNoBackup
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay}
            exp_annotations: {summary: "syncpay has no backup of the last 26 hours.", runbook: "Troubleshoot.md#syncpaynobackup"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_backup_last_success_timestamp_seconds{job="syncpay",instance="a"}', values: -80000x60}
    alert_rule_test: [{alertname: SyncpayNoBackup, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_bucket_lag_seconds{job="late",instance="a"}', values: 2+60x10}
      - {series: 'syncpay_bucket_lag_seconds{job="gone",instance="b"}', values: 2 2 stale}
    alert_rule_test:
      - alertname: SyncpayBucketBehind
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: late}
            exp_annotations: {summary: "The bucket of late may lack more than a minute of payments.", runbook: "Troubleshoot.md#syncpaybucketbehind"}
          - exp_labels: {severity: critical, job: gone}
            exp_annotations: {summary: "The bucket of gone may lack more than a minute of payments.", runbook: "Troubleshoot.md#syncpaybucketbehind"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_bucket_lag_seconds{job="bucket",instance="a"}', values: 2+60x10}
      - {series: 'syncpay_bucket_lag_seconds{job="bucket",instance="b"}', values: 2x10}
    alert_rule_test: [{alertname: SyncpayBucketBehind, eval_time: 5m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_archive_failures_total{job="syncpay",instance="a"}', values: 0x10 1x50}
    alert_rule_test:
      - alertname: SyncpayArchiveFails
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a cannot move segments to its archive.", runbook: "Troubleshoot.md#syncpayarchivefails"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_archive_failures_total{job="syncpay",instance="a"}', values: 3x60}
    alert_rule_test: [{alertname: SyncpayArchiveFails, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'up{job="syncpay",instance="a"}', values: 1x10 stale}
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="a"}', values: 1x10 stale}
    alert_rule_test:
      - alertname: SyncpayNoTargets
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay}
            exp_annotations: {summary: "Prometheus knows no node any more.", runbook: "Troubleshoot.md#syncpaynotargets"}
  - interval: 1m
    input_series:
      - {series: 'up{job="syncpay",instance="a"}', values: 1x60}
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test: [{alertname: SyncpayNoTargets, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="a"}', values: 1x60}
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="b"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayTwoLedgers
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay}
            exp_annotations: {summary: "syncpay has two ledgers, and may pay one id twice.", runbook: "Troubleshoot.md#syncpaytwoledgers"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="a"}', values: 1x60}
      - {series: 'syncpay_raft_is_leader{job="syncpay",instance="b"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayTwoLedgers, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'up{job="syncpay",instance="a"}', values: 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0}
    alert_rule_test:
      - alertname: SyncpayRestarts
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a restarts again and again.", runbook: "Troubleshoot.md#syncpayrestarts"}
  - interval: 1m
    input_series:
      - {series: 'up{job="syncpay",instance="a"}', values: 1x20 0 1x38}
    alert_rule_test: [{alertname: SyncpayRestarts, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_damage_last_timestamp_seconds{job="syncpay",instance="a"}', values: 600x60}
    alert_rule_test:
      - alertname: SyncpayDamageFound
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a has found a corrupted or missing file.", runbook: "Troubleshoot.md#syncpaydamagefound"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_damage_last_timestamp_seconds{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayDamageFound, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_results_lost_files{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayResultsLost
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a cannot read the entries of some segments.", runbook: "Troubleshoot.md#syncpayresultslost"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_results_lost_files{job="syncpay",instance="a"}', values: 1 0x59}
    alert_rule_test: [{alertname: SyncpayResultsLost, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_api_key_next_expiry_timestamp_seconds{job="syncpay",instance="a"}', values: 500000x60}
    alert_rule_test:
      - alertname: SyncpayKeyExpires
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay}
            exp_annotations: {summary: "An API key of syncpay expires within 7 days.", runbook: "Troubleshoot.md#syncpaykeyexpires"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_api_key_next_expiry_timestamp_seconds{job="syncpay",instance="a"}', values: 700000x60}
    alert_rule_test: [{alertname: SyncpayKeyExpires, eval_time: 30m}]
  - interval: 1m
    input_series:
      - {series: 'syncpay_archive_out_of_reach{job="syncpay",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayArchiveAbsent
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: a}
            exp_annotations: {summary: "a has no archive.", runbook: "Troubleshoot.md#syncpayarchiveabsent"}
  - interval: 1m
    input_series:
      - {series: 'syncpay_archive_out_of_reach{job="syncpay",instance="a"}', values: 0x60}
    alert_rule_test: [{alertname: SyncpayArchiveAbsent, eval_time: 30m}]
  # The job that service discovery names after the chart's service.
  - interval: 1m
    input_series:
      - {series: 'up{job="payments-syncpay",instance="a"}', values: 0x60}
    alert_rule_test:
      - alertname: SyncpayNoLeader
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: payments-syncpay}
            exp_annotations: {summary: "payments-syncpay has no leader, and accepts no payments.", runbook: "Troubleshoot.md#syncpaynoleader"}
  # A job with any other name, once a node has answered in it.
  - interval: 1m
    input_series:
      - {series: 'up{job="pods",instance="a"}', values: 1x5 0x55}
      - {series: 'up{job="pods",instance="other"}', values: 0x60}
      - {series: 'syncpay_node_info{job="pods",instance="a"}', values: 1x5 stale}
      - {series: 'syncpay_raft_is_leader{job="pods",instance="a"}', values: 1x5 stale}
    alert_rule_test:
      - alertname: SyncpayNodeDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: pods, instance: a}
            exp_annotations: {summary: "a does not respond.", runbook: "Troubleshoot.md#syncpaynodedown"}
      - alertname: SyncpayNoTargets
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: pods}
            exp_annotations: {summary: "Prometheus knows no node any more.", runbook: "Troubleshoot.md#syncpaynotargets"}
  # No node was ever found.
  - interval: 1m
    input_series:
      - {series: 'up{job="other",instance="a"}', values: 1x60}
    alert_rule_test:
      - alertname: SyncpayNoTargets
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Prometheus knows no node any more.", runbook: "Troubleshoot.md#syncpaynotargets"}
  - interval: 1m
    input_series:
      - {series: 'up{job="syncpay-bucket",instance="a"}', values: 0x30}
      - {series: 'up{job="syncpay",instance="b"}', values: 1x30}
      - {series: 'syncpay_uptime_seconds{job="syncpay",instance="c"}', values: 0+60x30}
    alert_rule_test:
      - {alertname: SyncpayNoLeader, eval_time: 20m}
      - {alertname: SyncpayNoMetrics, eval_time: 5m}
      - alertname: SyncpayBucketBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay-bucket}
            exp_annotations: {summary: "The bucket of syncpay-bucket may lack more than a minute of payments.", runbook: "Troubleshoot.md#syncpaybucketbehind"}
      - alertname: SyncpayNoMetrics
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: syncpay, instance: b}
            exp_annotations: {summary: "b responds without a node's metrics.", runbook: "Troubleshoot.md#syncpaynometrics"}
      - alertname: SyncpayCheckpointOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: syncpay, instance: c}
            exp_annotations: {summary: "c has no recent signed checkpoint.", runbook: "Troubleshoot.md#syncpaycheckpointold"}
