package exporter

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// writeEveryType writes keys with a prefix, and returns questions about what DEBUG DIGEST omits.
func (p peer) writeEveryType(build testenv.RedisBuild, prefix string) (questions []string) {
	writes := "SET @s v EX 100000; SETBIT @bits 99 1; PFADD @hll a b; PFCOUNT @hll; RPUSH @l a b c; LMOVE @l @m LEFT RIGHT; SADD @set a b 1; SPOP @set; " +
		"HSET @h a 1 b 2; ZADD @z 1.5 a -inf b; GEOADD @geo 13 38 a; XADD @x 1 f v; XADD @x 2 f v; XADD @x 3 f v; XGROUP CREATE @x g 0; " +
		"XREADGROUP GROUP g c COUNT 2 STREAMS @x >; XGROUP CREATECONSUMER @x g idle; SET @far away; MOVE @far 9"
	asks := "PEXPIRETIME @s; XPENDING @x g; XINFO GROUPS @x; XPENDING @x2 g; FCALL_RO @ 0"
	if build != testenv.RedisDebian {
		writes += "; HEXPIRE @h 100000 FIELDS 1 a; HINCRBY @h a 1; HSETEX @h EX 200000 FIELDS 1 c 3"
		asks += "; HPEXPIRETIME @h FIELDS 3 a b c; HPEXPIRETIME @h2 FIELDS 3 a b c"
	}
	if build == testenv.Redis8 {
		writes += "; XCFGSET @x IDMP-DURATION 10000; XADD @x IDMP producer once * f v; XNACK @x g FAIL IDS 1 1-0; BITOP ONE @one @s @bits"
	}
	p.do(strings.ReplaceAll(writes, "@", prefix))
	for _, key := range []string{prefix + "h", prefix + "x", prefix + "set"} {
		p.do("RESTORE "+key+"2 0", p.do("DUMP "+key))
	}
	p.do("EVAL", "for i = 1, 600 do redis.call('HSET', KEYS[1], i, string.rep(i, 40)) redis.call('SADD', KEYS[2], i) end", "2", prefix+"bigh", prefix+"bigs")
	p.do("FUNCTION LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function{function_name='%[1]s', flags={'no-writes'}, callback=function() return 7 end}", prefix))
	return strings.Split(strings.ReplaceAll(asks, "@", prefix), ";")
}

// keepWriting writes to whichever node accepts it, until writes are stopped. wait returns the acknowledged members of the set "acked".
func (s *source) keepWriting() (wait func() []string) {
	var acked []string
	var writer sync.WaitGroup
	node := 0
	addrs := s.Addrs()
	pace := time.Tick(10 * time.Millisecond)
	writer.Go(func() {
		for i, stopped := 0, false; !stopped && s.t.Context().Err() == nil; i++ {
			<-pace
			_ = testenv.Await(s.t.Context(), "a write", func(context.Context) error {
				_, err := peer{s.t, addrs[node%len(addrs)]}.try(fmt.Sprintf("MULTI; SADD acked %d; SELECT 3; INCR n; RPUSH order %[1]d; EXEC", i))
				if err == nil {
					acked = append(acked, fmt.Sprint(i))
				} else if stopped = respreply.Code(err) == "EXPORTING" || strings.Contains(err.Error(), "because of: EXPORTING"); !stopped {
					node++
					return err
				}
				return nil
			})
		}
	})
	s.t.Cleanup(writer.Wait)
	return func() []string { writer.Wait(); return acked }
}

func TestRoundTrip(t *testing.T) {
	testenv.Extended(t)
	for _, build := range []testenv.RedisBuild{testenv.RedisDebian, testenv.Redis8, testenv.Valkey9} {
		t.Run(string(build), func(t *testing.T) {
			if build != testenv.Valkey9 {
				testenv.Exhaustive(t)
			}
			roundTrip(t, build)
		})
	}
}

