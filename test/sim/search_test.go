package sim

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const createItems = "FT.CREATE items PREFIX 1 item: SCHEMA n NUMERIC version NUMERIC color TAG text TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"

// An item is a document whose fields follow from its number.
type item int

func (i item) key() string   { return fmt.Sprint("item:", int(i)) }
func (i item) color() string { return []string{"red", "green", "blue"}[i%3] }

func vectorOf(x float32) string {
	return string(binary.LittleEndian.AppendUint32(nil, math.Float32bits(x)))
}

// addItems returns the items that it has written.
func (c *moveTest) addItems(db *redis.ClusterClient, n int) (items []item) {
	c.t.Helper()
	_, err := db.Pipelined(c.ctx, func(p redis.Pipeliner) error {
		for i := range item(n) {
			items = append(items, i)
			p.HSet(c.ctx, i.key(), "n", int(i), "version", 0, "color", i.color(), "text", "running "+i.color(), "v", vectorOf(float32(i)),
				"padding", strings.Repeat("x", 1000))
		}
		return nil
	})
	c.ok(err)
	return items
}

func (c *moveTest) nodes() (all []*Node) {
	for _, number := range slices.Sorted(maps.Keys(c.Shards)) {
		all = append(all, c.Shards[number].Nodes...)
	}
	return all
}

// wantEverywhere expects the same reply from every node.
func (c *moveTest) wantEverywhere(want any, command ...any) {
	c.t.Helper()
	for _, n := range c.nodes() {
		reply, err := c.client(n.Addr, 0).Do(c.ctx, command...).Result()
		if err != nil {
			reply = "error " + err.Error()
		}
		if fmt.Sprint(reply) != fmt.Sprint(want) {
			c.t.Fatalf("%q on %s:\n got %.300v\nwant %.300v", command, n.ID, fmt.Sprint(reply), fmt.Sprint(want))
		}
	}
}

// moveRange requests a move of the slots from first to last, and returns its ID.
func (c *moveTest) moveRange(source, target, first, last int) string {
	c.t.Helper()
	c.moves++
	r := etcdfence.MoveRequest{ID: fmt.Sprint("m", c.moves), Slots: slot.SetOf(slot.Range{First: first, Last: last}), Source: source, Target: target}
	c.ok(c.Etcd.RequestMove(c.ctx, r))
	return r.ID
}

// page is the reply to FT.SEARCH with NOCONTENT and LIMIT, if these items match in this order.
func page(items []item, offset, limit int) []any {
	reply := []any{len(items)}
	for _, i := range items[min(offset, len(items)):min(offset+limit, len(items))] {
		reply = append(reply, i.key())
	}
	return reply
}

func infoField(reply any, name string) string {
	fields, _ := reply.([]any)
	if at := slices.IndexFunc(fields, func(f any) bool { return f == name }); at >= 0 {
		return fmt.Sprint(fields[at+1])
	}
	return ""
}

