package condition

// nodeRows are the conditions of a cluster's shards and nodes.
var nodeRows = []Row{
	{
		Code:   NoPrimary,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Critical, When: "No node holds a shard's lease."}},
		Impact: "Writes to the shard wait and then fail. Loaded replicas still serve reads after `READONLY`.",
		Advice: "Do not restart running nodes. Bring back the servers that are down. `redoubt cluster show {cluster}` shows what the nodes are waiting for.",
		Steps: []string{
			"Do not restart running nodes. Run `redoubt status`. If etcd has [no quorum](#noquorum) or [is full](#etcdspace), fix that first.",
			"Run `redoubt cluster show {cluster}`, which lists the nodes, their servers and what they are waiting for.",
			"On each of those servers that is down, run `systemctl start redoubt-server`.",
			"If a node is loading, wait for it. It needs [the bucket](#bucketunreachable) and [the master key](disaster-recovery.md#the-encryption-key-is-unavailable).",
			"If the condition names a process, check its state with `ps` on that server. Resume a stopped process (state T) with SIGCONT. " +
				"If it hangs, and neither etcd nor the bucket has a condition, kill it. The agent starts it again.",
			"If a node keeps exiting, read `/var/lib/redoubt-server/agent/nodes/NODE/log` on its server, and [look up the error](disaster-recovery.md#find-your-runbook).",
			"If the installation was rebuilt from mirrors and this cluster had none, there is no data to recover. Delete the cluster and create it again, with the commands that `redoubt status` prints.",
		},
		Done:   "`redoubt status` no longer shows `NoPrimary`, and a write succeeds.",
		ByHand: "Start the shard's nodes. If they are running, their logs show what they are waiting for.",
	},
	{
		Code:   SlotsUnserved,
		Area:   AreaShards,
		Levels: []Level{{Severity: Critical, When: "Some slots have no owner, or their recovered shard is waiting for the other shards."}},
		Impact: "Requests for keys in those slots wait or fail. Other keys are served.",
		Advice: "Every shard needs a primary. `redoubt status` shows the shards and their moves.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}`, which shows each shard's slots and primary.",
			"Bring back every [shard without a primary](#noprimary). A recovered shard serves only once all shards have one.",
			"If slots still have no owner, etcd has lost a shard. Run `redoubt recover --all --dry-run`, check the plan, and run `redoubt recover --all --yes`. " +
				"If it refuses, [look up its message](disaster-recovery.md#recover-a-sharded-cluster).",
			"If only the alert fires, Prometheus does not scrape every shard. [Add the missing servers](monitoring.md#scrape-metrics).",
		},
		Done: "`redoubt status` no longer shows `SlotsUnserved`.",
	},
	{
		Code: ReplicaMissing,
		Area: AreaNodes,
		Levels: []Level{{Severity: Warning, When: "A shard has fewer loaded replicas than it should have. A node that is restarted or added on request may take " +
			Span(NodeRestartTime) + ", plus " + Span(LoadTimePerGiB) + " for each GiB of its memory."}},
		Impact: "Nothing yet, and no data is at risk. Without any replica, a failover has to wait for a node to load.",
		Advice: "The control plane replaces failed nodes if a server has room. `redoubt cluster show {cluster}` shows its progress. To add replicas, run `redoubt cluster update {cluster} --num-replicas-per-shard N`.",
		Steps: []string{
			"Run `redoubt cluster show {cluster}`. If a replica is loading, wait for it.",
			"If its server is down, [bring it back or replace it](#machinedown).",
			"If no server has room for a replacement, join another one. `redoubt server ls` shows the free memory of each.",
			"To change the number of replicas, run `redoubt cluster update {cluster} --num-replicas-per-shard N --wait`. For an intentional single node, silence the alert.",
		},
		Done:   "`redoubt status` no longer shows `ReplicaMissing`.",
		ByHand: "Start a node in another zone.",
	},
	{
		Code:   ReplicaBehind,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Warning, When: "A replica is more than " + Span(MaxReplicaLag) + " behind its primary."}},
		Impact: "Reads from that replica are stale, and fresh reads fail with `-MASTERDOWN`. It cannot take over until it has caught up.",
		Advice: "Check the CPU usage and the network of its server.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}` twice, and compare the replica's `APPLIED` with the primary's. A replica that has just saved its memory catches up by itself.",
			"On its server, check the CPU usage, and run `redoubt doctor --cluster {cluster} --quick` to test the connection to etcd.",
			"Look for expensive reads with `SLOWLOG GET` on the replica, because they delay the log.",
			"If the server is overloaded and another has room, move its nodes with `redoubt server drain NAME`.",
		},
		Done: "`redoubt status` no longer shows `ReplicaBehind`.",
	},
	{
		Code: MemorySpace,
		Area: AreaLimits,
		Levels: []Level{
			{Severity: Critical, When: "A shard has reached `maxmemory`, and cannot evict any key."},
			{Severity: Warning, When: "A shard that does not evict uses more than " + percent(MemoryUsedPercent) + " of `maxmemory`."},
		},
		Impact: "At the limit, writes that need memory fail with `-OOM`. Reads and deletions still work.",
		Advice: "Delete keys, or run `redoubt cluster update {cluster} --node-memory SIZE`.",
		Steps: []string{
			"Run `redoubt cluster show {cluster}` for the nodes' size, and `redoubt server ls` for each server's free memory.",
			"Run `redoubt cluster update {cluster} --node-memory SIZE --wait` with a [larger size](sizing.md#memory). If the servers have no room, delete keys.",
			"If the cluster is a cache, set `maxmemory-policy` to `allkeys-lru` in its [parameters](operations.md#change-a-clusters-parameters). " +
				"The `volatile-*` policies evict only keys that have an expiry.",
		},
		Done:   "`redoubt status` no longer shows `MemorySpace`, and a write succeeds.",
		ByHand: "Raise `maxmemory` on all nodes of the shard, or delete keys.",
	},
	{
		Code:   ScriptBlocksNode,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Critical, When: "A script or function has blocked a node for 5 s, or for `busy-reply-threshold` if that is shorter."}},
		Impact: "The node's other clients wait, or get `-BUSY`.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}`, which names the script, its node and its client.",
			"Send `SCRIPT KILL` to that node, or `FUNCTION KILL` for a function. The script's writes are rolled back.",
			"If `busy-reply-threshold` is 0, the node does not accept those commands. Run `redoubt failover --cluster {cluster}` instead.",
			killStuckPrimary,
			"Fix the script. To stop such scripts automatically, set `script-time-limit` in the cluster's [parameters](operations.md#change-a-clusters-parameters).",
		},
		Done: "`redoubt status` no longer shows `ScriptBlocksNode`.",
	},
	{
		Code: WritesStopped,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Critical, When: "An export has stopped the cluster's writes, to switch to another server. Or an unfinished import has had no importer for " + Span(ImportGrace) + "."},
			{Severity: Warning, When: "An import has not reached its source for " + Span(ImportGrace) + ". Or a standby has an export's stop from its source: follow the steps in the primary region."},
		},
		Impact: "Writes to this cluster wait or fail. After an export's switch, reads fail too, except on the reader port or after `READONLY`, where they lack the target's newer writes.",
		Steps: []string{
			"If the message names an import, [continue or end it](migrating.md#if-the-import-is-interrupted), and skip the other steps.",
			"Run `redoubt export --cluster {cluster} --status`, and read the `WRITES` column.",
			"If writes are stopped until a time, they resume by themselves unless the switch succeeds. `redoubt export --cluster {cluster} --cancel` resumes them at once.",
			"If the switch has succeeded, point your applications at the target, and delete the cluster when you no longer need it. " +
				"If it was interrupted, [repeat it](migrating.md#if-the-switch-fails).",
			"To return to this cluster instead, stop the applications that use the target, and run `redoubt export --cluster {cluster} --resume-writes`. " +
				"**The target's newer writes are not copied back.**",
		},
		Done: "`redoubt status` no longer shows `WritesStopped`.",
	},
	{
		Code:   EncryptionBlocked,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Warning, When: "A node cannot start encrypting the log, or cannot switch to a new data key."}},
		Impact: "Nothing. The log stays under its former key. If it had none, writes are stored in clear text.",
		Advice: "Make sure that every server can reach the bucket and use the cluster's master key.",
		Steps: []string{
			"Do not restart nodes. Run `redoubt status --cluster {cluster}`, which shows what the node is waiting for.",
			"If that is the bucket, [restore access to it](#bucketunreachable). If a data key in it is damaged, follow [StorageDamaged](#storagedamaged).",
			"If the standby lacks the master key, copy the same key to its servers. In its region, run `redoubt cluster update {cluster} --kms-key-arn KEY --wait`.",
			"If it is the master key in this region, make sure that every server can [reach and use it](disaster-recovery.md#the-encryption-key-is-unavailable). The node retries by itself.",
		},
		Done:   "`redoubt status` no longer shows `EncryptionBlocked`.",
		ByHand: "Give all nodes the same `--encryption-key`, and permission to use it.",
	},
	{
		Code:   ChangeBlocked,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Warning, When: "The control plane cannot continue to create, change, repair or delete a cluster, or to give it an endpoint."}},
		Impact: "An existing cluster normally keeps serving with its former settings. Without an endpoint, its clients get `READONLY` after a failover. A new cluster is not available yet.",
		Advice: "Fix the cause. `redoubt event ls --resource clusters/{cluster}` shows what the control plane has tried.",
		Steps: []string{
			"Run `redoubt cluster show {cluster}` for the reason, and `redoubt event ls --resource clusters/{cluster}` for what the control plane has tried.",
			"If no server can hold a node, compare its size with `redoubt server ls`. Join a server, or ask for less with `redoubt cluster update {cluster} --node-memory SIZE`.",
			"If the hosts have no ports left for an endpoint, [free or add some](control-plane.md#endpoints). Then give the cluster's clients the URL from `redoubt cluster connection {cluster}`.",
			"If a node exits, read `/var/lib/redoubt-server/agent/nodes/NODE/log` on its server. The cause is often an invalid parameter.",
			"If the status is `create-failed`, the creation does not continue by itself. Fix the cause, run `redoubt cluster delete {cluster} --wait`, and create the cluster again.",
			"Otherwise wait. An accepted change continues by itself, even if its operation has failed.",
		},
		Done: "`redoubt cluster ls` shows the cluster as available, or no longer lists a deleted one.",
	},
	{
		Code:   MemoryDiffers,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Critical, When: "A [verification](verification.md) has found that a primary's memory differs from the log."}},
		Impact: "Some keys may have wrong values now, or would change at the next failover or restart.",
		Steps: []string{
			"**Do not restart nodes or fail over.** The primary may have the only correct copy.",
			"Run `redoubt verify --cluster {cluster}`, and examine the keys that it names.",
			"If the primary's values are right, run `redoubt repair --cluster {cluster} --keep primary`. Writes pause while its memory becomes a snapshot. " +
				"In a sharded cluster, add `--shard`.",
			"If they are wrong, run `redoubt repair --cluster {cluster} --keep log`, and test that machine's memory.",
			"Keep the file that the repair prints, which has [the other version](disaster-recovery.md#memory-and-the-log-disagree), and report the difference as a bug.",
		},
		Done: "`redoubt verify --cluster {cluster}` succeeds, and `redoubt status` no longer shows `MemoryDiffers`.",
	},
	{
		Code:   NodeQuarantined,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Critical, When: "A node's data differs from the log, or it cannot apply an entry."}},
		Impact: "That node answers `-LOADING` and cannot take over. If all nodes of a shard are affected, the shard is unavailable.",
		Steps: []string{
			"**Do not restart the primary**, which may have the only correct copy.",
			"Run `redoubt status --cluster {cluster}`. If it says that the node reloads, fix any error that it shows, and wait. " +
				"If the node [keeps differing](verification.md#a-replica-that-keeps-differing), test its machine's memory.",
			"If it asks for a repair and the primary's data is right, run `redoubt repair --cluster {cluster} --keep primary`. In a sharded cluster, add `--shard`.",
			"If it asks for a repair and there is no primary, or its data is wrong, run `redoubt repair --cluster {cluster} --keep log`. " +
				"That [leaves out](disaster-recovery.md#memory-and-the-log-disagree) the effects that cannot be applied.",
		},
		Done: "`redoubt status` no longer shows `NodeQuarantined`.",
	},
	{
		Code:   VerificationOverdue,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Warning, When: "No verification has succeeded for twice `verify-interval`."}},
		Impact: "Nothing. A difference between memory and the log would go unnoticed.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}`, which shows why the last attempt gave no result, and remove that cause.",
			"If a verification is still running, raise `verify-cpu-percent` in the cluster's [parameters](operations.md#change-a-clusters-parameters).",
			"Run `redoubt verify --cluster {cluster}`.",
		},
		Done: "`redoubt status` no longer shows `VerificationOverdue`.",
	},
	{
		Code:   MoveMismatch,
		Area:   AreaShards,
		Levels: []Level{{Severity: Critical, When: "Within " + Span(MoveMismatchShown) + ", a move was aborted because its copy differed from the source's memory, and those slots have not moved since."}},
		Impact: "The source still serves the slots. Because of a bug or faulty memory, some keys could change when its nodes restart.",
		Advice: "Do not restart the shard's nodes. Save the memory of a replica with `redoubt snapshot create --from-node NODE`, so that the move starts from that snapshot.",
		Steps: []string{
			"Before you restart a node of the source, [save a replica's memory](disaster-recovery.md#save-a-nodes-memory). New nodes and moves then start from that snapshot.",
			"A control plane repeats the move by itself. If you run the resharding yourself, run `redoubt reshard --cluster {cluster} --resume`.",
			"If the copy differs again, the primary differs from its replica. Run `redoubt verify --cluster {cluster}`, and follow [MemoryDiffers](#memorydiffers).",
			"Report the `reason` in the primary's log as a bug.",
		},
		Done: "the resharding finishes, and `redoubt status` no longer shows `MoveMismatch`.",
	},
}
