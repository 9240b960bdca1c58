package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// hosts are agents on real etcd members and a real S3 server, as processes of their
// own, each of another zone and address.
type hosts struct {
	t     *testing.T
	etcd  *stores.Etcd
	s3    *stores.S3
	fleet *fleet.Fleet
	shard *etcdfence.Shard
	port  int // the first of each host's
	list  []*hostProc
	env   []string // of agents and control planes, beside that for S3
}

// hostProc is an agent that these tests assign one node to.
type hostProc struct{ *cluster.Agent }

const (
	// longTTL is a lease that outlasts any test, so a failover shows that a node or its agent ended it.
	longTTL = "1h"
	// shortTTL is for tests in which a term must expire, because its etcd or its host is lost.
	shortTTL = "2s"
	// What an agent says when it has taken over a node, and when it is known.
	takenOver  = "adopted a node that an earlier agent started"
	registered = "host is registered"
)

// startHosts starts n agents. nodeConfig is what their nodes get beside.
func startHosts(t *testing.T, n int, nodeConfig map[string]string, args ...string) *hosts {
	t.Helper()
	return startHostsOn(t, stores.StartEtcd(t, 3, stores.EtcdOptions{}), nil, n, nodeConfig, args...)
}

func startHostsOn(t *testing.T, etcd *stores.Etcd, env []string, n int, nodeConfig map[string]string, args ...string) *hosts {
	t.Helper()
	h := &hosts{t: t, etcd: etcd, env: env, s3: stores.StartVersityGW(t), port: testenv.FreePorts(t, cluster.AgentPorts)}
	cli := h.etcd.Client(t)
	h.fleet = fleet.Open(cli, fleet.Options{})
	h.shard = etcdfence.Open(cli, clusterName, 0, etcdfence.Options{})
	for i := range n {
		h.list = append(h.list, &hostProc{h.target().StartAgent(t, cluster.AgentOptions{Host: i, FirstPort: h.port, NodeConfig: nodeConfig, Flags: args})})
	}
	for _, a := range h.list {
		h.awaitHost(a.ID)
	}
	return h
}

func (h *hosts) target() cluster.Target {
	g := cluster.NewTarget(h.t, testenv.Redoubt(h.t), clusterName, h.etcd.Endpoints(), h.s3, cluster.Bare)
	g.Env = h.env
	return g
}

func (h *hosts) start(name string, args []string) *testenv.Process {
	return testenv.Start(h.t, h.target().BareCommand(name, args...))
}

func (h *hosts) awaitHost(id string) {
	h.t.Helper()
	testenv.Eventually(h.t, testenv.Patience, id+" to be registered", func(ctx context.Context) error {
		all, err := h.fleet.Overview(ctx)
		if _, ok := all.Hosts[id]; err == nil && !ok {
			err = fmt.Errorf("hosts %v", all.Hosts)
		}
		return err
	})
}

// nodeOf is the name of the node that a host gets.
func (a *hostProc) node() string { return "node-" + a.ID[len(a.ID)-1:] }

func (a *hostProc) folder() string { return filepath.Join(a.Dir, "nodes", a.node()) }

func (h *hosts) addr(a *hostProc) string { return fmt.Sprintf("%s:%d", a.Address, h.port) }

func (h *hosts) addrs() (all []string) {
	for _, a := range h.list {
		all = append(all, h.addr(a))
	}
	return all
}

// assignment is the usual one.
func (h *hosts) assignment(a *hostProc, generation int64) fleet.Assignment {
	all, err := h.fleet.Overview(h.t.Context())
	must(h.t, err)
	engines := all.Hosts[a.ID].Engines
	return fleet.Assignment{
		Cluster: clusterName, Node: a.node(), Goal: fleet.Run, Generation: generation, Port: h.port,
		Engine: engines[len(engines)-1], Memory: 512 << 20, Parameters: map[string]string{"enable-debug-command": "local"},
	}
}

func (h *hosts) assign(a *hostProc, generation int64, change func(*fleet.Assignment)) {
	h.t.Helper()
	want := h.assignment(a, generation)
	if change != nil {
		change(&want)
	}
	must(h.t, h.fleet.Apply(h.t.Context(), nil, fleet.Change{Host: a.ID, Node: a.node(), Assign: &want}))
}

