package admin

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

func TestVerificationShowsTheTimeLeft(t *testing.T) {
	running := func(phase string, percent int) verdict.Report {
		return verdict.Report{Stage: verdict.Running, Phase: phase, Percent: percent}
	}
	done := verdict.Report{Stage: verdict.Done}
	var pace passPace
	for i, c := range []struct {
		a, b, storage verdict.Report
		want          string
	}{
		{want: "at entry 7, memory 0%"},
		{a: running("", 80), b: running("", 50), want: "at entry 7, memory 50%, about 10s left"},
		{done, done, running("base", 0), "at entry 7, memory 100%, storage (base) 0%"},
		{done, done, running("check", 25), "at entry 7, memory 100%, storage (check) 25%, about 30s left"},
	} {
		reports := map[string]verdict.Report{"a": c.a, "b": c.b, verdict.StorageParty: c.storage}
		got := pace.describe(time.Unix(int64(1000+10*i), 0), &verdict.Pass{Number: 1, Seq: 7, Nodes: []string{"a", "b"}}, reports)
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
