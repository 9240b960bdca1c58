package server

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/test/bubble"
)

type fixedInput struct {
	net.Conn
	input io.Reader
}

func (c fixedInput) Read(b []byte) (int, error) { return c.input.Read(b) }

// sendAndEnd connects a client whose input is requests, separated by ";", and then the error end.
func (s *served) sendAndEnd(a Arrival, requests string, end error) (replies func() string) {
	client, server := net.Pipe()
	input := strings.NewReader(strings.ReplaceAll(requests+";", ";", "\r\n"))
	s.welcome(fixedInput{server, io.MultiReader(input, iotest.ErrReader(end))}, a)
	return func() string {
		b, _ := io.ReadAll(client)
		return strings.Join(strings.Fields(string(b)), " ")
	}
}

// longSearch runs in the background after createIndex, because it has to build the index.
const longSearch = "FT.SEARCH i * LIMIT 0 0 TIMEOUT 0"

func createIndex(s *served) {
	talk(s.t, s).Expect(
		[2]string{`EVAL "for i=1,20000 do redis.call('HSET',i,'n',i) end return 1" 0`, ":1"},
		[2]string{"FT.CREATE i SCHEMA n NUMERIC", "+OK"})
}

func TestHalfCloseIsAnsweredAfterABackgroundSearch(t *testing.T) {
	eachHalfClose(t, func(t *testing.T, s *served, c *commandtest.Talker, halfClose func()) {
		createIndex(s)
		c.Send(longSearch + "\r\nSET k v")
		halfClose()
		expectRest(t, c, "*1\r\n:20000\r\n+OK\r\n")
	})
}

func TestResetEndsABackgroundSearch(t *testing.T) {
	s := serve(t)
	createIndex(s)
	if got := s.sendAndEnd(Arrival{}, longSearch, syscall.ECONNRESET)(); got != "" {
		t.Errorf("got %q", got)
	}
	s.blocked(0)
}

func TestHalfCloseIsAnsweredAfterAFreshRead(t *testing.T) {
	l := serveLagging(t)
	c := l.reader()
	l.writer.Get("SET k v")
	c.Send("GET k")
	c.Conn.(*net.TCPConn).CloseWrite()
	l.follow(1)
	expectRest(t, c, "$1\r\nv\r\n")
}

type onlyNode struct{}

func (onlyNode) View() *cluster.View {
	return &cluster.View{Self: "self", Slots: cluster.Unsharded(), Shards: []cluster.Shard{{Primary: &cluster.Node{ID: "self", Health: cluster.Online}}}}
}

func TestHalfCloseDuringAClusterHold(t *testing.T) {
	for _, c := range []struct {
		requests string
		end      error
		hold     time.Duration
		want     string
	}{
		{"SET k v;GET k", io.EOF, time.Second, "+OK $1 v"},
		{"SET k v", syscall.ECONNRESET, time.Second, ""},
		{"SET k v", io.EOF, halfCloseGrace + time.Second, ""},
		{"RPUSH k x;BLPOP k 0;PING", io.EOF, time.Second, ":1"},
		{"RPUSH k x;MULTI;BLPOP k 0;EXEC", io.EOF, time.Second, ":1 +OK +QUEUED *1 *2 $1 k $1 x"},
		{"XGROUP CREATE k g 0 MKSTREAM;XREADGROUP GROUP g c STREAMS k >", io.EOF, time.Second, "+OK *-1"},
		{"XADD k 1-1 f v;XGROUP CREATE k g 0;XREADGROUP GROUP g c BLOCK 0 STREAMS k >", io.EOF, time.Second, "$3 1-1 +OK"},
	} {
		bubble.Test(t, func(t *testing.T) {
			s := &served{t: t, settings: &Settings{}}
			e := engine.New(engine.Config{
				Keyspace: keyspace.New(keyspace.Config{Slots: true}), Cluster: onlyNode{},
				Clients: func(yield func(*engine.Session) bool) { s.Sessions(yield) },
			})
			e.Router.Settings.HoldTimeout = time.Hour.Milliseconds()
			s.settings.Init()
			s.settings.MaxClients.Store(10)
			s.settings.Engine, e.Limits.Reply = &e.Limits, s.settings.ReplyLimit
			s.Server = New(e, Config{Settings: s.settings, Logger: slog.New(slog.DiscardHandler)})
			defer s.Close()
			replies := s.sendAndEnd(Arrival{Cluster: true}, c.requests, c.end) // held, as the node is loading
			time.Sleep(c.hold)
			enginetest.Lead(e)
			e.Router.ViewChanged()
			if got := replies(); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		})
	}
}
