package snapshotcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/snapshot"
)

func TestCheckReplayed(t *testing.T) {
	replayed := func(shard int) snapshot.Verified { return snapshot.Verified{Shard: shard, ReplayedFrom: "snapshot a"} }
	skipped := func(shard int) snapshot.Verified { return snapshot.Verified{Shard: shard, ReplaySkipped: "no log"} }
	of := func(shards ...snapshot.Verified) VerifyResult { return VerifyResult{OK: true, Shards: shards} }
	for name, c := range map[string]struct {
		results []VerifyResult
		exempt  map[int]snapshot.Head
		want    string
	}{
		"no snapshot":          {want: "no snapshot to replay"},
		"skipped":              {results: []VerifyResult{of(skipped(0))}, want: "shard 0 was not replayed: no log"},
		"one shard skipped":    {results: []VerifyResult{of(replayed(0), skipped(1))}, want: "shard 1 was not replayed"},
		"the oldest skipped":   {results: []VerifyResult{of(replayed(0)), of(skipped(0))}, want: "<nil>"},
		"a removed shard":      {results: []VerifyResult{of(replayed(0), skipped(1))}, exempt: map[int]snapshot.Head{1: nil}, want: "<nil>"},
		"only a removed shard": {results: []VerifyResult{of(skipped(1))}, exempt: map[int]snapshot.Head{1: nil}, want: "no snapshot to replay"},
	} {
		if err := checkReplayed(c.results, c.exempt); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
