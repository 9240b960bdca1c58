package main

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/redoubtdb/redoubt/test/faults/workload"
)

// lossy is a workload whose history shows a lost write.
type lossy struct {
	workload.Workload
	env *workload.Env
}

func (lossy) Name() string    { return "lossy" }
func (lossy) Operations() int { return 7 }

func (w lossy) Check(context.Context, *workload.Client) error {
	w.env.Report(w.Name(), "a write is lost")
	return workload.ErrNotReadBack
}

func TestShardedRoundThatTimesOutChecksItsHistory(t *testing.T) {
	r := newRound(&config{shards: 3}, 1, "")
	r.env = workload.NewEnv([]workload.Target{{ID: "node-0"}}, "", 1)
	r.loads = []workload.Workload{lossy{env: r.env}}
	var err error
	if r.journal, err = newJournal(t.TempDir(), io.Discard); err != nil {
		t.Fatal(err)
	}
	defer r.journal.Close()
	r.journal.begin(r.env.Clock, r)
	r.env.Report(slowRecovery, "too slow")
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	err = r.check(expired)
	if found, _ := r.env.List(); !errors.Is(err, workload.ErrNotReadBack) || len(found) != 2 || r.result.judged() != 7 {
		t.Errorf("%d operations judged, found %v: %v", r.result.judged(), found, err)
	}
}
