package engine

import (
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/engine/bulk"
)

// typicalWrite is the size of the write that WriteVerdict asks about. A full log head may still have room for a few bytes.
const typicalWrite = 1 << 10

// WriteVerdict returns what a client's write would be answered now. It applies the checks of Run and admit without
// their effects: nothing is logged, expired, evicted or counted. It waits for the lock at most for patience.
func WriteVerdict(e *Engine, patience time.Duration) insight.Verdict {
	if !e.lock.within(patience) {
		return insight.Verdict{Outcome: insight.Busy, Detail: "a slow command keeps all clients waiting"}
	}
	defer e.lock.Unlock()
	outcome, reply := dryRunWrite(e, e.Clock.Now().UnixMilli())
	if reply == nil {
		return insight.Verdict{Outcome: outcome}
	}
	return insight.Verdict{Outcome: outcome, Detail: reply.Error()}
}

func dryRunWrite(e *Engine, now int64) (insight.Outcome, error) {
	switch {
	case e.scripts.slow != nil:
		return insight.BusyScript, e.scripts.slow.busy()
	case e.Users.Unknown():
		return insight.Loading, users.ErrUnknown
	case e.role == Loading:
		return insight.Loading, errLoading
	case e.term == nil:
		return insight.NoPrimary, ErrReadOnly
	case e.term.readOnly():
		return insight.Standby, ErrStandby
	case e.ks.Import().IsExport():
		return insight.WritesStopped, bulk.WriteRefusal(e.ks)
	case e.ks.Import() != nil && !hasImporter(e):
		return insight.ImportStalled, bulk.WriteRefusal(e.ks)
	case e.ks.Import() != nil && importerLostSource(e):
		return insight.ImportSourceLost, bulk.WriteRefusal(e.ks)
	case e.ks.Import() != nil:
		return insight.Importing, bulk.WriteRefusal(e.ks)
	case e.beyondMemory() && !couldMakeRoom(e, now):
		return insight.OutOfMemory, errOOM
	}
	switch err := e.term.admitWrite(typicalWrite); {
	case err == ErrReadOnly || err == errLeaseOver:
		return insight.NoPrimary, err
	case err != nil && strings.HasPrefix(err.Error(), "LOGFULL"):
		return insight.LogFull, err
	case err != nil:
		return insight.Refused, err
	case e.pause.at(now) != pauseNothing:
		return insight.Paused, errPaused
	}
	return insight.Accepted, nil
}

// hasImporter reports whether the client that may write during an import is still connected.
func hasImporter(e *Engine) bool {
	for s := range e.clients {
		if e.importer.IsWriter(bulkClient{s}) {
			return true
		}
	}
	return false
}

// importerLostSource reports whether an importer says that it has lost a source. Silence would not tell: a source
// sends nothing while it prepares its snapshot, and the other sources keep sending when one is lost.
func importerLostSource(e *Engine) bool {
	for s := range e.clients {
		if s.name == insight.SourceLostClient {
			return true
		}
	}
	return false
}

// couldMakeRoom reports whether makeRoom would find a key to delete. If those keys are too few, the next write or the
// background loops delete them all, and the answer changes.
func couldMakeRoom(e *Engine, now int64) bool {
	return e.evicting.policy.HasCandidate(e.ks, e.evicting.rng) || !e.expiry.disabled && e.ks.MayHaveDue(now) && !e.evicting.exhausted
}
