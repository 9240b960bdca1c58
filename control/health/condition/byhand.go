package condition

// AdviceByHand returns what replaces Advice without `redoubt server` or a control plane. It is empty if Advice fits.
func (r Row) AdviceByHand() string { return adviceByHand[r.Code] }

var adviceByHand = map[string]string{
	NoQuorum: "Check --etcd and its certificates, and restore a quorum of members. Do not restart nodes that are still running. " +
		"If most members have lost their data, see `redoubt recover --all --help`.",
	NotRedundant:      "Run three members in three availability zones.",
	EtcdMembersDiffer: "`redoubt doctor` shows each member's hash. Remove the member that differs, and add it again with an empty data directory.",
	EtcdSpace: "Check that uploads to object storage succeed and what else is stored in etcd, or raise --quota-backend-bytes on its members. " +
		"If it has reached the quota, then run `etcdctl defrag --cluster` and `etcdctl alarm disarm`.",
	QuotaTooSmall: "Raise --quota-backend-bytes on etcd's members, or lower --head-limit on the nodes.",

	NoPrimary:         "Start its nodes. If they are running, their logs show what they are waiting for.",
	ReplicaMissing:    "Start a node in another availability zone.",
	EncryptionBlocked: "Give all nodes the same --encryption-key and permission to use it.",
	MemorySpace:       "Raise maxmemory on all nodes, or delete keys.",
	ClientsRefused:    "Look for leaked connections with CLIENT LIST, or raise maxclients on all nodes.",
	WritesRefused:     "End a pause with CLIENT UNPAUSE. If the node is stuck, run `redoubt failover`.",
	ReportMissing:     "Check that etcd and the nodes are reachable from this machine. With the nodes' login, `redoubt doctor` can also check those that do not report.",

	BucketUnreachable: "Check --store, --store-endpoint, the network, the credentials and the bucket policy. Do not restart nodes: they load their data from object storage.",
	HeadFilling:       "Writes stop at the limit: check that uploads to object storage succeed, or raise --head-limit.",
	BackupFailing:     "Fix the error, or run `redoubt snapshot create` on another machine.",
	BackupOld:         "Run `redoubt snapshot create`. The INFO field snapshots_by shows what should have created one.",
	MirrorFailing:     "Start the mirror or fix its error, after which it continues by itself. If it is no longer needed, remove it with `redoubt mirror --forget`.",

	SnapshotsUnencrypted: "Set --encrypt-snapshots on all nodes. Existing snapshots stay in plain text until they are removed.",
}
