package changes

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyfilter"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// BenchmarkHistory looks for a key that changes once an hour in two days of 100 writes a second to a million keys.
func BenchmarkHistory(b *testing.B) {
	s3, etcd, link := stores.StartVersityGW(b), stores.StartEtcd(b, 1, stores.EtcdOptions{}).Client(b), &logtest.Link{}
	link.MaxIdleConnsPerHost = 64
	store, err := s3segments.OpenStore(b.Context(), s3segments.Config{
		URL: s3.URL("p"), Cluster: "c", Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, Transport: link,
	})
	must(b, err)
	now, rng, ring := time.Now().Truncate(time.Hour), rand.New(rand.NewPCG(1, 1)), keyring.New(nil, store, "c").Shard(0)
	var end wal.Position
	stored := 0
	for at := now.Add(-48 * time.Hour); at.Before(now); at = at.Add(s3segments.DefaultSegmentAge) {
		body, h := busySegment(b, end, at, rng, ring)
		path := s3.ObjectPath(fmt.Sprintf("p/c/shards/0000/segments/%020d-%020d-1.seg", h.First(), h.Last()))
		must(b, os.MkdirAll(filepath.Dir(path), 0o700))
		must(b, os.WriteFile(path, body, 0o600))
		must(b, unix.Setxattr(path, "user.etag", []byte(`"0"`), 0)) // as an upload leaves it, which takes longer
		must(b, os.Chtimes(path, at, at))
		end, stored = h.End, stored+len(body)
	}
	must(b, etcdfence.Open(etcd, "c", 0, etcdfence.Options{}).Initialize(b.Context(), etcdfence.Sealed{Seq: end.Seq, Epoch: 1, Chain: end.Chain, EpochBase: 1}))
	source := NewSource(clusterlog.Open(etcd, store, nil, "c", nil), 0)
	for _, hours := range []int{1, 48} {
		b.Run(fmt.Sprint(hours, "h"), func(b *testing.B) {
			for b.Loop() {
				found, before := 0, processorSeconds(b)
				s, err := source.History(b.Context(), HistoryOptions{Key: []byte("wanted"), Since: now.Add(-time.Duration(hours) * time.Hour)}, func(*Change) error {
					found++
					return nil
				})
				if err != nil || found != hours {
					b.Fatalf("%d changes, %v", found, err)
				}
				b.ReportMetric(processorSeconds(b)-before, "cpu-s")
				b.ReportMetric(float64(stored)/1e6, "MB-stored")
				b.ReportMetric(float64(link.Bytes.Swap(0))/1e6, "MB-fetched")
				b.ReportMetric(float64(link.Requests.Swap(0)), "requests")
				b.ReportMetric(float64(s.Asked), "filters")
				b.ReportMetric(float64(s.Read), "segments")
			}
		})
	}
}

func processorSeconds(b *testing.B) float64 {
	var used unix.Rusage
	must(b, unix.Getrusage(unix.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
}

// busySegment has 1,000 SETs of 32 bytes in 100 entries.
func busySegment(b *testing.B, base wal.Position, at time.Time, rng *rand.Rand, ring *keyring.Ring) ([]byte, s3segments.Header) {
	w, filter := s3segments.NewWriter(s3segments.Header{Cluster: "c", Epoch: 1, Base: base, Created: at}), keyfilter.NewBuilder(table(), ring)
	var u wal.Unit
	var key, random, value, payload []byte
	for i := range 1000 {
		if key = strconv.AppendInt(append(key[:0], "user:"...), rng.Int64N(1e6), 10); i == 0 && at.Unix()%3600 == 0 {
			key = []byte("wanted")
		}
		random = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(random[:0], rng.Uint64()), rng.Uint64())
		value = hex.AppendEncode(value[:0], random)
		u.Reset()
		u.Add(0, []byte("SET"), key, value)
		if payload = u.AppendTo(payload); i%10 == 9 {
			e := w.Position().Next(wal.KindEffects, 1, at.UnixMilli(), payload)
			e.Level = level.Encryption
			if err := w.Add(e); err != nil {
				b.Fatal(err)
			}
			filter.Add(b.Context(), e)
			payload = payload[:0]
		}
	}
	w.SetFilter(filter.Finish(base.Seq+1, w.Position().Seq))
	body, h, err := w.Finish()
	must(b, err)
	return body, h
}
