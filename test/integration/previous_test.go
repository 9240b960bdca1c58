package integration

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Three nodes are upgraded from the previous release under load. On the way, each version takes over from the
// other, both planned and after a crash, forwards clients to it, and starts from its snapshot. Then all nodes
// return to the previous release after a cold start.
func TestRollingUpgradeFromPrevious(t *testing.T) {
	t.Parallel()
	upgradeAndRollBack(t, testenv.Previous(t), testenv.Redoubt(t), "SET", func(*testCluster) {})
}

// The same holds for a version with a higher level, until its upgrade is finalized.
func TestRollbackWhileALevelIsHeld(t *testing.T) {
	t.Parallel()
	next := testenv.RedoubtWithTags(t, "nextlevel")
	upgradeAndRollBack(t, testenv.Previous(t), next, "NEXTLEVEL.SET", (*testCluster).awaitHeldLevel)
}

// upgradeAndRollBack calls upgraded once all nodes run the current program, and then writes a key with the command set.
func upgradeAndRollBack(t *testing.T, previous, current, set string, upgraded func(*testCluster)) {
	u := &rollingUpgrade{testCluster: startCluster(t, 3, cluster.NodeOptions{Program: previous, PrimaryPort: true})}
	a, b, c := u.Nodes[0], u.Nodes[1], u.Nodes[2]
	u.startLoad()

	t.Log("one node is upgraded")
	u.restartFromSnapshot(b, current, previous, "by-previous")
	u.handOver(b)
	u.handOver(a)
	u.handOver(b)
	u.restartFromSnapshot(c, previous, current, "by-current")
	u.crash(b, current) // both possible successors are old

	t.Log("two nodes are upgraded")
	u.lead(a)
	u.restartAs(c, current)
	u.crash(a, current) // both possible successors are new

	t.Log("all nodes are upgraded")
	u.handOver(a)
	upgraded(u.testCluster)
	u.talk(a.Addr).Expect([2]string{set + " held v", "+OK"})

	t.Log("a cold start, and the rollback")
	u.coldStart(current)
	u.lead(a)
	u.restartAs(b, previous) // replays what the new version has logged
	u.restartFromSnapshot(c, previous, current, "while-held")
	u.handOver(c)
	u.restartAs(a, previous)
	u.lead(a)
	u.talk(a.Addr).Expect([2]string{"EXISTS held", ":1"})
	for _, ws := range u.load {
		ws.end()
		db := ws.dial(a.Addr)
		ws.verify(db)
		db.Close()
	}
	u.sameEverywhere()
	u.Run("wal", "verify")
}

// rollingUpgrade is a cluster whose nodes run different versions.
type rollingUpgrade struct {
	*testCluster
	load   []*writers // for each node: through its primary port, into a database of its own
	script string     // SHA-1 of a script that adds an order to the index
	orders int
}

func (u *rollingUpgrade) startLoad() {
	u.t.Helper()
	client := u.talk(u.Primary().Addr)
	client.Expect([2]string{"FT.CREATE orders PREFIX 1 order: SCHEMA n NUMERIC", "+OK"})
	u.script = client.Get(`SCRIPT LOAD "return redis.call('HSET', KEYS[1], 'n', ARGV[1])"`)
	for i, n := range u.Nodes {
		u.load = append(u.load, startWritersBy(u.t, 1, func() []string { return []string{n.PrimaryAddr} }, func(addr string) *redis.Client {
			o := u.ClientOptions(addr)
			o.DB = i
			return redis.NewClient(o)
		}))
	}
	u.settle()
}

// settle waits until every node has a role, and writes succeed through each.
func (u *rollingUpgrade) settle() {
	u.t.Helper()
	u.AwaitSettled()
	for _, ws := range u.load {
		ws.waitAcks(10)
	}
}

// restartAs stops a node, if it is running, and starts it with a program.
func (u *rollingUpgrade) restartAs(n *cluster.Node, program string) {
	u.t.Helper()
	if n.Running() {
		if code := n.Terminate(cluster.Patience); code != 0 {
			u.t.Fatalf("%s: exit code %d", n.ID, code)
		}
	}
	n.StartAs(program, shortMemory)
	u.AwaitServing(n)
	u.runs(n, program)
	u.settle()
}

// shortMemory lets a node of the next level forget older nodes soon, so that only the hold keeps the level down.
const shortMemory = "REDOUBT_LEVEL_MEMORY=1s"

// runs checks which program a node's process executes.
func (u *rollingUpgrade) runs(n *cluster.Node, program string) {
	u.t.Helper()
	path := dialPatiently(u.t, u.Setup, n.Addr).InfoMap(u.t.Context(), "server").Item("Server", "executable")
	got, _ := os.Stat(path)
	if want, err := os.Stat(program); err != nil || !os.SameFile(got, want) {
		u.t.Fatalf("%s runs %q, want %s (%v)", n.ID, path, program, err)
	}
}

