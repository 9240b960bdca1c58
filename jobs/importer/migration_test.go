package importer

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// startSourceCluster starts a node for each range of slots, which may be empty.
func startSourceCluster(t *testing.T, build testenv.RedisBuild, ranges ...string) (nodes []*peer) {
	for i, slots := range ranges {
		bus := testenv.FreePort(t)
		p := startSource(t, build, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(bus), "--cluster-node-timeout", "300000")
		if p.do(fmt.Sprint("CLUSTER SET-CONFIG-EPOCH ", i+1)); slots != "" {
			p.do("CLUSTER ADDSLOTSRANGE " + slots)
		}
		for _, other := range nodes {
			other.do(fmt.Sprintf("CLUSTER MEET %s %d", p.hostPort(), bus))
		}
		nodes = append(nodes, p)
	}
	for _, p := range nodes {
		eventually(t, "the cluster to form", func() bool {
			return strings.Contains(p.do("CLUSTER INFO"), "cluster_state:ok") && strings.Count(p.do("CLUSTER NODES"), "master") == len(nodes)
		})
	}
	return nodes
}

// awaitAgreement waits until the given nodes are the cluster's only primaries, and all know each other's slots.
func awaitAgreement(t *testing.T, primaries ...*peer) {
	t.Helper()
	eventually(t, "the nodes to agree on the slots", func() bool {
		first := parseLayout(primaries[0].do("CLUSTER NODES"))
		for _, p := range primaries {
			l := parseLayout(p.do("CLUSTER NODES"))
			same := maps.EqualFunc(l.shards, first.shards, func(a, b clusterNode) bool { return a.slots == b.slots })
			if !same || l.moving || len(l.shards) != len(primaries) || l.shards[l.mine].slots == "" {
				return false
			}
		}
		return true
	})
}

// waitsForSlots waits until an attempt has been given up before it changed anything.
func (r *running) waitsForSlots() *running {
	r.t.Helper()
	eventually(r.t, "the import to wait for the migration", func() bool {
		problem := r.reach(PhaseConnecting).progress.Load().Problem
		return strings.Contains(problem, errSlotsMove.Error()) && !strings.Contains(problem, errAnew.Error())
	})
	return r
}

// valkeyMigration moves the slot of the key b, and holds each migration before its last step.
func valkeyMigration(t *testing.T, to *peer) {
	nodes := startSourceCluster(t, testenv.Valkey9, "0 8191", "8192 16383", "")
	low, high, added := nodes[0], nodes[1], nodes[2]
	migrate := func(from, target *peer) {
		from.do("DEBUG SLOTMIGRATION PREVENT-PAUSE 1; CLUSTER MIGRATESLOTS SLOTSRANGE 3000 4000 NODE " + target.do("CLUSTER MYID"))
		eventually(t, "the keys to be in both shards", func() bool { return strings.Contains(target.do("CLUSTER GETSLOTMIGRATIONS"), "waiting-for-paused") })
	}
	for _, p := range nodes {
		p.do("ACL SETUSER mover on >secret ~* +@read +@connection +@transaction +info +psync +replconf +function|list +cluster|nodes")
		p.run([]string{"FUNCTION", "LOAD", library})
	}
	low.do("INCR b; INCR c")
	high.do("INCR a")
	c := config(to, low)
	r := begin(t, c).reach(PhaseFollowing)

	migrate(low, high)
	r.waitsForSlots().stop()
	c.Sources[0].User, c.Sources[0].Password = "mover", "secret" // it may not list migrations
	r = begin(t, c).waitsForSlots()
	to.want("MGET a b c", "1 1 1")
	high.wantCopies(1)
	low.do("INCR b; CLUSTER CANCELSLOTMIGRATIONS")
	r.reach(PhaseFollowing)
	to.await("MGET a b c", "1 2 1")
	r.stop()

	// A migration begins between the importer's look at the sources and their snapshots.
	late := config(to, low, high)
	late.Replace, late.Sources[1] = true, high.before("PSYNC", func() { migrate(low, high) })
	begin(t, late).waitsForSlots().stop()
	to.want("MGET a b c", "1 2 1")
	low.do("INCR b; DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
	high.await("GET b", "3")
	for _, p := range nodes { // the next target refuses slots whose owner it does not know yet
		eventually(t, "the slots to have moved", func() bool { return strings.Contains(p.do("CLUSTER NODES"), "3000-4000") })
	}
	r = begin(t, c).reach(PhaseFollowing)

	// No stream that the importer follows mentions a migration to a new shard.
	migrate(high, added)
	r.waitsForSlots()
	to.want("MGET a b c", "1 3 1")
	high.do("INCR b; DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
	added.await("INCR b", "5")
	r.switched()
	to.want("FCALL seven 0; MGET a b c", "1 5 1")
}

// redisMigration is the same for the atomic migrations of Redis.
func redisMigration(t *testing.T, to *peer) {
	nodes := startSourceCluster(t, testenv.Redis8, "0 8191", "8192 16383")
	low, high := nodes[0], nodes[1]
	low.do("INCR b; INCR c")
	high.do("INCR a")
	r := begin(t, config(to, low)).reach(PhaseFollowing)
	low.do("DEBUG POPULATE 3000 {b} 1000; CONFIG SET rdb-key-save-delay 100000") // so the migration takes minutes
	high.do("CLUSTER MIGRATION IMPORT 3000 4000")
	r.waitsForSlots()
	to.want("MGET a b c", "1 1 1")
	low.do("CONFIG SET rdb-key-save-delay 0; INCR b")
	high.do("CLUSTER MIGRATION CANCEL ALL")
	r.switched()
	to.want("MGET a b c", "1 2 1")
}
