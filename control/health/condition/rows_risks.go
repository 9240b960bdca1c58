package condition

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// The thresholds of riskRows.
const (
	ClockOff = wallclock.Tolerance
	// ClockFarOff is where new certificates are not yet valid. S3 refuses requests soon after.
	ClockFarOff = 10 * time.Minute

	// A disk is slow if that many measurements in a row reach SlowSync, and SlowSyncFactor times a peer's. Without a
	// better peer, the cause may be a burst of load, so it takes more.
	SlowSync           = 100 * time.Millisecond
	SlowSyncFactor     = 5
	SlowSyncRounds     = 3
	VerySlowSync       = 250 * time.Millisecond
	VerySlowSyncRounds = 10

	// `redoubt doctor` reviews a setup on request, so it also warns of what is not worth an alert. ReviewedFsync is the
	// first bound of etcd's histogram above the 10 ms that etcd recommends.
	ReviewedClockOff = time.Second
	ReviewedFsync    = 16 * time.Millisecond

	HeartbeatGrace  = 30 * time.Second
	SnapshotIdle    = 2 * time.Minute
	SnapshotLongest = 6 * time.Hour
	// RollbackNotice is longer than a weekend.
	RollbackNotice = 3 * day
)

// StoreErrorGrace is how long a node's requests to the bucket may fail while those of the servers succeed.
const StoreErrorGrace = 15 * time.Second

// The usual times of planned work, during which the absence of a server or node is not reported.
const (
	ServerRestartTime = time.Minute
	NodeRestartTime   = 2 * time.Minute
	LoadTimePerGiB    = 10 * time.Second // of the node's memory, in addition
)

