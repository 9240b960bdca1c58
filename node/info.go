package node

import (
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
)

// infoField writes one field of INFO.
type infoField = func(name string, value any)

// Details implements admin.Node.
func (h host) Details(field infoField, v *engine.View) {
	n := h.Node
	p, applied := n.leading.Load(), n.engine.AppliedSeq()
	if p != nil {
		field("epoch", p.term.Epoch())
		field("lease_left_ms", p.term.LeaseLeft().Milliseconds())
		field("seq_executed", p.progress.Executed())
		field("seq_committed", p.progress.Committed())
		field("append_queue_bytes", p.progress.QueuedBytes())
		field("seq_sealed", p.sealedSeq())
		field("head_bytes", p.term.HeadBytes())
		field("head_limit_bytes", p.term.HeadLimit())
		infoSpace(field, p)
	} else {
		field("epoch", v.Applied.Epoch)
		field("lease_left_ms", 0)
		field("seq_executed", applied)
		field("seq_committed", max(n.tail.Load(), applied))
		field("seq_sealed", n.sealed.Load())
	}
	field("applied_entries", v.EntriesApplied)
	field("terms_won", n.termsWon.Load())
	importing := 0
	if v.Importing {
		importing = 1
	}
	field("importing", importing)
	if v.WriteStop != nil {
		field("writes_stopped_by_export", 1)
	}
	if n.mesh != nil {
		field("message_feeds", n.mesh.Feeds.Feeds())
	}
	n.region.info(field)
	infoLevel(field, n)
	infoEncryption(field, n)
	n.verifier.Info(field)
	field("snapshot_age_seconds", int64(n.snapshotter.Age().Seconds()))
	field("replay_estimate_ms", n.snapshotter.ReplayTime().Milliseconds())
	field("snapshots_by", n.snapshotter.TakenBy())
	if why := n.snapshotter.LastError(); why != "" {
		field("snapshot_error", why)
	}
	if o, away := n.store.Outage(); away {
		field("object_storage", "away")
		field("object_storage_away_since", o.Since.UTC().Format(time.RFC3339))
		field("object_storage_error", strings.ReplaceAll(o.Reason(), "\n", " "))
	} else {
		field("object_storage", "ok")
	}
	if p != nil {
		infoSealedLog(field, n, p)
	}
}