// coldStart kills all nodes, and starts them from storage.
func (u *rollingUpgrade) coldStart(program string) {
	u.t.Helper()
	u.Crash(u.Nodes...)
	for _, n := range u.Nodes {
		n.StartAs(program, shortMemory)
	}
	for _, n := range u.Nodes {
		u.AwaitServing(n)
	}
	u.settle()
}

// restartFromSnapshot restarts a node with the program reader, from a snapshot that the program writer creates.
func (u *rollingUpgrade) restartFromSnapshot(n *cluster.Node, reader, writer, name string) {
	u.t.Helper()
	if out, code := u.TryAs(writer, "snapshot", "create", "--name", name); code != 0 {
		u.t.Fatalf("snapshot create: exit code %d\n%s", code, out)
	}
	if out, code := u.TryAs(reader, "snapshot", "verify", "--replay", name); code != 0 || !strings.Contains(out, "the same from") {
		u.t.Fatalf("snapshot verify: exit code %d\n%s", code, out)
	}
	u.restartAs(n, reader)
	if strings.Contains(n.Log(), "unusable snapshot") { // it would have replayed the log instead
		u.t.Fatalf("%s did not load %s:\n%s", n.ID, name, n.Log())
	}
}

func (u *rollingUpgrade) handOver(to *cluster.Node) {
	u.t.Helper()
	u.clientsSurvive(u.Nodes, func() { u.lead(to) })
	u.settle()
}

// crash kills the primary, and starts it with a program once it has a successor.
func (u *rollingUpgrade) crash(primary *cluster.Node, program string) {
	u.t.Helper()
	if got := u.Primary(); got != primary {
		u.t.Fatalf("the primary is %s, want %s", got.ID, primary.ID)
	}
	replicas := slices.DeleteFunc(slices.Clone(u.Nodes), func(n *cluster.Node) bool { return n == primary })
	u.clientsSurvive(replicas, func() {
		u.Crash(primary)
		u.PrimaryOtherThan(primary)
	})
	u.restartAs(primary, program)
}

// doomedTransactions leaves a watch whose key has changed, and a spoiled transaction. Whichever versions carry them,
// check must find that neither runs.
func (u *rollingUpgrade) doomedTransactions(n *cluster.Node) (check func()) {
	watcher, spoiled := u.talk(n.PrimaryAddr), u.talk(n.PrimaryAddr)
	watcher.Expect([2]string{"WATCH watched", "+OK"})
	spoiled.Expect([2]string{"SET watched v", "+OK"}, [2]string{"MULTI", "+OK"}, [2]string{"INCR orders", "+QUEUED"})
	spoiled.Ask("NOSUCH")
	return func() {
		watcher.Expect([2]string{"MULTI", "+OK"}, [2]string{"INCR orders", "+QUEUED"}, [2]string{"EXEC", "*-1"})
		spoiled.Expect([2]string{"INCR orders", "+QUEUED"}, [2]string{"EXEC", "-EXECABORT Transaction discarded because of previous errors."})
	}
}

// clientsSurvive checks that a blocked client and an open transaction on each node's primary port continue after a
// failover, and that the new primary has the script and the index.
func (u *rollingUpgrade) clientsSurvive(through []*cluster.Node, failover func()) {
	u.t.Helper()
	var checks []func()
	for _, n := range through {
		u.orders++
		order, consumer, producer := u.orders, u.talk(n.PrimaryAddr), u.talk(n.PrimaryAddr)
		checks = append(checks, u.doomedTransactions(n))
		consumer.Block(fmt.Sprintf("BLPOP queue:%d 0", order))
		producer.Expect(
			[2]string{"MULTI", "+OK"},
			[2]string{"INCR orders", "+QUEUED"},
			[2]string{fmt.Sprintf("EVALSHA %s 1 order:%d %[2]d", u.script, order), "+QUEUED"},
			[2]string{fmt.Sprintf("RPUSH queue:%d job", order), "+QUEUED"},
		)
		checks = append(checks, func() {
			if got, want := producer.Get("EXEC"), fmt.Sprintf("[:%d :1 :1]", order); got != want {
				u.t.Fatalf("EXEC through %s: %s, want %s", n.ID, got, want)
			}
			if got, want := consumer.Reply(), fmt.Sprintf("[queue:%d job]", order); got != want {
				u.t.Fatalf("BLPOP through %s: %s, want %s", n.ID, got, want)
			}
		})
	}
	failover()
	for _, check := range checks {
		check()
	}
	client := u.talk(u.Primary().Addr)
	if got, want := client.Get(`FT.SEARCH orders "@n:[1 +inf]" LIMIT 0 0`), fmt.Sprintf("[:%d]", u.orders); got != want {
		u.t.Fatalf("FT.SEARCH: %s, want %s", got, want)
	}
}
