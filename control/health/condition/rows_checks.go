package condition

import (
	"fmt"
	"time"
)

// Conditions that `redoubt doctor` finds.
const (
	EtcdMisconfigured    = "EtcdMisconfigured"
	HistoryMismatch      = "HistoryMismatch"
	ShardNotStarted      = "ShardNotStarted"
	ClusterOpen          = "ClusterOpen"
	DefaultUserUnusable  = "DefaultUserUnusable"
	NodesCrowded         = "NodesCrowded"
	VersionsDiffer       = "VersionsDiffer"
	DialectMismatch      = "DialectMismatch"
	LimitsUnsafe         = "LimitsUnsafe"
	ClientsNearLimit     = "ClientsNearLimit"
	SnapshotsUnencrypted = "SnapshotsUnencrypted"
	ShardsUnbalanced     = "ShardsUnbalanced"
	HotSlot              = "HotSlot"
	MoveStuck            = "MoveStuck"
	ReshardingUnfinished = "ReshardingUnfinished"
	BucketSlow           = "BucketSlow"
	KeyCopyIncomplete    = "KeyCopyIncomplete"
)

// Their thresholds.
const (
	EtcdRequestBytes   = 1536 << 10 // etcd's default
	EtcdSnapshotCount  = 1000
	EtcdCatchUpEntries = 500

	// SlowBucketRequest is how long the faster of two small requests takes in a slow bucket.
	SlowBucketRequest = time.Second

	// FewClients is a maxclients that points to the common limit of 1024 open files.
	FewClients = 1000

	// A shard is unbalanced if it exceeds the mean by both a factor and an amount.
	UnbalancedMemoryFactor, UnbalancedMemoryExcess = 1.25, 64 << 20
	UnbalancedLoadFactor, UnbalancedLoadExcess     = 1.5, 1000
	HotSlotRate                                    = 1000 // commands per second

	MoveStuckAfter   = 10 * time.Minute
	ManyMoveAttempts = 4
)

