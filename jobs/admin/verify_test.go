package admin

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/wal"
)

// Segments are fetched in parallel, and each damaged one is reported without hiding its neighbors.
func TestVerifyLogOfManySegments(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		const segments = 300
		damaged := []int{0, 20, 21, 100, segments - 1}
		p := world.New(t, 1).Process("admin", "c")
		var pos wal.Position
		var want []string
		for i := range segments {
			w := s3segments.NewWriter(s3segments.Header{Cluster: "c", Epoch: 1, Base: pos})
			must(w.Add(pos.Next(wal.KindEffects, 1, 0, []byte("effects"))))
			body, h, err := w.Finish()
			must(err)
			key := fmt.Sprintf("shards/0000/segments/%020d-%020d-1.seg", h.First(), h.Last())
			if pos = h.End; slices.Contains(damaged, i) {
				body[len(body)/2] ^= 1
				want = append(want, p.Store.URL(key))
			}
			must(p.Store.Put(t.Context(), key, body, s3segments.PutOptions{}))
		}
		shard := Open(clusterlog.Open(p.Etcd, p.Store, nil, "c", nil)).Shard(0)
		must(shard.Fence.Initialize(t.Context(), etcdfence.Sealed{Seq: pos.Seq, Epoch: 1, Chain: pos.Chain, EpochBase: 1}))

		began := time.Now()
		must(p.Store.Check(t.Context()))
		request := time.Since(began)
		report, err := shard.VerifyLog(t.Context(), nil)
		must(err)
		var found []string
		for _, f := range report.Findings {
			found = append(found, f.Object)
		}
		if !slices.Equal(found, want) || int(report.InSegments) != segments-len(damaged) {
			t.Errorf("%d entries verified; findings: %v", report.InSegments, report.Findings)
		}
		if rounds := int(time.Since(began) / request); rounds > segments/5 {
			t.Errorf("it took as long as %d requests in a row", rounds)
		}
	})
}

// The deposed cluster's last segment has arrived after the recovery had listed the others.
func TestVerifyLogIgnoresASegmentOfTheDeposedCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := world.New(t, 1).Process("admin", "c")
		shard := Open(clusterlog.Open(p.Etcd, p.Store, nil, "c", nil)).Shard(0)
		seal := func(base wal.Position, epoch int64) wal.Position {
			e := base.Next(wal.KindEffects, epoch, 0, []byte("effects"))
			if err := shard.Log.Segments.Keep(t.Context(), base, func(add func(*wal.Entry) error) error { return add(e) }); err != nil {
				t.Fatal(err)
			}
			return e.Position()
		}
		common := seal(wal.Position{}, 1)
		if err := shard.Fence.Initialize(t.Context(), etcdfence.Sealed{Seq: 1, Epoch: 1, Chain: common.Chain, EpochBase: 100}); err != nil {
			t.Fatal(err)
		}
		seal(common, 1)
		term, err := shard.Fence.Campaign(t.Context(), etcdfence.Candidate{NodeID: "n"}, common)
		if err != nil {
			t.Fatal(err)
		}
		defer term.Close()
		if err := term.Append(t.Context(), common.Next(wal.KindEpochOpened, term.Epoch(), 0, []byte("n"))); err != nil {
			t.Fatal(err)
		}
		if report, err := shard.VerifyLog(t.Context(), nil); err != nil || !report.OK || report.Entries != 2 {
			t.Errorf("%+v, %v", report, err)
		}
	})
}

func TestVerifyLogNamesADamagedDataKey(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p, key := world.New(t, 1).Process("admin", "c"), bucketkeys.DataKey(0, 1)
		master, err := masterkey.NewFile()
		shard := Open(clusterlog.Open(p.Etcd, p.Store, keyring.New(master.Keys(), p.Store, "c"), "c", nil)).Shard(0)
		err = errors.Join(err, shard.Fence.Initialize(t.Context(), etcdfence.Sealed{}), p.Store.Put(t.Context(), key, []byte("{"), s3segments.PutOptions{}))
		if err != nil {
			t.Fatal(err)
		}
		report, err := shard.VerifyLog(t.Context(), nil)
		if found := report.Findings; err != nil || len(found) != 1 || !found[0].DataKey || !strings.Contains(found[0].Problem, key) {
			t.Errorf("%+v, %v", report, err)
		}
	})
}
