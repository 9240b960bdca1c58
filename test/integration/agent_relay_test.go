package integration

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Each host leads to the cluster at the same ports, one without a node of it, too. Who is connected
// there notices neither that the agent is killed and replaced nor that the node leaves the host or crashes.
func TestRelayOutlivesAgent(t *testing.T) {
	t.Parallel()
	h := startHosts(t, 2, nil)
	there, here := h.list[0], h.list[1]
	h.assign(there, 1, nil)
	h.awaitRunning(there, 1)
	h.primary("")
	ports := testenv.FreePorts(t, 2)
	must(t, h.fleet.SetEndpoint(t.Context(), nil, clusterName, &fleet.Endpoint{PrimaryPort: ports, ReaderPort: ports + 1}))
	testenv.Eventually(t, testenv.Patience, "both hosts to hold endpoints", func(ctx context.Context) error {
		all, err := h.fleet.Overview(ctx)
		for _, a := range h.list {
			if host := all.Hosts[a.ID]; err == nil && (host.FirstEndpointPort != h.port || host.LastEndpointPort != h.port+cluster.AgentPorts-1) {
				err = fmt.Errorf("host %+v", host)
			}
		}
		return err
	})
	connect := func(a *hostProc) *redis.Client {
		db := redis.NewClient(&redis.Options{Addr: fmt.Sprintf("%s:%d", a.Address, ports), MaxRetries: -1, PoolSize: 1, ReadTimeout: time.Minute})
		t.Cleanup(func() { db.Close() })
		testenv.Eventually(t, testenv.Patience, a.ID+" to lead to the primary", func(ctx context.Context) error { return db.Incr(ctx, "n").Err() })
		return db
	}
	db := connect(here)
	connect(there)
	id := db.ClientID(t.Context()).Val()
	same := func(what string) {
		t.Helper()
		if now, err := db.ClientID(t.Context()).Result(); err != nil || now != id {
			t.Fatalf("%s: the client is %d, and was %d (%v)", what, now, id, err)
		}
	}

	here.Kill()
	same("the agent was killed")
	here.Restart()
	testenv.Eventually(t, testenv.Patience, "the next agent to hold endpoints", func(ctx context.Context) error {
		all, err := h.fleet.Overview(ctx)
		if host, ok := all.Hosts[here.ID]; err == nil && (!ok || host.FirstEndpointPort == 0) {
			err = errors.New("not yet")
		}
		return err
	})
	same("there is another agent")

	// The primary moves to this host and leaves the other one.
	h.assign(here, 1, nil)
	h.awaitRunning(here, 1)
	h.assign(there, 2, func(a *fleet.Assignment) { a.Goal = fleet.Stop })
	h.await(there, "stopped", func(s fleet.Status) bool { return s.State == fleet.Stopped })
	if h.primary(there.node()) != here {
		t.Fatal("the other node leads")
	}
	must(t, db.Incr(t.Context(), "n").Err())

	// The primary crashes while the client counts.
	h.assign(there, 3, nil)
	h.awaitRunning(there, 3)
	primary, killed := cluster.ChildPID(h.primary("").folder()), make(chan error, 1)
	if primary == 0 {
		t.Fatal("the primary has no process")
	}
	for n, after := int64(1), 0; after < 20; n++ {
		if n == 10 {
			go func() { killed <- syscall.Kill(primary, syscall.SIGKILL) }()
		}
		if got, err := db.Incr(t.Context(), "once").Result(); got != n {
			t.Fatalf("write %d: %d, %v", n, got, err)
		}
		after += len(killed)
	}
	must(t, <-killed)
	same("the primary has crashed")

	// The relay itself is started again when it dies.
	folder := filepath.Join(here.Dir, "nodes", "relay")
	pid := cluster.ChildPID(folder)
	must(t, syscall.Kill(pid, syscall.SIGKILL))
	if got := connect(here).Get(t.Context(), "n").Val(); got != "4" {
		t.Errorf("n is %s", got)
	}
	if now := cluster.ChildPID(folder); now == pid {
		t.Error("it is the same process")
	}
}
