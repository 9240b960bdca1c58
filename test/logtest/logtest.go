// Package logtest is a shard's log in a real etcd and S3 endpoint that a test writes itself, so that it decides on
// stamps, formats, and where entries and segments end.
package logtest

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyfilter"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Cluster is the name of every Log's cluster.
const Cluster = "test"

// Table has the commands that effects are.
var Table = sync.OnceValue(func() *command.Table {
	return command.NewTable(command.Data(), command.LibraryEffects(), command.ImportEffects())
})

// Log is one shard, written from the test's goroutine.
type Log struct {
	Etcd     *clientv3.Client
	Head     *etcdfence.Shard
	Store    *s3segments.Store
	Segments *s3segments.Shard
	Keys     *keyring.Keys
	Link     Link

	// What the next entry is written with.
	Now   time.Time
	Level int
	By    wal.Origin

	t         testing.TB
	dir       string
	shard     int
	term      *etcdfence.Term
	encrypter *wal.Encrypter
}

// Link is the way to object storage.
type Link struct {
	Requests, Bytes atomic.Int64 // of answers
	Fail            atomic.Int64 // so many of the next requests do
	http.Transport
}

// RoundTrip implements http.RoundTripper.
func (l *Link) RoundTrip(r *http.Request) (*http.Response, error) {
	if l.Fail.Add(-1) >= 0 {
		return &http.Response{StatusCode: http.StatusForbidden, Header: http.Header{}, Body: http.NoBody, Request: r}, nil
	}
	l.Requests.Add(1)
	resp, err := l.Transport.RoundTrip(r)
	if err == nil && r.Method == http.MethodGet {
		l.Bytes.Add(max(resp.ContentLength, 0))
	}
	return resp, err
}

// Must fails the test for an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// New starts the servers. The log is empty.
func New(t testing.TB) *Log {
	l := startServers(t)
	l.lead(0)
	return l
}

// NewSharded is New for a cluster whose slots are split evenly. All its logs use the Link of the first.
func NewSharded(t testing.TB, shards int) []*Log {
	first := startServers(t)
	_, err := etcdfence.OpenCluster(first.Etcd, Cluster, etcdfence.Options{}).CreateTopology(t.Context(), shards)
	Must(t, err)
	first.lead(0)
	logs := []*Log{first}
	for shard := 1; shard < shards; shard++ {
		l := &Log{t: t, dir: first.dir, Now: first.Now, Level: first.Level, Etcd: first.Etcd, Store: first.Store, Keys: first.Keys}
		l.lead(shard)
		logs = append(logs, l)
	}
	return logs
}

func startServers(t testing.TB) *Log {
	l := &Log{t: t, dir: t.TempDir(), Now: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), Level: level.Encryption}
	l.Etcd = stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)
	srv, err := objectserver.Start(t.Context(), objectserver.Config{Dir: l.dir, Addr: "127.0.0.1:0", Bucket: "bucket", AccessKey: "access", SecretKey: "secret"})
	Must(t, err)
	t.Cleanup(func() {
		l.Link.CloseIdleConnections()
		Must(t, srv.Close())
	})
	l.Store, err = s3segments.OpenStore(t.Context(), s3segments.Config{
		URL: "s3://bucket", Cluster: Cluster, Endpoint: srv.URL(), Region: "us-east-1", PathStyle: true, AccessKey: "access", SecretKey: "secret", Transport: &l.Link,
	})
	Must(t, err)
	l.Keys = keyring.New(keytest.Open(t, keytest.File(t)), l.Store, Cluster)
	return l
}

// lead initializes a shard, and begins its first term.
func (l *Log) lead(shard int) {
	t := l.t
	l.shard, l.Segments = shard, s3segments.NewShard(l.Store, shard)
	l.Head = etcdfence.Open(l.Etcd, Cluster, shard, etcdfence.Options{Spill: l.Segments, LeaseTTL: 10 * time.Minute})
	Must(t, l.Head.Initialize(t.Context(), etcdfence.Sealed{}))
	term, err := l.Head.Campaign(t.Context(), etcdfence.Candidate{NodeID: "test", Address: "127.0.0.1:1"}, wal.Position{})
	Must(t, err)
	l.term = term
	t.Cleanup(func() { _ = l.term.Close() }) // etcd ends next
}

// Encrypt has the entries from now on encrypted.
func (l *Log) Encrypt() {
	Must(l.t, l.Keys.Shard(l.shard).Advance(l.t.Context(), 0))
	l.encrypter = l.Keys.Shard(l.shard).Encrypter(1, l.term.Epoch())
}

// Write appends an entry. A unit is effects with "; " between them, each a database and arguments: "0 SET k v; 1 DEL k".
func (l *Log) Write(units ...string) wal.Position {
	l.t.Helper()
	var payload []byte
	for _, text := range units {
		u := wal.Unit{Origin: l.By}
		for effect := range strings.SplitSeq(text, "; ") {
			words := bytes.Split([]byte(effect), []byte(" "))
			db, err := strconv.Atoi(string(words[0]))
			Must(l.t, err)
			u.Add(db, words[1:]...)
		}
		payload = u.AppendTo(payload)
	}
	return l.Append(payload)
}

// Append appends an entry of encoded units.
func (l *Log) Append(payload []byte) wal.Position {
	l.t.Helper()
	e := l.term.Tail().Next(wal.KindEffects, l.term.Epoch(), l.Now.UnixMilli(), payload)
	if e.Level = l.Level; l.encrypter != nil {
		var err error
		e, err = l.encrypter.Encrypt(e)
		Must(l.t, err)
	}
	Must(l.t, l.term.Append(l.t.Context(), e))
	return e.Position()
}

// head is the log as a sealer sees it.
type head struct {
	*etcdfence.Shard
	term *etcdfence.Term
}

func (h head) Trim(ctx context.Context, p wal.Position, segment string, at time.Time) error {
	return h.term.Trim(ctx, etcdfence.Sealed{Seq: p.Seq, Epoch: p.Epoch, Chain: p.Chain, Segment: segment, Time: at})
}

// Seal moves the head into one segment, and returns its key.
func (l *Log) Seal() string {
	l.t.Helper()
	sealer := s3segments.NewSealer(s3segments.SealerConfig{
		Shard: l.Segments, Head: head{l.Head, l.term}, Epoch: l.term.Epoch(), Sealed: l.term.Sealed().Position(), Size: 1 << 40, Age: time.Hour,
		NewFilter: func() s3segments.FilterBuilder { return keyfilter.NewBuilder(Table(), l.Keys.Shard(l.shard)) },
	})
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(l.t.Context())
	defer cancel()
	running.Go(func() { _ = sealer.Run(ctx) }) // SealNow tells
	sealer.Committed(l.term.Tail(), l.term.HeadBytes())
	Must(l.t, sealer.SealNow(ctx))
	return l.term.Sealed().Segment
}

// StoredAt sets when the store says that an object came.
func (l *Log) StoredAt(key string, at time.Time) {
	Must(l.t, os.Chtimes(filepath.Join(l.dir, "bucket", Cluster, key), at, at))
}
