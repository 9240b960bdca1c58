package condition

import "time"

// storageAlerts are about the bucket, the backups and the second region.
var storageAlerts = []Alert{
	{
		Name: "RedoubtObjectStorageAway", Code: BucketUnreachable, Severity: Critical, For: 2 * time.Minute,
		When:    "A node's requests to the bucket fail.",
		Expr:    `redoubt_object_storage_up == 0`,
		Summary: "Node {{ $labels.node }} of {{ $labels.cluster }} cannot access object storage",
		Description: "Do not restart nodes: they cannot load without object storage. " +
			"Read `object_storage_error` in `INFO redoubt`, and fix the network, credentials or bucket policy. Writes continue until the log head is full.",
	},
	{
		Name: "RedoubtHeadFilling", Code: HeadFilling, Severity: Critical, For: 2 * time.Minute, Threshold: ratio(HeadUsedPercent),
		When:    "A log head is above {threshold} of `head-limit`.",
		Expr:    `redoubt_head_bytes / redoubt_head_limit_bytes > {threshold}`,
		Summary: "The log head on node {{ $labels.node }} of {{ $labels.cluster }} is {{ $value | humanizePercentage }} full",
		Description: "Writes fail when the log head is full. Restore access to object storage. " +
			"If it is available but too slow, raise `--segment-size` and `--head-limit`, or reduce the write load.",
	},
	{
		Name: "RedoubtLogIncomplete", Code: LogIncomplete, Severity: Critical,
		When:    "A primary reports missing entries.",
		Expr:    `redoubt_sealed_log_missing_entries > 0`,
		Summary: "Part of the log of {{ $labels.cluster }} is missing from object storage, as seen by node {{ $labels.node }}",
		Description: "Do not restart nodes: they could not load the data again. " +
			"Stop whatever is deleting objects. Unless a node saves its memory within minutes, run the `redoubt snapshot create --from-node NODE` command that `redoubt status` prints.",
	},
	{
		Name: "RedoubtLogGap", Code: LogGap, Severity: Warning,
		When:        "A primary reports a gap that is not acknowledged.",
		Expr:        `redoubt_sealed_log_gap > 0`,
		Summary:     "Object storage has lost part of the log of {{ $labels.cluster }}, so earlier moments may not be restorable",
		Description: "Find and stop whatever has deleted or damaged objects. Then run `redoubt verify --acknowledge-gap`.",
	},
	{
		Name: "RedoubtStorageDamaged", Code: StorageDamaged, Severity: Critical,
		When:        "A scrub has found damage that is not repaired, even if only older restore points need the object.",
		Expr:        `redoubt_scrub_damaged > 0 or redoubt_mirror_scrub_damaged > 0`,
		Summary:     "The bucket or the mirror of {{ $labels.cluster }} has damage that is not repaired",
		Description: "Do not restart nodes before `redoubt doctor` has said whether the current data depends on it.",
	},
	{
		Name: "RedoubtScrubOverdue", Code: ScrubOverdue, Severity: Warning,
		When:        "A primary or a mirror reports that its scrub is overdue.",
		Expr:        `redoubt_scrub_overdue > 0 or redoubt_mirror_scrub_overdue > 0`,
		Summary:     "The bucket or the mirror of {{ $labels.cluster }} has not been verified in time",
		Description: "`redoubt status` shows the last error. If there is none, raise scrub-rate.",
	},
	{
		Name: "RedoubtSnapshotOld", Code: BackupOld, Severity: Warning, For: time.Hour, Threshold: seconds(MaxBackupAge),
		When: "A shard has new log entries, and no snapshot from the last {threshold}.",
		Expr: `
			(
			  redoubt_snapshot_age_seconds > {threshold}
			  or (redoubt_snapshot_age_seconds == -1 and on (job, instance) time() - process_start_time_seconds > {threshold})
			)
			and redoubt_snapshot_lag_entries > 0 and redoubt_role == 1`,
		Summary: "The shard of node {{ $labels.node }} of {{ $labels.cluster }} has had no snapshot for {threshold}",
		Description: "Run `redoubt snapshot create`. `snapshots_by` in `INFO redoubt` shows what should be taking snapshots. " +
			"No data is lost, but the log keeps growing and nodes start more slowly.",
	},
	{
		Name: "RedoubtSnapshotsFailing", Code: BackupFailing, Severity: Warning, For: 15 * time.Minute,
		When:        "A node's snapshot has failed in the last two hours, and none has succeeded.",
		Expr:        `increase(redoubt_snapshot_failures_total[2h]) > 0 unless 0 <= redoubt_snapshot_age_seconds < 7200`,
		Summary:     "Snapshots are failing on node {{ $labels.node }} of {{ $labels.cluster }}",
		Description: "`redoubt status` shows the reason. If the node lacks memory or disk space, run `redoubt snapshot create` on another machine.",
	},
	{
		Name: "RedoubtMirrorFailing", Code: MirrorFailing, Severity: Critical, For: MaxMirrorSilence,
		When:        "The mirror reports an error, or is scraped but has stopped reporting.",
		Expr:        `max by (namespace, cluster, destination) (redoubt_mirror_failing == 1)`,
		Summary:     "The mirror of {{ $labels.cluster }} to {{ $labels.destination }} is failing",
		Description: "Losing the region would lose all writes since the mirror stopped. `redoubt status` shows the error.",
	},
	{
		Name: "RedoubtMirrorDown", Code: MirrorFailing, Severity: Warning, For: 5 * time.Minute,
		When: "The mirror's metrics have disappeared within the last day.",
		Expr: `
			group by (namespace, cluster) (last_over_time(redoubt_mirror_lag_seconds[1d]))
			  unless group by (namespace, cluster) (redoubt_mirror_lag_seconds)`,
		Summary:     "No process reports the mirror of {{ $labels.cluster }} any more",
		Description: "Start `redoubt mirror` again, on any machine.",
	},
	{
		Name: "RedoubtMirrorLagging", Code: MirrorLagging, Severity: Warning, For: 5 * time.Minute, Threshold: seconds(MaxMirrorLag),
		When:        "The mirror is more than {threshold} behind, or is failing.",
		Expr:        `max by (namespace, cluster, destination) (redoubt_mirror_lag_seconds > {threshold} or redoubt_mirror_failing == 1)`,
		Summary:     "The mirror of {{ $labels.cluster }} to {{ $labels.destination }} lags or fails",
		Description: "Losing the region would lose more writes than usual. `redoubt status` shows the lag and the error.",
	},
	{
		Name: "RedoubtStandbyStalled", Code: StandbyStalled, Severity: Warning, For: 5 * time.Minute,
		When:        "A standby's node reports an error.",
		Expr:        `redoubt_standby_stalled == 1`,
		Summary:     "Standby node {{ $labels.node }} of {{ $labels.cluster }} cannot follow its bucket",
		Description: "The standby serves stale data. `standby_error` in the node's INFO gives the reason.",
	},
	{
		Name: "RedoubtStandbyUnfit", Code: StandbyUnfit, Severity: Warning, For: 10 * time.Minute,
		When:        "The standby cannot take over, or cannot be checked.",
		Expr:        `max by (namespace, cluster) (redoubt_standby_unfit) == 1`,
		Summary:     "The standby of {{ $labels.cluster }} cannot take over, or cannot be checked",
		Description: "`redoubt standby status` gives the reason and the remedy.",
	},
}
