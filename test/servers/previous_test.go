package servers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Three machines of the previous release are upgraded under load, by a command that is interrupted once. Meanwhile their etcd members,
// control planes, agents and nodes run different versions. After a snapshot and a cold start, one command takes the
// cluster back, which stops the rollout.
func TestRollingUpgradeFromPrevious(t *testing.T) {
	upgradeAndRollBack(t, testenv.Redoubt(t), level.Newest)
}

// After an upgrade to a version with a higher level, the cluster keeps its level, so it can return too.
func TestRollingUpgradeHoldsTheLevel(t *testing.T) {
	testenv.Exhaustive(t)
	upgradeAndRollBack(t, testenv.RedoubtWithTags(t, "nextlevel"), level.Newest+1)
}

// previousLevel is the format level of the previous release.
const previousLevel = 15

func upgradeAndRollBack(t *testing.T, build string, newestLevel int) {
	step := steps(t)
	const version = "v1.10.0" // both builds are "devel", and only a new version upgrades a cluster
	s3, previous, current := stores.StartVersityGW(t), testenv.Previous(t), testenv.WithVersion(t, build, t.TempDir(), version)
	agentConfig, nodeConfig := filepath.Join(t.TempDir(), "agent.yaml"), filepath.Join(t.TempDir(), "node.yaml")
	must(t, errors.Join(
		os.WriteFile(agentConfig, fmt.Appendln(nil, "node-config:", nodeConfig), 0o600),
		os.WriteFile(nodeConfig, fmt.Appendln(nil, "lease-ttl:", cluster.LongLease), 0o600),
	))
	a, b, c := newMachine(t, "a", previous), newMachine(t, "b", previous), newMachine(t, "c", previous)
	a.Start(a.InitArgs(s3, "--agent-config", agentConfig)...).AwaitReady()
	join := append(a.JoinArgs(), "--agent-config", agentConfig)
	b.Start(join...)
	c.Start(join...)
	voters := []string{"a voter ready", "b voter ready", "c voter ready"}
	a.AwaitServers("Redundant", voters...)
	w := startWriter(a, a.createShop())
	old := a.shop().EngineVersion

	step("a server lacks the new package")
	a.Install(current)
	b.Install(current)
	contains(t, a.Run(1, "server", "upgrade"), "nothing was restarted: server c has "+old+" installed")
	c.Install(current)
	contains(t, a.Run(0, "server", "upgrade", "--dry-run"), "Servers restart into "+version, "nothing was changed")
	if listed := a.Run(0, "server", "ls"); strings.Contains(listed, version) {
		t.Fatalf("a server has restarted:\n%s", listed)
	}

	step("the upgrade is interrupted after the first server")
	w.awaitWrites(a)
	first := interruptUpgrade(a, b, c)
	first.Run(0, "cluster", "update", "shop", "--upgrade-policy", "pinned", "--wait") // while an older control plane leads
	w.awaitWrites(a)
	must(t, w.nodesRun(w.discover(a), old, previous))

	step("the repeated command upgrades the others")
	printed := a.Run(0, "server", "upgrade")
	t.Log(printed)
	contains(t, printed, "(3 of 3)", "All servers run Redoubt "+version)
	if strings.Contains(printed, "Restarting server "+first.Name) {
		t.Errorf("server %s has restarted again", first.Name)
	}
	contains(t, a.Run(0, "server", "upgrade"), "No server needs a restart")
	a.AwaitServers("Redundant", voters...)
	w.awaitWrites(a)
	a.AwaitOutput("cluster show shop", "pinned")
	must(t, w.nodesRun(w.discover(a), old, previous))

	step("without its pin, the cluster follows, and keeps its level")
	a.Run(0, "cluster", "update", "shop", "--upgrade-policy", "automatic")
	w.awaitNodes(a, version, current)
	a.hasDefaults(spec.DefaultsV2)
	shown := []string{"possible, to " + old}
	if previousLevel < newestLevel {
		held := fmt.Sprintf("level %d waits for `redoubt upgrade finalize`, or until", newestLevel)
		a.AwaitOutput("status --cluster shop", held)
		contains(t, a.Run(0, "upgrade", "finalize", "--cluster", "shop", "--after", "30d"), held)
		shown = append(shown, held)
	}

	step("a snapshot, and a cold start with any settings that the previous release lacks")
	a.createSnapshot("upgraded")
	w.awaitWrites(a)
	for _, m := range []*machine{a, b, c} {
		m.Kill() // so that no node can hand over
	}
	must(t, os.WriteFile(nodeConfig, fmt.Appendln(nil, "lease-ttl:", cluster.LongLease, newSettings(t, previous)), 0o600))
	for _, m := range []*machine{a, b, c} {
		m.PowerOff()
	}
	for _, m := range []*machine{a, b, c} {
		m.Start()
	}
	a.AwaitServers("Redundant", voters...)
	w.awaitNodes(a, version, current)
	a.AwaitOutput("cluster show shop", shown...)

	step("the cluster is rolled back")
	contains(t, a.Run(0, "upgrade", "rollback", "--cluster", "shop", "--wait"), "was rolled back")
	w.awaitNodes(a, old, previous)
	contains(t, a.Run(0, "cluster", "show", "shop"), "from "+version)
	a.AwaitOutput("server ls", "cluster shop was rolled back")
	a.AwaitOutput("server upgrade", "run `redoubt cluster update shop --engine-version ")
	w.verify()
}

