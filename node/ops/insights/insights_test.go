package insights

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// stepCounter is an engine whose search for large keys never ends.
type stepCounter struct {
	Engine
	steps atomic.Int64
}

func (e *stepCounter) Advance(*engine.Search) time.Duration {
	e.steps.Add(1)
	return time.Millisecond
}

func (e *stepCounter) SlowCommands(time.Duration) *insight.Keys { return &insight.Keys{} }

func TestLargeKeysAreSearchedOnlyOnRequest(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		e := &stepCounter{}
		c := New(Env{Engine: e, Status: func(insight.Question) insight.Report { return insight.Report{} }})
		c.observers = []etcdfence.NodeInfo{{Key: "observer"}}
		go func() { _ = c.searchLargeKeys(t.Context()) }()
		for _, q := range []insight.Question{{}, {Keys: true}, {Keys: true, Search: true}, {}} {
			if _, err := c.Report("observer", q); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * interestLasts)
			if steps := e.steps.Swap(0); (steps > 0) != q.Search {
				t.Errorf("%d steps after %+v", steps, q)
			}
		}
	})
}
