package command_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/exporter/translate"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestServersFollowExportedEffects is TestWhatServersPropagate in reverse. Each server loads a file from the middle of a
// generated sequence, and then follows its effects as a replica.
func TestServersFollowExportedEffects(t *testing.T) {
	testenv.Extended(t)
	common := slices.Concat(allRequests(), streamRequests, redis8StringRequests, valkeyStringRequests, []request{claimingRead})
	for build, more := range map[testenv.RedisBuild][]request{
		testenv.RedisDebian: nil,
		testenv.Redis74:     fieldRequests(),
		testenv.Redis8:      slices.Concat(fieldRequests(), redis8Combinations, redis8StreamRequests, deliveryRequests),
		testenv.Valkey9:     slices.Concat(fieldRequests(), redis8Combinations, redis8StreamRequests),
	} {
		t.Run(string(build), func(t *testing.T) {
			t.Parallel()
			target, err := translate.Parse(strings.Replace(string(build), "server", "7.0", 1))
			if err != nil {
				t.Fatal(err)
			}
			replica, first := commandtest.Dial(t, startOracle(t, build).Addr), testenv.Seed(t, 0)
			for seed := first; seed < first+uint64(testenv.Rounds(t, 3)); seed++ {
				x := &exported{subject: newSubject(t, seed, time.Now().UnixMilli(), 2), target: target, server: replica}
				x.gen = &generator{Rand: rand.New(rand.NewPCG(seed, 4)), now: x.ctx.Now, requests: slices.Concat(common, more), sensible: true}
				x.generate(sequenceLen)
				x.fullSync()
				for range sequenceLen / 50 {
					stream := x.generate(100)
					if x.send(stream); t.Failed() {
						t.Fatalf("seed %d, after\n%.6000q", seed, bytes.ReplaceAll(stream, []byte("\r\n"), []byte(" ")))
					}
				}
			}
		})
	}
}

// exported is a subject that is the primary of a real server.
type exported struct {
	*subject
	gen    *generator
	target translate.Target
	server *commandtest.Client
	link   net.Conn
	acks   *respreply.Reader
	offset int64
}

func (x *exported) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// generate runs n requests, and returns their stream. The keys of a write that the target lacks are deleted on both sides.
func (x *exported) generate(n int) (stream []byte) {
	for range n {
		r := raw(x.gen.request()...)
		reply, cmd := x.do(r)
		if v, err := commandtest.Parse(reply); err == nil && cmd != nil && cmd.Name == "dump" && v.Type == '$' && !v.Null {
			x.gen.dumps = append(x.gen.dumps, v.Text)
		}
		if x.unit.Empty() {
			continue
		}
		part, err := x.target.Entry(x.unit.AppendTo(nil))
		if errors.Is(err, translate.ErrUnsupported) && x.target.String() != "redis-8.8" {
			var keys []command.KeyPos
			keys, err = cmd.AppendKeys(nil, r)
			for _, k := range keys {
				part = translate.AppendCommand(part, "DEL", string(r[k.Index]))
				x.do(raw("DEL", string(r[k.Index])))
			}
			part = append(translate.AppendCommand(nil, "SELECT", "0"), part...)
		}
		x.must(err)
		stream = append(stream, part...)
	}
	return stream
}

func (x *exported) fullSync() {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	x.must(err)
	x.t.Cleanup(func() { l.Close() })
	host, port, _ := net.SplitHostPort(l.Addr().String())
	x.server.Do("REPLICAOF", host, port)
	x.link, err = l.Accept()
	x.must(err)
	x.t.Cleanup(func() { x.link.Close() })
	x.must(x.link.SetDeadline(time.Now().Add(testenv.Patience)))
	x.acks = respreply.NewReader(x.link)
	for {
		r, err := x.acks.Next()
		if x.must(err); r.At(0).String() == "PSYNC" {
			break
		}
		fmt.Fprint(x.link, "+OK\r\n")
	}
	var file bytes.Buffer
	size, err := x.target.WriteFile(&file, x.ks, func(write func(int, keyspace.Ref) error) error {
		for db := range x.ks.NumDBs() {
			x.ks.DB(db).Stored().Each(func(_ []byte, ref keyspace.Ref) bool { x.must(write(db, ref)); return true })
		}
		return nil
	})
	x.must(err)
	fmt.Fprintf(x.link, "+FULLRESYNC %040d 0\r\n$%d\r\n%s", 1, size, file.Bytes())
	x.send(translate.AppendCommand(nil, "PING"))
}

// apply waits until the server has applied a stream.
func (x *exported) apply(stream []byte) {
	want := x.offset + int64(len(stream))
	n, err := x.link.Write(translate.AppendCommand(stream, "REPLCONF", "GETACK", "*"))
	x.offset += int64(n)
	for ack := (respreply.Reply{}); err == nil && ack.At(2).Int() < want; {
		ack, err = x.acks.Next()
	}
	x.must(err)
}

// compareFieldExpiries then removes them for Valkey, whose digest omits which fields expire.
func (x *exported) compareFieldExpiries() {
	defer func(db int) { x.ctx.DB = db }(x.ctx.DB)
	for x.ctx.DB = range x.ks.NumDBs() {
		var fields [][]string
		x.ks.DB(x.ctx.DB).Each(func(key []byte, ref keyspace.Ref) bool {
			if ref.Type() == keyspace.TypeHash && ref.Hash().Expiring() > 0 {
				ref.Hash().EachWithExpiry(func(field, _ []byte, _ int64) bool {
					fields = append(fields, []string{string(key), "FIELDS", "1", string(field)})
					return true
				})
			}
			return true
		})
		for _, field := range fields {
			x.server.Do("SELECT", fmt.Sprint(x.ctx.DB))
			if x.compareReplies(with(args("HPEXPIRETIME"), field)...); !x.target.Valkey {
				continue
			}
			if x.do(raw(with(args("HPERSIST"), field)...)); !x.unit.Empty() {
				stream, err := x.target.Entry(x.unit.AppendTo(nil))
				x.must(err)
				x.apply(stream)
			}
		}
	}
}

func (x *exported) compareReplies(question ...string) {
	want := x.server.Do(question...)
	if got, _ := x.do(raw(question...)); !bytes.Equal(got, want) {
		x.t.Errorf("%q: %q, but the server has %q", question, got, want)
	}
}

// send applies a stream, and compares the data.
func (x *exported) send(stream []byte) {
	x.apply(stream)
	x.compareFieldExpiries()
	x.ctx.Mode = command.Replica // the comparison must not delete expired keys
	defer func() { x.ctx.Mode = command.Primary }()
	x.compareKeys(x.server)
	if !bytes.Contains(x.server.Do("INFO", "stats"), []byte("unexpected_error_replies:0")) {
		x.t.Errorf("a command has failed: %s", x.server.Do("INFO", "errorstats"))
	}
	for _, key := range []string{"x1", "x2", "x3"} {
		x.compareReplies("XPENDING", key, "g1")
		x.compareReplies("PEXPIRETIME", key)
	}
}
