package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

const name = "shop"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

// link is a client's way to a bucket.
type link struct {
	next     http.RoundTripper
	requests atomic.Int64
	before   atomic.Pointer[func(*http.Request) error]
}

func (l *link) RoundTrip(r *http.Request) (*http.Response, error) {
	l.requests.Add(1)
	if before := l.before.Load(); before != nil {
		if err := (*before)(r); err != nil {
			return nil, err
		}
	}
	return l.next.RoundTrip(r)
}

func (l *link) intercept(before func(*http.Request) error) { l.before.Store(&before) }

// beforePut runs do before the next upload whose key contains part.
func (l *link) beforePut(part string, do func()) {
	var done atomic.Bool
	l.intercept(func(r *http.Request) error {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, part) && !done.Swap(true) {
			do()
		}
		return nil
	})
}

// site is a region with its etcd and its bucket. The test writes its logs.
type site struct {
	*clusterlog.Cluster
	t           *testing.T
	local, far  link
	bad         badobjects.Transport // behind both
	remote      *s3segments.Store    // the bucket, through far
	terms       map[int]*etcdfence.Term
	master      *masterkey.Keys
	encrypter   *wal.Encrypter
	keysWritten int
}

func newSite(t *testing.T) *site {
	network, etcd := fabric.New(1), memetcd.New()
	s := &site{t: t, terms: map[int]*etcdfence.Term{}}
	host := network.Host("client")
	cfg := new(mems3.Server).Config(host, name)
	s.bad.Next, cfg.Transport = cfg.Transport, &s.bad
	open := func(l *link) *s3segments.Store {
		cfg := cfg
		l.next, cfg.Transport, cfg.Attempts, cfg.AttemptTimeout = cfg.Transport, l, 1, time.Hour
		store, err := s3segments.OpenStore(t.Context(), cfg)
		must(t, err)
		return store
	}
	s.Cluster, s.remote = clusterlog.Open(etcd.Client(host), open(&s.local), nil, name, nil), open(&s.far)
	t.Cleanup(func() {
		for _, term := range s.terms {
			_ = term.Close()
		}
		_ = s.Etcd.Close()
		etcd.Stop()
		network.Close()
	})
	return s
}

// twoSites runs a test under virtual time. Shard 0 of a has one segment, and b is empty.
func twoSites(t *testing.T, test func(t *testing.T, a, b *site)) {
	bubble.Test(t, func(t *testing.T) {
		a := newSite(t)
		a.segment(0)
		b := newSite(t)
		test(t, a, b)
		for _, s := range []*site{a, b} {
			s.local.before.Store(nil)
			for _, key := range s.list("") {
				if !bucketkeys.OfCluster(key) && !strings.HasPrefix(key, "_") { // tests keep the installation's folders here
					t.Errorf("the deletion of a cluster would leave %s behind", key)
				}
			}
		}
	})
}

func (s *site) term(shard int) *etcdfence.Term {
	if ctx := s.t.Context(); s.terms[shard] == nil {
		fence := etcdfence.Open(s.Etcd, name, shard, etcdfence.Options{LeaseTTL: time.Hour, Spill: s3segments.NewShard(s.Store, shard)})
		_, err := ownership.Shard{Etcd: fence, Objects: s3segments.NewShard(s.Store, shard)}.Claim(ctx)
		must(s.t, errors.Join(err, fence.Initialize(ctx, etcdfence.Sealed{})))
		s.terms[shard], err = fence.Campaign(ctx, etcdfence.Candidate{NodeID: "n", Address: "127.0.0.1:1"}, wal.Position{})
		must(s.t, err)
	}
	return s.terms[shard]
}

// write appends an entry that sets a new key.
func (s *site) write(shard int) { s.writeValue(shard, []byte("value")) }

func (s *site) writeValue(shard int, value []byte) {
	var u wal.Unit
	s.keysWritten++
	u.Add(0, []byte("SET"), fmt.Append(nil, "key", s.keysWritten), value)
	term := s.term(shard)
	e := term.Tail().Next(wal.KindEffects, term.Epoch(), time.Now().UnixMilli(), u.AppendTo(nil))
	if e.Level = level.Encryption; s.encrypter != nil {
		var err error
		e, err = s.encrypter.Encrypt(e)
		must(s.t, err)
	}
	must(s.t, term.Append(s.t.Context(), e))
}