func TestSearchOnShardsEqualsModel(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 3}, func(c *moveTest) {
		items := c.addItems(c.Client(), 300)
		c.run(2, 0, createItems+"\nFT.ALIASADD all items")
		random := rand.New(rand.NewPCG(1, 2))
		for range 8 {
			low, color, offset, limit, k := item(random.IntN(250)), item(random.IntN(3)).color(), random.IntN(8), random.IntN(12), 1+random.IntN(20)
			query := fmt.Sprintf("@n:[%d +inf] -@color:{%s} run", low, color)
			matches := slices.DeleteFunc(slices.Clone(items), func(i item) bool { return i < low || i.color() == color })
			slices.Reverse(matches)
			c.wantEverywhere(page(matches, offset, limit), "FT.SEARCH", "all", query, "NOCONTENT", "SORTBY", "n", "DESC", "LIMIT", offset, limit)

			x := float64(random.IntN(300)) + 0.25
			slices.SortFunc(matches, func(a, b item) int { return cmp.Compare(math.Abs(float64(a)-x), math.Abs(float64(b)-x)) })
			nearest, knn := matches[:k], []any{"items", fmt.Sprintf("(%s)=>[KNN %d @v $x]", query, k), "PARAMS", 2, "x", vectorOf(float32(x)), "DIALECT", 2}
			c.wantEverywhere(page(nearest, offset, limit), slices.Concat([]any{"FT.SEARCH"}, knn, []any{"NOCONTENT", "LIMIT", offset, limit})...)
			sum := 0
			for _, i := range nearest {
				sum += int(i)
			}
			c.wantEverywhere(fmt.Sprintf("[1 [sum %d]]", sum), slices.Concat([]any{"FT.AGGREGATE"}, knn, anyWords("GROUPBY 0 REDUCE SUM 1 @n AS sum"))...)
			slices.Sort(nearest)
			c.wantEverywhere(page(nearest, 0, k), slices.Concat([]any{"FT.SEARCH"}, knn, []any{"NOCONTENT", "SORTBY", "n", "LIMIT", 0, k})...)
		}
		c.wantEverywhere("[3 [color blue count 100 top 299] [color green count 100 top 298] [color red count 100 top 297]]",
			anyWords("FT.AGGREGATE items * GROUPBY 1 @color REDUCE COUNT 0 AS count REDUCE MAX 1 @n AS top SORTBY 1 @color")...)
		c.wantEverywhere("[1 item:7 [color green]]", "FT.SEARCH", "items", "@n:[7 7]", "RETURN", 1, "color")
		c.wantEverywhere("error none: no such index", "FT.SEARCH", "none", "*")
		c.wantEverywhere("[items]", "FT._LIST")
		c.want(1, "FT.SEARCH items @nope:{x} DIALECT 2", "error Unknown field")
		if got := c.on(1, 0, "FT.SEARCH", "items", "*", "LIMIT", 0, 1000); strings.Count(got, "padding") != len(items) { // several parts from each shard
			t.Errorf("got %d whole documents", strings.Count(got, "padding"))
		}

		// A cluster client may send each read of a cursor to another node.
		var read []item
		command := anyWords("FT.AGGREGATE all * LOAD * WITHCURSOR COUNT 40")
		for turn, cursor := 1, int64(-1); cursor != 0; turn++ {
			reply, err := c.client(c.nodes()[turn%6].Addr, 0).Do(c.ctx, command...).Slice()
			c.ok(err)
			for _, row := range reply[0].([]any)[1:] {
				n, _ := strconv.Atoi(infoField(row, "n"))
				read = append(read, item(n))
			}
			if cursor = reply[1].(int64); cursor != 0 {
				command = []any{"FT.CURSOR", "READ", "all", cursor}
			}
		}
		if slices.Sort(read); !slices.Equal(read, items) {
			t.Errorf("the cursor has returned %v", read)
		}
		c.wantEverywhere(fmt.Sprint("error Cursor not found, id: ", command[3]), command...)

		// The user exists only on the node that coordinates.
		conn := c.client(c.primary(1).Addr, 0).Conn()
		defer conn.Close()
		for _, step := range [][2]string{
			{"MULTI", "OK"}, {"FT.SEARCH items *", "QUEUED"},
			{"EXEC", "[ERR FT.SEARCH cannot run in a transaction or script on a cluster with several shards]"},
			{"EVAL return(redis.call('FT._LIST')) 0", "ERR FT._LIST cannot run in a transaction or script"},
			{"ACL SETUSER few on >secret +@all ~item:1? (+ft.search ~item:20)", "OK"}, {"AUTH few secret", "OK"},
			{"FT.SEARCH items * NOCONTENT SORTBY n LIMIT 9 5", "[11 item:19 item:20]"},
			{"FT.AGGREGATE items * GROUPBY 0 REDUCE COUNT 0 AS n", "[1 [n 10]]"},
			{"FT.INFO items", "NOPERM"}, {"FT.DROPINDEX items DD", "NOPERM"}, {"FT.DROPINDEX items", "NOPERM"},
			{"FT.ALTER items SCHEMA ADD padding NUMERIC", "NOPERM"}, {"FT.ALIASDEL all", "NOPERM"}, {"FT.CREATE more SCHEMA n TAG", "NOPERM"},
		} {
			reply, err := conn.Do(c.ctx, anyWords(step[0])...).Result()
			if got := fmt.Sprint(cmp.Or(reply, any(err))); !strings.HasPrefix(got, step[1]) {
				t.Errorf("%s: got %.200q, want %q", step[0], got, step[1])
			}
		}
		c.want(0, "FT.SEARCH items * LIMIT 0 0", "[300]")
		c.run(2, 0, "FT.DROPINDEX all DD")
		c.wantEverywhere("[]", "FT._LIST")
		for shard := range c.Shards {
			c.want(shard, "DBSIZE", "0")
		}
	})
}

// searchLoad raises the versions of items, and checks searches at all nodes against what has been acknowledged.
type searchLoad struct {
	c           *moveTest
	items       []item
	sent, acked []atomic.Int64 // the version of each item
	checked     atomic.Int64
}