// checkRows are the conditions that need the facts that `redoubt doctor` gathers.
var checkRows = []Row{
	{
		Code: EtcdMisconfigured,
		Area: AreaEtcd,
		Levels: []Level{
			{Severity: Critical, When: "`redoubt doctor` finds that a member runs with `--unsafe-no-fsync` or limits requests to less than " + size(EtcdRequestBytes) + ", or that the URLs lead to different etcd clusters."},
			{Severity: Warning, When: "etcd is too old, holds the keys of other programs, is reached without TLS, grants longer leases than requested, or keeps more than " + fmt.Sprint(EtcdSnapshotCount) + " Raft entries. Or the URLs omit a member."},
		},
		Impact: "Usually nothing yet. Without fsync, a power failure can lose acknowledged writes. With a low request limit, large writes fail.",
		Steps: []string{
			"Compare the member that the message names with the [recommended flags](by-hand.md#configure-etcd). Servers configure their own members, so this usually concerns an etcd that you run yourself.",
			"Correct the flags, and restart one member at a time. Wait until it answers again before you restart the next.",
			"If the message concerns the URLs, list all members of one etcd cluster: in `--etcd` on every node, or in the registration of an additional etcd.",
			"If other programs use this etcd, move them to another one, and delete their keys.",
		},
		Done: "`redoubt doctor` no longer reports it.",
	},
	{
		Code: HistoryMismatch,
		Area: AreaEtcd,
		Levels: []Level{
			{Severity: Critical, When: "`redoubt doctor` finds that etcd and the bucket disagree about a shard's log: etcd was lost or restored from a backup, or the prefix belongs to another etcd."},
		},
		Impact: "If etcd has lost data, the shard has no primary, and writes fail. If the command was only given the wrong etcd or bucket, nothing.",
		Steps: []string{
			"Do not stop or restart any node, and do not delete anything. The most recent writes may exist only in memory.",
			"Check that `--cluster`, `--etcd` and `--store` are those of the nodes. If the prefix belongs to another deployment that is still in use, give this one its own prefix, and stop here.",
			"Run `redoubt recover --all --dry-run`, and read what it would do.",
			"Run `redoubt recover --all --yes`. It reports whether any acknowledged write was lost.",
		},
		Done: "`redoubt doctor --cluster {cluster}` prints `is intact` for the log.",
	},
	{
		Code: ClusterOpen,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds a managed user that is on and needs no password, such as `default` in the cluster's ACL. That may be deliberate."},
		},
		Impact: "Any client that reaches the cluster has that user's permissions. Those of `default` allow everything.",
		Advice: "Give the applications a user with a password, and remove this one from the cluster's ACL.",
		Steps: []string{
			"Give each application a [user with a password](security.md#authentication-and-acls).",
			"Run `redoubt acl update ACL --remove-user USER` for the user that the message names. If the ACL is `open-access`, choose another with `redoubt cluster update {cluster} --acl-name ACL`.",
			"For clients that cannot send a user name, run `redoubt cluster update {cluster} --default-user USER`.",
		},
		Done:   "`redoubt doctor` no longer warns of it.",
		ByHand: "Replace `nopass` in the user's rules in etcd with the hash of a password.",
	},
	{
		Code: DefaultUserUnusable,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds that a cluster's default user is not in its ACL, is off or has no password, or that a node is too old for it."},
		},
		Impact: "Clients that log in by password alone get `-WRONGPASS`.",
		Advice: "Restore the user or upgrade the nodes, or choose another default user.",
		Steps: []string{
			"If the message names an engine, [upgrade](upgrading.md) the cluster. Until then, clients must send the user name.",
			"Otherwise run `redoubt cluster update {cluster} --default-user USER` with a user that can log in, or with an empty value if no client needs it.",
		},
		Done:   "`redoubt doctor` no longer warns of it.",
		ByHand: "Correct the rules of that user, or of `default`, in etcd.",
	},
	{
		Code: KeyCopyIncomplete,
		Area: AreaStore,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor --key-copy FILE` finds that the copy lacks a master key that is in use, for example after a rotation."},
		},
		Impact: "Nothing while the machines have the key. If they are all lost, the data that it has encrypted is unreadable.",
		Advice: "Copy the current key file again. Repeat --key-copy for each cluster that has its own key file.",
		Steps: []string{
			"Copy the key file, by default `/var/lib/redoubt-server/master.key`, to a place apart from the servers and the bucket.",
			"Do the same for each file that a cluster names in `kms_key_arn`.",
		},
		Done:   "`redoubt doctor`, with `--key-copy` for each copy, no longer reports it.",
		ByHand: "Copy each file that `encryption-key` names.",
	},
	{
		Code: ShardNotStarted,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds that no node of a shard has ever run on this etcd."},
		},
		Impact: "Nothing, if the shard is new. Clients cannot use it yet.",
		Advice: "Start its first node, or check --cluster and --etcd.",
		Steps: []string{
			"Check the name of the cluster with `redoubt cluster ls`.",
			"If the cluster or the shard is being created, `redoubt cluster show {cluster}` shows what its nodes are waiting for.",
		},
		Done:   "`redoubt status --cluster {cluster}` shows a primary for the shard.",
		ByHand: "This is expected until you start the first node.",
	},
	{
		Code: NodesCrowded,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds all nodes of a shard in one zone, or a host or zone with all primaries or over one and a half times its share of them."},
		},
		Impact: "Nothing until that host or zone fails. Then a shard is unavailable, or many shards fail over at once.",
		Advice: "Spread them across availability zones, and set --az on each.",
		Steps: []string{
			"`redoubt status --cluster {cluster}` shows the address and the zone of each node.",
			"If a replica runs elsewhere, move the primary there with `redoubt failover --cluster {cluster} --shard N --to NODE`.",
			"Otherwise, join a server in another zone, and move nodes off a crowded one with `redoubt server drain NAME`.",
		},
		Done:   "`redoubt doctor --cluster {cluster}` no longer reports it.",
		ByHand: "Start a node in another zone, and set `az` on every node.",
	},
	{
		Code: VersionsDiffer,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds that the nodes of a shard run different versions."},
		},
		Impact: "Nothing. Features of the newer version may be unavailable.",
		Advice: "Finish the upgrade or the rollback; `redoubt status` shows each node's version.",
		Steps: []string{
			"`redoubt cluster show {cluster}` shows whether the nodes are still being restarted. If so, wait.",
			"Otherwise, finish the [upgrade](upgrading.md) or the rollback on the remaining servers.",
		},
		Done: "`redoubt status --cluster {cluster}` shows the same version for all nodes.",
	},
	{
		Code: DialectMismatch,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds that the nodes differ in `module-dialect`, or that a Valkey client sends JSON or search commands to a node that follows Redis."},
		},
		Impact: "JSON and search commands give other results than the application expects, now or after a failover.",
		Steps: []string{
			"Find out whether the application was written for Redis, or for [Valkey or MemoryDB](../reference/valkey.md).",
			"Set `module-dialect` accordingly in the cluster's [parameters](operations.md#change-a-clusters-parameters).",
		},
		Done:   "all nodes have the dialect that the application expects.",
		ByHand: "Set it on every node.",
	},
	{
		Code: LimitsUnsafe,
		Area: AreaLimits,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds a node whose `maxmemory` leaves no room for the program or cannot hold the primary's data, or that accepts fewer than " + fmt.Sprint(FewClients) + " clients."},
		},
		Impact: "Nothing yet. As the load grows, the kernel may kill the node, or the node refuses writes or clients earlier than you expect.",
		Advice: "Set maxmemory to about 70 percent of the memory available to the node.",
		Steps: []string{
			"If the cluster has version 1 of the defaults, run the command in the advice, which restarts the nodes one at a time.",
			"If `maxmemory` exceeds the available memory, [choose a size that fits](sizing.md#memory), and run `redoubt cluster update {cluster} --node-memory SIZE`.",
			"If a node accepts too few clients, raise `maxclients` in the cluster's [parameters](operations.md#change-a-clusters-parameters), or `LimitNOFILE` in the systemd unit.",
		},
		Done:   "`redoubt doctor --cluster {cluster}` reports the limits of every node as ok.",
		ByHand: "Give every node the same `maxmemory`, about 70% of the memory available to it.",
	},
	{
		Code: ClientsNearLimit,
		Area: AreaLimits,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds that a node has more than " + percent(ClientsUsedPercent) + " of its `maxclients`."},
		},
		Impact: "Nothing yet. At the limit, new connections are [refused](#clientsrefused).",
		Advice: "Look for leaked connections with CLIENT LIST, or raise maxclients.",
		Steps: []string{
			"Send `CLIENT LIST` to the node, and look for many connections with the same address or a long `idle` time.",
			"Fix the application that leaks them, or reduce the size of its pools.",
			"If the connections are needed, raise `maxclients` in the cluster's [parameters](operations.md#change-a-clusters-parameters).",
		},
		Done: "`redoubt doctor --cluster {cluster}` reports the limits of every node as ok.",
	},
	{
		Code: SnapshotsUnencrypted,
		Area: AreaSnapshots,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds a node that encrypts the log, but not its snapshots."},
		},
		Impact: "Nothing. Read access to the bucket is enough to read the data.",
		Advice: "Run `redoubt cluster update {cluster} --encrypt-snapshots`, or set encrypt_snapshots in Terraform. Existing snapshots stay in plain text until they are removed.",
		Steps: []string{
			"Run `redoubt cluster update {cluster} --encrypt-snapshots --wait`.",
			"Take an encrypted snapshot with `redoubt snapshot create NAME --cluster {cluster}`.",
			"Let the older snapshots expire, or delete them if you do not need their restore points.",
		},
		Done:   "`redoubt doctor --cluster {cluster}` no longer reports it.",
		ByHand: "Restart the nodes one at a time with [`encrypt-snapshots`](by-hand.md#encryption).",
	},
	{
		Code: ShardsUnbalanced,
		Area: AreaShards,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds that a shard's memory exceeds the mean by a factor of " + fmt.Sprint(UnbalancedMemoryFactor) + " and by " + size(UnbalancedMemoryExcess) + ", or its load by a factor of " + fmt.Sprint(UnbalancedLoadFactor) + " and by " + fmt.Sprint(UnbalancedLoadExcess) + " commands per second."},
		},
		Impact: "One shard runs out of memory or slows down while the others have room.",
		Steps: []string{
			"`redoubt status --cluster {cluster}` shows the largest and the busiest slots of each shard. If one slot is the cause, spread its keys over more hash tags.",
			"Run `redoubt reshard --cluster {cluster} --rebalance memory`, or the same with `--rebalance load`.",
		},
		Done: "`redoubt doctor --cluster {cluster}` prints `no shard has much more than the mean`.",
	},
	{
		Code: HotSlot,
		Area: AreaShards,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds a slot that gets more than " + fmt.Sprint(HotSlotRate) + " commands per second, and more than half of its shard's."},
		},
		Impact: "Latency may rise on that shard. More shards do not help, because a slot cannot be split.",
		Steps: []string{
			"List the slot's keys with `CLUSTER GETKEYSINSLOT SLOT 20` on its primary.",
			"If they share a hash tag, spread them over more tags. If one key is read often, read it from replicas, or cache it in the client.",
		},
		Done: "`redoubt doctor --cluster {cluster}` no longer reports it under the usual load.",
	},
	{
		Code: MoveStuck,
		Area: AreaShards,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds that a move of slots was aborted, has had " + fmt.Sprint(ManyMoveAttempts) + " attempts, or has made no progress for " + Span(MoveStuckAfter) + "."},
		},
		Impact: "Usually nothing, because the source serves the slots while they are copied. The resharding does not finish.",
		Steps: []string{
			"`redoubt status --cluster {cluster}` shows the phase of the move, and what it is waiting for.",
			"Check that both shards have a primary and can write to the bucket, and that the target has enough memory. Failovers, `FLUSHALL` and `FLUSHDB` abort a move.",
			"If you started the resharding with a command that has exited, run `redoubt reshard --cluster {cluster} --resume`. To give up, use `--cancel`.",
		},
		Done: "`redoubt status --cluster {cluster}` no longer shows the move.",
	},
	{
		Code: ReshardingUnfinished,
		Area: AreaShards,
		Levels: []Level{
			{Severity: Warning, When: "`redoubt doctor` finds a resharding that no coordinator is running, or a draining etcd that still holds shards."},
		},
		Impact: "Nothing. The slots stay where they are.",
		Steps: []string{
			"Keep a draining etcd running. The control plane replaces its shards, and `redoubt cluster show {cluster}` shows the progress.",
			"Continue an abandoned resharding with `redoubt reshard --cluster {cluster} --resume`, or end it with `--cancel`.",
		},
		Done:   "`redoubt doctor --cluster {cluster}` no longer reports it.",
		ByHand: "To drain an etcd, start new shards on another one, and run `redoubt reshard --drain`.",
	},
	{
		Code:   BucketSlow,
		Area:   AreaStore,
		Levels: []Level{{Severity: Warning, When: "Two small requests to the bucket each take at least " + Span(SlowBucketRequest) + "."}},
		Impact: "Writes over 1 MiB are slow, and so are starts of nodes, snapshots and restores. Other writes are throttled if they outpace the uploads.",
		Advice: "Check the object store's load, and the network and any proxy on the way to it.",
		Steps: []string{
			"Run `redoubt doctor --quick` on another server. If the bucket is fast there, check this server's network, name servers and proxy.",
			"Otherwise check the object store's load, or your provider's status page.",
			"If `redoubt status` shows [HeadFilling](#headfilling), follow that runbook meanwhile.",
		},
		Done: "`redoubt doctor --quick` no longer shows `BucketSlow`.",
	},
}
