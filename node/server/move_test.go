package server

import (
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// A client that does not read its replies has moveWithin after the end of its own term to move. The
// deadline of an earlier term of the same node does not close it.
func TestEachFailoverHasItsOwnDeadline(t *testing.T) {
	for wait, moves := range map[time.Duration]bool{moveWithin - time.Millisecond: true, moveWithin + time.Millisecond: false} {
		bubble.Test(t, func(t *testing.T) {
			var s *Server
			e := engine.New(engine.Config{Clients: func(yield func(*engine.Session) bool) { s.Sessions(yield) }})
			settings := &Settings{}
			settings.Init()
			settings.MaxClients.Store(10)
			settings.Engine = &e.Limits
			s = New(e, Config{Settings: settings, Nodes: Nodes{Leads: func(int64) bool { return true }}, Logger: slog.New(slog.DiscardHandler)})
			defer s.Close()
			e.Ready()
			e.MetPrimary()
			failOver := func(log *enginetest.Log) {
				s.MoveOn()
				log.StepDown()
				s.EndOfTerm()
			}
			failOver(enginetest.Lead(e))

			s.Stay()
			log := enginetest.Lead(e)
			client, served := net.Pipe()
			defer client.Close()
			moved := make(chan struct{}, 1)
			s.welcome(served, Arrival{Primary: true, Moved: func(net.Conn, json.RawMessage, []byte) { moved <- struct{}{} }})
			if _, err := io.WriteString(client, "PING\r\n"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(moveWithin / 2)
			failOver(log)
			time.Sleep(wait)

			_, err := io.ReadFull(client, make([]byte, len("+PONG\r\n")))
			synctest.Wait()
			if (err == nil) != moves || (len(moved) == 1) != moves {
				t.Errorf("after %v: read %v, moved %d times", wait, err, len(moved))
			}
		})
	}
}