func (l *searchLoad) write(ctx context.Context, db *redis.ClusterClient) {
	for turn := 0; ctx.Err() == nil; turn++ {
		i := l.items[turn%len(l.items)]
		if version := l.sent[i].Add(1); db.HSet(l.c.ctx, i.key(), "version", version).Err() == nil {
			l.acked[i].Store(version)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// check runs one command of each kind on a node. The only acceptable error is that of a broken connection.
func (l *searchLoad) check(n *Node) error {
	before := make([]int64, len(l.items))
	for i := range before {
		before[i] = l.acked[i].Load()
	}
	var replies [3][]any
	for i, command := range []string{"FT.SEARCH items * RETURN 1 version SORTBY n LIMIT 0 1000", "FT.AGGREGATE items * GROUPBY 0 REDUCE COUNT 0 AS n", "FT.INFO items"} {
		var err error
		if replies[i], err = l.c.client(n.Addr, 0).Do(l.c.ctx, anyWords(command)...).Slice(); err != nil {
			if _, refused := err.(redis.Error); refused {
				return fmt.Errorf("%s: %w", command, err)
			}
			return nil
		}
	}
	found, counted, info := replies[0], infoField(replies[1][1], "n"), infoField(replies[2], "num_docs")
	if all := strconv.Itoa(len(l.items)); len(found) != 1+2*len(l.items) || fmt.Sprint(found[0]) != all || counted != all ||
		info != all && infoField(replies[2], "indexing") == "0" {
		return fmt.Errorf("of %s documents, FT.SEARCH finds %v, FT.AGGREGATE %s and FT.INFO %s", all, found[0], counted, info)
	}
	for _, i := range l.items {
		version, _ := strconv.ParseInt(infoField(found[2+2*i], "version"), 10, 64)
		if found[1+2*i] != i.key() || version < before[i] || version > l.sent[i].Load() {
			return fmt.Errorf("got %v in version %d, want %s in version %d or later", found[1+2*i], version, i.key(), before[i])
		}
	}
	l.checked.Add(1)
	return nil
}

func TestSearchMissesAndDoublesNothingDuringMovesAndFailovers(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 3}, func(c *moveTest) {
		db := c.Client()
		c.run(1, 0, createItems)
		l := &searchLoad{c: c, items: c.addItems(db, 40), sent: make([]atomic.Int64, 40), acked: make([]atomic.Int64, 40)}
		// Two coordinators ask the shards 0 and 1 at different times, in opposite orders. A move in between makes one
		// of them see its slots twice, and the other one never.
		for _, n := range c.Shards[0].Nodes {
			c.Fabric.Add(fabric.Rule{From: "s2n1", To: n.ID, Delay: 200 * time.Millisecond})
		}
		for _, n := range c.Shards[1].Nodes {
			c.Fabric.Add(fabric.Rule{From: "s2n2", To: n.ID, Delay: 200 * time.Millisecond})
		}
		ctx, cancel := context.WithCancel(c.ctx)
		var load sync.WaitGroup
		stop := func() { cancel(); load.Wait() }
		defer stop()
		load.Go(func() { l.write(ctx, db) })
		for i, n := range c.nodes() {
			pauses := rand.New(rand.NewPCG(testenv.Seed(t, 1), uint64(i)))
			load.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(time.Duration(pauses.Int64N(int64(60 * time.Millisecond)))) {
					if err := l.check(n); err != nil {
						t.Errorf("%s: %v", n.ID, err)
						return
					}
				}
			})
		}
		for round := range 4 {
			source, target := round%2, 1-round%2
			acquired := c.when(target, migration.Acquired)
			id := c.moveRange(source, target, 1-round/2, 4000) // the last two moves include the definitions
			if c.wait(acquired); round >= 2 {                  // the first target is killed, then the last source
				c.primary(1).Kill()
				c.primary(1)
				c.Shards[1].StartAll()
			}
			c.finish(id, etcdfence.MoveDone)
		}
		c.primary(2).Stop()
		c.Shards[2].StartAll()
		c.ok(c.AwaitHealthy(c.ctx))
		stop()
		for _, n := range c.nodes() {
			c.ok(l.check(n))
		}
		if l.checked.Load() < 100 {
			t.Errorf("only %d searches have succeeded", l.checked.Load())
		}
	})
}

// isolate drops all that other nodes send to a shard. It can still reach etcd and S3.
func (c *moveTest) isolate(shard int) (heal func()) {
	var rules []fabric.Rule
	for _, to := range c.Shards[shard].Nodes {
		for _, from := range c.nodes() {
			if from.shard != to.shard {
				rules = append(rules, fabric.Rule{From: from.ID, To: to.ID, Effect: fabric.Drop})
			}
		}
	}
	return c.Fabric.Add(rules...)
}

