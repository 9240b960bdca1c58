package vitals

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/server/clockvote"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// scanEvery is the pause between two searches for snapshot processes, while there are none.
const scanEvery = 10 * time.Second

// Meter measures a machine in the background, so that a disk or bucket that hangs delays no answer.
type Meter struct {
	Prober    probe.Prober
	readiness readinessMeter

	mu       sync.Mutex
	last     health.Vitals
	measured time.Time
	synced   time.Time // of the latest of last.Syncs
	slow     time.Time // when those last showed a slow disk
	refused  time.Time // since when heartbeats have failed
	reading  time.Time // since when a read of the bucket has been in progress, or zero

	BucketClock clockvote.BucketClock
}

// Handle adds the routes of health checks. complete adds what is not measured here.
func (m *Meter) Handle(server *peer.Server, dir home.Dir, complete func(*health.Vitals)) {
	peer.Vitals.Handle(server, func(context.Context, peer.None) (*health.Vitals, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.measured.IsZero() {
			return nil, nil
		}
		m.last.Age = time.Since(m.measured)
		m.last.Time, m.last.BucketClock = time.Now(), m.BucketClock.Offset()
		m.last.Probes, m.last.Readiness = m.Prober.Report(), m.readiness.report(time.Now())
		complete(&m.last)
		return new(m.last), nil
	})
	peer.EtcdMetrics.Handle(server, func(ctx context.Context, _ peer.None) (peer.Metrics, error) {
		page, err := member.MetricsPage(ctx, dir)
		return peer.Metrics{Page: page, Time: time.Now()}, err
	})
}

// WatchMachine measures until ctx ends. serving reports whether the machine has a working etcd member.
func (m *Meter) WatchMachine(ctx context.Context, dir home.Dir, memberHealth func(context.Context) (member.Health, error), serving func() bool) {
	for ; ctx.Err() == nil; _ = cadence.Sleep(ctx, timing.MeasureEvery) {
		var etcd member.Health
		if serving() {
			etcd, _ = memberHealth(ctx) // the machine's status reports a failure
		}
		disks, spare, expiry := MeasureDisks(dir), diskspace.Spare(dir.Path(home.Temp)), caExpiry(dir)
		m.mu.Lock()
		m.last.EtcdInUse, m.last.EtcdQuota, m.last.EtcdFull = etcd.InUse, etcd.Quota, etcd.Full
		m.last.Disks, m.last.NoTempSpace, m.last.CAExpiry, m.measured = disks, spare <= 0, expiry, time.Now()
		m.mu.Unlock()
	}
}

// WatchChildren follows the etcd member's disk and the snapshot processes until ctx ends. It makes no request to etcd,
// which a slow disk would delay.
func (m *Meter) WatchChildren(ctx context.Context, dir home.Dir) {
	var disk syncMeter
	var tail syncTail
	var running []health.SnapshotProcess
	snapshots := snapshotWatch{proc: os.DirFS("/proc")}
	for scanned := (time.Time{}); ctx.Err() == nil; _ = cadence.Sleep(ctx, timing.MeasureEvery) {
		page, err := member.VitalsPage(ctx, dir)
		frozen := 0
		// A full backlog gives EAGAIN. The machine's status reports a member that does not run at all.
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, unix.EAGAIN) {
			frozen = process.PID(dir, process.Etcd)
		}
		if len(running) > 0 || time.Since(scanned) >= scanEvery {
			scanned = time.Now()
			running = snapshots.observe(process.PID(dir, process.Control), scanned)
		}
		m.mu.Lock()
		m.last.Syncs, m.last.EtcdHasLeader, m.last.Snapshots = disk.observe(page), metricValue(page, member.HasLeader) == 1, running
		m.synced = disk.measured
		if (rolemove.Report{Syncs: m.last.Syncs}).SlowDisk() {
			m.slow = disk.measured
		}
		m.last.FrozenEtcd, m.last.SlowSyncsFor = frozen, tail.observe(page, time.Now())
		m.mu.Unlock()
	}
}

// Fitness returns the measurements that automatic moves depend on.
func (m *Meter) Fitness() rolemove.Report {
	m.mu.Lock()
	defer m.mu.Unlock()
	return rolemove.Report{EtcdHasLeader: m.last.EtcdHasLeader, Syncs: m.last.Syncs, SyncsAge: time.Since(m.synced)}
}

// DiskWasSlow returns roster.Status.DiskWasSlow.
func (m *Meter) DiskWasSlow() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.slow) < rolemove.Memory
}

// NoteStatus takes the result of a check.
func (m *Meter) NoteStatus(status roster.Status, now time.Time) { m.readiness.note(status, now) }

// NoteHeartbeat takes the result of writing a heartbeat.
func (m *Meter) NoteHeartbeat(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.last.HeartbeatError, m.last.HeartbeatFailingFor = "", 0
		return
	}
	if m.last.HeartbeatError == "" {
		m.refused = time.Now()
	}
	m.last.HeartbeatError, m.last.HeartbeatFailingFor = err.Error(), time.Since(m.refused)
}

// WatchBucket calls read until ctx ends.
func (m *Meter) WatchBucket(ctx context.Context, read func(context.Context) error) {
	for ctx.Err() == nil {
		pause, problem := timing.BucketEvery, ""
		m.mu.Lock()
		m.reading = time.Now()
		m.mu.Unlock()
		limited, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
		if err := read(limited); err != nil && ctx.Err() == nil {
			pause, problem = timing.MeasureEvery, err.Error()
		}
		cancel()
		m.mu.Lock()
		m.last.BucketChecked, m.last.BucketError, m.reading = true, problem, time.Time{}
		m.mu.Unlock()
		_ = backoff.Sleep(ctx, pause) // the loop checks ctx
	}
}

// BucketInDoubt reports whether this machine's access to the bucket is worth a comparison with the others'.
// A read counts as hung after patience.
func (m *Meter) BucketInDoubt(patience time.Duration) bool {
	for _, c := range m.Prober.Report().Clusters {
		for _, r := range c.Primaries {
			if r.Outcome == insight.LogFull { // a busy shard gets there before the next read
				return true
			}
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last.BucketError != "" || !m.reading.IsZero() && time.Since(m.reading) > patience
}

// caExpiry returns when the first of the two CAs expires, or zero if one cannot be read.
func caExpiry(dir home.Dir) time.Time {
	var expiries []time.Time
	for _, path := range []string{dir.Path(home.CA), dir.Path(home.PeerCA)} {
		ca := certexpiry.CAFile("", path).Read()[path]
		if ca == nil {
			return time.Time{}
		}
		expiries = append(expiries, ca.NotAfter)
	}
	return slices.MinFunc(expiries, time.Time.Compare)
}