// interruptUpgrade runs the upgrade on the first machine until one server has the new version, and returns that server.
func interruptUpgrade(all ...*machine) *machine {
	t := all[0].t
	command := testenv.Start(t, all[0].Command("server", "upgrade"))
	var upgraded []string
	must(t, command.Ready(patience, func(context.Context) error {
		upgraded = regexp.MustCompile(`Server (\w+) runs v`).FindStringSubmatch(command.Log())
		if upgraded == nil {
			return errors.New("no server is upgraded yet")
		}
		return nil
	}))
	command.Interrupt(patience)
	t.Log(command.Log())
	return all[slices.IndexFunc(all, func(m *machine) bool { return m.Name == upgraded[1] })]
}

// newSettings returns YAML lines with the defaults of the node's settings that a program lacks.
func newSettings(t *testing.T, program string) (lines string) {
	help, _, err := testenv.Run(t.Context(), testenv.Command{Name: "help", Path: program, Args: []string{"node", "--help"}})
	must(t, err)
	for s := range config.In(config.Node) {
		if !strings.Contains(help, "--"+s.Name) && s.Default != "" {
			lines += fmt.Sprintf("\n%s: %q", s.Name, s.Default)
		}
	}
	t.Logf("new settings: %s", lines)
	return lines
}

// writer adds consecutive numbers to a set, each once. After an error it tries the next node.
type writer struct {
	t    *testing.T
	app  *application
	stop func()

	mu      sync.Mutex
	nodes   []spec.NodeStatus
	primary spec.NodeStatus // that acknowledged last
	acked   []any
}

func startWriter(m *machine, app *application) *writer {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	w := &writer{t: m.t, app: app, stop: func() { cancel(); running.Wait() }}
	w.discover(m)
	running.Go(func() { w.run(ctx) })
	m.t.Cleanup(w.stop)
	return w
}

// discover updates the writer's list of nodes, which an upgrade replaces.
func (w *writer) discover(m *machine) spec.ClusterStatus {
	status := m.shop()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = status.Shards[0].Nodes
	return status
}

func (w *writer) dial(n spec.NodeStatus) *redis.Client {
	o := *w.app.options
	o.Addr, o.MaxRetries, o.DialerRetries, o.ReadTimeout = fmt.Sprint("127.0.0.1:", n.Endpoint.Port), -1, 1, patience
	return redis.NewClient(&o)
}

func (w *writer) run(ctx context.Context) {
	pace := time.Tick(10 * time.Millisecond)
	for turn, number := 0, 0; ctx.Err() == nil; turn++ {
		w.mu.Lock()
		node := w.nodes[turn%len(w.nodes)]
		w.mu.Unlock()
		db := w.dial(node)
		for range pace {
			if number++; db.SAdd(ctx, "numbers", number).Err() != nil {
				break
			}
			w.mu.Lock()
			w.primary, w.acked = node, append(w.acked, number)
			w.mu.Unlock()
		}
		db.Close()
	}
}

func (w *writer) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked)
}

func (w *writer) awaitWrites(m *machine) {
	w.t.Helper()
	w.discover(m)
	want := w.count() + 20
	testenv.Eventually(w.t, patience, "more writes", func(context.Context) error {
		if got := w.count(); got < want {
			return fmt.Errorf("%d of %d are acknowledged", got, want)
		}
		return nil
	})
}

// awaitNodes waits until the cluster is available on a version, and takes writes.
func (w *writer) awaitNodes(m *machine, version, program string) {
	w.t.Helper()
	testenv.Eventually(w.t, patience, "nodes of version "+version, func(context.Context) error {
		status := w.discover(m)
		err := fmt.Errorf("%+v", status)
		if status.Status == spec.Available && !slices.ContainsFunc(status.Shards[0].Nodes, func(n spec.NodeStatus) bool { return n.Engine != version }) {
			err = w.nodesRun(status, version, program) // after a cold start, the status is stale at first
		}
		if err != nil {
			time.Sleep(300 * time.Millisecond) // each attempt starts a program
		}
		return err
	})
	w.awaitWrites(m)
}

// nodesRun checks that each node's process is a copy of the program, reports its version, and is at the previous
// release's level.
func (w *writer) nodesRun(status spec.ClusterStatus, version, program string) error {
	want, err := os.ReadFile(program)
	nodes := status.Shards[0].Nodes
	if err != nil || len(nodes) < 2 {
		return fmt.Errorf("the cluster needs a replica: %+v (%v)", nodes, err)
	}
	for _, n := range nodes {
		db := w.dial(n)
		info := db.InfoMap(w.t.Context(), "server", "redoubt")
		if err := errors.Join(info.Err(), db.Close()); err != nil {
			return err
		}
		path := info.Item("Server", "executable")
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			return fmt.Errorf("node %s runs %s, which is not a copy of %s (%v)", n.Name, path, program, err)
		}
		if info.Item("Server", "redoubt_version") != version || info.Item("Redoubt", "level") != fmt.Sprint(previousLevel) {
			return fmt.Errorf("node %s is not version %s at level %d: %v", n.Name, version, previousLevel, info.Val())
		}
	}
	return nil
}

// verify stops the writer, and checks that every acknowledged number is in the set.
func (w *writer) verify() {
	w.t.Helper()
	w.stop()
	db := w.dial(w.primary)
	defer db.Close()
	// The node may have become a replica since, because primaries follow etcd's leader.
	must(w.t, db.ReadOnly(w.t.Context()).Err())
	present, err := db.SMIsMember(w.t.Context(), "numbers", w.acked...).Result()
	must(w.t, err)
	for i, number := range w.acked {
		if !present[i] {
			w.t.Errorf("acknowledged write %d is lost", number)
		}
	}
	w.t.Logf("%d writes were acknowledged", len(w.acked))
}
