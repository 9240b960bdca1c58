package command_test

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestWhatServersPropagate sends generated writes to each real server and runs here what it sends to its
// replicas. None may fail, and the data must be that of a real replica.
func TestWhatServersPropagate(t *testing.T) {
	table := newTable()
	for build, more := range map[testenv.RedisBuild][]request{
		testenv.Redis62: nil, testenv.RedisDebian: nil, testenv.Redis74: nil,
		testenv.Redis8:  slices.Concat(redis8StringRequests, redis8Combinations, redis8StreamRequests, deliveryRequests, []request{claimingRead}),
		testenv.Valkey9: slices.Concat(valkeyStringRequests, redis8StringRequests, []request{polygonStore}),
	} {
		writes := slices.DeleteFunc(slices.Concat(allRequests(), streamRequests, more), func(r request) bool {
			flags := table.Find([]byte(r.name)).Flags
			return flags&command.ReadOnly != 0 && flags&command.MayReplicate == 0 || r.name == "command"
		})
		t.Run(string(build), func(t *testing.T) {
			t.Parallel() // a replica takes up to a second to connect
			f := newFollower(t, build)
			first := testenv.Seed(t, 0)
			for seed := first; seed < first+uint64(testenv.Rounds(t, 3)); seed++ {
				g := &generator{Rand: rand.New(rand.NewPCG(seed, 2)), now: f.subject.ctx.Now, requests: writes, sensible: true}
				f.follow([][]string{{"FLUSHALL"}})
				for range sequenceLen / 50 {
					var batch [][]string
					for range 50 {
						r := g.request()
						if build == testenv.Redis62 && slices.Contains(r, "9223372036854775807") {
							continue // as an offset it ends the server
						}
						if table.Find([]byte(r[0])).Flags&command.Blocking != 0 { // versions differ in which timeouts mean for ever
							batch = append(batch, args("MULTI"), r, args("EXEC"))
						} else {
							batch = append(batch, r)
						}
					}
					ran := f.follow(append(batch, args("DEL", distances)))
					if f.compare(); t.Failed() {
						t.Fatalf("seed %d, after\n%s", seed, strings.Join(ran, "\n"))
					}
				}
			}
		})
	}
}

// Redis 6.2 takes a decrement that later versions refuse.
func TestLargestDecrementComesOver(t *testing.T) {
	f := newFollower(t, testenv.Redis62)
	if ran := f.follow([][]string{args("DECRBY", "k1", "-9223372036854775808")}); len(ran) != 1 {
		t.Fatalf("the server passed on %q", ran)
	}
	f.compare()
}

var claimingRead = request{"xreadgroup", 10, func(g *generator) []string {
	return args("GROUP", "g1", g.xconsumer(), "CLAIM", "0", "STREAMS", g.xkey(), ">")
}}

// follower is a subject that is the replica of a server, beside a real one.
type follower struct {
	t                        *testing.T
	build                    testenv.RedisBuild
	subject                  *subject
	primary, replica, stream *commandtest.Client
}

func newFollower(t *testing.T, build testenv.RedisBuild) *follower {
	addr := startOracle(t, build).Addr
	f := &follower{t: t, build: build, subject: newSubject(t, 0, time.Now().UnixMilli(), 2),
		primary: commandtest.Dial(t, addr), stream: commandtest.Dial(t, addr), replica: commandtest.Dial(t, startOracle(t, build).Addr)}
	f.subject.ctx.Foreign = true
	f.primary.Do("CONFIG", "SET", "repl-diskless-sync", "no")
	f.primary.Do("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	host, port, _ := net.SplitHostPort(addr)
	f.replica.Do("REPLICAOF", host, port)
	f.stream.Sync()
	return f
}

// follow sends requests to the primary, runs what it propagates, and returns that.
func (f *follower) follow(requests [][]string) (ran []string) {
	requests = append(requests, args("PUBLISH", endOfSequence, ""), args("WAIT", "1", "0"))
	for _, r := range requests {
		f.primary.Send(raw(r...)...)
	}
	f.primary.Flush()
	for range requests {
		f.primary.Receive()
	}
	for {
		words := texts(f.parse(f.stream.Receive()))
		switch strings.ToUpper(words[0]) {
		case "PUBLISH":
			return ran
		case "PING", "REPLCONF", "MULTI", "EXEC":
		case "SELECT":
			f.subject.ctx.DB, _ = strconv.Atoi(words[1])
		default:
			ran = append(ran, fmt.Sprintf("%.40q", words[:min(20, len(words))]))
			if why := command.Lacks(raw(words...)); why != "" {
				f.t.Errorf("%.40q: %s", words, why)
			}
			if reply, _ := f.subject.do(command.FromServer(raw(words...))); reply[0] == '-' {
				f.t.Errorf("%.40q: %s", words, reply)
			}
		}
	}
}

func (f *follower) parse(reply []byte) commandtest.Value {
	v, err := commandtest.Parse(reply)
	if err != nil {
		f.t.Fatal(err)
	}
	return v
}

// compare compares the keys, and what is pending in groups, of which digests know nothing.
func (f *follower) compare() {
	if err := f.subject.checkReplica(); err != nil {
		f.t.Error(err)
	}
	f.subject.compareKeys(f.replica)
	if f.build == testenv.Redis62 { // where a deleted entry stays pending when it is claimed
		return
	}
	defer func(db int) { f.subject.ctx.DB = db }(f.subject.ctx.DB)
	f.subject.ctx.DB = 0
	for _, key := range []string{"x1", "x2", "x3"} {
		want := f.replica.Do("XPENDING", key, "g1")
		if got, _ := f.subject.do(raw("XPENDING", key, "g1")); want[0] != '-' && string(got) != string(want) {
			f.t.Errorf("pending in %s is %q, not %q", key, got, want)
		}
	}
}

func TestLacks(t *testing.T) {
	for request, want := range map[string]string{
		"VADD k VALUES 1 1 e":                            "vector sets",
		"xadd s idmp p i * a 1":                          "",
		"geosearchstore d g asc bypolygon 3 0 0 5 0 0 5": "",
		"TS.ADD k 1 1":                                   "modules",
		"nosuch":                                         "",
	} {
		if got := command.Lacks(raw(strings.Fields(request)...)); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q", request, got)
		}
	}
}
