package reconcile

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
)

const day = 24 * time.Hour

// snapshots decides which snapshots are due and which have had their time. Those that
// somebody asked for are never touched.
func (d *decider) snapshots() {
	c, now := &d.in.Cluster, d.in.Now
	if c.Status.ObservedVersion == 0 {
		return // not created yet
	}
	d.status.LogRetention = autosnap.FormatRetention(d.in.Retention)
	if from := d.in.Past.From; !from.IsZero() || d.in.Past.None {
		d.status.RestorableFrom = from
	}
	if !d.in.Clock.Believed() {
		return
	}
	if due := d.due(now); due != "" && !d.snapshotRuns() {
		name := spec.AutomaticSnapshotName(c.Name, now)
		if !slices.ContainsFunc(d.in.Snapshots, func(s Snapshot) bool { return s.Name == name }) {
			d.act(CreateSnapshot{Name: name, Source: due})
		}
	}
	d.expire(now)
}

// due is the source of the snapshot that is due; "" if none is.
func (d *decider) due(now time.Time) string {
	c := &d.in.Cluster.Spec
	if w, err := spec.ParseDailyWindow(c.SnapshotWindow); err == nil && c.SnapshotRetentionLimit > 0 {
		begin, inside := opened(w, now)
		made := slices.ContainsFunc(d.pastSnapshots(), func(s Snapshot) bool {
			return s.Status.Source == spec.Automated && s.Status.Status != spec.Failed && !s.Status.CreatedAt.Before(begin)
		})
		switch {
		case inside && !made && !d.failedLately(now):
			return spec.Automated
		case !inside:
			d.wake(begin.Add(day).Sub(now))
		}
	}
	if l := d.in.Log; l.Known && (d.in.Policy.tooLong(l, slowReplaysOf(d.in.Nodes)) || d.dayIsOver(now)) && !d.failedLately(now) {
		return spec.System
	}
	return ""
}

// tooLong reports whether a node would take too long to replay a log.
func (p Policy) tooLong(l Log, slow slowReplays) bool {
	growth := autosnap.Growth{Share: p.LogPerData, Least: p.MinLog}
	return slow.include(l) || growth.Exceeded(l.Bytes, l.SnapshotSize) || autosnap.SegmentLimit(autosnap.DefaultSegments).Reached(l.Segments, l.SnapshotSize)
}

// dayIsOver reports whether a log that is retained has grown for a day without a snapshot of the
// control plane's own. A restore would replay more and more, and none of the log could go.
func (d *decider) dayIsOver(now time.Time) bool {
	last := d.in.Cluster.Created
	for _, s := range d.pastSnapshots() {
		if st := s.Status; st.Status == spec.Available && st.Source != spec.Manual && st.CreatedAt.After(last) {
			last = st.CreatedAt
		}
	}
	every := day
	if d.in.Cluster.Spec.SnapshotRetentionLimit > 0 {
		every += time.Hour // the one of the window comes first
	}
	return d.in.Retention > 0 && d.in.Log.Bytes > 0 && now.Sub(last) >= every
}

// snapshotRetry is how long after a failed snapshot the next one is tried.
const snapshotRetry = 15 * time.Minute

func (d *decider) failedLately(now time.Time) bool {
	return slices.ContainsFunc(d.pastSnapshots(), func(s Snapshot) bool {
		left := s.Status.CreatedAt.Add(snapshotRetry).Sub(now)
		if s.Status.Status != spec.Failed || s.Status.Source == spec.Manual || left <= 0 {
			return false
		}
		d.wake(left)
		return true
	})
}

// expire lets snapshots go that are older than the retention limit, and those made by
// distance that a newer one has taken the place of. The newest two of all stay, so that
// nodes load fast even when one is damaged, and so do those that the log's retention may need.
func (d *decider) expire(now time.Time) {
	retention := time.Duration(d.in.Cluster.Spec.SnapshotRetentionLimit) * day
	for i, s := range newestFirst(d.in.Snapshots) {
		age := now.Sub(s.Status.CreatedAt)
		switch {
		case i < 2 && !(d.in.Log.Sharded && s.Status.Source == spec.System): // the shards have their own
		case (d.in.Retention > 0 || d.in.Log.Sharded) && !slices.Contains(d.in.Past.Spare, s.Name):
		case s.Status.Source == spec.System:
			d.act(DeleteSnapshot{Name: s.Name, Why: "newer snapshots exist"})
		case s.Status.Source == spec.Automated && age > retention:
			d.act(DeleteSnapshot{Name: s.Name, Why: fmt.Sprintf("it is older than %d days", d.in.Cluster.Spec.SnapshotRetentionLimit)})
		case s.Status.Source == spec.Automated:
			d.wake(retention - age + time.Second)
		}
	}
	for _, s := range d.in.Snapshots {
		switch age := now.Sub(s.Status.CreatedAt); {
		case s.Status.Status != spec.Failed || s.Status.Source == spec.Manual || s.Deleting || age <= day:
		case len(s.Status.URIs) == 0:
			d.act(DeleteSnapshot{Name: s.Name, Why: "it failed a day ago"})
		case strings.HasPrefix(s.Status.Reason, ErrSnapshotUnreadable.Error()) && !d.isReplaced(s): // it may return
		case age > max(retention, d.in.Retention+day): // until then, an operator may restore the missing file
			d.act(DeleteSnapshot{Name: s.Name, Why: "files are missing, and its retention has ended"})
		}
	}
}

// isReplaced reports whether nothing would need a snapshot if it were available.
func (d *decider) isReplaced(s Snapshot) bool {
	newest := newestFirst(d.in.Snapshots)
	spare := d.in.Retention <= 0 && !d.in.Log.Sharded || slices.Contains(d.in.Past.Spare, s.Name)
	return spare && len(newest) >= 2 && newest[1].Status.CreatedAt.After(s.Status.CreatedAt)
}

// newestFirst returns the available snapshots in that order.
func newestFirst(all []Snapshot) []Snapshot {
	newest := slices.Clone(all)
	newest = slices.DeleteFunc(newest, func(s Snapshot) bool { return s.Status.Status != spec.Available || s.Deleting })
	slices.SortFunc(newest, func(a, b Snapshot) int {
		if c := b.Status.CreatedAt.Compare(a.Status.CreatedAt); c != 0 {
			return c
		}
		return strings.Compare(a.Name, b.Name)
	})
	return newest
}

// opened is when the window that is open, or the last one before now, began, and
// whether it is open.
func opened(w spec.DailyWindow, now time.Time) (begin time.Time, inside bool) {
	begin = now.UTC().Truncate(day).Add(w.Start)
	if begin.After(now) {
		begin = begin.Add(-day)
	}
	return begin, now.Before(begin.Add(w.Length))
}