// await waits for a status of a host's node.
func (h *hosts) await(a *hostProc, what string, ok func(fleet.Status) bool) fleet.Status {
	h.t.Helper()
	var s fleet.Status
	testenv.Eventually(h.t, testenv.Patience, a.node()+" to be "+what, func(ctx context.Context) error {
		all, err := h.fleet.Overview(ctx)
		if s = all.Statuses[a.ID][a.node()]; err == nil && !ok(s) {
			err = fmt.Errorf("status %+v", s)
		}
		return err
	})
	return s
}

func (h *hosts) awaitRunning(a *hostProc, generation int64) fleet.Status {
	h.t.Helper()
	return h.await(a, fmt.Sprintf("running, generation %d", generation), func(s fleet.Status) bool {
		return s.State == fleet.Running && s.Generation == generation
	})
}

// assignAll makes each host run a node of the shard.
func (h *hosts) assignAll() {
	h.t.Helper()
	for _, a := range h.list {
		h.assign(a, 1, nil)
	}
	for _, a := range h.list {
		h.awaitRunning(a, 1)
	}
	h.primary("")
}

// primary waits until a node other than the one named leads.
func (h *hosts) primary(not string) *hostProc {
	h.t.Helper()
	var primary *hostProc
	testenv.Eventually(h.t, testenv.Patience, "a primary other than "+not, func(ctx context.Context) error {
		st, err := h.shard.State(ctx)
		if err != nil {
			return err
		}
		if st.Leader == nil || st.Leader.NodeID == not {
			return fmt.Errorf("leader: %+v", st.Leader)
		}
		for _, a := range h.list {
			if a.node() == st.Leader.NodeID {
				primary = a
				return nil
			}
		}
		return fmt.Errorf("unknown leader %s", st.Leader.NodeID)
	})
	return primary
}

// verify checks what the writers were promised.
func (h *hosts) verify(ws *writers) {
	h.t.Helper()
	db := dial(h.addr(h.primary("")))
	defer db.Close()
	testenv.Eventually(h.t, testenv.Patience, "the primary to serve", func(ctx context.Context) error { return db.Set(ctx, "probe", 1, 0).Err() })
	ws.verify(db)
}

// TestAgentFailover: the primary's process is killed, over and over. Its agent sees
// that and ends its lease, which would last for an hour; then it starts the node again.
func TestAgentFailover(t *testing.T) {
	t.Parallel()
	h := startHosts(t, 3, map[string]string{"lease-ttl": longTTL})
	h.assignAll()
	ws := startWriters(t, 2, h.addrs)
	var outages []time.Duration
	for round := range testenv.Rounds(t, 3) {
		ws.waitAcks(100)
		old := h.primary("")
		before := h.awaitRunning(old, 1)
		start := time.Now()
		must(t, syscall.Kill(before.PID, syscall.SIGKILL))
		now := h.outage(old)
		outages = append(outages, time.Since(start))
		if now == old {
			t.Fatalf("round %d: %s leads again", round, old.node())
		}
		again := h.await(old, "running again", func(s fleet.Status) bool { return s.State == fleet.Running && s.PID != before.PID })
		if again.LastExit == nil || again.LastExit.Signal != "SIGKILL" || again.LastExit.Code != -1 || again.Restarts != before.Restarts+1 {
			t.Errorf("round %d: status after the kill: %+v, exit %+v", round, again, again.LastExit)
		}
		h.verify(ws)
		if t.Failed() {
			return
		}
	}
	ws.end()
	h.verify(ws)
	slices.Sort(outages)
	t.Logf("%d operations acknowledged; from the kill of the primary to the first write that another acknowledges: median %v of %v",
		ws.acked.Load(), outages[len(outages)/2], outages)
	h.nothingSecretIsVisible()
}

// outage returns who acknowledges a write first after the end of a primary, as a
// client finds out that tries all nodes in turn.
func (h *hosts) outage(old *hostProc) *hostProc {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), testenv.Patience)
	defer cancel()
	for ctx.Err() == nil {
		for _, a := range h.list {
			if a == old {
				continue
			}
			db := dial(h.addr(a))
			err := db.Set(ctx, "outage", 1, 0).Err()
			db.Close()
			if err == nil {
				return a
			}
		}
		time.Sleep(2 * time.Millisecond) // the pace of a client that tries again
	}
	h.t.Fatal("no node took over")
	return nil
}

