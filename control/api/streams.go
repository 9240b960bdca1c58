package api

import (
	"fmt"
	"net/http"
	"sync"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
)

// DefaultChangesMemory is Access.ChangesMemory when that is 0.
const DefaultChangesMemory = 1 << 30

const (
	maxStreams        = 16
	maxStreamsOfToken = 4
)

// streams bounds the streams of changes that one control plane serves. They hold no slot of a request.
type streams struct {
	memory  bytesize.Size
	closing chan struct{} // closed when the server is
	close   func()

	mu    sync.Mutex
	open  int
	of    map[string]int // by token
	taken bytesize.Size
}

func newStreams(memory bytesize.Size) *streams {
	s := &streams{memory: memory, closing: make(chan struct{}), of: map[string]int{}}
	s.close = sync.OnceFunc(func() { close(s.closing) })
	return s
}

func busy(format string, args ...any) error {
	return &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemBusy, title: "Busy", detail: fmt.Sprintf(format, args...), retryAfter: 5}
}

// take finds room for a stream that holds so much of a cluster's data, until done is called.
func (s *streams) take(token string, data bytesize.Size) (done func(), err error) {
	const elsewhere = "run `redoubt changes` with --etcd and --store"
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case data > s.memory:
		return nil, &refusal{status: http.StatusRequestEntityTooLarge, kind: wire.ProblemTooLarge, title: "Too large", detail: fmt.Sprintf(
			"values, deltas and snapshot need the node_memory of each shard that they hold, %s in total, but the control plane's --changes-memory is %s: raise it, or %s", data, s.memory, elsewhere)}
	case s.open >= maxStreams || s.of[token] >= maxStreamsOfToken:
		return nil, busy("a control plane serves at most %d streams, and %d per token: close one, or %s", maxStreams, maxStreamsOfToken, elsewhere)
	case s.taken+data > s.memory:
		return nil, busy("other streams with values, deltas or snapshot are using the control plane's --changes-memory: try again, or %s", elsewhere)
	}
	s.open, s.of[token], s.taken = s.open+1, s.of[token]+1, s.taken+data
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.open, s.of[token], s.taken = s.open-1, s.of[token]-1, s.taken-data
		if s.of[token] == 0 {
			delete(s.of, token)
		}
	}, nil
}
