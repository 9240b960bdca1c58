package relay

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestAdmittedClientsAreNotPending(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var silent atomic.Bool
		n := startSharedNode(t, func(s *mux.Stream, _ channel.Passed) {
			if !silent.Load() {
				greet(s, "")
			}
			_, _ = io.Copy(io.Discard, s)
		})
		var log strings.Builder
		r := n.relay
		r.cfg.MostPending, r.cfg.Most, r.cfg.Logger = 2, func() int { return 5 }, slog.New(slog.NewTextHandler(&log, nil))
		for _, limit := range []struct {
			refused uint64
			logged  string
		}{{1, "5 clients, by this process's maxclients"}, {4, "2 clients that have sent nothing"}} {
			var clients []net.Conn
			for range 6 {
				clients = append(clients, n.connect())
				time.Sleep(time.Second)
			}
			if got := r.failures.total.Load(); got != limit.refused || !strings.Contains(log.String(), limit.logged) {
				t.Errorf("%d refusals, want %+v: %s", got, limit, &log)
			}
			for _, c := range clients {
				c.Close()
			}
			time.Sleep(2 * time.Minute)
			r.failures.total.Store(0)
			silent.Store(true)
		}
	})
}