// nothingSecretIsVisible: command lines and modes of what runs.
func (h *hosts) nothingSecretIsVisible() {
	for _, a := range h.list {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", cluster.ChildPID(a.folder())))
		must(h.t, err)
		want := []string{"node", "--config", filepath.Join(a.folder(), "node.yaml")}
		if got := strings.Split(strings.Trim(string(line), "\x00"), "\x00"); !slices.Equal(got[1:], want) {
			h.t.Errorf("command line %q, want the program and %q", got, want)
		}
		for _, name := range []string{"node.yaml", "launch.json", "log", "pid"} {
			if info, err := os.Stat(filepath.Join(a.folder(), name)); err != nil || info.Mode().Perm() != 0o600 {
				h.t.Errorf("%s: %v, %v", name, info.Mode(), err)
			}
		}
	}
}

// TestAgentRestart: nodes do not notice that their agent is killed. What dies while
// none runs, the next one sees.
func TestAgentRestart(t *testing.T) {
	t.Parallel()
	h := startHosts(t, 3, map[string]string{"lease-ttl": longTTL})
	h.assignAll()
	ws := startWriters(t, 2, h.addrs)

	replica := h.list[0]
	if replica == h.primary("") {
		replica = h.list[1]
	}
	pid := h.awaitRunning(replica, 1).PID
	replica.Kill()
	ws.waitAcks(100)
	replica.Restart()
	h.await(replica, "taken over", func(s fleet.Status) bool { return s.State == fleet.Running })
	testenv.Eventually(t, testenv.Patience, "the agent to say that it has taken it over", func(context.Context) error {
		if !strings.Contains(replica.Log(), takenOver) {
			return errors.New(replica.Log())
		}
		return nil
	})
	if now := cluster.ChildPID(replica.folder()); now != pid || !cluster.ChildRuns(replica.folder()) {
		t.Fatalf("the node has pid %d, had %d", now, pid)
	}

	// It watches what it has not started.
	must(t, syscall.Kill(pid, syscall.SIGKILL))
	s := h.await(replica, "started again", func(s fleet.Status) bool { return s.State == fleet.Running && s.PID != pid })
	if s.LastExit == nil || s.LastExit.Code != -1 || s.Restarts != 1 {
		t.Errorf("status %+v, exit %+v", s, s.LastExit)
	}

	// A primary dies while no agent runs on its host: nobody else may end its lease.
	primary := h.primary("")
	pid = h.awaitRunning(primary, 1).PID
	primary.Kill()
	must(t, syscall.Kill(pid, syscall.SIGKILL))
	testenv.Eventually(t, testenv.Patience, "the node to be gone", func(context.Context) error {
		if cluster.ChildRuns(primary.folder()) {
			return errors.New("its lock is held")
		}
		return nil
	})
	primary.Restart()
	if now := h.outage(primary); now == primary {
		t.Fatal("it leads again")
	}
	h.await(primary, "started again", func(s fleet.Status) bool { return s.State == fleet.Running && s.PID != pid })

	// Others are refused: on the directory, and under the id.
	if out, code := runRedoubt(t, h.s3.Env(), primary.Args...); code != 1 || !strings.Contains(out, "directory is in use by another agent") {
		t.Errorf("second agent on the directory: exit %d\n%s", code, out)
	}
	elsewhere := append(slices.Clone(primary.Args), "--dir", filepath.Join(t.TempDir(), "agent"))
	if out, code := runRedoubt(t, h.s3.Env(), elsewhere...); code != 1 || !strings.Contains(out, "host id "+primary.ID+" is taken by an agent at "+primary.Address) {
		t.Errorf("second agent of the id: exit %d\n%s", code, out)
	}

	// SIGTERM leaves the nodes, too, and says so.
	pid = cluster.ChildPID(primary.folder())
	if code := primary.Terminate(testenv.Patience); code != 0 || !strings.Contains(primary.Log(), "1 of its nodes keep running: "+primary.node()) {
		t.Errorf("SIGTERM: exit %d\n%s", code, primary.Log())
	}
	if !cluster.ChildRuns(primary.folder()) || cluster.ChildPID(primary.folder()) != pid {
		t.Error("its node ended with it")
	}
	seen := strings.Count(primary.Log(), registered)
	primary.RestartWith(append(slices.Clone(primary.Args), "--stop-nodes-on-exit"))
	testenv.Eventually(t, testenv.Patience, "the agent to be back", func(context.Context) error {
		if strings.Count(primary.Log(), registered) == seen {
			return errors.New(primary.Log())
		}
		return nil
	})
	if code := primary.Terminate(testenv.Patience); code != 0 || cluster.ChildRuns(primary.folder()) {
		t.Errorf("--stop-nodes-on-exit: exit %d, node runs: %v\n%s", code, cluster.ChildRuns(primary.folder()), primary.Log())
	}
	ws.end()
	h.verify(ws)
}

