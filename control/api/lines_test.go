package api

import (
	"bytes"
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/jobs/changes"
)

// largeKey is a change whose line has many pieces.
func largeKey() changes.Batch {
	push := changes.Effect{Command: []changes.Bytes{[]byte("RPUSH"), []byte("jobs"), bytes.Repeat([]byte("x"), piece/3)}}
	return changes.Batch{Changes: []changes.Change{{Cause: changes.CauseSnapshot, Effects: slices.Repeat([]changes.Effect{push}, 20)}}}
}

func TestLongLineArrivesWhole(t *testing.T) {
	w, b := httptest.NewRecorder(), largeKey()
	err := newLines(w).batch(t.Context(), b)
	want := append(changes.JSON(&b.Changes[0]), '\n')
	if err != nil || !bytes.HasPrefix(w.Body.Bytes(), want) {
		t.Errorf("got %d bytes, %v; want a line of %d", w.Body.Len(), err, len(want))
	}
}

// cancelingWriter cancels a context at its second write, which ends the first part of a line.
type cancelingWriter struct {
	*httptest.ResponseRecorder
	cancel func()
}

func (w cancelingWriter) Write(p []byte) (int, error) {
	if w.Body.Len() > 0 {
		w.cancel()
	}
	return w.ResponseRecorder.Write(p)
}

func TestNothingFollowsAnUnfinishedLine(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out := newLines(cancelingWriter{httptest.NewRecorder(), cancel})
	err := out.batch(ctx, largeKey())
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want a canceled batch", err)
	}

	err = out.send(t.Context(), []byte("{}\n"))
	if !errors.Is(err, errReaderGone) {
		t.Errorf("got %v, want the note to be refused", err)
	}
}
