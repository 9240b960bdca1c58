package importer

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// sharded is a cluster of three shards, which have the keys b, c and a in that order.
type sharded struct {
	*site
	t         *testing.T
	name      string
	primaries []*peer
}

var keyOfShard = []string{"b", "c", "a"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *site) sharded(t *testing.T) *sharded {
	c := &sharded{site: s, t: t, name: fmt.Sprint("c", s.clusters.Add(1))}
	_, err := etcdfence.OpenCluster(s.etcd.Client(t), c.name, etcdfence.Options{}).CreateTopology(t.Context(), len(keyOfShard))
	must(t, err)
	for shard := range keyOfShard {
		c.primaries = append(c.primaries, c.start(shard, fmt.Sprint("n", shard), "1m"))
	}
	for shard, key := range keyOfShard {
		c.primaries[shard].await("DEL "+key, "0")
	}
	eventually(t, "all primaries to be known", func() bool { return strings.Count(c.primaries[0].do("CLUSTER NODES"), "master") == len(keyOfShard) })
	return c
}

func (c *sharded) start(shard int, id, lease string) *peer {
	return c.node(c.t, c.name, id, "--cluster-enabled", "--shard", fmt.Sprint(shard), "--lease-ttl", lease, "--segment-age", "1s")
}

// command is redoubt import, which finds the cluster through etcd.
func (c *sharded) command(args ...string) testenv.Command {
	return testenv.Command{Name: "import", Path: testenv.Redoubt(c.t), Forbid: testenv.RedoubtForbid,
		Args: append([]string{"import", "--to", c.name, "--etcd", c.etcd.Endpoints()[0]}, args...)}
}

func (c *sharded) cli(code int, want string, args ...string) {
	c.t.Helper()
	if out, got, err := testenv.Run(c.t.Context(), c.command(args...)); err != nil || got != code || !strings.Contains(out, want) {
		c.t.Fatalf("%q: exit %d, %v, want %q:\n%s", args, got, err, want, out)
	}
}

// breaking is the cluster, whose connections to a shard are closed instead of sending a word. broken is called each time.
func (c *sharded) breaking(shard int, word string, broken func()) Server {
	s := c.primaries[0].Server
	s.DialAddress = func(ctx context.Context, network, address string) (net.Conn, error) {
		nc, err := new(net.Dialer).DialContext(ctx, network, address)
		return tappedConn{nc, func(nc net.Conn, sent []byte) {
			if address == c.primaries[shard].Address && bytes.Contains(sent, []byte("\n"+word+"\r")) {
				nc.Close()
				broken()
			}
		}}, err
	}
	return s
}

// wantImporting expects 1 or 0 for each shard.
func (c *sharded) wantImporting(want string) {
	c.t.Helper()
	got := ""
	for _, p := range c.primaries {
		got += fmt.Sprint(strings.Count(p.do("INFO everything"), "importing:1"))
	}
	if got != want {
		c.t.Fatalf("importing: %s, want %s", got, want)
	}
}

// contents has a line for each key of some servers. A key on the wrong shard is an error.
func contents(servers []*peer) (lines []string) {
	for _, p := range servers {
		conn, in, err := p.inspect(p.t.Context())
		must(p.t, err)
		for db := range in.Databases() {
			must(p.t, conn.Select(db))
			keys, err := conn.Do("KEYS", "*")
			must(p.t, err)
			var questions [][]string
			for _, k := range keys.List {
				value := []string{"DEBUG", "DIGEST-VALUE", k.String()}
				questions = append(questions, value, []string{"PEXPIRETIME", k.String()})
			}
			replies, err := conn.All(questions...)
			must(p.t, err)
			for i, k := range keys.List {
				lines = append(lines, fmt.Sprintln(db, k, show(replies[2*i]), show(replies[2*i+1])))
			}
		}
		conn.Close()
	}
	slices.Sort(lines)
	return lines
}

