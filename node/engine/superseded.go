package engine

import "github.com/redoubtdb/redoubt/data/command"

// A shard is superseded when its writes go elsewhere: to the target of an export, or to another region. Its nodes
// cannot tell what they lack, so they answer only clients that accept stale data.
//
//	                                    fresh reads   reads that expect the primary
//	an export has committed its stop    refused       refused
//	a former primary region             refused       refused
//	a region that was always a standby  refused       answered: no application has used it as its primary
//
// Both changes come before the other side takes its first write. An export logs its commit before it promotes the target.
// A region's mode changes in etcd, where a leader reads it before its term, and a replica with each fresh read.

const (
	errExportedRead command.Error = "EXPORTING an export has switched to another server, which may have newer data. " +
		"Connect to that server, or accept stale data with READONLY and CLIENT FRESH OFF; see redoubt export --status"
	errFormerPrimaryRead command.Error = "READONLY You can't read against a standby cluster that was the primary, because its data may be stale. " +
		"Connect to the primary region, or use the reader port or READONLY."
	errStandbyFreshRead command.Error = "MASTERDOWN No fresh read: this cluster is a standby. " +
		"Ask the primary region, or accept stale data with CLIENT FRESH OFF."
)

// Region is a shard's part in a pair of regions. Its methods do not wait.
type Region interface {
	// Follows reports whether another region may write the shard's log.
	Follows() bool
	// WasPrimary reports whether this region has ever stopped writing it.
	WasPrimary() bool
}

// follows reports whether another region may have newer data than the shard.
func (s *Session) follows() bool {
	if t := s.e.term; t != nil {
		return t.standby
	}
	return s.e.Region != nil && s.e.Region.Follows()
}

// checkSuperseded refuses a read that must be current, if the shard is superseded. flags are those of flagsOf.
func (s *Session) checkSuperseded(cmd *command.Command, flags command.Flags) error {
	e := s.e
	follows := s.follows()
	if !follows && !e.ks.Import().IsExport() {
		return nil
	}
	if s.internal || flags&command.Write != 0 || !s.showsData(cmd) {
		return nil
	}

	fresh, expectsPrimary := s.wantsFresh(), s.expectsPrimary()
	switch {
	case !fresh && !expectsPrimary:
		return nil
	case e.Importing() && e.ks.Import().ExportStop().Committed(): // Importing makes the reply wait for the commit
		return errExportedRead
	case follows && fresh:
		return errStandbyFreshRead
	case follows && e.Region != nil && e.Region.WasPrimary():
		return errFormerPrimaryRead
	}
	return nil
}

// showsData reports whether a command reads data, is queued to do so, or runs a transaction that does.
func (s *Session) showsData(cmd *command.Command) bool {
	if s.tx != nil && cmd.Flags&command.RunQueue != 0 {
		return s.readsNow(cmd)
	}
	return readsData(cmd) && !s.requeues(cmd)
}

// wantsFresh reports whether the client has asked for fresh reads, or is a reader under replica-fresh-reads.
func (s *Session) wantsFresh() bool {
	if s.fresh != freshAsNode {
		return s.fresh == freshOn
	}
	return s.e.freshByDefault && (s.readonly || s.e.role != Primary && s.readsReplica())
}

// expectsPrimary reports whether the client may take this node's replies for the primary's.
func (s *Session) expectsPrimary() bool {
	if s.e.role == Primary {
		return !s.readonly
	}
	return s.mayExpectPrimary()
}

// releaseReaders ends what would hide an export's switch from clients: their waits for keys, and their caches.
func releaseReaders(e *Engine) {
	for _, w := range e.waits.all() {
		if len(w.keys) > 0 {
			e.tryEnd(w.client, byRole)
		}
	}
	e.Tracker.InvalidateAll()
}