// segment writes an entry, seals the head, and returns the segment's key.
func (s *site) segment(shard int) string {
	s.write(shard)
	ctx, term, log := s.t.Context(), s.term(shard), s.Shard(shard)
	must(s.t, log.Log.Segments.Keep(ctx, term.Sealed().Position(), func(fn func(*wal.Entry) error) error {
		return log.Fence.ReadHead(ctx, term.Sealed().Seq+1, term.Tail().Seq, func(e *wal.Entry, _ int) error { return fn(e) })
	}))
	key := last(s.list(fmt.Sprintf("shards/%04d/segments/", shard)))
	must(s.t, term.Trim(ctx, sealedAt(term.Tail(), key, time.Now())))
	return key
}

func (s *site) snapshot(called string) {
	repo := snapshot.Open(s.Store, name, snapshot.Options{Keys: s.Keys, Encrypt: s.encrypter != nil})
	_, err := repo.Create(s.t.Context(), snapshot.CreateOptions{Name: called, TempDir: s.t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: s.Shard(0).Fence}}})
	must(s.t, err)
}

func (s *site) useKey(spec string) {
	s.master = keytest.Open(s.t, spec)
	s.Cluster = clusterlog.Open(s.Etcd, s.Store, keyring.New(s.master, s.Store, name), name, nil)
}

// rotate encrypts the next entries under a new data key.
func (s *site) rotate() {
	ring := s.Keys.Shard(0)
	must(s.t, ring.Advance(s.t.Context(), ring.Held().Generation))
	must(s.t, s.Shard(0).Fence.PublishDataKey(s.t.Context(), ring.Held().Generation, ring.Held().Encode()))
	s.encrypter = ring.Encrypter(ring.Held().Generation, s.term(0).Epoch())
}

func (s *site) list(prefix string) []string {
	keys, err := listKeys(s.t.Context(), s.Store, prefix)
	must(s.t, err)
	return keys
}

func (s *site) has(prefix string) bool { return len(s.list(prefix)) > 0 }

func (s *site) remove(prefix string) { must(s.t, s.Store.Delete(s.t.Context(), s.list(prefix)...)) }

func (s *site) damage(key string) {
	b, err := s.Store.Get(s.t.Context(), key)
	must(s.t, err)
	b[len(b)/2] ^= 1
	must(s.t, s.Store.Put(s.t.Context(), key, b, s3segments.PutOptions{}))
}

// set changes a key of the cluster in etcd. The empty value deletes it.
func (s *site) set(key, value string) {
	op := clientv3.OpPut(etcdkeys.Cluster(name)+key, value)
	if value == "" {
		op = clientv3.OpDelete(etcdkeys.Cluster(name) + key)
	}
	_, err := s.Etcd.Do(s.t.Context(), op)
	must(s.t, err)
}

func (s *site) wantSettings(want map[string]string) {
	s.t.Helper()
	if got, err := readSettings(s.t.Context(), s.Cluster); err != nil || !maps.Equal(got, want) {
		s.t.Fatalf("etcd has the settings %v (%v), want %v", got, err, want)
	}
}

// config is that of a copier without the master key.
func (s *site) config(to *site) Config {
	return Config{Source: clusterlog.Open(s.Etcd, s.Store, nil, name, nil), To: to.remote, Control: s.Store.Folder(ControlFolder), TempDir: s.t.TempDir()}
}

func (s *site) copier(to *site) *Copier { return New(s.config(to)) }

// run runs a copier until stop is called or the test ends.
func run(t *testing.T, c *Copier) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func (s *site) load() (*snapshot.Recovered, error) {
	keys := keyring.New(s.master, s.Store, name) // which holds none of an earlier load
	return snapshot.Open(s.Store, name, snapshot.Options{Keys: keys}).Recover(s.t.Context(), 0, snapshot.RecoverOptions{})
}

// wantCopyOf loads shard 0 from both buckets, and compares the data.
func (s *site) wantCopyOf(source *site) {
	s.t.Helper()
	want, err := source.load()
	must(s.t, err)
	got, err := s.load()
	if must(s.t, err); got.Position != want.Position || got.Digest != want.Digest {
		s.t.Fatalf("the mirror has %d keys at %v, and the source %d at %v", got.Keys, got.Position, want.Keys, want.Position)
	}
}

func (s *site) status() Status {
	s.t.Helper()
	all, err := Statuses(s.t.Context(), s.Etcd, name)
	if err != nil || len(all) != 1 {
		s.t.Fatalf("the statuses are %+v: %v", all, err)
	}
	return all[0]
}