func (c *sharded) wantSame(sources ...*peer) {
	c.t.Helper()
	got, want := contents(c.primaries), contents(sources)
	without := func(a, b []string) []string {
		return slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) })
	}
	if !slices.Equal(got, want) || len(want) == 0 {
		c.t.Fatalf("only in the cluster:\n%.2000s\nonly at the source:\n%.2000s", strings.Join(without(got, want), ""), strings.Join(without(want, got), ""))
	}
	for _, p := range c.primaries {
		p.want("FUNCTION LIST WITHCODE", sources[0].do("FUNCTION LIST WITHCODE"))
	}
}

// spanning are writes in which ? stands for a random digit, @ for one that is fixed for the line, and % for a new number.
var spanning = []string{
	"MSET t? % t? % t? %; INCR n?", "MSETNX new% 1 new% 2", "MSETEX 2 new% 1 new% 2 NX EX 100000", "DEL t? s? none; UNLINK t? z?",
	"SETEX t@ 100000 %; RENAME t@ new%", "HSET h@ f %; RENAMENX h@ new%", "XADD x@ * f %; COPY x@ new% DB 2; COPY x@ x? REPLACE",
	"RPUSH l@ % % %; RPOPLPUSH l@ l?; LMOVE l@ l? LEFT RIGHT; BLMOVE l@ l? LEFT LEFT 1; LMPOP 2 l? l? LEFT",
	"SADD s@ m ? ?; SMOVE s@ s? m; SUNIONSTORE s? s? s@; SINTERSTORE new% s? s@; SDIFFSTORE new% s@ s?",
	"ZADD z@ ? m? ? m?; ZUNIONSTORE new% 3 z@ z? s? WEIGHTS 2 1 3; ZINTERSTORE z? 2 z@ z?; ZDIFFSTORE new% 2 z@ z?; ZRANGESTORE new% z@ 0 1",
	"SET t@ %; BITOP XOR new% t@ t?; MOVE t? 2", "PFADD p@ % %; EXPIRE p? 100000; PFMERGE p? p@ p?; PFCOUNT p? p?",
	"GEOADD g@ 1.? 2.? m%; GEOSEARCHSTORE new% g@ FROMLONLAT 1 2 BYRADIUS 500 km; GEORADIUS g@ 1 2 500 km STORE new%",
	"RPUSH o@ ? ? ?; MSET w? % w? %; HSET v@ f %; SORT o@ BY w* GET # GET v*->f GET t* STORE new%; SORT o@ DESC STORE new%",
	"MULTI; INCR n?; RPUSH l@ %; RPOPLPUSH l@ l?; SELECT 2; INCR n?; SET t@ %; RENAME t@ new%; INCR n?; EXEC",
	"EVAL redis.call('RPUSH',KEYS[1],%)redis.call('RPOPLPUSH',KEYS[1],KEYS[2])redis.call('INCR',KEYS[3]) 3 l? l? n?",
	"SWAPDB 0 1", "SELECT 5; FLUSHDB; MSET new% 1 new% 2",
}

// writeSpanning runs each of spanning once, in random order.
func (p *peer) writeSpanning(rng *rand.Rand) {
	for _, i := range rng.Perm(len(spanning)) {
		script := strings.ReplaceAll(spanning[i], "@", fmt.Sprint(rng.IntN(5)))
		for strings.ContainsAny(script, "?%") {
			script = strings.Replace(script, "?", fmt.Sprint(rng.IntN(5)), 1)
			script = strings.Replace(script, "%", fmt.Sprint(rng.Int32()), 1)
		}
		if _, err := p.try(words(script)...); err != nil && !strings.Contains(err.Error(), "are the same") {
			p.t.Fatalf("%s: %v", script, err)
		}
	}
}

func seeded(t *testing.T) *rand.Rand {
	seed := testenv.Seed(t, 1)
	t.Log("seed", seed)
	return rand.New(rand.NewPCG(seed, 0))
}
