package condition

import (
	"fmt"
	"time"
)

// nodeAlerts are about shards and nodes.
var nodeAlerts = []Alert{
	// If the other shards own all slots, this one was removed or has not joined yet.
	{
		Name: "RedoubtNoPrimary", Code: NoPrimary, Severity: Critical, For: 30 * time.Second,
		When: "No node of a shard reports that it is the primary.",
		Expr: `
			group by (namespace, cluster, shard) (
			  redoubt:role or (last_over_time(redoubt:role[1d]) and on (job, instance) up == 0)
			)
			unless on (namespace, cluster, shard) redoubt:role == 1
			unless on (namespace, cluster) sum by (namespace, cluster) (redoubt:slots) == 16384`,
		Summary:     "Shard {{ $labels.shard }} of {{ $labels.cluster }} has no primary",
		Description: "Writes are unavailable. Do not restart running nodes. Run `redoubt doctor`. If etcd has no quorum, restore its members. If no node is running, start the nodes.",
	},
	// Also sees a shard whose targets have left service discovery. The range counts a moving slot at least once.
	{
		Name: "RedoubtSlotsUnserved", Code: SlotsUnserved, Severity: Critical, For: time.Minute,
		When: "The scraped primaries own fewer than 16,384 slots.",
		Expr: `
			0 < 16384 - sum by (namespace, cluster) (max_over_time(redoubt:slots[2m])) < 16384
			unless on (namespace, cluster) (redoubt_role == 1 unless redoubt_slots)`,
		Summary:     "{{ $value }} slots of {{ $labels.cluster }} have no primary",
		Description: "Requests for these slots fail. Run `redoubt doctor`, which names the shard, and start its nodes. If doctor finds no problem, make Prometheus scrape every shard.",
	},
	{
		Name: "RedoubtWritesRefused", Code: WritesRefused, Severity: Critical, For: 2 * time.Minute,
		When:        "Clients get `-OOM` (see [MemorySpace](#memoryspace)) or `-LOGFULL` (see [SealingStalled](#sealingstalled) and [EtcdSpace](#etcdspace)).",
		Expr:        `rate(redoubt_error_replies_total{error=~"LOGFULL|OOM"}[2m]) > 0`,
		Summary:     "Node {{ $labels.node }} of {{ $labels.cluster }} is rejecting writes with {{ $labels.error }}",
		Description: "For OOM, raise `maxmemory` or delete keys. For LOGFULL, run `redoubt doctor`, then restore access to object storage or free up space in etcd.",
	},
	{
		Name: "RedoubtNoReplica", Code: ReplicaMissing, Severity: Warning, For: 2 * time.Minute,
		When: "A shard has no loaded replica.",
		Expr: `
			group by (namespace, cluster, shard) (redoubt:role == 1)
			unless on (namespace, cluster, shard) redoubt:role == 0`,
		Summary:     "Shard {{ $labels.shard }} of {{ $labels.cluster }} has no replica to fail over to",
		Description: "Start a node in another zone. No data is at risk, but a failover would have to wait for a node to load. Silence this alert for single-node clusters.",
	},
	{
		Name: "RedoubtReplicaBehind", Code: ReplicaBehind, Severity: Warning, For: 2 * time.Minute, Threshold: seconds(MaxReplicaLag),
		When: "A replica lags by more than {threshold}, or lacks entries that another node had a minute earlier.",
		Expr: `
			(
			  redoubt:applied_seq < on (namespace, cluster, shard) group_left ()
			    max by (namespace, cluster, shard) (redoubt:applied_seq offset 1m)
			  or on (job, instance, cluster, node) redoubt_replication_lag_seconds > {threshold}
			)
			and on (job, instance, cluster, node) redoubt_role == 0`,
		Summary:     "Node {{ $labels.node }} of {{ $labels.cluster }} is lagging behind the primary",
		Description: "Check the replica's connection to etcd and its CPU usage. Until it catches up, it serves stale data and cannot take over.",
	},
	{
		Name: "RedoubtNodeLoading", Code: "NodeLoading", Severity: Warning, For: 15 * time.Minute,
		When:    "A node is loading its data.",
		Expr:    `redoubt_role == -1`,
		Summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is still loading",
		Description: "Check the progress in `INFO persistence`. If there is none, the log says whether the node is waiting for etcd, object storage or the master key. " +
			"A new snapshot shortens later starts.",
	},
	{
		Name: "RedoubtNodeCrashing", Code: "NodeCrashing", Severity: Warning, For: 10 * time.Minute,
		When:        "An agent cannot keep a node running.",
		Expr:        `sum without (state) (max_over_time(redoubt_agent_nodes{state=~"backing-off|failed"}[3m])) > 0`,
		Summary:     "A node on the agent at {{ $labels.instance }} is crash looping",
		Description: "Read `nodes/NAME/log` in the agent's directory. Common causes are an invalid parameter, a port in use and too little memory.",
	},
	{
		Name: "RedoubtFailover", Code: "Failover", Severity: Info,
		When: "Another node became the primary in the last 10 minutes.",
		Expr: `
			count by (namespace, cluster, shard) (
			  max by (namespace, cluster, shard, node) (max_over_time(redoubt:role[10m])) == 1
			) > 1`,
		Summary:     "Shard {{ $labels.shard }} of {{ $labels.cluster }} failed over to a new primary",
		Description: "No acknowledged write was lost. If the failover was not planned, read the old primary's log.",
	},
	{
		Name: "RedoubtPrimaryFlapping", Code: "PrimaryFlapping", Severity: Warning,
		When: "A shard has elected a primary five times in 30 minutes.",
		Expr: `
			sum by (namespace, cluster, shard) (
			  increase(redoubt_terms_total[30m]) + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
			) > 4.5`,
		Summary:     "Shard {{ $labels.shard }} of {{ $labels.cluster }} is failing over repeatedly",
		Description: "Primaries are losing their lease. Check for slow etcd disks (`redoubt doctor`), packet loss and CPU starvation. On a slow network, raise `--lease-ttl`.",
	},
	{
		Name: "RedoubtMemoryFilling", Code: MemorySpace, Severity: Warning, For: 5 * time.Minute, Threshold: ratio(MemoryUsedPercent),
		When:        "A node that does not evict uses more than {threshold} of `maxmemory`.",
		Expr:        `redoubt_dataset_bytes / (redoubt_maxmemory_bytes > 0) > {threshold} and redoubt_maxmemory_evicts == 0`,
		Summary:     "Node {{ $labels.node }} of {{ $labels.cluster }} is using {{ $value | humanizePercentage }} of maxmemory",
		Description: "Raise `maxmemory` on all nodes or delete keys before writes start to fail.",
	},
	{
		Name: "RedoubtClientsNearLimit", Code: ClientsNearLimit, Severity: Warning, For: 5 * time.Minute, Threshold: ratio(ClientsUsedPercent),
		When:        "A node uses more than {threshold} of `maxclients`.",
		Expr:        `redoubt_connected_clients / redoubt_max_clients > {threshold}`,
		Summary:     "Node {{ $labels.node }} of {{ $labels.cluster }} is using {{ $value | humanizePercentage }} of maxclients",
		Description: "Look for leaked connections with `CLIENT LIST`, or raise `maxclients` and the open file limit.",
	},
	{
		Name: "RedoubtConnectionsNotResumed", Code: "ConnectionsNotResumed", Severity: Warning,
		When:        "In the last 10 minutes, connections were closed for a reason other than `session_state` or `client_gone`.",
		Expr:        `sum by (cluster, reason) (increase(redoubt_forwarded_closed_total{reason!~"session_state|client_gone"}[10m])) > 0`,
		Summary:     "Forwarded connections were closed instead of resumed ({{ $labels.reason }}){{ with $labels.cluster }} in {{ . }}{{ end }}",
		Description: "Their clients may have repeated a write or lost a reply.",
	},
	{
		Name: "RedoubtRepliesDropped", Code: RepliesDropped, Severity: Warning, Threshold: seconds(DroppedReplyShown),
		When:        "A node has counted such a connection in the last {threshold}.",
		Expr:        `increase(redoubt_dropped_write_replies_total[{threshold}s]) > 0`,
		Summary:     "Node {{ $labels.node }} of {{ $labels.cluster }} closed a connection before it had the reply to a write",
		Description: "If the write was a pop, its job is lost. The node's log names the client and the limit.",
	},
	{
		Name: "RedoubtClientsWaiting", Code: ClientsWaiting, Severity: Warning, Threshold: seconds(LongWait),
		When:        "A node reports a wait of {threshold} or more.",
		Expr:        `redoubt_longest_client_wait_seconds >= {threshold}`,
		Summary:     "A client of node {{ $labels.node }} of {{ $labels.cluster }} has waited {{ $value | humanizeDuration }} for the budget {{ $labels.budget }}",
		Description: "For client_memory and write_replies, look for slow or paused clients, or raise `maxmemory-clients`. For log_head, check the bucket, or raise `head-limit`. For commits, check etcd. For stored_replies, check the relays.",
	},
	{
		Name: "RedoubtScriptBlocksNode", Code: ScriptBlocksNode, Severity: Critical,
		When:        "A node reports such a script.",
		Expr:        `redoubt_slow_script_seconds > 0`,
		Summary:     "Script {{ $labels.script }} has blocked node {{ $labels.node }} of {{ $labels.cluster }} for {{ $value | humanizeDuration }}",
		Description: "Send `SCRIPT KILL` or `FUNCTION KILL` to the node, which rolls back the script's writes. `redoubt status` names its client.",
	},
	{
		Name: "RedoubtPrimaryDiffers", Code: MemoryDiffers, Severity: Critical,
		When:        "A node reports the difference.",
		Expr:        `max by (cluster) (redoubt_verify_primary_differs) > 0`,
		Summary:     "The data in the memory of {{ $labels.cluster }} differs from its log, and a primary may be wrong",
		Description: "Do not restart nodes or fail over. Run `redoubt verify --cluster {{ $labels.cluster }}` to name the keys, then choose the data to keep with `redoubt repair`.",
	},
	{
		Name: "RedoubtNodeQuarantined", Code: NodeQuarantined, Severity: Critical, For: time.Minute,
		When:        "A node reports that it is quarantined.",
		Expr:        `redoubt_quarantined == 1`,
		Summary:     "Node {{ $labels.node }} of {{ $labels.cluster }} neither serves nor leads, because its data and the log disagree",
		Description: "Do not restart the primary. `redoubt status` shows whether the node waits for `redoubt repair`.",
	},
	{
		Name: "RedoubtVerificationOverdue", Code: VerificationOverdue, Severity: Warning, For: 30 * time.Minute,
		When:    "A node reports that a verification is overdue.",
		Expr:    `max by (cluster) (redoubt_verify_overdue) > 0`,
		Summary: "The memory of {{ $labels.cluster }} has not been verified for two intervals",
		Description: "Run `redoubt status --cluster {{ $labels.cluster }}`, which shows why the last attempt gave no result. " +
			"Remove the cause, then run `redoubt verify --cluster {{ $labels.cluster }}`.",
	},
	{
		Name: "RedoubtShardsUnbalanced", Code: ShardsUnbalanced, Severity: Warning, For: time.Hour, Threshold: number(UnbalancedMemoryFactor),
		When: "A shard's data exceeds the mean by a factor of {threshold} and by " + size(UnbalancedMemoryExcess) + ", and no slots are moving.",
		Expr: `
			redoubt:dataset_bytes > on (namespace, cluster) group_left ()
			  {threshold} * avg by (namespace, cluster) (redoubt:dataset_bytes and redoubt:slots > 0)
			and redoubt:dataset_bytes > on (namespace, cluster) group_left ()
			  ` + fmt.Sprint(UnbalancedMemoryExcess) + ` + avg by (namespace, cluster) (redoubt:dataset_bytes and redoubt:slots > 0)
			and redoubt:slots > 0
			unless on (namespace, cluster) redoubt_moving_slots > 0`,
		Summary:     "Shard {{ $labels.shard }} of {{ $labels.cluster }} has over {threshold} times the mean amount of data",
		Description: "Run `redoubt reshard --rebalance memory`. If `redoubt doctor` says that one slot holds the data, spread its keys over more hash tags first.",
	},
	{
		Name: "RedoubtHotSlot", Code: HotSlot, Severity: Warning, For: 15 * time.Minute, Threshold: number(HotSlotRate),
		When: "In a cluster with several shards, one slot gets over {threshold} commands per second, and over half of its shard's.",
		Expr: `
			max by (namespace, cluster, shard) (
			  (redoubt_busiest_slot_commands_per_second > {threshold} and redoubt_busiest_slot_ratio > 0.5)
			    * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
			)
			and redoubt:slots < 16384`,
		Summary:     "One slot gets most of the commands of shard {{ $labels.shard }} of {{ $labels.cluster }}",
		Description: "`redoubt doctor` names the slot. Resharding cannot split it. Spread its keys over more hash tags, or read them from replicas.",
	},
	{
		Name: "RedoubtMoveStuck", Code: MoveStuck, Severity: Warning, For: time.Minute, Threshold: seconds(MoveStuckAfter),
		When: "A move of slots has made no progress for {threshold}.",
		Expr: `
			max by (namespace, cluster, shard) (
			  redoubt_move_stalled_seconds * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
			) > {threshold}`,
		Summary:     "A move of slots from shard {{ $labels.shard }} of {{ $labels.cluster }} is stuck",
		Description: "Run `redoubt doctor` to see what the move is waiting for. If no coordinator is running, run `redoubt reshard --resume`.",
	},
	{
		Name: "RedoubtMovesAborted", Code: "MovesAborted", Severity: Warning,
		When: "Three moves from one shard were aborted in 30 minutes.",
		Expr: `
			sum by (namespace, cluster, shard) (
			  increase(redoubt_move_aborts_total[30m]) + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
			) > 2.5`,
		Summary: "Moves of slots from shard {{ $labels.shard }} of {{ $labels.cluster }} are being aborted repeatedly",
		Description: "The log of the shard's primary has the reasons. " +
			"Look for failovers, flushes and a target without enough memory, then run `redoubt reshard --resume` if the command has exited.",
	},
	{
		Name: "RedoubtMoveMismatch", Code: MoveMismatch, Severity: Critical,
		When: "In the last hour, a move was aborted because its copy differed from the source's memory.",
		Expr: `
			sum by (namespace, cluster, shard) (
			  increase(redoubt_move_mismatches_total[1h]) + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
			) > 0`,
		Summary:     "A copy of slots from shard {{ $labels.shard }} of {{ $labels.cluster }} differed from its primary's data",
		Description: "The move was aborted, and the shard still serves the slots. Save a replica's memory with `redoubt snapshot create --from-node NODE` before you restart a node.",
	},
}
