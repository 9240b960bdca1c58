package command_test

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/wal"
)

// unitRunner runs commands with the default limits, and without the checks of a subject.
type unitRunner struct {
	command.Ctx
	tb    testing.TB
	table *command.Table
	undo  *keyspace.Undo
}

func newUnitRunner(tb testing.TB) *unitRunner {
	ks := keyspace.New(keyspace.Config{InlineCollections: true})
	tb.Cleanup(ks.Close)
	return &unitRunner{command.Ctx{KS: ks, Now: 1, Out: &resp.Writer{}, Unit: &wal.Unit{}}, tb, newTable(), ks.Undo()}
}

func parseUnit(text string) (unit [][][]byte) {
	for request := range strings.SplitSeq(text, ";") {
		unit = append(unit, raw(strings.Fields(request)...))
	}
	return unit
}

func (r *unitRunner) run(unit [][][]byte) {
	r.KS.Reclaim()
	r.Unit.Reset()
	for _, r.Args = range unit {
		r.Out.B = r.Out.B[:0]
		r.Cmd, _ = r.table.Lookup(r.Args)
		if r.Cmd.Handler(&r.Ctx); r.Out.B[0] == '-' {
			r.tb.Fatalf("%q: %s", r.Args, r.Out.B)
		}
	}
}

// withLargeValues has a value of each type with 20,000 elements.
func withLargeValues(t *testing.T) *unitRunner {
	r := newUnitRunner(t)
	r.run(parseUnit(`SETRANGE b 900000 x;XGROUP CREATE x g 0 MKSTREAM;JSON.SET j $ {"a":[],"o":{}}`))
	for i := range 20_000 {
		r.run(parseUnit(strings.ReplaceAll("RPUSH l e#;RPUSH same element;HSETEX h EX # FIELDS 1 # v;SADD s #;ZADD z # #;XADD x # f v;JSON.ARRAPPEND j $.a #;JSON.SET j $.o.m# 1", "#", strconv.Itoa(i+1))))
	}
	r.run(parseUnit("XREADGROUP GROUP g c COUNT 19000 STREAMS x >"))
	return r
}

