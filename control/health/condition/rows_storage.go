package condition

import "time"

// storageRows are the conditions of the bucket, the backups and the second region.
var storageRows = []Row{
	{
		Code: BucketUnreachable,
		Area: AreaStore,
		Levels: []Level{{Severity: Critical, When: "A server cannot read the bucket, or the requests of a node have failed for " + Span(StoreErrorGrace) + ". " +
			"It lasts until the primaries have checked that the bucket still has their logs."}},
		Impact: "Nothing at first. Writes fail with `-LOGFULL` once the log head is full, and no node can start. No acknowledged write is lost. " +
			"If only one server is affected, its [roles move to the others](automatic-moves.md#one-machine-cannot-reach-the-bucket).",
		Advice: "Do not restart nodes. Check the network, the bucket's policy and the access keys. To replace the keys, run `redoubt server set --access-keys FILE`.",
		Steps: []string{
			"**Do not restart nodes, and avoid failovers.** A node cannot load without the bucket. If only one server is affected, the condition says why a primary stays there, and whether a failover helps.",
			"Run `redoubt status`, and read the error. `no credentials:` means that the role or the credential service has failed.",
			"Restore the object store, the network to it, or the bucket's policy. If only one server is affected, check its clock too.",
			"If the access keys were revoked, put [new ones](rotation.md#replace-the-buckets-access-keys) into a file, and run `redoubt server set --access-keys FILE`. " +
				"Running nodes use them without a restart.",
		},
		Done:   "`redoubt status` no longer shows `BucketUnreachable`. Writes resume by themselves.",
		ByHand: "The error is `object_storage_error` in the node's `INFO redoubt`.",
	},
	{
		Code:   SealingStalled,
		Area:   AreaLog,
		Levels: []Level{{Severity: Critical, When: "A shard has log entries to upload, and has uploaded none for `segment-age` plus " + Span(SealingGrace) + "."}},
		Impact: "Nothing at first. Writes fail with `-LOGFULL` once the log head is full. The newest writes are in neither the bucket nor its mirror.",
		Advice: "Do not restart nodes. Restore their write access to the bucket, which `redoubt doctor` tests.",
		Steps: []string{
			"**Do not restart nodes, and avoid failovers.**",
			"Run `redoubt doctor --cluster {cluster} --quick` on the primary's server. It tests reads and writes, and prints the store's error.",
			"Restore write access to the bucket. If reads work, check the bucket's policy, its quota and its KMS key.",
			"If that takes long, reduce the write load. See [how writes behave](disaster-recovery.md#how-writes-behave-during-the-outage) when the head is full.",
		},
		Done: "`redoubt status` no longer shows `SealingStalled`. The primary uploads the backlog by itself.",
	},
	{
		Code: HeadFilling,
		Area: AreaLimits,
		Levels: []Level{
			{Severity: Critical, When: "A shard's log head is above " + percent(HeadUsedPercent) + " of `head-limit`.", For: 2 * time.Minute},
			{Severity: Warning, When: "The same, for a shorter time."},
		},
		Impact: "Writes are throttled when the head is three quarters full, and fail with `-LOGFULL` when it is full.",
		Advice: "Writes outpace uploads to the bucket. Reduce them, or raise head-limit and segment-size in the cluster's parameters.",
		Steps: []string{
			"Run `redoubt status`. If the [bucket is unreachable](#bucketunreachable), fix that instead, because the change below restarts nodes.",
			"Reduce the write load if you can, for example by pausing a bulk load. Check the store's latency in `redoubt_s3_request_seconds`.",
			"Raise `head-limit`, as far as [etcd's quota](sizing.md#log-head-and-etcd) allows: run `redoubt cluster update {cluster} --set head-limit=SIZE`.",
			"If the load is sustained, raise `segment-size` in the same way, which increases the upload throughput.",
		},
		Done:   "`redoubt status` no longer shows `HeadFilling` under your usual load.",
		ByHand: "Restart the nodes one at a time with a larger `--head-limit` and `--segment-size`.",
	},
	{
		Code:   LogIncomplete,
		Area:   AreaLog,
		Levels: []Level{{Severity: Critical, When: "The bucket lacks log entries that a starting node would need."}},
		Impact: "Nothing while the nodes run. No node could restart, so their memory may be the last copy of the data.",
		Advice: "Do not restart nodes, and stop whatever is deleting objects. A node normally saves its memory by itself, but not in a standby or under a primary of an earlier release. " +
			"In those cases, or if this lasts, save the data with the command that `redoubt status --cluster {cluster}` prints.",
		Steps: []string{
			"**Do not restart nodes.**",
			"Stop whatever is deleting objects, such as a lifecycle rule on the bucket.",
			"Wait for the snapshot that a node saves from its memory. If the condition ends, continue with [LogGap](#loggap). " +
				"Go to the next step at once in a standby, if the nodes' data differs, or if the primary runs release 880de4ed or earlier, which does not ask for that snapshot. " +
				"A node that has tried logs `the repair failed` with the reason. " +
				"The condition also stays while the primary logs `cannot make sure that object storage has the data key`.",
			"Otherwise run `redoubt status --cluster {cluster}`, which lists the missing entries and names a suitable node.",
			"On that node's machine, run `redoubt snapshot create --cluster {cluster} --from-node NODE` to [save its memory](disaster-recovery.md#save-a-nodes-memory). " +
				"If no node is running, restore the objects from bucket versions or from a copy instead.",
		},
		Done: "`redoubt status` no longer shows `LogIncomplete`, which takes up to two minutes. [LogGap](#loggap) remains.",
	},
	{
		Code:   LogGap,
		Area:   AreaLog,
		Levels: []Level{{Severity: Warning, When: "The bucket has lacked log entries that a starting node needed, and no operator has acknowledged that."}},
		Impact: "Once a node has saved its memory, the current data is safe. Moments from the gap up to that snapshot cannot be restored, and change streams cannot cross the gap.",
		Advice: "Find and stop whatever has deleted or damaged objects. Then run `redoubt verify --cluster {cluster} --acknowledge-gap`.",
		Steps: []string{
			"If [LogIncomplete](#logincomplete) is reported too, follow that first.",
			"Find and stop whatever has deleted or damaged objects, such as a lifecycle rule on the bucket. If you have bucket versions or a copy, restore the objects from there.",
			"If the whole bucket was emptied, [restart the cluster](disaster-recovery.md#if-the-whole-bucket-was-emptied).",
			"Run `redoubt verify --cluster {cluster} --acknowledge-gap`. It also takes the moments that cannot be restored out of the restore window, " +
				"and on a server records the event `LogGapAcknowledged`.",
			"When you no longer need the snapshots from before the gap, [remove them](disaster-recovery.md#log-segments-are-missing), so that garbage collection can continue.",
		},
		Done: "`redoubt status` no longer shows `LogGap`.",
	},
	{
		Code: BucketUnsafe,
		Area: AreaStore,
		Levels: []Level{
			{Severity: Critical, When: "A lifecycle rule deletes or archives the log or snapshots. Servers read the rules every hour, if they have the permission. " +
				"Only `redoubt doctor` finds that the object store fails the quick check, for example by ignoring conditional writes."},
			{Severity: Warning, When: "`redoubt doctor` finds that a conditional write fails, or that the store is known not to sync uploads to disk, or keeps them in one zone."},
		},
		Impact: "Nothing while the nodes keep running. Once an object is lost, a node cannot restart, and restores fail.",
		Steps: []string{
			"Do not restart nodes. Their memory may be the only complete copy of the data.",
			"Remove the lifecycle rule that the message names, or limit it to another prefix. Restore the objects that it has archived.",
			"If the store fails `redoubt store check` or does not sync, check any proxy in front of it, or move to a [supported store](object-stores.md#which-stores-work). If the test was denied, grant GetObject and PutObject.",
			"If an Azure account is in one zone, convert it to [zone-redundant storage](google-and-azure.md#on-azure).",
			"For each cluster, run `redoubt verify --cluster NAME --only storage`. If objects are already missing, continue with [LogIncomplete](#logincomplete).",
		},
		Done:   "`redoubt doctor` prints `supports conditional writes`, and reports no lifecycle rule.",
		ByHand: "Only `redoubt doctor` reads the lifecycle rules, and no alert fires.",
	},
	{
		Code: StorageDamaged,
		Area: AreaStore,
		Levels: []Level{
			{Severity: Critical, When: "An object that the current data depends on is damaged, missing or unreadable, in the bucket or its mirror."},
			{Severity: Warning, When: "The same, for an object that only older restore points need. The alert on the nodes' metrics cannot tell these apart, and is critical for both."},
		},
		Impact: "Nothing while the nodes run. A restart, a restore or a recovery that needs the object would fail.",
		Steps: []string{
			"**Do not restart nodes.** Run `redoubt status`, which names the object and says what depends on it. " +
				"[Scrubbing](backup-and-restore.md#scrubbing) repairs most damage within minutes.",
			"If the object is [unreadable](backup-and-restore.md#unreadable-objects), it may be intact, so do not delete it. " +
				"Check the store's disks, and the object's storage class, permissions and KMS key.",
			"If you have a bucket version or another copy, restore the object from it.",
			"Otherwise, if no node could restart, run `redoubt snapshot create --cluster {cluster} --from-node NODE` on a replica's machine to [save its memory](disaster-recovery.md#save-a-nodes-memory). " +
				"For damage in the mirror, run `redoubt snapshot create NAME --cluster {cluster}`, which the mirror copies.",
			"If the object is a damaged data key, move it out of the cluster's prefix. The primary stores a missing key again within two minutes.",
			"If only older restore points are affected, delete the damaged snapshot, or wait until it expires.",
			"Run `redoubt verify --cluster {cluster} --only storage`.",
		},
		Done: "`redoubt status` no longer shows `StorageDamaged`.",
	},
	{
		Code:   ScrubOverdue,
		Area:   AreaStore,
		Levels: []Level{{Severity: Warning, When: "The last scrub has failed, or none has finished for twice `scrub-interval` plus an hour."}},
		Impact: "Nothing. Damage in the bucket or its mirror would go unnoticed.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}`, and fix the error of the last [scrub](backup-and-restore.md#scrubbing).",
			"Run `redoubt verify --cluster {cluster} --only storage`.",
			"If there was no error, scrubbing is too slow for the amount of data. Raise `scrub-rate` or `scrub-interval` in the cluster's [parameters](operations.md#change-a-clusters-parameters).",
		},
		Done: "`redoubt status` no longer shows `ScrubOverdue`.",
	},
	{
		Code:   BackupFailing,
		Area:   AreaSnapshots,
		Levels: []Level{{Severity: Warning, When: "The latest snapshot has failed."}},
		Impact: "Nothing, and no data is lost. The log keeps growing, so nodes start more slowly.",
		Advice: "Fix the cause, and run `redoubt snapshot create NAME`.",
		Steps: []string{
			"Run `redoubt status`, which gives the reason.",
			"Add what is missing: usually [memory](backup-and-restore.md#memory-for-snapshots), [temporary disk space](sizing.md#disk) or access to the bucket.",
			"Run `redoubt snapshot create NAME --cluster {cluster}`.",
		},
		Done:   "`redoubt snapshot ls` shows the new snapshot, and `redoubt status` no longer shows `BackupFailing`.",
		ByHand: "The reason is `snapshot_error` in `INFO redoubt`. If the node lacks memory or disk space, create the snapshot on another machine.",
	},
	{
		Code:   BackupOld,
		Area:   AreaSnapshots,
		Levels: []Level{{Severity: Warning, When: "A cluster with daily snapshots has had none for " + Span(MaxBackupAge) + "."}},
		Impact: "Nothing, and no data is lost. The log keeps growing, so nodes start more slowly.",
		Advice: "Run `redoubt snapshot create NAME`. `redoubt event ls --resource clusters/{cluster}` shows failed attempts.",
		Steps: []string{
			"Run `redoubt snapshot create NAME --cluster {cluster}`. If it fails, follow [BackupFailing](#backupfailing).",
			"Run `redoubt event ls --resource clusters/{cluster}`, and look for failed [automatic snapshots](backup-and-restore.md#automatic-snapshots).",
			"If there was no attempt, check that the servers are running during the snapshot window, which `redoubt cluster show {cluster}` prints.",
		},
		Done:   "`redoubt snapshot ls` shows a recent snapshot, and `redoubt status` no longer shows `BackupOld`.",
		ByHand: "`snapshots_by` in `INFO redoubt` shows what should be taking snapshots.",
	},
	{
		Code: MirrorFailing,
		Area: AreaStore,
		Levels: []Level{
			{Severity: Critical, When: "The mirror reports an error, or has not reported for " + Span(MaxMirrorSilence) + "."},
			{Severity: Warning, When: "The mirror has stopped reporting, or has not begun to within " + Span(RegionReportGrace) + "."},
		},
		Impact: "Nothing in the primary region. A standby serves ever older data, and losing the region would lose all writes since the mirror stopped.",
		Advice: "Run `redoubt status` in both regions. Check that exactly one has the primary cluster, and that it can access the other's bucket.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}`, which shows the mirror's error and its lag.",
			"If the other region has been promoted or rebuilt, **keep applications away from this one**, and see [A region is lost](disaster-recovery.md#a-region-is-lost).",
			"If the error says that the destination holds another cluster, the mirror cannot continue. Choose which cluster to keep and delete the other, or use another mirror store.",
			"If this is the standby, and the primary cluster was deleted, no region accepts writes. See [If the primary was deleted](regions.md#if-the-primary-was-deleted).",
			"Otherwise restore the other region's bucket, or the network and the credentials for it. The mirror continues by itself.",
			"If the mirror does not report, check that the primary region has a [control plane](#nocontrolplane), and that Prometheus scrapes it.",
			"To give the mirror up instead, run `redoubt cluster update {cluster} --mirror-store=`.",
		},
		Done:   "`redoubt status` no longer shows `MirrorFailing`.",
		ByHand: "Start `redoubt mirror` again, on any machine. To give it up, run `redoubt mirror --forget` with its `--to`.",
	},
	{
		Code:   MirrorLagging,
		Area:   AreaStore,
		Levels: []Level{{Severity: Warning, When: "The mirror is more than " + Span(MaxMirrorLag) + " behind, and more than twice `segment-age`."}},
		Impact: "A standby serves older data, and losing the region would lose more writes than usual.",
		Advice: "Check the network to the other region's bucket. `redoubt status` shows the lag.",
		Steps: []string{
			"Run `redoubt status --cluster {cluster}` twice. If the lag is falling, as after an outage or a bulk load, wait.",
			"If it shows an error, follow [MirrorFailing](#mirrorfailing). " +
				"If the log is [not reaching its own bucket](#sealingstalled), fix that, because only uploaded segments are copied.",
			"Otherwise, compare the bandwidth to the other region's bucket with the cluster's write throughput. Add bandwidth, or reduce the writes.",
		},
		Done: "`redoubt status --cluster {cluster}` shows a lag of about one segment's age or less.",
	},
	{
		Code:   StandbyStalled,
		Area:   AreaStore,
		Levels: []Level{{Severity: Warning, When: "A standby's node cannot follow the log in its bucket."}},
		Impact: "The standby serves stale data. The primary region is unaffected.",
		Advice: "Fix the error. The standby then continues by itself.",
		Steps: []string{
			"In the standby's region, run `redoubt status`, which gives the node's error.",
			"If it names the bucket, [restore access to it](#bucketunreachable). " +
				"If it names a key, give this region the primary region's [current master key](rotation.md#master-key).",
			"If entries are missing or damaged, run `redoubt verify --cluster {cluster} --only storage` in the primary region, and follow [StorageDamaged](#storagedamaged).",
		},
		Done:   "`redoubt status` no longer shows `StandbyStalled`. The standby continues by itself.",
		ByHand: "The error is `standby_error` in the node's `INFO`.",
	},
	{
		Code: StandbyUnfit,
		Area: AreaStore,
		Levels: []Level{{Severity: Warning, When: "The regions' reports show that the standby [could not take over](regions.md#fitness). " +
			"Or it has been impossible to check for " + Span(RegionReportGrace) + ", for example because a shard has no running node."}},
		Impact: "Nothing yet. A switchover would be refused, and a promotion could be refused or lose keys.",
		Advice: "Fix that before you need the standby. `redoubt standby status` shows all findings.",
		Steps: []string{
			"Run `redoubt standby status --cluster {cluster}`, which lists each finding with its remedy.",
			"If the standby has too little memory, run `redoubt cluster update {cluster} --node-memory SIZE --wait` in its region.",
			"If it cannot decrypt the log, or a rotation is unfinished, [finish the rotation in both regions](rotation.md#master-key).",
		},
		Done: "`redoubt status` no longer shows `StandbyUnfit`.",
	},
}
