package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// holding holds an endpoint of a cluster until the test ends.
func holding(t *testing.T, cluster string, c *endpoint.TLS) (h *endpoint.Holder, primary, readers string) {
	t.Helper()
	h, err := endpoint.Open(endpoint.Config{ID: "host", Bind: "127.0.0.1", Etcd: etcd})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Error(err)
		}
	})
	first := testenv.FreePorts(t, 3)
	h.Hold([]endpoint.Cluster{{Name: cluster, PrimaryPort: first, ReaderPort: first + 1, SentinelPort: first + 2, TLS: c}})
	testenv.Eventually(t, testenv.Patience, "the endpoint is held", func(context.Context) error {
		if served, waiting := h.Held(); len(served) != 1 {
			return fmt.Errorf("served: %v, waiting: %v", served, waiting)
		}
		return nil
	})
	return h, fmt.Sprintf("127.0.0.1:%d", first), fmt.Sprintf("127.0.0.1:%d", first+1)
}

// Whoever holds an endpoint outlives the nodes: all of them are replaced, one after the other, and
// clients without retries see no error, nor is anything lost.
func TestNodesAreReplacedBehindAnEndpoint(t *testing.T) {
	t.Parallel()
	cfg := Config{
		Cluster: fmt.Sprintf("c%d", clusters.Add(1)), NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0",
		Etcd: etcd, Store: testStore(t), LeaseTTL: longLease, MaxClients: 1000,
	}
	old, stop := beginNode(t, cfg)
	waitRole(t, old, RolePrimary)
	_, primary, readers := holding(t, cfg.Cluster, nil)

	const clients = 4
	var done atomic.Bool
	var added atomic.Int64
	var wg sync.WaitGroup
	for i := range clients {
		db := redis.NewClient(&redis.Options{Addr: primary, MaxRetries: -1, ClientName: fmt.Sprint("app", i)})
		defer db.Close()
		wg.Go(func() {
			for !done.Load() {
				if err := db.Incr(t.Context(), "n").Err(); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				added.Add(1)
			}
		})
	}
	goOn := func() {
		t.Helper()
		before := added.Load()
		testenv.Eventually(t, testenv.Patience, "everybody to go on", func(context.Context) error {
			if added.Load() < before+clients*20 {
				return errors.New("not yet")
			}
			return nil
		})
	}
	for i := range 3 {
		goOn()
		cfg.NodeID = fmt.Sprint("n", i+2)
		next, stopNext := beginNode(t, cfg)
		waitRole(t, next, RoleReplica)
		testenv.Eventually(t, beforeExpiry, "the hand-over", func(ctx context.Context) error {
			if next.Role() == RolePrimary {
				return nil
			}
			return errors.Join(errors.New("not yet"), next.shard.RequestHandover(ctx, etcdfence.Handover{To: cfg.NodeID}))
		})
		goOn()
		stop()
		stop = stopNext
	}
	goOn()
	done.Store(true)
	wg.Wait()
	c := commandtest.Talk(t, readers) // there is no replica: the primary answers
	if got := c.Get("GET n"); got != fmt.Sprint(added.Load()) {
		t.Errorf("%s were added, and told of %d", got, added.Load())
	}
	if own := "addr=" + c.Conn.LocalAddr().String() + " "; !strings.Contains(c.Get("CLIENT INFO"), own) {
		t.Errorf("the client is not shown as %s", own)
	}
}

// Who holds an endpoint tells clients in Sentinel mode where the primary is, after a hand-over, too.
func TestEndpointIsASentinel(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	_, primary, _ := holding(t, first.cfg.Cluster, nil)
	host, port := splitAddress(primary)
	number, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	at := net.JoinHostPort(host, strconv.Itoa(number+2))
	db := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: first.cfg.Cluster, SentinelAddrs: []string{at}})
	defer db.Close()
	set := func() {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "a write at the primary", func(ctx context.Context) error { return db.Incr(ctx, "n").Err() })
	}
	set()
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
		t.Fatal(err)
	}
	waitRole(t, second, RolePrimary)
	set()
	s := redis.NewSentinelClient(&redis.Options{Addr: at})
	defer s.Close()
	testenv.Eventually(t, testenv.Patience, "the sentinel to name the new primary", func(ctx context.Context) error {
		got, err := s.GetMasterAddrByName(ctx, first.cfg.Cluster).Result()
		if err == nil && net.JoinHostPort(got[0], got[1]) != second.Addr() {
			err = fmt.Errorf("it names %v", got)
		}
		return err
	})
	testenv.Eventually(t, testenv.Patience, "the old primary to be a replica", func(ctx context.Context) error {
		all, err := s.Replicas(ctx, first.cfg.Cluster).Result()
		if err == nil && len(all) != 1 {
			err = fmt.Errorf("there are %v", all)
		}
		return err
	})
}
