package s3usage

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// A day at one write per second, with the default segment age.
const (
	writesPerDay     = 24 * 60 * 60
	writesPerSegment = int(s3segments.DefaultSegmentAge / time.Second)
	keys             = 1000
)

// storeDay stores the log that a primary leaves after such a day. Running that primary would take minutes.
func (s *shard) storeDay() {
	const epoch = 1
	var pos wal.Position
	for write := 0; write < writesPerDay; {
		w := s3segments.NewWriter(s3segments.Header{Cluster: cluster, Epoch: epoch, Base: pos, Created: time.Now()})
		for range writesPerSegment {
			write++
			var u wal.Unit
			u.Add(0, []byte("SET"), fmt.Append(nil, "key", write%keys), fmt.Append(nil, write))
			s.must(w.Add(w.Position().Next(wal.KindEffects, epoch, time.Now().UnixMilli(), u.AppendTo(nil))))
		}
		body, h, err := w.Finish()
		s.must(err)
		key := fmt.Sprintf("shards/0000/segments/%020d-%020d-%d.seg", h.First(), h.Last(), epoch)
		s.must(s.store.Put(s.t.Context(), key, body, s3segments.PutOptions{}))
		pos = h.End
	}
	s.must(s.fence.Initialize(s.t.Context(), etcdfence.Sealed{Seq: pos.Seq, Epoch: pos.Epoch, Chain: pos.Chain, EpochBase: epoch}))
}

func TestStartAfterADayOfSlowWrites(t *testing.T) {
	testenv.Exhaustive(t)
	simulate(t, func(t *testing.T, s *shard) {
		s.storeDay()
		start := func(name string, l latency, limit time.Duration) {
			began := time.Now()
			p := s.start("n1", l)
			defer p.stop()
			p.awaitRole(node.RolePrimary)
			took := time.Since(began)
			t.Logf("%s, latency of %v to %v: primary after %v, requests %+v", name, l.min, l.max, took.Round(100*time.Millisecond), s.count())
			if took > limit {
				t.Errorf("that is more than %v", limit)
			}
			if size, last := p.do("DBSIZE"), p.do("GET", fmt.Sprint("key", writesPerDay%keys)); size != fmt.Sprint(keys) || last != fmt.Sprint(writesPerDay) {
				t.Errorf("%s keys, and the last value is %s", size, last)
			}
		}
		mixed, slow := latency{50 * time.Millisecond, 200 * time.Millisecond}, latency{200 * time.Millisecond, 200 * time.Millisecond}
		start("no snapshot", mixed, 10*time.Second)

		// The worst moment is when the next snapshot is due. TestSnapshotBySegmentCount (node) shows that it is taken.
		segments, err := strconv.Atoi(config.Lookup("snapshot-segments").Default)
		s.must(err)
		s.createSnapshot("last", uint64(writesPerDay-segments*writesPerSegment), snapshot.Options{})
		name := fmt.Sprint(segments, " segments after a snapshot")
		start(name, mixed, 5*time.Second)
		start(name, slow, 5*time.Second)
	})
}
