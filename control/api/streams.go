package api

import (
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

// DefaultChangesMemory is Access.ChangesMemory when that is 0.
const DefaultChangesMemory = 1 << 30

const (
	maxStreams        = 16
	maxStreamsOfToken = 4
)

// streams bounds the streams of changes that one control plane serves. They hold no slot of a request.
type streams struct {
	memory  *changes.Budget
	closing chan struct{} // closed when the server is
	close   func()

	mu   sync.Mutex
	open int
	of   map[string]int // by token
}

func newStreams(memory bytesize.Size) *streams {
	s := &streams{memory: changes.NewBudget(memory), closing: make(chan struct{}), of: map[string]int{}}
	s.close = sync.OnceFunc(func() { close(s.closing) })
	return s
}

func busy(format string, args ...any) *refusal {
	return &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemBusy, title: "Busy", detail: fmt.Sprintf(format, args...), retryAfter: 5}
}

// take finds room for a stream, until done is called.
func (s *streams) take(token string) (done func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open >= maxStreams || s.of[token] >= maxStreamsOfToken {
		return nil, busy("a control plane serves at most %d streams, and %d per token: close one, or run `redoubt changes` with --etcd and --store", maxStreams, maxStreamsOfToken)
	}
	s.open, s.of[token] = s.open+1, s.of[token]+1
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.open, s.of[token] = s.open-1, s.of[token]-1
		if s.of[token] == 0 {
			delete(s.of, token)
		}
	}, nil
}

// streamBusy refuses or ends a stream that lacks memory because of other streams.
func streamBusy(err error) error {
	refused := busy("other streams with values, deltas or snapshot are using the changes-memory: try again, close one, or raise it with `redoubt server set --changes-memory`")
	waiting, ok := errors.AsType[*changes.BusyError](err)
	if ok && !waiting.Start.Snapshot { // a later snapshot misses nothing
		refused.resume = waiting.Start.String()
	}
	return refused
}

// streamTooLarge refuses or ends a stream that exceeds --changes-memory by itself.
func streamTooLarge(e *changes.TooLargeError) error {
	// A quarter more leaves room to grow, and to rebuild keys.
	const step = 1 << 30
	enough := (e.Size + e.Size/4 + step - 1) / step * step
	return &refusal{status: http.StatusRequestEntityTooLarge, kind: wire.ProblemTooLarge, title: "Too large", detail: fmt.Sprintf(
		"the stream needs %s of memory, but changes-memory is %s: select fewer keys with --match, or run `redoubt server set --changes-memory %s` (without servers, pass that flag to `redoubt control`)",
		e.Size.Human(), e.Limit, enough)}
}