func TestIndexDefinitionsAgreeOnAllShards(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 3, Nodes: 1}, func(c *moveTest) {
		c.addItems(c.Client(), 30)

		// Each primary gets another definition of the same index at once.
		replies := make([]string, 3)
		var clients sync.WaitGroup
		for shard := range replies {
			clients.Go(func() {
				replies[shard] = c.on(shard, 0, "FT.CREATE", "race", "SCHEMA", "n", "AS", fmt.Sprint("n", shard), "NUMERIC")
			})
		}
		clients.Wait()
		winner := slices.Index(replies, "OK")
		if slices.Sort(replies); !slices.Equal(replies, []string{"OK", "error Index already exists", "error Index already exists"}) {
			t.Fatalf("got %q", replies)
		}
		c.wantEverywhere("[10]", "FT.SEARCH", "race", fmt.Sprintf("@n%d:[0 9]", winner), "LIMIT", 0, 0, "DIALECT", 2)

		// A shard misses some changes. Searches do not go on without it, and it catches up.
		c.run(2, 0, "CONFIG SET cluster-hold-timeout 2000")
		heal := c.isolate(1)
		c.run(2, 0, "FT.ALTER race SCHEMA ADD color TAG\nFT.ALIASADD fast race")
		c.want(2, "FT.SEARCH race *", "error CLUSTERDOWN The command needs shards that are not available: shard 1 is unavailable")
		c.want(2, "FT.DROPINDEX fast NOW", "error Unknown argument")
		heal()
		c.wantEverywhere("[10]", "FT.SEARCH", "fast", "@color:{red}", "LIMIT", 0, 0)

		// The owner of the definitions is unreachable.
		heal = c.isolate(0)
		c.want(2, createItems, "error CLUSTERDOWN")
		heal()
		if got := c.on(2, 0, anyWords(createItems)...); got != "OK" && got != "error Index already exists" {
			t.Fatal(got)
		}

		// A flush drops a shard's copy, and the next search restores it.
		c.run(2, 0, "FLUSHALL")
		c.addItems(c.Client(), 30)
		c.wantEverywhere("[10]", "FT.SEARCH", "fast", "@color:{red}", "LIMIT", 0, 0)

		// The definitions move to a shard whose copy is stale.
		c.run(1, 0, "FLUSHALL")
		c.finish(c.moveRange(0, 1, 0, 0), etcdfence.MoveDone)
		c.wantEverywhere("[items race]", "FT._LIST")
		c.addItems(c.Client(), 30)
		c.wantEverywhere("[10]", "FT.SEARCH", "fast", "@color:{red}", "LIMIT", 0, 0)

		// A shard joins, and the definitions change while it takes over both documents and the definitions.
		_, err := c.StartShard(c.ctx, 3)
		c.ok(err)
		c.ok(await(c.ctx, "shard 3 has joined", func(ctx context.Context) error {
			_, err := c.Etcd.UpdateTopology(ctx, func(t *etcdfence.Topology) error {
				if t.Shard(3) == nil {
					t.Shards = append(t.Shards, etcdfence.ShardEntry{Number: 3, State: etcdfence.Joining})
				}
				return nil
			})
			return err
		}))
		following := c.when(3, migration.Following)
		moves := []string{c.moveRange(1, 3, 0, 0), c.moveRange(2, 3, 12000, 16383)}
		c.wait(following)
		c.run(0, 0, "FT.DROPINDEX race\nFT.ALIASADD fast items")
		for _, id := range moves {
			c.finish(id, etcdfence.MoveDone)
		}
		c.wantEverywhere("[items]", "FT._LIST")
		c.wantEverywhere("[30]", "FT.SEARCH", "fast", "*", "LIMIT", 0, 0)
		c.wantEverywhere("error race: no such index", "FT.SEARCH", "race", "*")
	})
}

func TestCursorOnAnotherNodeEndsWithItsUsersRules(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		const create = "ACL SETUSER u on >secret +@all ~item:*"
		c.addItems(c.Client(), 10)
		c.run(0, 0, createItems)
		as := func(shard int, command ...any) ([]any, error) {
			conn := c.client(c.primary(shard).Addr, 0).Conn()
			defer conn.Close()
			c.ok(conn.AuthACL(c.ctx, "u", "secret").Err())
			defer conn.AuthACL(c.ctx, "default", "any")
			return conn.Do(c.ctx, command...).Slice()
		}
		for _, change := range []string{"ACL SETUSER u resetkeys", "ACL DELUSER u\n" + create} {
			c.wantEverywhere("OK", anyWords(create)...)
			first, err := as(0, anyWords("FT.AGGREGATE items * LOAD 1 n WITHCURSOR COUNT 1")...)
			c.ok(err)
			_, err = as(1, "FT.CURSOR", "READ", "items", first[1])
			c.ok(err)
			for shard := range 2 {
				c.run(shard, 0, change)
				if rows, err := as(shard, "FT.CURSOR", "READ", "items", first[1]); !redis.HasErrorPrefix(err, "Cursor not found") {
					t.Errorf("after %q, shard %d returns %v, %v", change, shard, rows, err)
				}
			}
		}
	})
}
