package server

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/node/engine/stats"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// single is whether connections have a goroutine each.
var single bool

// testLoops is how many event loops a test's server has. With two, consecutive clients are on different loops, and
// every other one on the same. The tests of other packages have one.
func testLoops() int {
	if single {
		return 0
	}
	return 2
}

// TestMain runs all tests twice: over event loops, and without them. Except in CI, -short omits the second run.
func TestMain(m *testing.M) {
	flag.Parse()
	iobuf.Poison()
	ways := []bool{false, true}
	if testing.Short() && os.Getenv(testenv.TierVar) != testenv.CITier {
		ways = ways[:1]
	}
	for _, single = range ways {
		if code := m.Run(); code != 0 {
			fmt.Printf("with a goroutine for each connection: %v\n", single)
			os.Exit(code)
		}
	}
}

// served is an engine with a log in memory, and clients that reach it.
type served struct {
	*Server
	t        *testing.T
	log      *enginetest.Log
	settings *Settings
	addr     string
}

// serve makes a primary that serves until the end of the test, and knows further commands.
func serve(t *testing.T, rows ...*command.Command) *served {
	t.Helper()
	s := serveReplica(t, rows...)
	s.log = enginetest.Lead(s.engine)
	return s
}

// serveReplica makes a replica that has caught up with an empty log.
func serveReplica(t *testing.T, rows ...*command.Command) *served {
	t.Helper()
	return serveWith(t, Nodes{}, rows...)
}

// serveWith is serveReplica with a channel to other nodes.
func serveWith(t *testing.T, nodes Nodes, rows ...*command.Command) *served {
	t.Helper()
	return serveEngine(t, nodes, engine.Config{Table: command.NewTable(command.Data(), engine.Rows(), rows)})
}

// serveEngine is serveWith for any engine.
func serveEngine(t *testing.T, nodes Nodes, cfg engine.Config) *served {
	t.Helper()
	nodes.Leads, nodes.Begin = func(int64) bool { return true }, func(int64) {}
	ln, err := Listen("127.0.0.1:0", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	s := &served{t: t, settings: &Settings{}, addr: ln.Addr()}
	cfg.Clients = func(yield func(*engine.Session) bool) { s.Sessions(yield) }
	e := engine.New(cfg)
	s.settings.Init()
	s.settings.MaxClients.Store(1000)
	s.settings.Engine, e.Limits.Reply = &e.Limits, s.settings.ReplyLimit
	s.Server = New(e, Config{
		Settings: s.settings, Listeners: ln, Loops: testLoops(), Handshake: time.Minute, Logger: slog.New(slog.DiscardHandler),
		Nodes: nodes,
	})
	e.Ready()
	e.MetPrimary()
	s.Start()
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// servePipes makes a primary without listeners or loops, for tests in virtual time.
func servePipes(t *testing.T) *served {
	t.Helper()
	s := &served{t: t, settings: &Settings{}}
	e := engine.New(engine.Config{
		Table:   command.NewTable(command.Data(), engine.Rows()),
		Clients: func(yield func(*engine.Session) bool) { s.Sessions(yield) },
	})
	s.settings.Init()
	s.settings.MaxClients.Store(1000)
	s.settings.Engine, e.Limits.Reply = &e.Limits, s.settings.ReplyLimit
	s.Server = New(e, Config{Settings: s.settings, Handshake: time.Minute, Logger: slog.New(slog.DiscardHandler)})
	e.Ready()
	e.MetPrimary()
	s.log = enginetest.Lead(e)
	t.Cleanup(func() { s.Close() })
	return s
}

// pipe connects a client to s. It has no buffer, so a client that does not read is stuck at once.
func (s *served) pipe() net.Conn {
	client, server := net.Pipe()
	s.t.Cleanup(func() { client.Close() })
	s.welcome(server, Arrival{})
	return client
}

// ask sends a request and returns the first line of its reply. The rest of the reply stays unread.
func ask(t *testing.T, nc net.Conn, request string) string {
	t.Helper()
	if _, err := io.WriteString(nc, request+"\r\n"); err != nil {
		t.Fatal(err)
	}
	var line []byte
	for b := make([]byte, 1); b[0] != '\n'; line = append(line, b[0]) {
		if _, err := io.ReadFull(nc, b); err != nil {
			t.Fatal(err)
		}
	}
	return strings.TrimSpace(string(line))
}

// talk is a client of s.
func talk(t *testing.T, s *served) *commandtest.Talker {
	t.Helper()
	return commandtest.Talk(t, s.addr)
}

// conn is the server's end of a client.
func (s *served) conn(c *commandtest.Talker) *conn {
	var found *conn
	s.each(func(other *conn) {
		if fmt.Sprint(other.session.ID()) == c.ID {
			found = other
		}
	})
	return found
}

// view is what the engine tells of itself.
func (s *served) view() *engine.View {
	s.engine.Lock()
	defer s.engine.Unlock()
	return s.engine.View()
}

// calls is what INFO commandstats tells of a command.
func (s *served) calls(name string) stats.CommandView {
	for _, c := range s.view().ByCommand {
		if c.Name == name {
			return c
		}
	}
	return stats.CommandView{}
}

// blocked waits until so many clients wait for a key or the end of CLIENT PAUSE.
func (s *served) blocked(want int) {
	s.t.Helper()
	testenv.Eventually(s.t, testenv.Patience, "clients to be blocked", func(context.Context) error {
		if got := s.view().Blocked; got != want {
			return fmt.Errorf("%d are, want %d", got, want)
		}
		return nil
	})
}
