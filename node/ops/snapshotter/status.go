package snapshotter

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/node/ops/admin"
)

const byNodes, byNobody = "nodes", "nobody"

// TakenBy says what takes the shard's automatic snapshots: "nodes", "control plane" or "nobody".
func (s *Snapshotter) TakenBy() string {
	switch {
	case s.cfg.Managed:
		return "control plane" // which tracks them as resources, and keeps to the cluster's window
	case s.cfg.Program == "", s.env.Settings().LogPercentage == 0:
		return byNobody
	}
	return byNodes
}

// RunningSince is when this node began the snapshot that it is taking, or zero.
func (s *Snapshotter) RunningSince() time.Time {
	if since := s.since.Load(); since != 0 {
		return time.Unix(0, since).UTC()
	}
	return time.Time{}
}

// LastError says why the last attempt failed and what to do. It is "" once a later snapshot exists.
func (s *Snapshotter) LastError() string {
	if text := s.lastError.Load(); text != nil {
		return *text
	}
	return ""
}

// Completed counts the snapshots that this node has taken.
func (s *Snapshotter) Completed() uint64 { return s.made.Load() }

// Failed counts this node's failed attempts.
func (s *Snapshotter) Failed() uint64 { return s.failed.Load() }

// Age is that of the newest snapshot, or -1 s if there is none.
func (s *Snapshotter) Age() time.Duration {
	if l := s.listed.Load(); l != nil && l.manifest != nil {
		return time.Since(l.manifest.AsOf())
	}
	return -time.Second
}

// Seq is the shard's last entry in the newest snapshot, or 0.
func (s *Snapshotter) Seq() uint64 {
	if l := s.listed.Load(); l != nil && l.manifest != nil {
		if part, err := l.manifest.Find(s.cfg.Shard); err == nil {
			return part.Position.Seq
		}
	}
	return 0
}

// ReplayTime estimates the time to replay the log after the snapshot that a node would start from.
func (s *Snapshotter) ReplayTime() time.Duration {
	if l := s.listed.Load(); l != nil {
		return s.env.ReplayAfter(l.base.Position.Seq)
	}
	return s.env.ReplayAfter(0)
}

// SlowReplayFrom is etcdfence.NodeInfo.SlowReplayFrom.
func (s *Snapshotter) SlowReplayFrom() uint64 {
	l, limit := s.listed.Load(), autosnap.ReplayLimit(s.cfg.ReplayTime)
	if l == nil || !limit.Reached(s.env.ReplayAfter(l.base.Position.Seq), l.base.RDB.Size) && !s.requestDue(l.manifest, l.base.Position.Seq, l.base.RDB.Size) {
		return 0
	}
	return l.base.Position.Seq + 1
}

// Status is what INFO and LASTSAVE report.
func (s *Snapshotter) Status() admin.Snapshots {
	status := admin.Snapshots{Took: -1, Failed: s.lastError.Load() != nil, Made: s.Completed(), Running: s.RunningSince()}
	l := s.listed.Load()
	if l == nil {
		return status
	}
	status.Failed = status.Failed || l.damaged
	if m := l.manifest; m != nil {
		status.Time, status.Took = m.AsOf().Unix(), int64(m.VerifiedAt.Sub(m.CreatedAt).Seconds())
		for _, part := range m.Shards {
			if part.Shard == s.cfg.Shard {
				status.Seq = part.Position.Seq
			}
		}
	}
	return status
}
