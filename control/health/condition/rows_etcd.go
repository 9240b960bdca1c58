package condition

import "strconv"

const raiseQuota = "raise etcd-quota in /etc/redoubt/server.yaml, and run `systemctl restart redoubt-server` on one server at a time."

const killFrozenMember = "If `redoubt status` says that an etcd member is frozen, check its server for a disk that hangs, and for a lack of memory or CPU time. " +
	"Then run `kill -9 PID` there, with the process ID in the message. The server restarts the member, which keeps its data."

// etcdRows are the conditions of etcd.
var etcdRows = []Row{
	{
		Code:   NoQuorum,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Critical, When: "A server reaches no majority of etcd's voters."}},
		Impact: "Writes fail in all clusters. Replicas still serve reads after `READONLY`. No acknowledged write is lost.",
		Advice: "Leave the nodes running. Start the servers that are down, or repair the network. If most voters are lost for good, run `redoubt recover --all`.",
		Steps: []string{
			"Leave the nodes running, and do not restore etcd from a backup.",
			"Run `redoubt status` on each server that you can reach. If only one reports this condition, it is cut off and the others still serve: repair its network.",
			"If it shows [DiskSpace](#diskspace) or [DiskReadOnly](#diskreadonly), fix those disks first.",
			"On each server that is down, run `systemctl start redoubt-server`. If the servers are running, repair the network between them. " +
				"Writes resume about three seconds after the quorum.",
			killFrozenMember,
			"If the network works and no member is named, one may be waiting for its disk. Look for I/O errors with `journalctl -k` on each voter, and repair that disk.",
			"Only if most voters are lost for good, run `redoubt recover --all --force`, as described under [etcd is lost](disaster-recovery.md#etcd-is-lost).",
		},
		Done:   "`redoubt status` no longer shows `NoQuorum`, and every cluster accepts a write.",
		ByHand: "`redoubt doctor` lists the members that do not answer. Start them on their existing disks.",
	},
	{
		Code:   EtcdDataLost,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Critical, When: "So many voters have lost etcd's data that the quorum cannot return."}},
		Impact: "Writes fail in all clusters. The newest writes, normally those of ten seconds, may exist only in the memory of running nodes.",
		Advice: "Leave the nodes running, and run `redoubt recover --all` on one server.",
		Steps: []string{
			"**Leave the nodes running.** Do not reboot their machines.",
			"Follow [Recover from a lost etcd](../guides/recover-etcd.md), which rebuilds etcd with `redoubt recover --all`.",
		},
		Done: "`redoubt status` no longer shows `EtcdDataLost`, and every cluster accepts a write.",
	},
	{
		Code:   RecoveryUnfinished,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Critical, When: "etcd was replaced by a rebuild or an interrupted recovery, and the clusters are not restored yet."}},
		Impact: "No cluster accepts writes, and the API refuses requests.",
		Advice: "Run `redoubt recover --all` once all machines have joined.",
		Steps: []string{
			"Leave any nodes that still run alone.",
			"After a rebuild, join the other machines first. `redoubt server token` prints the command.",
			"Run `redoubt recover --all --dry-run`, and read the plan.",
			"Run `redoubt recover --all --yes`.",
			"If it refuses because writes would be lost, and the former machines are gone for good, run `redoubt recover --all --yes --allow-data-loss`. " +
				"That gives up the writes that had not reached the bucket.",
		},
		Done: "`redoubt status` no longer shows `RecoveryUnfinished`, and every cluster accepts a write.",
	},
	{
		Code:   NotRedundant,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Warning, When: "etcd has fewer than " + strconv.Itoa(RedundantVoters) + " voters."}},
		Impact: "Nothing yet. If one voter fails, writes stop in all clusters.",
		Advice: "Join machines until there are three. `redoubt server token` prints the command.",
		Steps: []string{
			"Run `redoubt server token`, which prints the command that joins a machine.",
			"[Install Redoubt](install.md#install-on-three-machines) on a machine in another zone, and run that command there. Repeat until there are three.",
			"If you intend to run a single server, silence the alert for this code instead.",
		},
		Done:   "`redoubt server ls` prints `Redundant`.",
		ByHand: "Run three etcd members in three zones.",
	},
	{
		Code:   VoterDown,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Warning, When: "A server answers, but its etcd member is frozen or does not follow a leader."}},
		Impact: "Nothing yet. If another voter fails, writes stop in all clusters.",
		Advice: "Read `journalctl -u redoubt-server` on {machine}, and check its disk and its network.",
		Steps: []string{
			"Do not restart the other servers.",
			killFrozenMember,
			"On {machine}, run `journalctl -u redoubt-server`, and look for etcd's errors.",
			"Fix what they name: usually a full or failing disk, or a firewall between the servers.",
			"If the member does not return by itself, run `redoubt server restart {machine}`. If its disk is broken, [replace the machine](install.md#replace-a-machine).",
		},
		Done:   "`redoubt server ls` prints `Redundant`.",
		ByHand: "`redoubt doctor` names the member. Start it, or repair the network to it.",
	},
	{
		Code:   EtcdMembersDiffer,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Critical, When: "The members of one etcd cluster have different hashes at the same revision."}},
		Impact: "Possibly nothing yet. One member is corrupt, and a node that reads from it can get a wrong or incomplete log.",
		Advice: "`redoubt doctor` shows each member's hash. Replace the member that differs: for a server, run `redoubt server remove NAME`, and join it again.",
		Steps: []string{
			"Do not restart nodes. Run `redoubt doctor --quick`, which prints each member's hash.",
			"Find the member that differs from the other two, and run `redoubt server remove NAME` for it on another server.",
			"Check that server's disk and memory. Then run `redoubt server token`, and join it or a replacement with the printed command.",
			"Run `redoubt verify --cluster CLUSTER` for each cluster, to compare its memory with its log.",
		},
		Done:   "`redoubt status` no longer shows `EtcdMembersDiffer`.",
		ByHand: "Remove the member with `etcdctl member remove`, and add it again with an empty data directory.",
	},
	{
		Code: EtcdSpace,
		Area: AreaEtcd,
		Levels: []Level{
			{Severity: Critical, When: "etcd has reached its quota, or is so close to it that primaries reject writes."},
			{Severity: Warning, When: "etcd uses more than " + percent(EtcdUsedPercent) + " of its quota."},
		},
		Impact: "Near the quota, writes fail with `-LOGFULL` and reads continue. At the quota, no replica could take over.",
		Advice: "Make sure that logs reach the bucket. Otherwise " + raiseQuota,
		Steps: []string{
			"**Do not restart a primary.**",
			"Run `redoubt status`. If the log is [not reaching the bucket](#sealingstalled), fix that first, because it stays in etcd until it is uploaded.",
			"Otherwise raise `etcd-quota` in `/etc/redoubt/server.yaml` on one server, for example to `16GiB`. " +
				"Check the file with `redoubt server restart --dry-run`, or by reading it if etcd is too full for that command. Then run `systemctl restart redoubt-server` there.",
			"Wait until `redoubt server ls` shows that server as ready, and repeat on the next one. The servers defragment etcd and clear its alarm themselves.",
		},
		Done:   "`redoubt status` no longer shows `EtcdSpace`, and a write succeeds.",
		ByHand: "Raise `--quota-backend-bytes` on one member at a time. Then run `etcdctl defrag --cluster` and `etcdctl alarm disarm`.",
	},
	{
		Code:   QuotaTooSmall,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Warning, When: "etcd's quota is less than " + strconv.Itoa(QuotaPerHead) + " times the sum of all shards' head limits."}},
		Impact: "Nothing yet. In an outage of the bucket, the busy clusters could fill etcd, which would stop the writes of all clusters.",
		Advice: "Lower head-limit in the clusters' parameters, or " + raiseQuota,
		Steps: []string{
			"Run `redoubt status`, which shows the sum. " +
				"Multiply it by " + strconv.Itoa(QuotaPerHead) + ", and check that the servers have [the disk space and memory](sizing.md#log-head-and-etcd) for that quota.",
			"On one server at a time, set `etcd-quota` in `/etc/redoubt/server.yaml`, and run `redoubt server restart`.",
			"Alternatively, lower `head-limit` in the [parameters](operations.md#change-a-clusters-parameters) of clusters that write little.",
		},
		Done:   "`redoubt status` no longer shows `QuotaTooSmall`.",
		ByHand: "Raise etcd's `--quota-backend-bytes`, or lower the nodes' `--head-limit`.",
	},
	{
		Code:   EtcdUnavailable,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Critical, When: "An [additional etcd cluster](etcd-clusters.md) that holds a shard does not answer."}},
		Impact: "Writes to the shards in that etcd fail. Other shards keep serving.",
		Advice: "Restore that etcd's quorum. `redoubt etcd ls` shows its endpoints.",
		Steps: []string{
			"Leave the nodes running. Run `redoubt etcd ls`, which shows that etcd's endpoints.",
			"Start its members on their existing disks, or repair the network to them.",
			"Only if its data is lost, start an empty etcd, register it under the same name with `redoubt etcd add NAME URL`, and run `redoubt recover --all --yes`. " +
				"See [Recover a sharded cluster](disaster-recovery.md#recover-a-sharded-cluster).",
		},
		Done: "`redoubt status` no longer shows `EtcdUnavailable`, and a write to that shard succeeds.",
	},
}