// TestAgentStopsNodes: a node that is to stop hands over and leaves nothing behind,
// one whose assignment has gone, too; a change of what a node is started with is a
// hand-over and a start.
func TestAgentStopsNodes(t *testing.T) {
	t.Parallel()
	h := startHosts(t, 3, map[string]string{"lease-ttl": longTTL}, "--grace", "1h") // no node is killed
	h.assignAll()
	ws := startWriters(t, 2, h.addrs)
	ws.waitAcks(100)

	changed := h.primary("")
	before := h.awaitRunning(changed, 1)
	if name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", before.PID)); err != nil || string(name) != "redoubt\n" {
		t.Errorf("a node is listed as %q, %v", name, err)
	}
	h.assign(changed, 2, func(a *fleet.Assignment) { a.Parameters["maxclients"] = "123" })
	after := h.awaitRunning(changed, 2)
	if after.PID == before.PID || after.LastExit == nil || after.LastExit.Code != 0 {
		t.Errorf("after a change of parameters: %+v, exit %+v", after, after.LastExit)
	}
	db := dial(h.addr(changed))
	defer db.Close()
	for name, want := range map[string]string{"maxclients": "123", "maxmemory": fmt.Sprint((512 << 20) / 100 * 70)} {
		if got, err := db.ConfigGet(t.Context(), name).Result(); err != nil || got[name] != want {
			t.Errorf("%s is %v (%v), want %s", name, got, err, want)
		}
	}
	h.assign(changed, 3, func(a *fleet.Assignment) { a.Parameters["maxclients"] = "123" })
	if s := h.awaitRunning(changed, 3); s.PID != after.PID {
		t.Errorf("a generation that changes nothing started the node again")
	}

	stopped := h.primary(changed.node())
	h.assign(stopped, 2, func(a *fleet.Assignment) { a.Goal = fleet.Stop })
	h.primary(stopped.node())
	if s := h.await(stopped, "stopped", func(s fleet.Status) bool { return s.State == fleet.Stopped && s.Generation == 2 }); s.LastExit == nil || s.LastExit.Code != 0 {
		t.Errorf("it did not exit cleanly: %+v", s.LastExit)
	}
	if _, err := os.Stat(stopped.folder()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("its folder is left: %v", err)
	}
	must(t, h.fleet.Apply(t.Context(), nil, fleet.Change{Host: stopped.ID, Node: stopped.node()}))
	h.await(stopped, "forgotten", func(s fleet.Status) bool { return s.Node == "" })

	gone := h.list[0]
	if gone == stopped {
		gone = h.list[1]
	}
	pid := h.awaitRunning(gone, map[bool]int64{true: 3, false: 1}[gone == changed]).PID
	must(t, h.fleet.Apply(t.Context(), nil, fleet.Change{Host: gone.ID, Node: gone.node()}))
	h.await(gone, "gone", func(s fleet.Status) bool { return s.Node == "" })
	if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("its process: %v", err)
	}
	ws.waitAcks(50)
	ws.end()
	h.verify(ws)
}

