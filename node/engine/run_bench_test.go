package engine_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/wal"
)

// discarding is a connection that drops its pushes.
type discarding struct{ listener }

func (*discarding) Push([]byte, uint64, uint64) {}

// forgetful is a log that drops its units, so that a write costs only the engine's time.
type forgetful struct{ *enginetest.Log }

func (f forgetful) Add(*wal.Unit) (uint64, error) { return f.Committed(), nil }

// BenchmarkRun is one command in a batch. The channel has 100 subscribers.
func BenchmarkRun(b *testing.B) {
	e, log, _ := primary()
	e.Lock()
	defer e.Unlock()
	e.Lead(forgetful{log})
	defer e.Begin(time.Now()).Answered()
	for id := range int64(100) {
		enginetest.Run(b, e, e.NewSession(id+2, engine.Peer{}, &discarding{}), "SUBSCRIBE", "channel")
	}
	s, out := e.NewSession(1, engine.Peer{}, &discarding{}), &resp.Writer{}
	enginetest.Run(b, e, s, "SET", "key", "value")
	for _, request := range []string{"GET key", "SET key value", "PUBLISH channel message"} {
		args := bytes.Fields([]byte(request))
		b.Run(string(args[0]), func(b *testing.B) {
			for b.Loop() {
				out.B = out.B[:0]
				if _, err := e.Run(s, out, args); err != nil || out.B[0] == '-' {
					b.Fatalf("%s, %v", out.B, err)
				}
			}
		})
	}
}
