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
	"strconv"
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

// upgradedVersion is given to the current build, because both are "devel", and only a new version upgrades a cluster.
const upgradedVersion = "v1.10.0"

func upgradeAndRollBack(t *testing.T, build string, newestLevel int) {
	step := steps(t)
	const version = upgradedVersion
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
	w := &writer{t: t, app: a.createShop(), minNodes: 2}
	w.start(a)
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
	must(t, w.nodesRun(a, w.discover(a), old, previous))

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
	must(t, w.nodesRun(a, w.discover(a), old, previous))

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

// writer increments consecutive fields of a hash, each once. After an error it tries the next route.
type writer struct {
	t        *testing.T
	app      *application
	minNodes int             // that the shard must have
	sidecars []redis.Options // without any, the writer connects to the nodes
	stop     func()

	mu      sync.Mutex
	routes  []redis.Options
	primary redis.Options // the route that acknowledged last
	acked   []string
}

func (w *writer) start(m *machine) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	w.stop = func() { cancel(); running.Wait() }
	w.routes = w.sidecars
	w.discover(m)
	running.Go(func() { w.run(ctx) })
	w.t.Cleanup(w.stop)
}

// discover updates the writer's list of nodes, which an upgrade replaces. Sidecars do that themselves.
func (w *writer) discover(m *machine) spec.ClusterStatus {
	status := m.shop()
	if len(w.sidecars) > 0 {
		return status
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.routes = nil
	for _, n := range status.Shards[0].Nodes {
		w.routes = append(w.routes, w.routeTo(n))
	}
	return status
}

func (w *writer) routeTo(n spec.NodeStatus) redis.Options {
	o := *w.app.options
	o.Addr = fmt.Sprint(n.Endpoint.Address, ":", n.Endpoint.Port)
	return o
}

func dialWithoutRetries(o redis.Options) *redis.Client {
	o.MaxRetries, o.DialerRetries, o.ReadTimeout = -1, 1, patience
	return redis.NewClient(&o)
}

func (w *writer) run(ctx context.Context) {
	pace := time.Tick(10 * time.Millisecond)
	for turn, number := 0, 0; ctx.Err() == nil; turn++ {
		w.mu.Lock()
		route := w.routes[turn%len(w.routes)]
		w.mu.Unlock()
		db := dialWithoutRetries(route)
		for range pace {
			number++
			field := strconv.Itoa(number)
			if db.HIncrBy(ctx, "numbers", field, 1).Err() != nil {
				break
			}
			w.mu.Lock()
			w.primary, w.acked = route, append(w.acked, field)
			w.mu.Unlock()
		}
		db.Close()
	}
}

// progress returns the acknowledged writes, and the route of the last.
func (w *writer) progress() (acked []string, primary redis.Options) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.acked, w.primary
}

func (w *writer) count() int {
	acked, _ := w.progress()
	return len(acked)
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
			err = w.nodesRun(m, status, version, program) // after a cold start, the status is stale at first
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
func (w *writer) nodesRun(m *machine, status spec.ClusterStatus, version, program string) error {
	want, err := os.ReadFile(program)
	nodes := status.Shards[0].Nodes
	if err != nil || len(nodes) < w.minNodes {
		return fmt.Errorf("the cluster needs %d nodes: %+v (%v)", w.minNodes, nodes, err)
	}
	for _, n := range nodes {
		db := dialWithoutRetries(w.routeTo(n))
		info := db.InfoMap(w.t.Context(), "server", "redoubt")
		if err := errors.Join(info.Err(), db.Close()); err != nil {
			return err
		}
		path := info.Item("Server", "executable")
		if got, err := os.ReadFile(m.HostPath(path)); err != nil || !bytes.Equal(got, want) {
			return fmt.Errorf("node %s runs %s, which is not a copy of %s (%v)", n.Name, path, program, err)
		}
		if info.Item("Server", "redoubt_version") != version || info.Item("Redoubt", "level") != fmt.Sprint(previousLevel) {
			return fmt.Errorf("node %s is not version %s at level %d: %v", n.Name, version, previousLevel, info.Val())
		}
	}
	return nil
}

// verify stops the writer, and checks its writes.
func (w *writer) verify() {
	w.t.Helper()
	w.stop()
	must(w.t, appliedOnce(w.t.Context(), w.primary, w.acked))
	w.t.Logf("%d writes were acknowledged", len(w.acked))
}

// appliedOnce checks that a route leads to all of a writer's acknowledged writes, and that no write has run twice.
func appliedOnce(ctx context.Context, route redis.Options, acked []string) error {
	db := dialWithoutRetries(route)
	defer db.Close()
	// The node may be in a standby, or have become a replica, because primaries follow etcd's leader.
	if err := db.ReadOnly(ctx).Err(); err != nil {
		return err
	}
	runs, err := db.HGetAll(ctx, "numbers").Result()
	if err != nil {
		return err
	}
	for field, count := range runs {
		if count != "1" {
			return fmt.Errorf("write %s has run %s times", field, count)
		}
	}
	lost := slices.DeleteFunc(slices.Clone(acked), func(field string) bool { return runs[field] != "" })
	if len(lost) > 0 {
		return fmt.Errorf("%d acknowledged writes are missing, from %s to %s", len(lost), lost[0], lost[len(lost)-1])
	}
	return nil
}
