# Prometheus rules for Redoubt. docs/MONITORING.md says how to install them.
#
# The names of the scrape jobs must contain "redoubt", and the metrics must keep their own
# labels cluster and node. A label namespace, if there is one, keeps equally named clusters apart.
groups:
  - name: redoubt
    interval: 15s
    rules:
      # These two add the label shard. A node too old to tell its shard counts as shard 0.
      - record: redoubt:role
        expr: |
          redoubt_role * on (job, instance, cluster, node) group_left (shard)
            group by (job, instance, cluster, node, shard) (redoubt_node_info)
          or on (job, instance, cluster, node) label_replace(redoubt_role, "shard", "0", "", "")
      - record: redoubt:applied_seq
        expr: redoubt_applied_seq + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role

      - alert: RedoubtNoPrimary
        expr: |
          group by (namespace, cluster, shard) (
            redoubt:role or (last_over_time(redoubt:role[1d]) and on (job, instance) up == 0)
          )
          unless on (namespace, cluster, shard) redoubt:role == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} has no primary"
          description: >-
            Run `redoubt doctor`. If etcd has no quorum, bring its members back; if no node runs, start
            them. Do not restart nodes that still run. If etcd's disks are lost, see `redoubt recover
            --help`.

      - alert: RedoubtLogIncomplete
        expr: redoubt_sealed_log_missing_entries > 0
        labels: {severity: critical}
        annotations:
          summary: "Object storage has lost part of the log of {{ $labels.cluster }}"
          description: >-
            Do not restart nodes. Stop whatever deletes objects, then save the data with the `redoubt
            snapshot create --from-node` command that `redoubt status` prints.

      - alert: RedoubtWritesRefused
        expr: rate(redoubt_error_replies_total{error=~"LOGFULL|OOM"}[2m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} refuses writes with {{ $labels.error }}"
          description: >-
            For OOM, raise `maxmemory` or delete keys. For LOGFULL, bring object storage back or make
            room in etcd; `redoubt doctor` says which.

      - alert: RedoubtEtcdFull
        expr: redoubt_etcd_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "etcd has no room for the log of {{ $labels.cluster }}"
          description: >-
            Do not restart the primary. Raise `--quota-backend-bytes` member by member, then run `etcdctl
            defrag --cluster` and `etcdctl alarm disarm`.

      - alert: RedoubtHeadFilling
        expr: redoubt_head_bytes / redoubt_head_limit_bytes > 0.5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The log head of {{ $labels.cluster }} is {{ $value | humanizePercentage }} full"
          description: >-
            Writes stop when the head is full. Bring object storage back. If it works but is too slow,
            raise `--segment-size` and `--head-limit`, or write less.

      - alert: RedoubtTargetDown
        expr: up{job=~".*redoubt.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          description: >-
            Start the process; the end of its log says why it stopped. If it runs, look at the target's
            error in Prometheus: from another machine it needs the token of `--metrics-token-file`.

      - alert: RedoubtNoReplica
        expr: |
          group by (namespace, cluster, shard) (redoubt:role == 1)
          unless on (namespace, cluster, shard) redoubt:role == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} has no replica that could take over"
          description: >-
            Start a node in another zone. No data is at risk, but a failover would have to wait for a
            node to load. Silence this for clusters that are meant to have one node.

      - alert: RedoubtReplicaBehind
        expr: |
          (
            redoubt:applied_seq < on (namespace, cluster, shard) group_left ()
              max by (namespace, cluster, shard) (redoubt:applied_seq offset 1m)
            or on (job, instance, cluster, node) redoubt_replication_lag_seconds > 10
          )
          and on (job, instance, cluster, node) redoubt_role == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is behind its primary"
          description: >-
            Check the replica's link to etcd and its processor use. Until it catches up, it serves old
            data and cannot take over.

      - alert: RedoubtNodeLoading
        expr: redoubt_role == -1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is still loading"
          description: >-
            See its progress in `INFO persistence`. If there is none, its log says what it waits for:
            etcd, object storage or the master key. A new snapshot shortens later starts.

      - alert: RedoubtPrimaryFlapping
        expr: |
          sum by (namespace, cluster, shard) (
            increase(redoubt_terms_total[30m]) + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
          ) > 4.5
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} keeps changing its primary"
          description: >-
            Primaries are losing their lease. Look for slow etcd disks (`redoubt doctor`), packet loss,
            or nodes short of processor time. On a slow network, raise `--lease-ttl`.

      - alert: RedoubtObjectStorageAway
        expr: redoubt_object_storage_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} cannot use object storage"
          description: >-
            Fix what `object_storage_error` in `INFO redoubt` names: network, credentials or bucket
            policy. Do not restart nodes, which cannot load without it. Writes go on until the head is
            full.

      - alert: RedoubtEtcdFilling
        expr: redoubt_etcd_used_bytes / (redoubt_etcd_quota_bytes > 0) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The etcd of {{ $labels.cluster }} is {{ $value | humanizePercentage }} full"
          description: >-
            Check that object storage takes the log and that nothing else uses this etcd. Its quota
            should be four times the sum of all head limits.

      - alert: RedoubtEtcdErrors
        expr: sum without (op) (rate(redoubt_etcd_errors_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} has requests to etcd that fail"
          description: >-
            Run `redoubt doctor` on the node's machine to see which member does not answer, and bring
            that one back.

      - alert: RedoubtCommitsSlow
        expr: histogram_quantile(0.99, rate(redoubt_commit_latency_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The slowest 1% of commits in {{ $labels.cluster }} take {{ $value | humanizeDuration }}"
          description: >-
            Check etcd's disks with `redoubt doctor`, then the network between its members. Writes above
            1 MiB also wait for object storage.

      - alert: RedoubtMemoryFilling
        expr: redoubt_dataset_bytes / (redoubt_maxmemory_bytes > 0) > 0.9 and redoubt_maxmemory_evicts == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} uses {{ $value | humanizePercentage }} of maxmemory"
          description: >-
            Raise `maxmemory` on all nodes or delete keys, before writes are refused.

      - alert: RedoubtClientsNearLimit
        expr: redoubt_connected_clients / redoubt_max_clients > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} uses {{ $value | humanizePercentage }} of maxclients"
          description: >-
            Look for leaked connections with `CLIENT LIST`, or raise `maxclients` and the limit on open
            files.

      - alert: RedoubtSnapshotOld
        expr: |
          (
            redoubt_snapshot_age_seconds > 2 * 86400
            or (redoubt_snapshot_age_seconds == -1 and on (job, instance) time() - process_start_time_seconds > 2 * 86400)
          )
          and redoubt_snapshot_lag_entries > 0 and redoubt_role == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} has had no snapshot for two days"
          description: >-
            Run `redoubt snapshot create`. `snapshots_by` in `INFO redoubt` says who should have made
            one. Nothing is lost, but starts get slower and the log keeps growing.

      - alert: RedoubtSnapshotsFailing
        expr: increase(redoubt_snapshot_failures_total[2h]) > 0 unless 0 <= redoubt_snapshot_age_seconds < 7200
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} fails to make snapshots"
          description: >-
            `redoubt status` shows the reason. If the node lacks memory or disk, run `redoubt snapshot
            create` on another machine.

      - alert: RedoubtCertificateExpiring
        expr: redoubt_tls_certificate_not_after_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} has a certificate that expires within 14 days"
          description: >-
            Replace the files; the node reads them without a restart. If a control plane issues them,
            check that it and the host's agent run.

      - alert: RedoubtAuditEventsDropped
        expr: increase(redoubt_audit_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped audit events"
          description: >-
            Check that the audit destinations can be written to, and look for a flood of refused logins.

      - alert: RedoubtAgentUnregistered
        expr: redoubt_agent_registered == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The agent at {{ $labels.instance }} is not registered in etcd"
          description: >-
            Check the agent's link to etcd and its certificate; its log has the error. The control plane
            takes the host for gone.

      - alert: RedoubtNodeCrashing
        expr: sum without (state) (max_over_time(redoubt_agent_nodes{state=~"backing-off|failed"}[3m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A node of the agent at {{ $labels.instance }} does not stay up"
          description: >-
            Read `nodes/NAME/log` in the agent's directory. Usual causes are a bad parameter, a port in
            use and too little memory.

      - alert: RedoubtClusterNotAvailable
        expr: group by (namespace, cluster) (redoubt_control_cluster_status{status!~"available|snapshotting"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The control plane has not finished with {{ $labels.cluster }}"
          description: >-
            `redoubt operation ls` and `redoubt event ls` show what it waits for, often a host with room.

      - alert: RedoubtControlJobsFailing
        expr: increase(redoubt_control_jobs_total{result="failed"}[15m]) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "Jobs of kind {{ $labels.kind }} keep failing at {{ $labels.instance }}"
          description: >-
            Its log has the reason. Check its access to the bucket, and its memory and temporary disk.

      - alert: RedoubtFailover
        expr: |
          count by (namespace, cluster, shard) (
            max by (namespace, cluster, shard, node) (max_over_time(redoubt:role[10m])) == 1
          ) > 1
        labels: {severity: info}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} has a new primary"
          description: >-
            Nothing, if it was planned. Otherwise read the old primary's log. No acknowledged write was
            lost.
