package snapshot

import (
	"slices"
	"testing"
)

func TestPlanWeighsPhases(t *testing.T) {
	p := newPlan([]step{{PhaseBase, 0, 10}, {PhaseWrite, 0, 30}, {PhaseBase, 1, 20}, {PhaseWrite, 1, 40}})
	for _, c := range []struct {
		why  string
		at   Progress
		want float64
	}{
		{"an unplanned phase", Progress{Phase: PhaseSearch, Entries: 1, TotalEntries: 2}, 0},
		{"bytes", Progress{Phase: PhaseBase, Bytes: 1, TotalBytes: 2}, 0.05},
		{"no total", Progress{Phase: PhaseWrite, Bytes: 5}, 0.1},
		{"a second attempt", Progress{Phase: PhaseBase, Bytes: 1, TotalBytes: 2}, 0.4},
		{"entries, after a skipped step", Progress{Phase: PhaseWrite, Shard: 1, Entries: 1, TotalEntries: 4}, 0.7},
	} {
		p.enter(c.at.Phase, c.at.Shard)
		if got := p.share(c.at); got != c.want {
			t.Errorf("%s: share %v, want %v", c.why, got, c.want)
		}
	}
}

func TestJobsReportTheirShare(t *testing.T) {
	t.Parallel()
	w := randomWorld(t, 60, 30)
	w.create("first")
	w.writeRandom(testRand(9), 30)
	w.seal(80)
	seed := func(o ImportOptions) func(func(Progress)) error {
		return func(report func(Progress)) error {
			o.Progress, o.Shards = report, 2
			_, err := newWorld(t).repo.Import(w.ctx, o)
			return err
		}
	}
	for name, job := range map[string]func(func(Progress)) error{
		"create": func(report func(Progress)) error {
			o := w.options("second")
			o.Progress = report
			_, err := w.repo.Create(w.ctx, o)
			return err
		},
		"verify": func(report func(Progress)) error {
			_, err := w.repo.Verify(w.ctx, "first", VerifyOptions{Progress: report})
			return err
		},
		"seed from a file":     seed(ImportOptions{Files: []string{w.dump()}}),
		"seed from a snapshot": seed(ImportOptions{From: &Origin{Repo: w.repo, Snapshot: "first"}}),
		"seed from the log":    seed(ImportOptions{From: &Origin{Repo: w.repo, Head: w.log}}),
	} {
		var shares []float64
		if err := job(func(p Progress) { shares = append(shares, p.Share) }); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if !slices.IsSorted(shares) || shares[0] != 0 || shares[len(shares)-1] != 1 {
			t.Errorf("%s: the shares do not rise from 0 to 1: %v", name, shares)
		}
		if steps := slices.Compact(shares); name != "verify" && len(steps) < 5 {
			t.Errorf("%s: the share leaps: %v", name, steps)
		}
	}
}
