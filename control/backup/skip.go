package backup

import (
	"strings"

	"github.com/redoubtdb/redoubt/control/reconcile"
)

var _ reconcile.SkippingSnapshotter = (*Worker)(nil)

// Skipping is the worker whose Initialize leaves out what has no equivalent, and tells what that was.
func (w *Worker) Skipping(tell func(notes []string)) reconcile.Snapshotter {
	one := *w
	one.skipped = tell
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
