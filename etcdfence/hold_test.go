package etcdfence

import (
	"testing"
	"time"

	levels "github.com/redoubtdb/redoubt/wal/level"
)

func TestHoldKeepsAConcurrentFinalization(t *testing.T) {
	const next = levels.Automatic + 1
	e := newEnv(t)
	s := e.open()
	got, err := s.UpdateHold(e.ctx(), func(h levels.Hold) levels.Hold {
		_, err := s.UpdateHold(e.ctx(), func(h levels.Hold) levels.Hold { return h.Finalize(next) })
		e.ok(err)
		return h.Step(time.Now(), next, false)
	})
	if err != nil || got != (levels.Hold{Finalized: next}) {
		t.Errorf("got %+v, %v", got, err)
	}
}
