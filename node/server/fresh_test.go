package server

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// lagging is a replica that follows its primary when the test says so.
type lagging struct {
	*served
	primary *served
	writer  *commandtest.Talker
}

func serveLagging(t *testing.T) *lagging {
	l := &lagging{served: serveReplica(t), primary: serve(t)}
	l.writer = talk(t, l.primary)
	l.engine.Fresh.Timeout.Store(time.Minute.Milliseconds())
	var wg sync.WaitGroup
	wg.Go(func() {
		l.engine.Fresh.Run(t.Context(), func(context.Context) (uint64, error) { return l.primary.log.Committed(), nil })
	})
	t.Cleanup(wg.Wait)
	return l
}

func (l *lagging) reader() *commandtest.Talker {
	c := talk(l.t, l.served)
	c.Expect([2]string{"CLIENT FRESH ON", "+OK"})
	return c
}

func (l *lagging) waiting(want int) {
	l.t.Helper()
	testenv.Eventually(l.t, testenv.Patience, "reads to wait", func(context.Context) error {
		if got := l.engine.Fresh.Stats().Waiting; got != want {
			return fmt.Errorf("%d do, want %d", got, want)
		}
		return nil
	})
}

// follow catches up once so many wait for that.
func (l *lagging) follow(waiting int) {
	l.t.Helper()
	l.waiting(waiting)
	if err := l.primary.log.Follow(l.engine); err != nil {
		l.t.Fatal(err)
	}
}

// hears checks how the next replies begin.
func (l *lagging) hears(c *commandtest.Talker, want ...string) {
	l.t.Helper()
	for _, w := range want {
		if got := c.Reply(); !strings.HasPrefix(got, w) {
			l.t.Fatalf("%q, want %q of %q", got, w, want)
		}
	}
}

func TestFreshReadsWaitForTheLog(t *testing.T) {
	l := serveLagging(t)
	c := l.reader()
	const load = `FUNCTION LOAD REPLACE "#!lua name=l\nredis.register_function{function_name='f', callback=function() return 7 end, flags={%s}}"`
	for _, step := range [][3]string{
		{"SET k a", "GET k", "a"},
		{"SET k b", "PING;GET k;SET k x;STRLEN k", "+PONG;b;-READONLY;:1"},
		{"SET k c", "MULTI;GET k;EXEC", "+OK;+QUEUED;[c]"},
		{"SET k d", "EVAL_RO return(redis.call(ARGV[1],ARGV[2])) 0 get k", "d"},
		{"SET k e", "MULTI;EVAL return(redis.call(ARGV[1],ARGV[2])) 0 get k;EXEC", "+OK;+QUEUED;[e]"},
		{"SET k f", "WATCH k;MULTI;GET k;EXEC;WATCH k", "+OK;+OK;+QUEUED;[f];+OK"},
		{"SET k g", "MULTI;EXEC", "+OK;*-1"},
		{"SET other 1", "DBSIZE", ":2"},
		{"XADD s 1-1 f v", "XREAD BLOCK 1 STREAMS s 0", "[[s [[1-1"},
		{fmt.Sprintf(load, ""), "FUNCTION LIST", "[[library_name l"},
		{fmt.Sprintf(load, "'no-writes'"), "FCALL f 0", ":7"},
		{"SET k h", strings.Repeat("GET k;", 3*maxBatch) + "PING", strings.Repeat("h;", 3*maxBatch) + "+PONG"},
		{"SET k i", "GET k;*x", "i;-ERR Protocol error"},
	} {
		if got := l.writer.Get(step[0]); got[0] == '-' {
			t.Fatal(got)
		}
		c.Send(strings.ReplaceAll(step[1], ";", "\r\n"))
		l.follow(1)
		l.hears(c, strings.Split(step[2], ";")...)
	}
	if waits := l.engine.Fresh.Stats().Waits; waits > maxBatch {
		t.Errorf("%d waits: a pipeline does not share one", waits)
	}
}

// Those who wait hold up nobody, and may leave or say more meanwhile.
func TestFreshReadsWaitAside(t *testing.T) {
	l := serveLagging(t)
	l.writer.Get("SET k new")
	var readers []*commandtest.Talker
	for range 20 {
		c := l.reader()
		c.Send("GET k")
		readers = append(readers, c)
	}
	l.waiting(len(readers))
	other := talk(t, l.served)
	other.Expect([2]string{"READONLY", "+OK"}, [2]string{"GET k", "$-1"}, [2]string{"CLIENT KILL ID " + readers[0].ID, ":1"})
	readers[0].Gone()
	readers[1].Conn.Close()
	readers[2].Send("ECHO meanwhile")
	l.follow(len(readers))
	for _, c := range readers[2:] {
		l.hears(c, "new")
	}
	l.hears(readers[2], "meanwhile")
	testenv.Eventually(t, testenv.Patience, "two clients to be gone", func(context.Context) error {
		if got := l.Clients(); got != len(readers)-1 {
			return fmt.Errorf("there are %d", got)
		}
		return nil
	})
}