// riskRows are risks that applications do not notice yet.
var riskRows = []Row{
	{
		Code:   VotersShareZone,
		Area:   AreaEtcd,
		Levels: []Level{{Severity: Warning, When: "The servers are in several zones, and one zone has two of the three voters. A server without `--az` counts as a zone of its own."}},
		Impact: "Nothing yet. If that zone fails, etcd loses its quorum, and all clusters reject writes.",
		Advice: "Join a machine in a third zone, which then takes one of those votes automatically. If there is one already, check in `redoubt server ls` that all servers are ready and run the same version, and that automatic moves are not off.",
		Steps: []string{
			"Run `redoubt server ls`, which shows the zone and the role of each server.",
			"Unless a worker is in a zone without a voter, join a machine there, with `--az`. `redoubt server token` prints the command.",
			"Wait a minute for the servers to [move a vote](automatic-moves.md#voters-span-the-zones) to that server. It and all voters must be ready and run the same version, and `redoubt server ls` must show no unfinished change.",
			"If automatic moves are off, run `redoubt server set --automatic-moves on`.",
		},
		Done: "`redoubt server ls` prints `Redundant`, and `redoubt status` no longer shows the condition.",
	},
	{
		Code: ClockSkew,
		Area: AreaClocks,
		Levels: []Level{
			{Severity: Critical, When: "A server's clock is wrong by " + Span(ClockFarOff) + " or more, or a primary's clock is outvoted and behind."},
			{Severity: Warning, When: "A clock differs by more than " + Span(ClockOff) + " from the majority of the servers and the bucket. In a tie, the bucket's clock counts as right. `redoubt doctor` also warns of a clock that differs from its own machine's by more than " + Span(ReviewedClockOff) + "."},
		},
		Impact: "A node whose clock is outvoted [keeps expiring keys at the right time](clocks.md#key-expiry). If it has too few witnesses, a primary whose clock is ahead deletes keys early, " +
			"and one whose clock is behind sets expiry times that are too early for the next primary. " +
			"With a large difference, servers reject each other's certificates, and the bucket may reject their requests. " +
			"A server whose clock is outvoted [limits the damage by itself](clocks.md): it resigns as the control plane's leader, postpones renewals and clean-ups, and checks tokens by the others' time. It resumes when the clock is corrected.",
		Advice: "Run `timedatectl set-ntp true` on {machine}, and check that it reaches its time server. Do not fail over to that server until then.",
		Steps: []string{
			"On {machine}, run `timedatectl status`, and compare its time with a clock that you trust. If it is right, correct the other clocks that the message names instead.",
			"Correct the clock with `timedatectl set-ntp true`, or with `chronyc makestep` if the machine runs chrony. " +
				"If a primary's clock was behind and not outvoted, the keys that it has given an expiry time in the meantime expire early by the same amount.",
			"Make sure that the machine can reach its time server, usually on UDP port 123.",
		},
		Done: "`redoubt status` no longer shows the condition.",
	},
	{
		Code: DiskSlow,
		Area: AreaDisks,
		Levels: []Level{{Severity: Warning, When: fmt.Sprintf("In %d measurements in a row, which are a few seconds apart, the mean fsync of an etcd member takes at least %s, and %d times as long as on another server. "+
			"One measurement is enough while requests to etcd time out. Without a faster server, the threshold is %s in %d measurements. "+
			"A 99th percentile above "+Span(SlowFsync)+" for "+Span(SlowFsyncGrace)+" counts too. "+
			"`redoubt doctor` also reports a member whose 99th percentile exceeds %s during its check.",
			SlowSyncRounds, Span(SlowSync), SlowSyncFactor, Span(VerySlowSync), VerySlowSyncRounds, Span(ReviewedFsync))}},
		Impact: "If the member is etcd's leader, writes to all clusters are slow, and primaries may lose their leases. A slow follower matters once another voter fails.",
		Advice: "Stop other programs that use the disk of {machine}, or give it a faster one. etcd's leadership normally moves to a faster voter automatically. If writes stay slow, `redoubt server restart {machine}` hands it over.",
		Steps: []string{
			"Run `redoubt event ls --resource hosts/{machine}`. The event `EtcdLeaderMoved` shows that the server has [handed etcd's leadership over](automatic-moves.md#etcds-leader-has-a-slow-disk).",
			"If writes are still slow and the other voters are healthy, run `redoubt server restart {machine}`. The server first hands over etcd's leadership and its primaries.",
			"On {machine}, look for other programs that write to the disk, and run `journalctl -k` to look for I/O errors. For a cloud volume, check its IOPS limit and its burst credits.",
			"If the disk stays slow, [replace the machine](install.md#replace-a-machine) with one that has an SSD for etcd alone.",
		},
		Done: "`redoubt status` no longer shows the condition.",
	},
	{
		Code:   HeartbeatFailing,
		Area:   AreaStore,
		Levels: []Level{{Severity: Warning, When: "The server on etcd's leader can read the bucket, but has failed to write the heartbeat for " + Span(HeartbeatGrace) + "."}},
		Impact: "Nothing yet. The heartbeat shows that the installation is running. Without it, a rebuild or a forced recovery on machines that cannot reach these servers is not refused, " +
			"and a server that starts from an old copy of its disk may not notice that. Servers that join a single one stay learners.",
		Advice: "Allow the servers to overwrite the objects under _server/ in the bucket. Until then, do not rebuild the installation elsewhere.",
		Steps: []string{
			"Run `redoubt status`, which shows the object and the bucket's error.",
			"Allow `s3:PutObject` for the installation's `_server/` folder. Its heartbeats and `machines.json` are overwritten, so exempt them from any rule that forbids overwriting.",
			"If the error names a local file instead, follow [DiskSpace](#diskspace).",
		},
		Done: "`redoubt status` no longer shows the condition. The server retries every few seconds.",
	},
	{
		Code:   WebhookFailing,
		Area:   AreaMachines,
		Levels: []Level{{Severity: Warning, When: "The [webhook](notifications.md) has refused a message, or two attempts in a row have failed, and it has accepted none since."}},
		Impact: "Nothing, but you may not be notified of other conditions.",
		Advice: "Repair the receiver or the route to it, and run `redoubt server test-webhook`.",
		Steps: []string{
			"Run `redoubt server test-webhook`, which prints the result for each server.",
			"If the receiver answers with a status from 300 to 499, check that the webhook still exists there, and that it has the same secret. " +
				"To replace the URL, run `redoubt server set --webhook-url-file FILE`.",
			"If there is no answer, check the server's DNS, firewall and [proxy](install.md#use-a-proxy).",
			"Run `redoubt status` and `redoubt event ls` to see what you have missed. A refused message is not sent again.",
		},
		Done: "`redoubt server test-webhook` succeeds. The condition clears a few seconds later.",
	},
	{
		Code: SnapshotStuck,
		Area: AreaSnapshots,
		Levels: []Level{{Severity: Warning, When: "A snapshot process on a server has used almost no CPU time for " + Span(SnapshotIdle) +
			", or any snapshot is unfinished after " + Span(SnapshotLongest) + "."}},
		Impact: "Nothing yet, because the log has every write. Later snapshots wait for this one, so backups get older, and nodes take longer to start.",
		Advice: "Find the process with `pgrep -af 'snapshot .*{cluster}'` on each server, and kill it if it makes no progress. The snapshot is then tried again.",
		Steps: []string{
			"Run `redoubt status`, which names the server and the process. If it names only a cluster, run `pgrep -af 'snapshot .*{cluster}'` on each server.",
			"On that server, run `kill -9 PID`. That is safe, because a snapshot is published only after it has been verified. The snapshot is then tried again.",
			"If the process does not exit, or the next one hangs too, run `journalctl -k` to look for errors of the disk that holds the temporary files.",
		},
		Done: "`redoubt snapshot ls --cluster {cluster}` lists the new snapshot.",
	},
	{
		Code:   RollbackEnding,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Warning, When: "A cluster's upgrade will be [finalized](upgrading.md#finalization) automatically in less than " + Span(RollbackNotice) + "."}},
		Impact: "Nothing. After the finalization, the cluster writes a format that the previous version cannot read, so it can no longer be rolled back.",
		Advice: "If the new version works well, run `redoubt upgrade finalize --cluster {cluster}`. To decide later, add `--after 30d`. To go back, run `redoubt upgrade rollback --cluster {cluster}`.",
		Steps: []string{
			"If the new version works well, run `redoubt upgrade finalize --cluster {cluster}`, or let the time pass.",
			"If you need more time, run `redoubt upgrade finalize --cluster {cluster} --after 30d`.",
			"To return to the previous version, run `redoubt upgrade rollback --cluster {cluster} --wait`.",
		},
		Done:   "`redoubt status` no longer shows the condition.",
		ByHand: "To go back, restart the nodes with the previous program, one at a time.",
	},
}