// TestAgentBacksOff: a program that does not work is tried ever less often, and said
// to be so; one that does makes up for it.
func TestAgentBacksOff(t *testing.T) {
	engines := t.TempDir()
	must(t, os.WriteFile(filepath.Join(engines, "v2-broken"), []byte("#!/bin/sh\necho redoubt: no luck >&2\nexit 7\n"), 0o755))
	must(t, os.Symlink(testenv.Redoubt(t), filepath.Join(engines, "v1")))
	h := startHosts(t, 1, nil, "--engines", engines)
	a := h.list[0]
	h.assign(a, 1, func(x *fleet.Assignment) { x.Engine = "v2-broken" })
	s := h.await(a, "backing off", func(s fleet.Status) bool { return s.State == fleet.BackingOff && s.Restarts >= 3 })
	if s.LastExit == nil || s.LastExit.Code != 7 || !slices.Equal(s.LastExit.Log, []string{"redoubt: no luck"}) || !strings.Contains(s.Message, "exit code 7: no luck") {
		t.Errorf("status %+v, exit %+v", s, s.LastExit)
	}
	if wait := s.RetryAt.Sub(s.LastExit.At); wait < 900*time.Millisecond {
		t.Errorf("after %d restarts the next is in %v", s.Restarts, wait)
	}
	h.assign(a, 2, func(x *fleet.Assignment) { x.Engine = "v9" })
	s = h.await(a, "failed", func(s fleet.Status) bool { return s.State == fleet.Failed && s.Generation == 2 })
	if !strings.Contains(s.Message, `version "v9", this host has v1, v2-broken`) {
		t.Errorf("message %q", s.Message)
	}
	h.assign(a, 3, func(x *fleet.Assignment) { x.Engine = "v1"; x.Parameters["no-such-flag"] = "1" })
	s = h.await(a, "failed", func(s fleet.Status) bool { return s.State == fleet.Failed && s.Generation == 3 && s.LastExit.Code == 2 })
	if !strings.Contains(s.Message, "no-such-flag") {
		t.Errorf("message %q", s.Message)
	}
	h.assign(a, 4, func(x *fleet.Assignment) { x.Engine = "v1" })
	h.awaitRunning(a, 4)
}

// TestAgentTLS: a node with a certificate serves TLS alone, and shows another one
// without having been started again.
func TestAgentTLS(t *testing.T) {
	t.Parallel()
	h := startHosts(t, 1, nil)
	a := h.list[0]
	authority, err := pki.NewAuthority("test", time.Now())
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.CertPEM())
	issue := func() (*fleet.TLS, string) {
		issued, err := authority.Issue(pki.Request{Name: a.node(), IPs: []net.IP{net.ParseIP(a.Address)}, Server: true}, time.Now())
		must(t, err)
		return &fleet.TLS{Certificate: string(issued.CertPEM), Key: string(issued.KeyPEM), CA: string(authority.CertPEM()), MinVersion: "1.3"}, issued.Certificate.SerialNumber.String()
	}
	shown := func(ctx context.Context) (string, error) {
		c, err := (&tls.Dialer{Config: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS13}}).DialContext(ctx, "tcp", h.addr(a))
		if err != nil {
			return "", err
		}
		defer c.Close()
		return c.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
	}
	first, serial := issue()
	h.assign(a, 1, func(x *fleet.Assignment) { x.TLS = first })
	pid := h.awaitRunning(a, 1).PID
	if got, err := shown(t.Context()); err != nil || got != serial {
		t.Fatalf("certificate %s, want %s, %v", got, serial, err)
	}
	if err := testenv.PingRedis(t.Context(), h.addr(a)); err == nil {
		t.Error("it answers without TLS")
	}
	second, serial := issue()
	h.assign(a, 2, func(x *fleet.Assignment) { x.TLS = second })
	h.awaitRunning(a, 2)
	testenv.Eventually(t, testenv.Patience, "the other certificate", func(ctx context.Context) error {
		got, err := shown(ctx)
		if err == nil && got != serial {
			err = fmt.Errorf("certificate %s, want %s", got, serial)
		}
		return err
	})
	if s := h.awaitRunning(a, 2); s.PID != pid || s.Restarts != 0 {
		t.Errorf("it was started again: %+v", s)
	}
	// Its lease is that of its TLS address.
	must(t, syscall.Kill(pid, syscall.SIGKILL))
	h.await(a, "running again", func(s fleet.Status) bool { return s.State == fleet.Running && s.PID != pid })
	if log := a.Log(); !strings.Contains(log, "a primary has exited; a replica can take over at once") {
		t.Errorf("its lease was not ended:\n%s", log)
	}
}
