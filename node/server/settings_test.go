package server

import (
	"testing"

	"github.com/redoubtdb/redoubt/node/engine"
)

// The reply's length follows from the maxmemory-clients and
// client-output-buffer-limit in force, whichever allows less.
func TestReplyLimit(t *testing.T) {
	for _, c := range []struct {
		memory, hard int64
		want         int
	}{{0, 0, 0}, {1000 << 10, 0, 500 << 10}, {0, 300, 300}, {1000 << 10, 300, 300}, {1000 << 10, 800 << 10, 500 << 10}} {
		s := &Settings{Engine: &engine.Limits{}}
		s.ClientShare.Store(c.memory)
		s.Output.Store(&OutputLimits{ClassNormal: {Hard: c.hard}})
		if got := s.ReplyLimit(); got != c.want {
			t.Errorf("maxmemory-clients %d, hard limit %d: %d, want %d", c.memory, c.hard, got, c.want)
		}
	}
}
