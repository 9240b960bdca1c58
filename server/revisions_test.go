package server

import (
	"errors"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
)

func TestOnlyAnUnusedRevisionIsSuperseded(t *testing.T) {
	dir, state, _ := servertest.NewHome(t, time.Now())
	author := &supervisor{dir: dir, self: state.Self, log: servertest.Quiet}
	s := revisions.Writer{Self: roster.Machine{ID: "two"}, Peers: peer.NewClient(dir), State: author.state}
	defer s.Peers.Close()
	author.saved.Store(&state)
	latest := founding.Revision{Number: 1, Author: state.Self.ID}
	if s.CheckSuperseding(t.Context(), home.Secrets{}, latest) == nil {
		t.Error("the revision of a silent machine is superseded")
	}
	stop, err := author.listen()
	must(t, err)
	defer stop()
	must(t, s.CheckSuperseding(t.Context(), home.Secrets{}, latest))
	author.mu.Lock()
	author.secrets.Revision = 1
	author.mu.Unlock()
	if err := s.CheckSuperseding(t.Context(), home.Secrets{}, latest); !errors.Is(err, founding.ErrConcurrent) {
		t.Errorf("one that its author has adopted: %v", err)
	}
}
