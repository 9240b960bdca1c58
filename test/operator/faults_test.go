package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/certs"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// leakConnections keeps connecting to shop until it holds n connections.
func (w *world) leakConnections(n int) (closeAll func()) {
	var leaked []*redis.Client
	app, address := w.east.app, w.anyMachine().Host.Address
	stop := repeat(50*time.Millisecond, func(ctx context.Context) {
		if len(leaked) == n {
			return
		}
		if client := app.newClient(address); client.Ping(ctx).Err() == nil {
			leaked = append(leaked, client)
		} else {
			client.Close()
		}
	})
	return func() {
		stop()
		for _, client := range leaked {
			client.Close()
		}
	}
}

// fillMemory keeps adding keys without an expiry to shop. stop returns their names.
func (w *world) fillMemory() (stop func() []any) {
	client, keys := w.east.app.newClient(w.anyMachine().Host.Address), []any{"filler0"}
	stopAdding := repeat(200*time.Millisecond, func(ctx context.Context) {
		if client.Do(ctx, "SETRANGE", keys[len(keys)-1], 2<<20-1, "x").Err() == nil {
			keys = append(keys, fmt.Sprint("filler", len(keys)))
		}
	})
	return func() []any {
		stopAdding()
		client.Close()
		return keys
	}
}

// startRedis starts a redis-server on a machine, as soon as the port is free.
func (w *world) startRedis(m *machine, address, port string, args ...string) *testenv.Process {
	args = append([]string{"--bind", address, "--port", port, "--dir", w.TempDir(), "--save", ""}, args...)
	p := testenv.Start(w, m.Host.Command(testenv.Tool(w, string(testenv.RedisDebian)), args...))
	testenv.Eventually(w, patience, "redis-server listens", func(context.Context) error {
		if !p.Running() {
			p.Restart()
		}
		if !strings.Contains(p.Log(), "Ready to accept connections") {
			return errors.New(p.Log())
		}
		return nil
	})
	return p
}

// displaceRelay crashes a machine's relay, and gives shop's port to a redis-server before the agent can react.
func (w *world) displaceRelay(m *machine) *testenv.Process {
	var relay struct{ PID int }
	data, err := os.ReadFile(filepath.Join(m.Dir.Path(home.Agent), "nodes", "relay", "pid"))
	if w.must(errors.Join(err, json.Unmarshal(data, &relay))); relay.PID <= 1 {
		w.Fatalf("the relay of %s has no PID: %s", m.Name, data)
	}
	m.Host.Freeze()
	defer m.Host.Thaw()
	w.must(syscall.Kill(relay.PID, syscall.SIGKILL))
	return w.startRedis(m, m.Host.Address, w.east.app.port())
}

// filterNodes keeps a source from shop's nodes. It includes the replica, so that a failover does not end the fault.
func (w *world) filterNodes(source string) (remove func()) {
	var rules []func()
	for _, n := range w.shopNodes() {
		for _, m := range w.east.machines {
			if m.Name == n.Host {
				rules = append(rules, m.Host.BlockPort(n.Endpoint.Port, source))
			}
		}
	}
	w.journal.Printf("a packet filter keeps %s from shop's nodes", source)
	return func() {
		for _, unblock := range rules {
			unblock()
		}
	}
}

// endpointIsValid fails while the stored certificate of shop's endpoint is dated in the future.
func (w *world) endpointIsValid(ctx context.Context) error {
	m := w.east.reachable()
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	if err != nil {
		return err
	}
	defer etcd.Close()
	all, err := fleet.Open(etcd, fleet.Options{}).Overview(ctx)
	if err == nil && certexpiry.Earliest([]byte(all.Endpoints["shop"].TLS.Certificate)).NotBefore.After(time.Now()) {
		return errors.New("it is not valid yet")
	}
	return err
}

// renewEndpointAt replaces the certificate of shop's endpoint as a control plane does whose clock shows now. Linux has
// no namespace for the wall clock, so the test runs the control plane's issuer itself.
func (w *world) renewEndpointAt(ctx context.Context, now time.Time) error {
	m := w.east.reachable()
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	if err != nil {
		return err
	}
	defer etcd.Close()
	keys, err := keywrap.Open([]string{"file:" + m.Dir.Path(home.MasterKey)})
	if err != nil {
		return err
	}
	hosts := fleet.Open(etcd, fleet.Options{})
	all, err := hosts.Overview(ctx)
	if err != nil {
		return err
	}
	var addresses []string
	for _, h := range all.Hosts {
		addresses = append(addresses, h.Address)
	}
	issuer, endpoint := certs.Issuer{Etcd: etcd, Keys: keys, Now: func() time.Time { return now }}, all.Endpoints["shop"]
	issued, err := issuer.IssueFor(ctx, "shop", "shop-endpoint", addresses)
	if err != nil {
		return err
	}
	if issued.Wrapped, err = keys.Wrap(ctx, endpoint.TLS.Wrapped.By, "shop", keywrap.Certificate, issued.Key); err != nil {
		return err
	}
	issued.Key, endpoint.TLS = "", issued
	return hosts.SetEndpoint(ctx, nil, "shop", &endpoint)
}