func roundTrip(t *testing.T, build testenv.RedisBuild) {
	s, server := startSource(t, 2), startTarget(t, build)
	questions := server.writeEveryType(build, "imported")
	write := func(prefix string) { questions = append(questions, s.primary().writeEveryType(build, prefix)...) }
	s.says(0, "import --switch --from "+server.addr)
	server.refuses("SET k v", "NOREPLICAS") // until the export's switch releases it
	s.says(0, "snapshot create")
	acked := s.keepWriting()

	s.serve("--to", server.addr)
	link := testenv.NewProxy(t, s.addr(0))
	server.follow(link.Addr())
	write("first")
	s.exporter.Kill()
	write("unexported")
	s.serve("--to", server.addr)
	server.await("EXISTS unexporteds", "1")
	write("streamed")

	s.failOver()
	link.Blackhole(testenv.Down)
	write("resent")
	link.Reset()
	link.Heal()
	server.await("EXISTS resents", "1")
	if log := s.exporter.Log(); strings.Count(log, "full sync: sending") != 1 || !strings.Contains(log, "partial sync") {
		t.Errorf("want one full sync and a partial one:\n%s", log)
	}

	s.says(0, "export --status --to "+server.addr, "not stopped", " ms")
	s.says(0, "export --switch --timeout 2m --to "+server.addr, "Point your applications", "was sent CONFIG SET", "--resume-writes")
	if missing := strings.Count(server.do("SMISMEMBER acked", acked()...), "0"); missing > 0 {
		t.Errorf("%d acknowledged writes are missing", missing)
	}
	s.failOver()
	ours := s.primary()
	ours.refuses("EXISTS acked", "EXPORTING")
	for _, q := range questions {
		if got, want := server.do(q), ours.do("READONLY; "+q); got != want {
			t.Errorf("%s: %q, but the cluster has %q", q, got, want)
		}
	}
	if build == testenv.Redis8 {
		for _, key := range []string{"importedx", "unexportedx", "streamedx", "streamedx2"} {
			contains(t, ours.do("READONLY; XRANGE "+key+" - +"), server.do("XADD "+key+" IDMP producer once * f v"))
		}
	}
	server.do("SET k v")
	s.awaitStatus("stopped by an export, for the switch to "+server.addr, true)
	s.says(1, "export --cancel", "may have been promoted")
	s.says(0, "export --switch --to "+server.addr)
	ours.refuses("SET k v", "EXPORTING")
	s.says(0, "export --resume-writes")
	ours.do("SET k v")
	if build == testenv.Valkey9 { // its digest omits which fields expire; the questions have compared that
		for _, q := range questions {
			if fields, ok := strings.CutPrefix(q, " HPEXPIRETIME"); ok {
				ours.do("HPERSIST" + fields)
				server.do("HPERSIST" + fields)
			}
		}
	}
	if got, want := server.do("DEBUG DIGEST"), ours.do("DEBUG DIGEST"); got != want {
		t.Errorf("the digest is %s, but the cluster has %s", got, want)
	}
	if code := s.exporter.Interrupt(patience); code != 0 {
		t.Errorf("exit code %d after an interrupt", code)
	}

	// The way back into the same cluster.
	server.do("SET newer 1; DEL k")
	s.says(0, "snapshot create before-return")
	s.says(0, "import --replace --switch --from "+server.addr)
	contains(t, ours.do("INCR newer"), "2")
	contains(t, ours.do("EXISTS k"), "0")
	server.refuses("INCR newer", "NOREPLICAS")
}

// A lagging replica gets keys and fields whose time has passed. It must keep them for the writes that follow.
func TestLaggingReplicaExpiresNothing(t *testing.T) {
	testenv.Exhaustive(t)
	s := startSource(t, 1)
	for _, build := range []testenv.RedisBuild{testenv.Redis74, testenv.Redis8, testenv.Valkey9} {
		for _, listpack := range []string{"128", "0"} {
			t.Log(build, "with hash-max-listpack-entries", listpack)
			s.writeWhileLagging(build, startTarget(t, build, "--hash-max-listpack-entries", listpack))
		}
	}
}

func (s *source) writeWhileLagging(build testenv.RedisBuild, server peer) {
	ours := s.primary()
	ours.do("FLUSHALL")
	s.serve("--to", server.addr)
	defer s.exporter.Kill()
	server.follow(s.addr(0))
	defer server.do("REPLICAOF NO ONE")
	s.exporter.Stop()
	ours.do("MULTI; SET k 1 PX 100; INCR k; PERSIST k; HSETEX h PX 100 FIELDS 2 a 1 b 2; HSET h c 3; HPEXPIRE h 100 FIELDS 1 c; " +
		"COPY h copy; HPERSIST copy FIELDS 1 a; COPY h old; RENAME old new; HGETEX new PERSIST FIELDS 1 a; HSET new b 4; HDEL new c; HPERSIST h FIELDS 2 a c; EXEC")
	ours.do("EVAL", "redis.call('HSETEX','d','PX',100,'FIELDS',1,'a',1) redis.call('RESTORE','r',0,redis.call('DUMP','d')) redis.call('HPEXPIRE','r',1e8,'FIELDS',1,'a')", "0")
	if build != testenv.Redis74 {
		ours.do("MULTI; HSETEX n PX 100 FIELDS 2 a 1 b 1; HINCRBY n a 1; HINCRBYFLOAT n b 0.5; HPEXPIRE n 100000000 GT FIELDS 2 a b; EXEC")
	}
	ours.do("SET clock v PX 200")
	ours.await("EXISTS clock d", "0")
	ours.do("HGETALL h; HGETALL copy; SET done yes")
	s.exporter.Cont()
	server.await("GET done", "yes")
	questions := []string{"GET k", "DBSIZE"}
	for _, key := range []string{"h", "copy", "new", "r", "n"} {
		questions = append(questions, "HMGET "+key+" a b c", "HPEXPIRETIME "+key+" FIELDS 3 a b c")
	}
	for _, q := range questions {
		if got, want := server.do(q), ours.do(q); got != want {
			s.t.Errorf("%s: %q, but the cluster has %q", q, got, want)
		}
	}
}

// A pending entry in each block makes Redis end the logged form of these trims early.
func TestTrimOfAcknowledgedEntries(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.Redis8)
	ours := s.primary()
	s.serve("--to", server.addr)
	server.follow(s.addr(0))
	for _, trim := range []string{"XTRIM x MAXLEN 0 ACKED", "XTRIM x MINID 250 ACKED", "XADD x MAXLEN 5 ACKED 301 f v"} {
		ours.do("DEL x; EVAL", "for i = 1, 300 do redis.call('XADD', 'x', i, 'f', 'v') end", "0")
		ours.do("XGROUP CREATE x g 0; XREADGROUP GROUP g c STREAMS x >; XNACK x g FAIL IDS 1 2-0; XACK x g 50 150 151 220 300; " + trim)
		ours.do("SET done", trim)
		server.await("GET done", trim)
		contains(t, server.do("XLEN x"), ours.do("XLEN x"))
		contains(t, server.do("DEBUG DIGEST"), ours.do("DEBUG DIGEST"))
	}
	s.says(0, "export --switch --to "+server.addr)
}