func TestFreshSettingsAndRefusals(t *testing.T) {
	l := serveLagging(t)
	l.engine.Fresh.Timeout.Store(1)
	l.writer.Get("SET k new")
	c := l.reader()
	says := func(requests, replies string) {
		t.Helper()
		c.Send(strings.ReplaceAll(requests, ";", "\r\n"))
		l.hears(c, strings.Split(replies, ";")...)
	}
	says("GET k;PING;MULTI;GET k;EXEC", "-MASTERDOWN No fresh read;+PONG;+OK;+QUEUED;-EXECABORT Transaction discarded because of: MASTERDOWN")
	says("CLIENT FRESH maybe;MULTI;CLIENT FRESH OFF;DISCARD", "-ERR syntax;+OK;-ERR Command not allowed;+OK")
	says("RESET;GET k;READONLY;GET k", "+RESET;-READONLY;+OK;$-1")
	l.engine.Lock()
	*l.engine.FreshByDefault() = true
	l.engine.Unlock()
	says("GET k;CLIENT FRESH OFF;GET k", "-MASTERDOWN;+OK;$-1")
	says("RESET;GET k;MULTI;READONLY;EVAL return(1) 0;EXEC", "+RESET;-READONLY;+OK;+QUEUED;+QUEUED;-EXECABORT")
	l.engine.Fresh.Timeout.Store(time.Minute.Milliseconds())
	l.follow(0)
	says("READONLY;GET k", "+OK;new")
}

func TestFreshReadsAcrossRoles(t *testing.T) {
	l := serveLagging(t)
	c := l.reader()
	l.writer.Get("SET k new")
	c.Send("GET k")
	l.waiting(1)
	term := enginetest.Lead(l.engine)
	l.hears(c, "$-1") // a primary answers by its lease
	term.StepDown()
	c.Send("GET k")
	l.waiting(1)

	// The data is replaced by older data between the ticket's call and the read.
	l.engine.Lock()
	l.engine.Fresh.Applied(1)
	l.waiting(0)
	l.engine.Adopt(keyspace.New(keyspace.Config{}), wal.Position{})
	l.engine.Unlock()
	l.follow(1)
	l.hears(c, "new")
}

// Whatever the replica's clock says, a key is there until the log's time has passed its expiry.
func TestFreshReadsExpireByTheLog(t *testing.T) {
	for skew, byOwnClock := range map[time.Duration]string{-time.Hour: ":0", time.Hour: ":1"} {
		l := serveLagging(t)
		c, plain := l.reader(), talk(t, l.served)
		plain.Get("READONLY")
		end := time.Now().Add(skew).UnixMilli()
		var set wal.Unit
		set.Add(0, []byte("SET"), []byte("k"), []byte("v"))
		set.Add(0, []byte("PEXPIREAT"), []byte("k"), fmt.Append(nil, end))
		for i, want := range []string{":1", ":1", ":0"} {
			if err := l.engine.Apply(l.engine.Position().Next(wal.KindEffects, 1, end+int64(i)*1000, set.AppendTo(nil))); err != nil {
				t.Fatal(err)
			}
			c.Expect([2]string{"EXISTS k", want}, [2]string{"EVAL return(#redis.call(ARGV[1],ARGV[2])) 0 keys *", want})
			plain.Expect([2]string{"EXISTS k", byOwnClock})
		}
	}
}

// A Sentinel has named the node, which steps down or restarts before the client connects.
func TestNewReplicaServesSentinelClientsFreshReads(t *testing.T) {
	for _, wasPrimary := range []bool{true, false} {
		bubble.Test(t, func(t *testing.T) {
			var s *served
			e := engine.New(engine.Config{Clients: func(yield func(*engine.Session) bool) { s.Sessions(yield) }})
			s = &served{t: t, settings: &Settings{}}
			s.settings.Init()
			s.settings.MaxClients.Store(10)
			s.settings.Engine, e.Limits.Reply = &e.Limits, s.settings.ReplyLimit
			s.Server = New(e, Config{Settings: s.settings, Logger: slog.New(slog.DiscardHandler), Nodes: Nodes{Elected: func() bool { return false }}})
			defer s.Close()
			e.Ready()
			e.MetPrimary()
			if wasPrimary {
				time.Sleep(time.Minute)
				enginetest.Lead(e).StepDown()
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go e.Fresh.Run(ctx, func(context.Context) (uint64, error) { return 0, errors.New("asked etcd") })

			get := func(setup string) string {
				client, conn := net.Pipe()
				defer client.Close()
				s.welcome(conn, Arrival{Moved: func(net.Conn, json.RawMessage, []byte) {}})
				if _, err := io.WriteString(client, setup+"\r\nGET k\r\n"); err != nil {
					t.Fatal(err)
				}
				replies := bufio.NewScanner(client)
				replies.Scan()
				replies.Scan()
				return replies.Text()
			}
			if got := get("PING"); !strings.Contains(got, "asked etcd") {
				t.Errorf("was primary %v: the read was not fresh: %q", wasPrimary, got)
			}
			if got := get("READONLY"); got != "$-1" {
				t.Errorf("was primary %v: after READONLY: %q", wasPrimary, got)
			}
			time.Sleep(5 * time.Second)
			if got := get("PING"); got != "$-1" {
				t.Errorf("was primary %v: later: %q", wasPrimary, got)
			}
		})
	}
}
