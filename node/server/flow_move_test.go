package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/flow"
)

// A request that waits has not run, so the next primary gets it, at once.
func TestWaitingRequestsMove(t *testing.T) {
	upload := setOfSize("k", 3<<20) + "\r\n"
	for name, c := range map[string]struct {
		request, wantRest string
	}{
		"command":   {"LPOP q\r\n", "*2\r\n$4\r\nLPOP\r\n$1\r\nq\r\n"},
		"blocked":   {"BLPOP q 0\r\n", "*3\r\n$5\r\nBLPOP\r\n$1\r\nq\r\n$1\r\n0\r\n"},
		"upload":    {upload, upload[:64<<10]},
		"discarded": {request: setOfSize("k", 2*testBudget)[:1<<10]}, // closed: the rest must not be taken for commands
	} {
		t.Run(name, func(t *testing.T) {
			underBudget(t, func(t *testing.T, s *served) {
				s.nodes.Leads = func(int64) bool { return true }
				s.peer().do(eachElement(1, testJob, "redis.call('RPUSH', 'q', v)"), "$-1")
				s.fillBudget()
				_, _ = io.WriteString(s.pipe(), upload[:1<<20]) // it has the overdraft

				client, served := net.Pipe()
				defer client.Close()
				var rest []byte
				moved := false
				s.welcome(served, Arrival{Primary: true, Moved: func(_ net.Conn, _ json.RawMessage, early []byte) { rest, moved = early, true }})
				go func() { _, _ = io.WriteString(client, c.request) }()
				synctest.Wait()
				if c.wantRest != "" && s.Waiting() != 1 {
					t.Fatalf("%d clients wait", s.Waiting())
				}

				began := time.Now()
				s.MoveOn()
				s.log.StepDown()
				s.EndOfTerm()
				synctest.Wait()
				if moved != (c.wantRest != "") || string(rest) != c.wantRest || time.Since(began) > 0 {
					t.Errorf("after %v, moved: %v, with %d bytes: %.60q", time.Since(began), moved, len(rest), rest)
				}
			})
		})
	}
}

// The node does not read the stream of a waiting upload, nor answer that of a waiting read.
func TestWaitingStreamsStopNoLink(t *testing.T) {
	eachRelay(t, func(t *testing.T, s *relayed) {
		s.defaultShare(testBudget)
		clients := s.crowd()
		reader, uploader, others := clients[0], clients[1], clients[2:]
		reader.Get(fmt.Sprint("SETRANGE k ", testJob-1, " x"))

		// This account fills the budget, and has the overdraft. It belongs to no connection, so it is never evicted.
		var hog flow.Account
		hog.Open(s.memory)
		hog.Reserve(&flow.Ticket{}, testBudget)
		hog.AddUnsent(testBudget)

		reader.Send("GET k")
		uploaded := make(chan error)
		go func() {
			_, err := io.WriteString(uploader.Conn, setOfSize("x", 3<<20)+"\r\n")
			uploaded <- err
		}()
		s.awaitTrue("both to wait", func() bool { return s.Waiting() == 2 })
		for _, c := range others {
			c.Expect([2]string{"PING", "+PONG"})
		}

		hog.Close()
		noError(t, <-uploaded)
		if got, value := uploader.Reply(), reader.Reply(); got != "+OK" || len(value) != testJob {
			t.Errorf("the upload got %.60q, and the read %d bytes", got, len(value))
		}
		s.wantNoLosses()
	})
}

// Each link frames the message for its stream, which must not make a copy for each.
func TestRelayedMessageCountsOnce(t *testing.T) {
	eachRelay(t, func(t *testing.T, s *relayed) {
		const size = 1_000_000
		s.defaultShare(testBudget)
		var subscribers []*commandtest.Talker
		for range 20 {
			c := commandtest.Whisper(t, s.port)
			c.Get("SUBSCRIBE c")
			subscribers = append(subscribers, c)
		}
		publisher := talk(t, s.served)
		s.log.Hold()
		publisher.Send("SET k v\r\n*3\r\n$7\r\nPUBLISH" + setOfSize("c", size)[len("*3\r\n$3\r\nSET"):])
		s.awaitTrue("the message to wait for the commit", func() bool { return s.engine.Commits.Waiting() > len(subscribers) && s.memory.Replies() > size })
		if held := s.memory.Replies(); held > 2*size {
			t.Errorf("the message takes %d bytes", held)
		}

		s.log.Release()
		for _, c := range subscribers {
			if got := strings.Count(c.Reply(), "v"); got != size {
				t.Errorf("a subscriber got %d bytes", got)
			}
		}
		s.wantNoLosses()
	})
}
