# For `promtool test rules`. Each alert fires for what is named "bad", no sooner than it should,
# and stays quiet for "good", which comes close. Samples are a minute apart.
rule_files: [../alerts.yml]
evaluation_interval: 1m
tests:
  - name: NoPrimary
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: StorageDamaged
    interval: 1m
    input_series:
      - {series: 'redoubt_scrub_damaged{job="redoubt",cluster="bad"}', values: 0 1x90}
      - {series: 'redoubt_mirror_scrub_damaged{job="redoubt",cluster="other"}', values: 0 1x90}
      - {series: 'redoubt_scrub_damaged{job="redoubt",cluster="good"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtStorageDamaged",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtStorageDamaged",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}, {labels: '{cluster="other"}', value: 1}]

  - name: ScrubOverdue
    interval: 1m
    input_series:
      - {series: 'redoubt_scrub_overdue{job="redoubt",cluster="bad"}', values: 0 1x90}
      - {series: 'redoubt_mirror_scrub_overdue{job="redoubt",cluster="other"}', values: 0 1x90}
      - {series: 'redoubt_scrub_overdue{job="redoubt",cluster="good"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtScrubOverdue",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtScrubOverdue",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}, {labels: '{cluster="other"}', value: 1}]

  - name: EtcdMembersDiffer
    interval: 1m
    input_series:
      - {series: 'redoubt_etcd_members_differ{job="redoubt",cluster="bad"}', values: 0 1x90}
      - {series: 'redoubt_control_etcd_members_differ{job="redoubt",cluster="other"}', values: 0 1x90}
      - {series: 'redoubt_etcd_members_differ{job="redoubt",cluster="good"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdMembersDiffer",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdMembersDiffer",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}, {labels: '{cluster="other"}', value: 1}]

  - name: LogIncomplete
    interval: 1m
    input_series:
      - {series: 'redoubt_sealed_log_missing_entries{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0 3x90}
      - {series: 'redoubt_sealed_log_missing_entries{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtLogIncomplete",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtLogIncomplete",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: LogGap
    interval: 1m
    input_series:
      - {series: 'redoubt_sealed_log_gap{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0 1x90}
      - {series: 'redoubt_sealed_log_gap{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtLogGap",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtLogGap",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: PrimaryDiffers
    interval: 1m
    input_series:
      - {series: 'redoubt_verify_primary_differs{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0 1x90}
      - {series: 'redoubt_verify_primary_differs{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtPrimaryDiffers",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtPrimaryDiffers",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: VerificationOverdue
    interval: 1m
    input_series:
      - {series: 'redoubt_verify_overdue{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0 1x90}
      - {series: 'redoubt_verify_overdue{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtVerificationOverdue",alertstate="firing"})
        eval_time: 29m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtVerificationOverdue",alertstate="firing"})
        eval_time: 32m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: WritesRefused
    interval: 1m
    input_series:
      - {series: 'redoubt_error_replies_total{job="redoubt",instance="bad-a",cluster="bad",node="a",error="OOM"}', values: 0+5x90}
      - {series: 'redoubt_error_replies_total{job="redoubt",instance="good-a",cluster="good",node="a",error="other"}', values: 0+5x90}
      - {series: 'redoubt_error_replies_total{job="redoubt",instance="good-a",cluster="good",node="a",error="LOGFULL"}', values: 0 1x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtWritesRefused",alertstate="firing"})
        eval_time: 2m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtWritesRefused",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: EtcdFull
    interval: 1m
    input_series:
      - {series: 'redoubt_etcd_full{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_etcd_full{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdFull",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdFull",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: HeadFilling
    interval: 1m
    input_series:
      - {series: 'redoubt_head_bytes{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 51x90}
      - {series: 'redoubt_head_bytes{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 50x90}
      - {series: 'redoubt_head_limit_bytes{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 100x90}
      - {series: 'redoubt_head_limit_bytes{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 100x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtHeadFilling",alertstate="firing"})
        eval_time: 1m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtHeadFilling",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: TargetDown
    interval: 1m
    input_series:
      - {series: 'up{job="redoubt",instance="bad"}', values: 0x90}
      - {series: 'up{job="redoubt",instance="good"}', values: 1x90}
      - {series: 'up{job="web",instance="web"}', values: 0x90}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtTargetDown",alertstate="firing"})
        eval_time: 0m
      - expr: group by (instance) (ALERTS{alertname="RedoubtTargetDown",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: NoReplica
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: -1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNoReplica",alertstate="firing"})
        eval_time: 1m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNoReplica",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: ReplicaBehind
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 10+10x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 10+10x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 5x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 5+10x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtReplicaBehind",alertstate="firing"})
        eval_time: 2m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtReplicaBehind",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: NodeLoading
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: -1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: -1x5 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNodeLoading",alertstate="firing"})
        eval_time: 14m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNodeLoading",alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: PrimaryFlapping
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_terms_total{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x30 5x60}
      - {series: 'redoubt_terms_total{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x30 3x60}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtPrimaryFlapping",alertstate="firing"})
        eval_time: 30m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtPrimaryFlapping",alertstate="firing"})
        eval_time: 31m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: ObjectStorageAway
    interval: 1m
    input_series:
      - {series: 'redoubt_object_storage_up{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x90}
      - {series: 'redoubt_object_storage_up{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0 1x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtObjectStorageAway",alertstate="firing"})
        eval_time: 1m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtObjectStorageAway",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: EtcdFilling
    interval: 1m
    input_series:
      - {series: 'redoubt_etcd_used_bytes{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 60x90}
      - {series: 'redoubt_etcd_used_bytes{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 60x90}
      - {series: 'redoubt_etcd_quota_bytes{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 100x90}
      - {series: 'redoubt_etcd_quota_bytes{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdFilling",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdFilling",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: EtcdErrors
    interval: 1m
    input_series:
      - {series: 'redoubt_etcd_errors_total{job="redoubt",instance="bad-a",cluster="bad",node="a",op="renew"}', values: 0+2x90}
      - {series: 'redoubt_etcd_errors_total{job="redoubt",instance="good-a",cluster="good",node="a",op="renew"}', values: 0 9x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdErrors",alertstate="firing"})
        eval_time: 5m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtEtcdErrors",alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: CommitsSlow
    interval: 1m
    input_series:
      - {series: 'redoubt_commit_latency_seconds_bucket{job="redoubt",instance="bad-a",cluster="bad",node="a",le="0.05"}', values: 0+90x90}
      - {series: 'redoubt_commit_latency_seconds_bucket{job="redoubt",instance="good-a",cluster="good",node="a",le="0.05"}', values: 0+100x90}
      - {series: 'redoubt_commit_latency_seconds_bucket{job="redoubt",instance="bad-a",cluster="bad",node="a",le="0.4"}', values: 0+100x90}
      - {series: 'redoubt_commit_latency_seconds_bucket{job="redoubt",instance="good-a",cluster="good",node="a",le="0.4"}', values: 0+100x90}
      - {series: 'redoubt_commit_latency_seconds_bucket{job="redoubt",instance="bad-a",cluster="bad",node="a",le="+Inf"}', values: 0+100x90}
      - {series: 'redoubt_commit_latency_seconds_bucket{job="redoubt",instance="good-a",cluster="good",node="a",le="+Inf"}', values: 0+100x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtCommitsSlow",alertstate="firing"})
        eval_time: 10m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtCommitsSlow",alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: MemoryFilling
    interval: 1m
    input_series:
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 95x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 95x90}
      - {series: 'redoubt_maxmemory_bytes{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 100x90}
      - {series: 'redoubt_maxmemory_bytes{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 100x90}
      - {series: 'redoubt_maxmemory_evicts{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x90}
      - {series: 'redoubt_maxmemory_evicts{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 95x90}
      - {series: 'redoubt_maxmemory_bytes{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x90}
      - {series: 'redoubt_maxmemory_evicts{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMemoryFilling",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMemoryFilling",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: ClientsNearLimit
    interval: 1m
    input_series:
      - {series: 'redoubt_connected_clients{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 91x90}
      - {series: 'redoubt_connected_clients{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 90x90}
      - {series: 'redoubt_max_clients{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 100x90}
      - {series: 'redoubt_max_clients{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 100x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtClientsNearLimit",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtClientsNearLimit",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: ConnectionsNotResumed
    interval: 1m
    input_series:
      - {series: 'redoubt_forwarded_closed_total{job="redoubt",instance="bad-a",cluster="bad",reason="too_large"}', values: 0x4 1x30}
      - {series: 'redoubt_forwarded_closed_total{job="redoubt",instance="good-a",cluster="good",reason="too_large"}', values: 3x35}
      - {series: 'redoubt_forwarded_closed_total{job="redoubt",instance="good-a",cluster="good",reason="session_state"}', values: 0x4 9x30}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtConnectionsNotResumed",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]
      - expr: group by (cluster) (ALERTS{alertname="RedoubtConnectionsNotResumed",alertstate="firing"})
        eval_time: 16m

  - name: RepliesDropped
    interval: 1m
    input_series:
      - {series: 'redoubt_dropped_write_replies_total{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x4 1x30}
      - {series: 'redoubt_dropped_write_replies_total{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 3x35}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtRepliesDropped",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]
      - expr: group by (cluster) (ALERTS{alertname="RedoubtRepliesDropped",alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]
      - expr: group by (cluster) (ALERTS{alertname="RedoubtRepliesDropped",alertstate="firing"})
        eval_time: 16m

  - name: ClientsWaiting
    interval: 1m
    input_series:
      - {series: 'redoubt_longest_client_wait_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a",budget="client_memory"}', values: 0x4 12 0x5}
      - {series: 'redoubt_longest_client_wait_seconds{job="redoubt",instance="good-a",cluster="good",node="a",budget="log_head"}', values: 1.5x11}
    promql_expr_test:
      - expr: group by (cluster, budget) (ALERTS{alertname="RedoubtClientsWaiting",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad",budget="client_memory"}', value: 1}]
      - expr: group by (cluster, budget) (ALERTS{alertname="RedoubtClientsWaiting",alertstate="firing"})
        eval_time: 7m

  - name: SnapshotOld
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_snapshot_age_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 180000x90}
      - {series: 'redoubt_snapshot_age_seconds{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 180000x90}
      - {series: 'redoubt_snapshot_lag_entries{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 7x90}
      - {series: 'redoubt_snapshot_lag_entries{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtSnapshotOld",alertstate="firing"})
        eval_time: 59m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtSnapshotOld",alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: SnapshotsFailing
    interval: 1m
    input_series:
      - {series: 'redoubt_snapshot_failures_total{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0 1x90}
      - {series: 'redoubt_snapshot_failures_total{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0 1x90}
      - {series: 'redoubt_snapshot_age_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: -1x90}
      - {series: 'redoubt_snapshot_age_seconds{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0+60x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtSnapshotsFailing",alertstate="firing"})
        eval_time: 15m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtSnapshotsFailing",alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: CertificateExpiring
    interval: 1m
    input_series:
      - {series: 'redoubt_tls_certificate_not_after_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1200000x90}
      - {series: 'redoubt_tls_certificate_not_after_seconds{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1300000x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtCertificateExpiring",alertstate="firing"})
        eval_time: 9m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtCertificateExpiring",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: CertificateNotRenewed
    interval: 1m
    input_series:
      - {series: 'redoubt_certificate_not_before_seconds{job="redoubt",instance="a",certificate="etcd-cert",name="bad"}', values: -7000000x90}
      - {series: 'redoubt_certificate_not_after_seconds{job="redoubt",instance="a",certificate="etcd-cert",name="bad"}', values: 1200000x90}
      - {series: 'redoubt_certificate_not_before_seconds{job="redoubt",instance="a",certificate="etcd-cert",name="good"}', values: -7000000x90}
      - {series: 'redoubt_certificate_not_after_seconds{job="redoubt",instance="a",certificate="etcd-cert",name="good"}', values: 1300000x90}
      - {series: 'redoubt_certificate_not_before_seconds{job="redoubt",instance="a",certificate="etcd-cert",name="short-lived"}', values: 0x90}
      - {series: 'redoubt_certificate_not_after_seconds{job="redoubt",instance="a",certificate="etcd-cert",name="short-lived"}', values: 86400x90}
    promql_expr_test:
      - expr: group by (name) (ALERTS{alertname="RedoubtCertificateNotRenewed",alertstate="firing"})
        eval_time: 9m
      - expr: group by (name) (ALERTS{alertname="RedoubtCertificateNotRenewed",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{name="bad"}', value: 1}]

  - name: TokenExpiring
    interval: 1m
    input_series:
      - {series: 'redoubt_control_token_created_seconds{job="redoubt",token="bad",role="read"}', values: -9000000x90}
      - {series: 'redoubt_control_token_expires_seconds{job="redoubt",token="bad",role="read"}', values: 1200000x90}
      - {series: 'redoubt_control_token_created_seconds{job="redoubt",token="bad-week",role="read"}', values: -500000x90}
      - {series: 'redoubt_control_token_expires_seconds{job="redoubt",token="bad-week",role="read"}', values: 100000x90}
      - {series: 'redoubt_control_token_created_seconds{job="redoubt",token="good",role="read"}', values: -9000000x90}
      - {series: 'redoubt_control_token_expires_seconds{job="redoubt",token="good",role="read"}', values: 1300000x90}
      - {series: 'redoubt_control_token_created_seconds{job="redoubt",token="good-week",role="read"}', values: -400000x90}
      - {series: 'redoubt_control_token_expires_seconds{job="redoubt",token="good-week",role="read"}', values: 200000x90}
      - {series: 'redoubt_control_token_created_seconds{job="redoubt",token="good-day",role="read"}', values: -80000x90}
      - {series: 'redoubt_control_token_expires_seconds{job="redoubt",token="good-day",role="read"}', values: 6400x90}
      - {series: 'redoubt_control_token_created_seconds{job="redoubt",token="good-never",role="read"}', values: 0x90}
      - {series: 'redoubt_control_token_expires_seconds{job="redoubt",token="good-never",role="read"}', values: Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf}
    promql_expr_test:
      - expr: group by (token) (ALERTS{alertname="RedoubtTokenExpiring",alertstate="firing"})
        eval_time: 9m
      - expr: group by (token) (ALERTS{alertname="RedoubtTokenExpiring",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{token="bad"}', value: 1}, {labels: '{token="bad-week"}', value: 1}]

  - name: ControlStateNotSaved
    interval: 1m
    input_series:
      - {series: 'redoubt_control_state_saved_seconds{job="redoubt",instance="bad"}', values: 0x90}
      - {series: 'redoubt_control_state_saved_seconds{job="redoubt",instance="good"}', values: -360+60x90}
      - {series: 'redoubt_control_state_saved_seconds{job="redoubt",instance="halted"}', values: 0x90}
      - {series: 'redoubt_control_state_halted{job="redoubt",instance="halted"}', values: 1x90}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtControlStateNotSaved",alertstate="firing"})
        eval_time: 9m
      - expr: group by (instance) (ALERTS{alertname="RedoubtControlStateNotSaved",alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ControlPlaneHalted
    interval: 1m
    input_series:
      - {series: 'redoubt_control_state_halted{job="redoubt",instance="bad"}', values: 1x90}
      - {series: 'redoubt_control_state_halted{job="redoubt",instance="good"}', values: 0x90}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtControlPlaneHalted",alertstate="firing"})
        eval_time: 0m
      - expr: group by (instance) (ALERTS{alertname="RedoubtControlPlaneHalted",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: MirrorLagging
    interval: 1m
    input_series:
      - {series: 'redoubt_mirror_lag_seconds{job="redoubt",cluster="behind"}', values: 0+60x90}
      - {series: 'redoubt_mirror_lag_seconds{job="redoubt",cluster="good"}', values: 11x90}
      - {series: 'redoubt_mirror_failing{job="redoubt",cluster="good"}', values: 0x90}
      - {series: 'redoubt_mirror_lag_seconds{job="redoubt",cluster="failing"}', values: 1x90}
      - {series: 'redoubt_mirror_failing{job="redoubt",cluster="failing"}', values: 1x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMirrorLagging",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMirrorLagging",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{cluster="behind"}', value: 1}, {labels: '{cluster="failing"}', value: 1}]

  - name: CertificateExpired
    interval: 1m
    input_series:
      - {series: 'redoubt_tls_certificate_not_after_seconds{job="redoubt",cluster="bad"}', values: 90x9}
      - {series: 'redoubt_tls_certificate_not_after_seconds{job="redoubt",cluster="good"}', values: 600x9}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtCertificateExpired",alertstate="firing"})
        eval_time: 2m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtCertificateExpired",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: MirrorFailing
    interval: 1m
    input_series:
      - {series: 'redoubt_mirror_failing{job="redoubt",cluster="bad"}', values: 1x9}
      - {series: 'redoubt_mirror_failing{job="redoubt",cluster="good"}', values: 1x3 0x6}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMirrorFailing",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMirrorFailing",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: MirrorDown
    interval: 1m
    input_series:
      - {series: 'redoubt_mirror_lag_seconds{job="redoubt",cluster="dead"}', values: 1 1 stale}
      - {series: 'redoubt_mirror_lag_seconds{job="redoubt",cluster="good"}', values: 1x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMirrorDown",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtMirrorDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{cluster="dead"}', value: 1}]

  - name: StandbyStalled
    interval: 1m
    input_series:
      - {series: 'redoubt_standby_stalled{job="redoubt",cluster="bad"}', values: 1x90}
      - {series: 'redoubt_standby_stalled{job="redoubt",cluster="good"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtStandbyStalled",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtStandbyStalled",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: StandbyUnfit
    interval: 1m
    input_series:
      - {series: 'redoubt_standby_unfit{job="redoubt",cluster="bad"}', values: 1x90}
      - {series: 'redoubt_standby_unfit{job="redoubt",cluster="good"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtStandbyUnfit",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtStandbyUnfit",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: AuditEventsDropped
    interval: 1m
    input_series:
      - {series: 'redoubt_audit_dropped_total{job="redoubt",instance="bad"}', values: 0 2x90}
      - {series: 'redoubt_audit_dropped_total{job="redoubt",instance="good"}', values: 2x90}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtAuditEventsDropped",alertstate="firing"})
        eval_time: 0m
      - expr: group by (instance) (ALERTS{alertname="RedoubtAuditEventsDropped",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: AgentUnregistered
    interval: 1m
    input_series:
      - {series: 'redoubt_agent_registered{job="redoubt",instance="bad"}', values: 0x90}
      - {series: 'redoubt_agent_registered{job="redoubt",instance="good"}', values: 1x90}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtAgentUnregistered",alertstate="firing"})
        eval_time: 1m
      - expr: group by (instance) (ALERTS{alertname="RedoubtAgentUnregistered",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: NodeCrashing
    interval: 1m
    input_series:
      - {series: 'redoubt_agent_nodes{job="redoubt",instance="bad",state="backing-off"}', values: 1 0 1 0 1 0 1 0 1x90}
      - {series: 'redoubt_agent_nodes{job="redoubt",instance="good",state="backing-off"}', values: 1 0x90}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtNodeCrashing",alertstate="firing"})
        eval_time: 9m
      - expr: group by (instance) (ALERTS{alertname="RedoubtNodeCrashing",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: ClusterNotAvailable
    interval: 1m
    input_series:
      - {series: 'redoubt_control_cluster_status{job="redoubt",instance="bad-a",cluster="bad",node="a",status="modifying"}', values: 1x90}
      - {series: 'redoubt_control_cluster_status{job="redoubt",instance="good-a",cluster="good",node="a",status="available"}', values: 1x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtClusterNotAvailable",alertstate="firing"})
        eval_time: 59m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtClusterNotAvailable",alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: ControlJobsFailing
    interval: 1m
    input_series:
      - {series: 'redoubt_control_jobs_total{job="redoubt",instance="bad",result="failed"}', values: 0+1x90}
      - {series: 'redoubt_control_jobs_total{job="redoubt",instance="good",result="failed"}', values: 0 1x90}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtControlJobsFailing",alertstate="firing"})
        eval_time: 20m
      - expr: group by (instance) (ALERTS{alertname="RedoubtControlJobsFailing",alertstate="firing"})
        eval_time: 21m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: Failover
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: -1 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 0 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtFailover",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtFailover",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: all nodes are down, and a deleted cluster is no outage
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1 stale}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1 stale}
      - {series: 'up{job="redoubt",instance="bad-a"}', values: 1 0x90}
      - {series: 'up{job="redoubt",instance="good-a"}', values: 1 stale}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 1m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: the primary of one shard does not count for another, and an older version counts
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 0x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="0"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-c",cluster="bad",node="c"}', values: 0x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-c",cluster="bad",node="c",shard="1"}', values: 1x90}
    promql_expr_test:
      - expr: group by (shard) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 0m
      - expr: group by (shard) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{shard="1"}', value: 1}]

  - name: a replica knows that it lags
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
      - {series: 'redoubt_replication_lag_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 11x90}
      - {series: 'redoubt_replication_lag_seconds{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 2x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtReplicaBehind",alertstate="firing"})
        eval_time: 1m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtReplicaBehind",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: there never was a snapshot
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_snapshot_age_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: -1x90}
      - {series: 'redoubt_snapshot_age_seconds{job="redoubt",instance="good-a",cluster="good",node="a"}', values: -1x90}
      - {series: 'redoubt_snapshot_lag_entries{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 7x90}
      - {series: 'redoubt_snapshot_lag_entries{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 7x90}
      - {series: 'process_start_time_seconds{job="redoubt",instance="bad-a"}', values: -180000x90}
      - {series: 'process_start_time_seconds{job="redoubt",instance="good-a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtSnapshotOld",alertstate="firing"})
        eval_time: 59m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtSnapshotOld",alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: two shards are not two primaries, and each needs its own replica
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-a",cluster="bad",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 8192x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 9000+9x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 8192x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 5x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-c",cluster="bad",node="c"}', values: 0x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-c",cluster="bad",node="c",shard="0"}', values: 1x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="bad-c",cluster="bad",node="c"}', values: 9000+9x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-a",cluster="good",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 9000x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-b",cluster="good",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 5x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-c",cluster="good",node="c"}', values: 0x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-c",cluster="good",node="c",shard="0"}', values: 1x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="good-c",cluster="good",node="c"}', values: 9000x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-d",cluster="good",node="d"}', values: 0x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-d",cluster="good",node="d",shard="1"}', values: 1x90}
      - {series: 'redoubt_applied_seq{job="redoubt",instance="good-d",cluster="good",node="d"}', values: 5x90}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname=~"Redoubt(Failover|NoPrimary|ReplicaBehind|SlotsUnserved)",alertstate="firing"})
        eval_time: 10m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtNoReplica",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{cluster="bad",shard="1"}', value: 1}]

  - name: a shard that is down has no primary, unless it was removed
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-a",cluster="bad",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 8192x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x3 stale}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x3 stale}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 8192x3 stale}
      - {series: 'up{job="redoubt",instance="bad-b"}', values: 1x3 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-a",cluster="good",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 16384x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 1x3 stale}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-b",cluster="good",node="b",shard="1"}', values: 1x3 stale}
      - {series: 'redoubt_slots{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x3 stale}
      - {series: 'up{job="redoubt",instance="good-b"}', values: 1x3 0x90}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 4m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtNoPrimary",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="bad",shard="1"}', value: 1}]

  - name: SlotsUnserved, but not during a move, an upgrade or outside cluster mode
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-a",cluster="bad",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 8192x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x3 stale}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x3 stale}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 8192x3 stale}
      - {series: 'redoubt_role{job="redoubt",instance="moving-a",cluster="moving",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="moving-a",cluster="moving",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="moving-a",cluster="moving",node="a"}', values: 16000-1000x10}
      - {series: 'redoubt_role{job="redoubt",instance="moving-b",cluster="moving",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="moving-b",cluster="moving",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="moving-b",cluster="moving",node="b"}', values: 384 384+1000x10}
      - {series: 'redoubt_role{job="redoubt",instance="upgrading-a",cluster="upgrading",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="upgrading-a",cluster="upgrading",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="upgrading-a",cluster="upgrading",node="a"}', values: 8192x90}
      - {series: 'redoubt_role{job="redoubt",instance="upgrading-b",cluster="upgrading",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="upgrading-b",cluster="upgrading",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="standalone-a",cluster="standalone",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="standalone-a",cluster="standalone",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="standalone-a",cluster="standalone",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtSlotsUnserved",alertstate="firing"})
        eval_time: 5m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtSlotsUnserved",alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: ShardsUnbalanced
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-a",cluster="bad",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1073741824x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 2147483648x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-a",cluster="good",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1073741824x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-b",cluster="good",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 1610612736x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-spare",cluster="good",node="spare"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-spare",cluster="good",node="spare",shard="2"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="good-spare",cluster="good",node="spare"}', values: 0x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="good-spare",cluster="good",node="spare"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-c",cluster="good",node="c"}', values: -1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-c",cluster="good",node="c",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="good-c",cluster="good",node="c"}', values: 0x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="good-c",cluster="good",node="c"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="small-a",cluster="small",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="small-a",cluster="small",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="small-a",cluster="small",node="a"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="small-a",cluster="small",node="a"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="small-b",cluster="small",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="small-b",cluster="small",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="small-b",cluster="small",node="b"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="small-b",cluster="small",node="b"}', values: 104857600x90}
      - {series: 'redoubt_role{job="redoubt",instance="moving-a",cluster="moving",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="moving-a",cluster="moving",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="moving-a",cluster="moving",node="a"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="moving-a",cluster="moving",node="a"}', values: 1073741824x90}
      - {series: 'redoubt_role{job="redoubt",instance="moving-b",cluster="moving",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="moving-b",cluster="moving",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="moving-b",cluster="moving",node="b"}', values: 8192x90}
      - {series: 'redoubt_dataset_bytes{job="redoubt",instance="moving-b",cluster="moving",node="b"}', values: 2147483648x90}
      - {series: 'redoubt_moving_slots{job="redoubt",instance="moving-b",cluster="moving",node="b"}', values: 100x90}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtShardsUnbalanced",alertstate="firing"})
        eval_time: 59m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtShardsUnbalanced",alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{cluster="bad",shard="1"}', value: 1}]

  - name: MoveStuck
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-a",cluster="bad",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_move_stalled_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_move_stalled_seconds{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 0+60x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-a",cluster="good",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_move_stalled_seconds{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 590x90}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtMoveStuck",alertstate="firing"})
        eval_time: 11m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtMoveStuck",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{cluster="bad",shard="1"}', value: 1}]

  - name: MoveMismatch
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_move_mismatches_total{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 0x30 1x50}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-a",cluster="good",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_move_mismatches_total{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x90}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtMoveMismatch",alertstate="firing"})
        eval_time: 30m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtMoveMismatch",alertstate="firing"})
        eval_time: 31m
        exp_samples: [{labels: '{cluster="bad",shard="1"}', value: 1}]

  - name: MovesAborted
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-a",cluster="bad",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_move_aborts_total{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 0x90}
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_move_aborts_total{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 0x30 1 2 3x50}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-a",cluster="good",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_move_aborts_total{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 0x30 2x50}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-b",cluster="good",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_move_aborts_total{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0x30 2x50}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtMovesAborted",alertstate="firing"})
        eval_time: 32m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtMovesAborted",alertstate="firing"})
        eval_time: 33m
        exp_samples: [{labels: '{cluster="bad",shard="1"}', value: 1}]

  - name: NodeQuarantined
    interval: 1m
    input_series:
      - {series: 'redoubt_quarantined{job="redoubt",instance="bad-a",cluster="bad",node="a"}', values: 1x5}
      - {series: 'redoubt_quarantined{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1 0x4}
    promql_expr_test:
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNodeQuarantined",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster) (ALERTS{alertname="RedoubtNodeQuarantined",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="bad"}', value: 1}]

  - name: ScriptBlocksNode
    interval: 1m
    input_series:
      - {series: 'redoubt_slow_script_seconds{job="redoubt",instance="bad-a",cluster="bad",node="a",script="drain"}', values: _ 6+60x4}
      - {series: 'redoubt_slow_script_seconds{job="redoubt",instance="good-a",cluster="good",node="a",script="report"}', values: 0x5}
    promql_expr_test:
      - expr: group by (cluster, script) (ALERTS{alertname="RedoubtScriptBlocksNode",alertstate="firing"})
        eval_time: 0m
      - expr: group by (cluster, script) (ALERTS{alertname="RedoubtScriptBlocksNode",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="bad",script="drain"}', value: 1}]

  - name: HotSlot
    interval: 1m
    input_series:
      - {series: 'redoubt_role{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="bad-b",cluster="bad",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 8192x90}
      - {series: 'redoubt_busiest_slot_commands_per_second{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 5000x90}
      - {series: 'redoubt_busiest_slot_ratio{job="redoubt",instance="bad-b",cluster="bad",node="b"}', values: 0.6x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-a",cluster="good",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 8192x90}
      - {series: 'redoubt_busiest_slot_commands_per_second{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 900x90}
      - {series: 'redoubt_busiest_slot_ratio{job="redoubt",instance="good-a",cluster="good",node="a"}', values: 1x90}
      - {series: 'redoubt_role{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="good-b",cluster="good",node="b",shard="1"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 8192x90}
      - {series: 'redoubt_busiest_slot_commands_per_second{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 5000x90}
      - {series: 'redoubt_busiest_slot_ratio{job="redoubt",instance="good-b",cluster="good",node="b"}', values: 0.4x90}
      - {series: 'redoubt_role{job="redoubt",instance="single-a",cluster="single",node="a"}', values: 1x90}
      - {series: 'redoubt_node_info{job="redoubt",instance="single-a",cluster="single",node="a",shard="0"}', values: 1x90}
      - {series: 'redoubt_slots{job="redoubt",instance="single-a",cluster="single",node="a"}', values: 16384x90}
      - {series: 'redoubt_busiest_slot_commands_per_second{job="redoubt",instance="single-a",cluster="single",node="a"}', values: 5000x90}
      - {series: 'redoubt_busiest_slot_ratio{job="redoubt",instance="single-a",cluster="single",node="a"}', values: 1x90}
    promql_expr_test:
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtHotSlot",alertstate="firing"})
        eval_time: 14m
      - expr: group by (cluster, shard) (ALERTS{alertname="RedoubtHotSlot",alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{cluster="bad",shard="1"}', value: 1}]

  - name: Health
    interval: 1m
    input_series:
      - {series: 'redoubt_health_conditions{job="redoubt",instance="a",code="NoPrimary",severity="critical",cluster="shop"}', values: 1x5}
      - {series: 'redoubt_health_conditions{job="redoubt",instance="b",code="NoPrimary",severity="critical",cluster="shop"}', values: 1x5}
      - {series: 'redoubt_health_conditions{job="redoubt",instance="a",code="MachineDown",severity="warning",machine="c"}', values: 1x5}
      - {series: 'redoubt_health_conditions{job="redoubt",instance="a",code="ReportMissing",severity="unknown"}', values: 1x5}
    promql_expr_test:
      - expr: group by (code, cluster) (ALERTS{alertname="RedoubtHealthCritical",alertstate="firing"})
        eval_time: 15s
      - expr: count by (code, cluster) (ALERTS{alertname="RedoubtHealthCritical",alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{code="NoPrimary",cluster="shop"}', value: 1}]
      - expr: group by (code, machine) (ALERTS{alertname="RedoubtHealthDegraded",alertstate="firing"})
        eval_time: 1m
      - expr: count by (code, machine) (ALERTS{alertname="RedoubtHealthDegraded",alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{code="MachineDown",machine="c"}', value: 1}, {labels: '{code="ReportMissing"}', value: 1}]

  - name: EtcdDiskSlow
    interval: 1m
    input_series:
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="redoubt",instance="bad",le="0.016"}', values: 0+90x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="redoubt",instance="bad",le="0.128"}', values: 0+100x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="redoubt",instance="bad",le="+Inf"}', values: 0+100x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="redoubt",instance="good",le="0.016"}', values: 0+100x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="redoubt",instance="good",le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="RedoubtEtcdDiskSlow",alertstate="firing"})
        eval_time: 9m
      - expr: count by (instance) (ALERTS{alertname="RedoubtEtcdDiskSlow",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
