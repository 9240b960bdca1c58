package backup

import (
	"strings"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/text/advice"
)

var (
	_ reconcile.SkippingSnapshotter      = (*Worker)(nil)
	_ reconcile.IndexSkippingSnapshotter = (*Worker)(nil)
	_ reconcile.IncompleteSnapshotter    = (*Worker)(nil)
)

// apiWording is the advice of an import from files for a caller of the API.
var apiWording = advice.Wording{
	advice.SkipUnsupported:        "the cluster's skip_unsupported",
	advice.SkipUnsupportedIndexes: "the cluster's skip_unsupported_indexes",
	advice.AllowIncomplete:        "the cluster's allow_incomplete",
}

// allowIncomplete is the flag with which an import does not look for missing files.
const allowIncomplete = "--allow-incomplete"

// Skipping is the worker whose Initialize leaves out what has no equivalent, and tells what that was.
func (w *Worker) Skipping(tell func(notes []string)) reconcile.Snapshotter {
	one := *w
	one.skipped, one.skipFlag = tell, "--skip-unsupported"
	return &one
}

// SkippingIndexes is Skipping for search indexes only.
func (w *Worker) SkippingIndexes(tell func(notes []string)) reconcile.Snapshotter {
	one := *w
	one.skipped, one.skipFlag = tell, "--skip-unsupported-indexes"
	return &one
}

// AllowingIncomplete is the worker whose Initialize accepts files that hold only some shards of a cluster.
func (w *Worker) AllowingIncomplete() reconcile.Snapshotter {
	one := *w
	one.incomplete = true
	return &one
}

// notesOf are the notes in what `redoubt snapshot import` prints.
func notesOf(out []byte) (notes []string) {
	for line := range strings.Lines(string(out)) {
		if note, ok := strings.CutPrefix(line, "Note: "); ok {
			notes = append(notes, strings.TrimSpace(note))
		}
	}
	return notes
}
