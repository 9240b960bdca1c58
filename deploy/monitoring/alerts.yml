# Generated from the table of conditions: go test ./control/health/condition -update
#
# Prometheus rules for Redoubt. docs/operating/monitoring.md explains how to install them.
#
# Scrape job names must contain "redoubt", and the metrics must keep their own cluster and node
# labels. An optional namespace label distinguishes clusters that have the same name.
groups:
  - name: redoubt
    interval: 15s
    rules:
      # These two add the shard label. A node too old to report its shard counts as shard 0.
      - record: redoubt:role
        expr: |
          redoubt_role * on (job, instance, cluster, node) group_left (shard)
            group by (job, instance, cluster, node, shard) (redoubt_node_info)
          or on (job, instance, cluster, node) label_replace(redoubt_role, "shard", "0", "", "")
      - record: redoubt:applied_seq
        expr: redoubt_applied_seq + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
      # These two have one series for each shard with a primary.
      - record: redoubt:slots
        expr: |
          max by (namespace, cluster, shard) (
            redoubt_slots * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
          )
      - record: redoubt:dataset_bytes
        expr: |
          max by (namespace, cluster, shard) (
            redoubt_dataset_bytes * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
          )

      - alert: RedoubtHealthCritical
        expr: |
          group by (namespace, code, cluster, machine) (redoubt_health_conditions{severity="critical"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.code }}: {{ or $labels.cluster $labels.machine `the installation` }} needs attention"
          description: "Run `redoubt status` on a server, and follow its advice."
          runbook: "docs/operating/runbooks.md#{{ $labels.code | toLower }}"

      - alert: RedoubtHealthDegraded
        expr: |
          group by (namespace, code, cluster, machine) (redoubt_health_conditions{severity!="critical"})
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.code }}: {{ or $labels.cluster $labels.machine `the installation` }} needs attention"
          description: "Run `redoubt status` on a server, and follow its advice."
          runbook: "docs/operating/runbooks.md#{{ $labels.code | toLower }}"

      - alert: RedoubtEtcdDiskSlow
        expr: |
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*redoubt.*"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 fsync time of etcd at {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Every write waits for etcd's disks. Give etcd a dedicated SSD."
          runbook: "docs/operating/runbooks.md#diskslow"

      - alert: RedoubtEtcdMembersDiffer
        expr: |
          redoubt_etcd_members_differ > 0 or redoubt_control_etcd_members_differ > 0
        labels: {severity: critical}
        annotations:
          summary: "etcd's members have different data, as seen by {{ $labels.instance }}"
          description: "`redoubt doctor` prints their hashes. Replace the member that differs from the others."
          runbook: "docs/operating/runbooks.md#etcdmembersdiffer"

      - alert: RedoubtEtcdFull
        expr: |
          redoubt_etcd_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "etcd has no space for the log of {{ $labels.cluster }}"
          description: "Do not restart the primary. Raise `etcd-quota` in server.yaml, on one server at a time. With your own etcd, raise `--quota-backend-bytes`, defragment it and disarm its alarm."
          runbook: "docs/operating/runbooks.md#etcdspace"

      - alert: RedoubtEtcdFilling
        expr: |
          redoubt_etcd_used_bytes / (redoubt_etcd_quota_bytes > 0) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "etcd for {{ $labels.cluster }} is {{ $value | humanizePercentage }} full"
          description: "Check that the log is being uploaded to object storage and that no other program uses this etcd. The quota should be at least four times the sum of all head limits."
          runbook: "docs/operating/runbooks.md#etcdspace"

      - alert: RedoubtEtcdErrors
        expr: |
          sum without (op) (rate(redoubt_etcd_errors_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} has failing etcd requests"
          description: "Run `redoubt doctor` on the node's server to find the member that does not answer, and restore it."
          runbook: "docs/operating/runbooks.md#etcderrors"

      - alert: RedoubtCommitsSlow
        expr: |
          histogram_quantile(0.99, rate(redoubt_commit_latency_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 commit latency on node {{ $labels.node }} of {{ $labels.cluster }} is {{ $value | humanizeDuration }}"
          description: "Check etcd's disks with `redoubt doctor`, then the network between its members. Writes over 1 MiB also wait for object storage."
          runbook: "docs/operating/runbooks.md#commitsslow"

      - alert: RedoubtTargetDown
        expr: |
          up{job=~".*redoubt.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          description: "If the process has exited, read the end of its log and restart it. If it is running, check the target's error in Prometheus. Remote scrapes need the token from `--metrics-token-file`."
          runbook: "docs/operating/runbooks.md#targetdown"

      - alert: RedoubtCertificateExpired
        expr: |
          redoubt_tls_certificate_not_after_seconds < time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The TLS certificate of node {{ $labels.node }} of {{ $labels.cluster }} has expired"
          description: "Clients cannot connect. Replace the certificate files, or check the control plane that issues them."
          runbook: "docs/operating/runbooks.md#certificateexpiring"

      - alert: RedoubtCertificateExpiring
        expr: |
          redoubt_tls_certificate_not_after_seconds - time() < 1209600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of node {{ $labels.node }} of {{ $labels.cluster }} expires within 14 days"
          description: "Replace the certificate files. The node reloads them without a restart. If a control plane issues them, check that it and the host's agent are running."
          runbook: "docs/operating/runbooks.md#certificateexpiring"

      - alert: RedoubtCertificateNotRenewed
        expr: |
          redoubt_certificate_not_after_seconds - time()
            < clamp_max((redoubt_certificate_not_after_seconds - redoubt_certificate_not_before_seconds) / 4, 1209600)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.certificate }} ({{ $labels.name }}) on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the file; no restart is needed. If Redoubt issues the certificate, the log of the control plane or the server says why it was not renewed."
          runbook: "docs/operating/runbooks.md#certificateexpiring"

      - alert: RedoubtTokenExpiring
        expr: |
          redoubt_control_token_expires_seconds - time()
            < clamp_max((redoubt_control_token_expires_seconds - redoubt_control_token_created_seconds > 25 * 3600) / 4, 1209600)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "API token {{ $labels.token }} ({{ $labels.role }}) expires in {{ $value | humanizeDuration }}"
          description: "Find it with `redoubt token ls`. If it expires only when unused, any request with it renews it. Otherwise replace it. Revoke it if it is no longer needed."
          runbook: "docs/operating/runbooks.md#tokenexpiring"

      - alert: RedoubtControlStateNotSaved
        expr: |
          time() - redoubt_control_state_saved_seconds > 420 unless redoubt_control_state_halted == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Control plane {{ $labels.instance }} cannot save its state to the bucket"
          description: "A recovery from a lost etcd would undo recent changes and revocations. The control plane's log has the cause."
          runbook: "docs/operating/runbooks.md#controlstatenotsaved"

      - alert: RedoubtControlPlaneHalted
        expr: |
          redoubt_control_state_halted == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Control plane {{ $labels.instance }} is halted, because etcd does not match its state in the bucket"
          description: "Leave the nodes running. If etcd was lost or restored from a backup, run `redoubt recover --all`."
          runbook: "docs/operating/runbooks.md#controlplanehalted"

      - alert: RedoubtControlJobsFailing
        expr: |
          increase(redoubt_control_jobs_total{result="failed"}[15m]) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "Control plane jobs of kind {{ $labels.kind }} keep failing at {{ $labels.instance }}"
          description: "Read the control plane's log. Check its access to the bucket, its memory and its temporary disk space."
          runbook: "docs/operating/runbooks.md#controljobsfailing"

      - alert: RedoubtAuditEventsDropped
        expr: |
          increase(redoubt_audit_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped audit events"
          description: "Check that the audit destinations are writable, and look for a flood of failed logins."
          runbook: "docs/operating/runbooks.md#auditeventsdropped"

      - alert: RedoubtAgentUnregistered
        expr: |
          redoubt_agent_registered == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The agent at {{ $labels.instance }} is not registered in etcd"
          description: "The control plane considers this host lost. Read the agent's log, and check its connection to etcd and its certificate."
          runbook: "docs/operating/runbooks.md#agentdown"

      - alert: RedoubtClusterNotAvailable
        expr: |
          group by (namespace, cluster) (redoubt_control_cluster_status{status!~"available|snapshotting"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A control plane operation on {{ $labels.cluster }} is stuck or has failed"
          description: "Run `redoubt operation ls` and `redoubt event ls` to see what it is waiting for. Often no host has enough capacity."
          runbook: "docs/operating/runbooks.md#changeblocked"

      - alert: RedoubtNoPrimary
        expr: |
          group by (namespace, cluster, shard) (
            redoubt:role or (last_over_time(redoubt:role[1d]) and on (job, instance) up == 0)
          )
          unless on (namespace, cluster, shard) redoubt:role == 1
          unless on (namespace, cluster) sum by (namespace, cluster) (redoubt:slots) == 16384
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} has no primary"
          description: "Writes are unavailable. Do not restart running nodes. Run `redoubt doctor`. If etcd has no quorum, restore its members. If no node is running, start the nodes."
          runbook: "docs/operating/runbooks.md#noprimary"

      - alert: RedoubtSlotsUnserved
        expr: |
          0 < 16384 - sum by (namespace, cluster) (max_over_time(redoubt:slots[2m])) < 16384
          unless on (namespace, cluster) (redoubt_role == 1 unless redoubt_slots)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} slots of {{ $labels.cluster }} have no primary"
          description: "Requests for these slots fail. Run `redoubt doctor`, which names the shard, and start its nodes. If doctor finds no problem, make Prometheus scrape every shard."
          runbook: "docs/operating/runbooks.md#slotsunserved"

      - alert: RedoubtWritesRefused
        expr: |
          rate(redoubt_error_replies_total{error=~"LOGFULL|OOM"}[2m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is rejecting writes with {{ $labels.error }}"
          description: "For OOM, raise `maxmemory` or delete keys. For LOGFULL, run `redoubt doctor`, then restore access to object storage or free up space in etcd."
          runbook: "docs/operating/runbooks.md#writesrefused"

      - alert: RedoubtNoReplica
        expr: |
          group by (namespace, cluster, shard) (redoubt:role == 1)
          unless on (namespace, cluster, shard) redoubt:role == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} has no replica to fail over to"
          description: "Start a node in another zone. No data is at risk, but a failover would have to wait for a node to load. Silence this alert for single-node clusters."
          runbook: "docs/operating/runbooks.md#replicamissing"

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
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is lagging behind the primary"
          description: "Check the replica's connection to etcd and its CPU usage. Until it catches up, it serves stale data and cannot take over."
          runbook: "docs/operating/runbooks.md#replicabehind"

      - alert: RedoubtNodeLoading
        expr: |
          redoubt_role == -1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is still loading"
          description: "Check the progress in `INFO persistence`. If there is none, the log says whether the node is waiting for etcd, object storage or the master key. A new snapshot shortens later starts."
          runbook: "docs/operating/runbooks.md#nodeloading"

      - alert: RedoubtNodeCrashing
        expr: |
          sum without (state) (max_over_time(redoubt_agent_nodes{state=~"backing-off|failed"}[3m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A node on the agent at {{ $labels.instance }} is crash looping"
          description: "Read `nodes/NAME/log` in the agent's directory. Common causes are an invalid parameter, a port in use and too little memory."
          runbook: "docs/operating/runbooks.md#nodecrashing"

      - alert: RedoubtFailover
        expr: |
          count by (namespace, cluster, shard) (
            max by (namespace, cluster, shard, node) (max_over_time(redoubt:role[10m])) == 1
          ) > 1
        labels: {severity: info}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} failed over to a new primary"
          description: "No acknowledged write was lost. If the failover was not planned, read the old primary's log."
          runbook: "docs/operating/runbooks.md#failover"

      - alert: RedoubtPrimaryFlapping
        expr: |
          sum by (namespace, cluster, shard) (
            increase(redoubt_terms_total[30m]) + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
          ) > 4.5
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} is failing over repeatedly"
          description: "Primaries are losing their lease. Check for slow etcd disks (`redoubt doctor`), packet loss and CPU starvation. On a slow network, raise `--lease-ttl`."
          runbook: "docs/operating/runbooks.md#primaryflapping"

      - alert: RedoubtMemoryFilling
        expr: |
          redoubt_dataset_bytes / (redoubt_maxmemory_bytes > 0) > 0.9 and redoubt_maxmemory_evicts == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is using {{ $value | humanizePercentage }} of maxmemory"
          description: "Raise `maxmemory` on all nodes or delete keys before writes start to fail."
          runbook: "docs/operating/runbooks.md#memoryspace"

      - alert: RedoubtClientsNearLimit
        expr: |
          redoubt_connected_clients / redoubt_max_clients > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is using {{ $value | humanizePercentage }} of maxclients"
          description: "Look for leaked connections with `CLIENT LIST`, or raise `maxclients` and the open file limit."
          runbook: "docs/operating/runbooks.md#clientsnearlimit"

      - alert: RedoubtConnectionsNotResumed
        expr: |
          sum by (cluster, reason) (increase(redoubt_forwarded_closed_total{reason!~"session_state|client_gone"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Forwarded connections were closed instead of resumed ({{ $labels.reason }}){{ with $labels.cluster }} in {{ . }}{{ end }}"
          description: "Their clients may have repeated a write or lost a reply."
          runbook: "docs/operating/runbooks.md#connectionsnotresumed"

      - alert: RedoubtRepliesDropped
        expr: |
          increase(redoubt_dropped_write_replies_total[600s]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} closed a connection before it had the reply to a write"
          description: "If the write was a pop, its job is lost. The node's log names the client and the limit."
          runbook: "docs/operating/runbooks.md#repliesdropped"

      - alert: RedoubtClientsWaiting
        expr: |
          redoubt_longest_client_wait_seconds >= 2.5
        labels: {severity: warning}
        annotations:
          summary: "A client of node {{ $labels.node }} of {{ $labels.cluster }} has waited {{ $value | humanizeDuration }} for the budget {{ $labels.budget }}"
          description: "For client_memory and write_replies, look for slow or paused clients, or raise `maxmemory-clients`. For log_head, check the bucket, or raise `head-limit`. For commits, check etcd. For stored_replies, check the relays."
          runbook: "docs/operating/runbooks.md#clientswaiting"

      - alert: RedoubtScriptBlocksNode
        expr: |
          redoubt_slow_script_seconds > 0
        labels: {severity: critical}
        annotations:
          summary: "Script {{ $labels.script }} has blocked node {{ $labels.node }} of {{ $labels.cluster }} for {{ $value | humanizeDuration }}"
          description: "Send `SCRIPT KILL` or `FUNCTION KILL` to the node, which rolls back the script's writes. `redoubt status` names its client."
          runbook: "docs/operating/runbooks.md#scriptblocksnode"

      - alert: RedoubtPrimaryDiffers
        expr: |
          max by (cluster) (redoubt_verify_primary_differs) > 0
        labels: {severity: critical}
        annotations:
          summary: "The data in the memory of {{ $labels.cluster }} differs from its log, and a primary may be wrong"
          description: "Do not restart nodes or fail over. Run `redoubt verify --cluster {{ $labels.cluster }}` to name the keys, then choose the data to keep with `redoubt repair`."
          runbook: "docs/operating/runbooks.md#memorydiffers"

      - alert: RedoubtNodeQuarantined
        expr: |
          redoubt_quarantined == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} neither serves nor leads, because its data and the log disagree"
          description: "Do not restart the primary. `redoubt status` shows whether the node waits for `redoubt repair`."
          runbook: "docs/operating/runbooks.md#nodequarantined"

      - alert: RedoubtVerificationOverdue
        expr: |
          max by (cluster) (redoubt_verify_overdue) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The memory of {{ $labels.cluster }} has not been verified for two intervals"
          description: "Run `redoubt status --cluster {{ $labels.cluster }}`, which shows why the last attempt gave no result. Remove the cause, then run `redoubt verify --cluster {{ $labels.cluster }}`."
          runbook: "docs/operating/runbooks.md#verificationoverdue"

      - alert: RedoubtShardsUnbalanced
        expr: |
          redoubt:dataset_bytes > on (namespace, cluster) group_left ()
            1.25 * avg by (namespace, cluster) (redoubt:dataset_bytes and redoubt:slots > 0)
          and redoubt:dataset_bytes > on (namespace, cluster) group_left ()
            67108864 + avg by (namespace, cluster) (redoubt:dataset_bytes and redoubt:slots > 0)
          and redoubt:slots > 0
          unless on (namespace, cluster) redoubt_moving_slots > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.cluster }} has over 1.25 times the mean amount of data"
          description: "Run `redoubt reshard --rebalance memory`. If `redoubt doctor` says that one slot holds the data, spread its keys over more hash tags first."
          runbook: "docs/operating/runbooks.md#shardsunbalanced"

      - alert: RedoubtHotSlot
        expr: |
          max by (namespace, cluster, shard) (
            (redoubt_busiest_slot_commands_per_second > 1000 and redoubt_busiest_slot_ratio > 0.5)
              * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
          )
          and redoubt:slots < 16384
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "One slot gets most of the commands of shard {{ $labels.shard }} of {{ $labels.cluster }}"
          description: "`redoubt doctor` names the slot. Resharding cannot split it. Spread its keys over more hash tags, or read them from replicas."
          runbook: "docs/operating/runbooks.md#hotslot"

      - alert: RedoubtMoveStuck
        expr: |
          max by (namespace, cluster, shard) (
            redoubt_move_stalled_seconds * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
          ) > 600
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A move of slots from shard {{ $labels.shard }} of {{ $labels.cluster }} is stuck"
          description: "Run `redoubt doctor` to see what the move is waiting for. If no coordinator is running, run `redoubt reshard --resume`."
          runbook: "docs/operating/runbooks.md#movestuck"

      - alert: RedoubtMovesAborted
        expr: |
          sum by (namespace, cluster, shard) (
            increase(redoubt_move_aborts_total[30m]) + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
          ) > 2.5
        labels: {severity: warning}
        annotations:
          summary: "Moves of slots from shard {{ $labels.shard }} of {{ $labels.cluster }} are being aborted repeatedly"
          description: "The log of the shard's primary has the reasons. Look for failovers, flushes and a target without enough memory, then run `redoubt reshard --resume` if the command has exited."
          runbook: "docs/operating/runbooks.md#movesaborted"

      - alert: RedoubtMoveMismatch
        expr: |
          sum by (namespace, cluster, shard) (
            increase(redoubt_move_mismatches_total[1h]) + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: "A copy of slots from shard {{ $labels.shard }} of {{ $labels.cluster }} differed from its primary's data"
          description: "The move was aborted, and the shard still serves the slots. Save a replica's memory with `redoubt snapshot create --from-node NODE` before you restart a node."
          runbook: "docs/operating/runbooks.md#movemismatch"

      - alert: RedoubtObjectStorageAway
        expr: |
          redoubt_object_storage_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} cannot access object storage"
          description: "Do not restart nodes: they cannot load without object storage. Read `object_storage_error` in `INFO redoubt`, and fix the network, credentials or bucket policy. Writes continue until the log head is full."
          runbook: "docs/operating/runbooks.md#bucketunreachable"

      - alert: RedoubtHeadFilling
        expr: |
          redoubt_head_bytes / redoubt_head_limit_bytes > 0.5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The log head on node {{ $labels.node }} of {{ $labels.cluster }} is {{ $value | humanizePercentage }} full"
          description: "Writes fail when the log head is full. Restore access to object storage. If it is available but too slow, raise `--segment-size` and `--head-limit`, or reduce the write load."
          runbook: "docs/operating/runbooks.md#headfilling"

      - alert: RedoubtLogIncomplete
        expr: |
          redoubt_sealed_log_missing_entries > 0
        labels: {severity: critical}
        annotations:
          summary: "Part of the log of {{ $labels.cluster }} is missing from object storage, as seen by node {{ $labels.node }}"
          description: "Do not restart nodes: they could not load the data again. Stop whatever is deleting objects. Unless a node saves its memory within minutes, run the `redoubt snapshot create --from-node NODE` command that `redoubt status` prints."
          runbook: "docs/operating/runbooks.md#logincomplete"

      - alert: RedoubtLogGap
        expr: |
          redoubt_sealed_log_gap > 0
        labels: {severity: warning}
        annotations:
          summary: "Object storage has lost part of the log of {{ $labels.cluster }}, so earlier moments may not be restorable"
          description: "Find and stop whatever has deleted or damaged objects. Then run `redoubt verify --acknowledge-gap`."
          runbook: "docs/operating/runbooks.md#loggap"

      - alert: RedoubtStorageDamaged
        expr: |
          redoubt_scrub_damaged > 0 or redoubt_mirror_scrub_damaged > 0
        labels: {severity: critical}
        annotations:
          summary: "The bucket or the mirror of {{ $labels.cluster }} has damage that is not repaired"
          description: "Do not restart nodes before `redoubt doctor` has said whether the current data depends on it."
          runbook: "docs/operating/runbooks.md#storagedamaged"

      - alert: RedoubtScrubOverdue
        expr: |
          redoubt_scrub_overdue > 0 or redoubt_mirror_scrub_overdue > 0
        labels: {severity: warning}
        annotations:
          summary: "The bucket or the mirror of {{ $labels.cluster }} has not been verified in time"
          description: "`redoubt status` shows the last error. If there is none, raise scrub-rate."
          runbook: "docs/operating/runbooks.md#scruboverdue"

      - alert: RedoubtSnapshotOld
        expr: |
          (
            redoubt_snapshot_age_seconds > 172800
            or (redoubt_snapshot_age_seconds == -1 and on (job, instance) time() - process_start_time_seconds > 172800)
          )
          and redoubt_snapshot_lag_entries > 0 and redoubt_role == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The shard of node {{ $labels.node }} of {{ $labels.cluster }} has had no snapshot for 2 days"
          description: "Run `redoubt snapshot create`. `snapshots_by` in `INFO redoubt` shows what should be taking snapshots. No data is lost, but the log keeps growing and nodes start more slowly."
          runbook: "docs/operating/runbooks.md#backupold"

      - alert: RedoubtSnapshotsFailing
        expr: |
          increase(redoubt_snapshot_failures_total[2h]) > 0 unless 0 <= redoubt_snapshot_age_seconds < 7200
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Snapshots are failing on node {{ $labels.node }} of {{ $labels.cluster }}"
          description: "`redoubt status` shows the reason. If the node lacks memory or disk space, run `redoubt snapshot create` on another machine."
          runbook: "docs/operating/runbooks.md#backupfailing"

      - alert: RedoubtMirrorFailing
        expr: |
          max by (namespace, cluster, destination) (redoubt_mirror_failing == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The mirror of {{ $labels.cluster }} to {{ $labels.destination }} is failing"
          description: "Losing the region would lose all writes since the mirror stopped. `redoubt status` shows the error."
          runbook: "docs/operating/runbooks.md#mirrorfailing"

      - alert: RedoubtMirrorDown
        expr: |
          group by (namespace, cluster) (last_over_time(redoubt_mirror_lag_seconds[1d]))
            unless group by (namespace, cluster) (redoubt_mirror_lag_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No process reports the mirror of {{ $labels.cluster }} any more"
          description: "Start `redoubt mirror` again, on any machine."
          runbook: "docs/operating/runbooks.md#mirrorfailing"

      - alert: RedoubtMirrorLagging
        expr: |
          max by (namespace, cluster, destination) (redoubt_mirror_lag_seconds > 40 or redoubt_mirror_failing == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.cluster }} to {{ $labels.destination }} lags or fails"
          description: "Losing the region would lose more writes than usual. `redoubt status` shows the lag and the error."
          runbook: "docs/operating/runbooks.md#mirrorlagging"

      - alert: RedoubtStandbyStalled
        expr: |
          redoubt_standby_stalled == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Standby node {{ $labels.node }} of {{ $labels.cluster }} cannot follow its bucket"
          description: "The standby serves stale data. `standby_error` in the node's INFO gives the reason."
          runbook: "docs/operating/runbooks.md#standbystalled"

      - alert: RedoubtStandbyUnfit
        expr: |
          max by (namespace, cluster) (redoubt_standby_unfit) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The standby of {{ $labels.cluster }} cannot take over, or cannot be checked"
          description: "`redoubt standby status` gives the reason and the remedy."
          runbook: "docs/operating/runbooks.md#standbyunfit"
