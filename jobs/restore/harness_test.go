package restore

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/wal"
)

// shard is two real nodes under virtual time, and a Restorer for them.
type shard struct {
	*sim.Shard
	*Restorer
	t         *testing.T
	cluster   *clusterlog.Cluster
	encrypted bool
	made      int // snapshots
}

// nodeLog is shown if the test fails.
type nodeLog struct {
	sync.Mutex
	text bytes.Buffer
}

func (l *nodeLog) Write(p []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.text.Write(p)
}

func logOnFailure(t *testing.T) *nodeLog {
	log := &nodeLog{}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the nodes logged:\n%s", &log.text)
		}
	})
	return log
}

func startShard(t *testing.T, seed uint64, encrypted bool) *shard {
	s, log := &shard{t: t, encrypted: encrypted}, logOnFailure(t)
	var keys []string
	if encrypted {
		keys = []string{keytest.File(t)}
	}
	s.Shard = sim.Start(t, sim.Options{Seed: seed, Nodes: 2, Log: log, Configure: func(c *node.Config) {
		c.SegmentAge, c.EncryptionKeys = 200*time.Millisecond, keys
	}})
	var dataKeys *keyring.Keys
	if encrypted {
		dataKeys = keyring.New(keytest.Open(t, keys...), s.Admin.Store, sim.Cluster)
	}
	s.cluster = clusterlog.Open(s.Admin.Etcd, s.Admin.Store, dataKeys, sim.Cluster, nil)
	s.Restorer = Open(s.cluster, 0, Primary{Dial: s.dial})
	return s
}

func (s *shard) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shard) dial(ctx context.Context, _ int) (net.Conn, error) {
	return dialPrimary(ctx, s.Admin, s.Fence)
}

func dialPrimary(ctx context.Context, from *world.Process, shard *etcdfence.Shard) (net.Conn, error) {
	st, err := shard.State(ctx)
	if err != nil {
		return nil, err
	}
	if st.Leader == nil {
		return nil, etcdfence.ErrNoLeader
	}
	return from.Network.DialContext(ctx, "tcp", st.Leader.Address)
}

// client is not connected yet.
func (s *shard) client() *link { return &link{primary: Primary{Dial: s.dial, Name: "application"}} }

// do sends commands in one pipeline, and returns the last reply. None may fail.
func (s *shard) do(commands ...string) respreply.Reply {
	s.t.Helper()
	reply, err := send(s.t.Context(), s.client(), commands)
	s.must(err)
	return reply
}

// send sends commands in one pipeline, over a link that it opens and closes.
func send(ctx context.Context, l *link, commands []string) (last respreply.Reply, _ error) {
	var all [][]string
	for _, c := range commands {
		all = append(all, strings.Fields(c))
	}
	defer l.close()
	if err := l.connect(ctx); err != nil {
		return last, err
	}
	replies, err := l.conn.All(all...)
	if err != nil {
		return last, err
	}
	return replies[len(replies)-1], nil
}

func (s *shard) expect(command, want string) {
	s.t.Helper()
	if got := s.do(command).String(); got != want {
		s.t.Errorf("%s: %q, want %q", command, got, want)
	}
}

func (s *shard) leader() *sim.Node {
	n, _, err := s.AwaitPrimary(s.t.Context(), 0)
	s.must(err)
	return n
}

func (s *shard) tail() uint64 {
	st, err := s.Fence.State(s.t.Context())
	s.must(err)
	return st.Tail
}

func (s *shard) repo() *snapshot.Repo {
	return snapshot.Open(s.Admin.Store, sim.Cluster, snapshot.Options{Keys: s.cluster.Keys, Encrypt: s.encrypted})
}

func (s *shard) snapshot() *snapshot.Manifest {
	s.made++
	m, err := s.repo().Create(s.t.Context(), snapshot.CreateOptions{Name: fmt.Sprint("s", s.made), Shards: []snapshot.Source{{Slots: "0-16383", Head: s.Fence}}})
	s.must(err)
	return m
}

func (s *shard) entries() (all []*wal.Entry) {
	_, err := s.log(0).Log.Read(s.t.Context(), wal.Position{}, math.MaxUint64, func(e *wal.Entry, _ logread.Place) error {
		all = append(all, e)
		return nil
	})
	s.must(err)
	return all
}

func (s *shard) plan(r Request) *Plan {
	s.t.Helper()
	p, err := s.Plan(s.t.Context(), r, nil)
	s.must(err)
	s.t.Cleanup(p.Close)
	return p
}

func (s *shard) restore(r Request) Result {
	s.t.Helper()
	result, err := s.plan(r).Apply(s.t.Context(), nil)
	s.must(err)
	return result
}