func allocatedBy(fn func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	fn()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestUndoCostFollowsTheChange(t *testing.T) {
	r := withLargeValues(t)
	digest, memory := r.KS.Digest(), r.KS.MemoryUsed()
	for _, request := range parseUnit(`LPUSH l x;RPUSH l x;LPOP l;RPOP l;LSET l 9000 x;LREM l 0 e9000;LMOVE l l LEFT RIGHT;LTRIM l 1 -2;
		HSET h new v;HSET h 7 w;HDEL h 7;HEXPIRE h 9 FIELDS 1 7;SADD s new;SREM s 7;SPOP s 2;ZADD z 7 new;ZINCRBY z 999 7;ZPOPMIN z;ZREMRANGEBYSCORE z 5 7;
		XADD x MAXLEN ~ 10000 LIMIT 100 * f v;XTRIM x MINID 3;XDEL x 7;XREADGROUP GROUP g c COUNT 1 STREAMS x >;XACK x g 7;XCLAIM x g d 0 7;XGROUP DESTROY x g;
		SETBIT b 7 1;SETRANGE b 7 x;APPEND b x;BITFIELD b SET u8 0 1 SET u8 7000000 1;SET b x;
		JSON.ARRAPPEND j $.a 1;JSON.ARRPOP j $.a 0;JSON.SET j $.o.new 1;JSON.DEL j $.o.m7;JSON.DEL j $.a;JSON.NUMINCRBY j $.a[7] 1;
		DEL l h s z x j;RENAME l z;MOVE z 1;EXPIRE x 9;SWAPDB 0 1;FLUSHDB`) {
		var held int64
		allocated := uint64(math.MaxUint64)
		for range 3 { // the first allocates the log's buffers
			allocated = min(allocated, allocatedBy(func() {
				r.undo.Begin()
				r.run([][][]byte{request})
				held = r.undo.Bytes()
				r.undo.Rollback()
			}))
		}
		if held == 0 || held > 1<<10 || allocated > 32<<10 {
			t.Errorf("%s: the log held %d bytes, and %d were allocated", request, held, allocated)
		}
	}
	if r.KS.Digest() != digest || r.KS.MemoryUsed() != memory {
		t.Error("the data differs after the rollbacks")
	}
}

func TestUndoRefusesBulkChangesBeforeItsLimit(t *testing.T) {
	const limit, slack = 50_000, 4000 // the steps of one block of a stream
	r := withLargeValues(t)
	digest, memory := r.KS.Digest(), r.KS.MemoryUsed()
	for _, request := range parseUnit(`ZREMRANGEBYRANK z 1 -1;ZPOPMIN z 9000;SPOP s 9000;LREM same 0 element;XGROUP DELCONSUMER x g c;XTRIM x MAXLEN 1 DELREF;
		XAUTOCLAIM x g d 0 0 COUNT 9000;JSON.ARRTRIM j $.a 0 0;JSON.NUMINCRBY j $.a[*] 1;JSON.DEL j $.o.*;SETRANGE b 0 ` + strings.Repeat("x", 2*limit)) {
		r.undo.Begin()
		err := r.undo.Try(limit, func() { r.run([][][]byte{request}) })
		if !errors.Is(err, keyspace.ErrUndoLimit) || r.undo.Bytes() > limit+slack {
			t.Errorf("%.20s: %v with %d bytes in the log", request, err, r.undo.Bytes())
		}
		r.undo.Rollback()
	}
	if r.KS.Digest() != digest || r.KS.MemoryUsed() != memory {
		t.Error("the data differs after the rollbacks")
	}
}

// A loop with small effects must not hold memory that the log does not count, nor count much that it need not hold.
func TestUndoCountsWhatItKeepsAlive(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const slack = 2 << 20
	long := strings.Repeat("x", 100_000)
	for _, c := range []struct {
		setup, loop string
		free        bool
	}{
		{"SET k v", "SETRANGE k 100000 x;DEL k", true},
		{"RPUSH l " + long, "COPY l m REPLACE;LPOP m", true},
		{"SETRANGE k 4000 x", strings.Repeat("SETBIT k 0 1;", 20) + "SETBIT k 0 0", true},
		{"HSETEX h EX 9 FIELDS 1 f " + long, "COPY h g REPLACE", false},
		{"RPUSH l a " + long, "LMOVE l l LEFT RIGHT;LMOVE l l LEFT RIGHT", false},
		{"SET k v", "SETRANGE k 100000 x;FLUSHDB", false},
		{`JSON.SET j $ ["` + long + `"]`, `JSON.STRAPPEND j $[0] "x"`, false},
	} {
		r := newUnitRunner(t)
		r.run(parseUnit(c.setup))
		before := heap()
		r.undo.Begin()
		for range 100 {
			r.run(parseUnit(c.loop))
		}
		if held, counted := heap()-before, r.undo.Bytes(); held > counted+slack || c.free && counted > slack {
			t.Errorf("%.50s: the log holds %d bytes and counts %d", c.loop, held, counted)
		}
		if r.undo.Commit(); heap()-before > slack {
			t.Errorf("%.50s: the commit did not release the log", c.loop)
		}
	}
}

// queueJob returns a function that runs the commands with which BullMQ's three scripts add, start and finish a job
// in a long queue.
func queueJob(tb testing.TB, logged bool) func() {
	r := newUnitRunner(tb)
	r.run(parseUnit("HSET meta opts.maxLenEvents 10000"))
	for i := range 10_000 {
		r.run(parseUnit(fmt.Sprintf("LPUSH wait 7;ZADD completed %d j%[1]d;XADD events * event added jobId 7", i)))
	}
	const event = "XADD events MAXLEN ~ 10000 * jobId 7 event "
	units := [][][][]byte{
		parseUnit("INCR id;HGET meta opts.maxLenEvents;HMSET job name n opts {} timestamp 1 delay 0 priority 0 data " + strings.Repeat("d", 100) + ";" +
			event + "added;HMGET meta paused concurrency;LPUSH wait 7;ZADD marker 0 0;" + event + "waiting"),
		parseUnit("ZPOPMIN marker;HMGET meta paused concurrency;ZRANGEBYSCORE delayed 0 1 LIMIT 0 1000;RPOPLPUSH wait active;SET lock token PX 30000;" +
			event + "active;HSET job processedOn 1;HINCRBY job ats 1;HGETALL job"),
		parseUnit("EXISTS job;GET lock;DEL lock;SREM stalled 7;SCARD dependencies;LREM active -1 7;HINCRBY job atm 1;ZADD completed 99999 7;" +
			"HSET job returnvalue null finishedOn 1;" + event + "completed;ZREMRANGEBYRANK completed -1 -1;DEL job"),
	}
	return func() {
		for _, unit := range units {
			if logged {
				r.KS.Reclaim()
				r.undo.Begin()
			}
			r.run(unit)
			r.undo.Commit()
		}
	}
}

func TestUndoAllocatesNothingForAQueueJob(t *testing.T) {
	if with, without := testing.AllocsPerRun(500, queueJob(t, true)), testing.AllocsPerRun(500, queueJob(t, false)); with > without {
		t.Errorf("%v allocations with the log, %v without", with, without)
	}
}

func BenchmarkQueueJob(b *testing.B) {
	for _, logged := range []bool{false, true} {
		b.Run(fmt.Sprint("undo=", logged), func(b *testing.B) {
			job := queueJob(b, logged)
			b.ReportAllocs()
			for b.Loop() {
				job()
			}
		})
	}
}
