package snapshotter

import (
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Request asks for a snapshot that includes an entry, and reports whether that is due at once. It does no I/O, and any
// snapshot fulfils all earlier requests. This node takes it, or tells its control plane (SlowReplayFrom).
func (s *Snapshotter) Request(seq uint64) (due bool, _ error) {
	switch {
	case s.TakenBy() == byNobody:
		return false, errors.New("automatic snapshots are disabled; use `redoubt snapshot create`")
	case !s.env.Serving():
		return false, errors.New("a node takes no snapshots while it catches up, or in a standby")
	}
	s.requested.Store(seq)
	l := s.listed.Load()
	return l != nil && s.requestDue(l.manifest, l.base.Position.Seq, l.base.RDB.Size), nil
}

// requestDue reports whether a request needs a snapshot now, given the newest one or nil, its last entry and its size.
func (s *Snapshotter) requestDue(newest *snapshot.Manifest, seq uint64, size int64) bool {
	// The requested entry may have been lost with its term.
	if s.requested.Load() <= seq || s.env.Committed() <= seq {
		return false
	}
	history := autosnap.History{Retention: s.env.Settings().Retention, Keep: s.cfg.Keep, Age: s.cfg.Age}
	return newest == nil || history.AllowsRequest(time.Since(newest.AsOf()), size)
}
