package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Cluster is the name of every simulated cluster.
const Cluster = "sim"

// recoverWithin is how much virtual time a shard gets for anything that it should do by itself.
const recoverWithin = time.Minute

// Options configure a shard. The zero value is three nodes with Redoubt's defaults.
type Options struct {
	Seed      uint64             // of the latencies
	Nodes     int                // default 3
	Login     bool               // clients must log in as a managed user, and the default user is off, as in an installation
	Prepare   func(*Shard)       // called before the nodes first start
	Configure func(*node.Config) // called at each start of a node
	Log       io.Writer          // of all nodes; default: the test's output
}

// Shard is real nodes in a simulated world.
type Shard struct {
	*world.World
	Nodes []*Node
	Admin *world.Process   // the host of the test itself
	Fence *etcdfence.Shard // the shard in etcd, as Admin sees it

	t         testing.TB
	etcds     map[string]*memetcd.Server // besides main
	configure func(*node.Config)
	login     workload.Login
	log       *slog.Logger
	running   sync.WaitGroup // all processes, including killed ones that are winding down
}

// Start returns a shard with a primary and caught-up replicas. It must be called inside bubble.Test, and
// ends with the test.
func Start(t testing.TB, o Options) *Shard {
	t.Helper()
	s := &Shard{World: world.New(t, o.Seed), t: t, configure: o.Configure, log: newLogger(cmp.Or(o.Log, t.Output()))}
	t.Cleanup(s.running.Wait) // runs after the processes are killed
	s.Admin = s.Process("admin", Cluster)
	if o.Login {
		s.login = createUser(t, s.Admin)
	}
	s.Fence = etcdfence.Open(s.Admin.Etcd, Cluster, 0, etcdfence.Options{Spill: s3segments.NewShard(s.Admin.Store, 0)})
	for i := range cmp.Or(o.Nodes, 3) {
		s.Nodes = append(s.Nodes, &Node{
			ID: fmt.Sprint("n", i+1), Addr: fmt.Sprint("127.0.0.1:", 7001+i), PrimaryAddr: fmt.Sprint("127.0.0.1:", 7101+i), shard: s,
		})
	}
	if o.Prepare != nil {
		o.Prepare(s)
	}
	s.StartAll()
	if err := s.AwaitHealthy(t.Context()); err != nil {
		t.Fatalf("start the shard: %v", err)
	}
	return s
}

// newLogger gives times in seconds since now, as the clients' history does.
func newLogger(w io.Writer) *slog.Logger {
	began := time.Now()
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey && a.Value.Kind() == slog.KindTime {
			a.Value = slog.StringValue(strconv.FormatFloat(a.Value.Time().Sub(began).Seconds(), 'f', 6, 64))
		}
		return a
	}}))
}

// etcd is the server that has the log. Fence must have made a request since the shard was placed.
func (s *Shard) etcd() *memetcd.Server { return cmp.Or(s.etcds[s.Fence.Etcd()], s.Etcd) }

// StartAll starts the nodes that are not running.
func (s *Shard) StartAll() {
	for _, n := range s.Nodes {
		n.Start()
	}
}

// await repeats try until it succeeds, for at most recoverWithin.
func await(ctx context.Context, what string, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, recoverWithin)
	defer cancel()
	return testenv.Await(ctx, what, try)
}

// AwaitPrimary waits until the holder of the leader key acts as the primary, in an epoch after the given one.
func (s *Shard) AwaitPrimary(ctx context.Context, after int64) (primary *Node, epoch int64, err error) {
	err = await(ctx, fmt.Sprint("there is a primary after epoch ", after), func(ctx context.Context) error {
		st, err := s.Fence.State(ctx)
		if err != nil {
			return err
		}
		if st.Leader == nil {
			return etcdfence.ErrNoLeader
		}
		for _, n := range s.Nodes {
			if n.ID == st.Leader.NodeID && st.Leader.Epoch > after && n.Is(node.RolePrimary) {
				primary, epoch = n, st.Leader.Epoch
				return nil
			}
		}
		return fmt.Errorf("%s holds the leader key of epoch %d", st.Leader.NodeID, st.Leader.Epoch)
	})
	return primary, epoch, err
}

// AwaitHealthy waits until there is a primary, and every node has applied what the log held at that moment.
func (s *Shard) AwaitHealthy(ctx context.Context) error {
	if _, _, err := s.AwaitPrimary(ctx, 0); err != nil {
		return err
	}
	var tail uint64
	err := await(ctx, "etcd answers", func(ctx context.Context) error {
		st, err := s.Fence.State(ctx)
		tail = st.Tail
		return err
	})
	for _, n := range s.Nodes {
		if err == nil {
			err = await(ctx, n.ID+" has caught up", func(ctx context.Context) error { return n.caughtUp(ctx, tail) })
		}
	}
	return err
}

var seqExecuted = regexp.MustCompile(`seq_executed:(\d+)`)

// caughtUp is nil if the node serves and has applied the log up to an entry.
func (n *Node) caughtUp(ctx context.Context, seq uint64) error {
	if !n.Is(node.RolePrimary) && !n.Is(node.RoleReplica) {
		return cmp.Or(n.Err(), errors.New("it is down or loading"))
	}
	info, err := n.Do(ctx, "INFO", "redoubt")
	if err != nil {
		return err
	}
	field := seqExecuted.FindStringSubmatch(fmt.Sprint(info))
	if field == nil {
		return errors.New("INFO has no seq_executed")
	}
	if applied, _ := strconv.ParseUint(field[1], 10, 64); applied < seq {
		return fmt.Errorf("it has applied %d of %d entries", applied, seq)
	}
	return nil
}
