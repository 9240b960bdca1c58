package exporter

import (
	"context"
	"errors"
	"slices"
	"sync"
)

const (
	// maxBacklog bounds a backlog, apart from its oldest part. It need only cover what a broken connection loses.
	maxBacklog = 16 << 20
	// maxHistories is the number of replicas of a shard, connected or not.
	maxHistories = 4
)

// backlog is the end of a replication stream. Offsets count the bytes since the full sync.
type backlog struct {
	parts      [][]byte
	start, end int64
}

func (b *backlog) add(part []byte) {
	b.parts, b.end = append(b.parts, part), b.end+int64(len(part))
	b.trim(b.end - maxBacklog)
}

// trim drops the parts that end at or before an offset.
func (b *backlog) trim(offset int64) {
	for len(b.parts) > 0 && b.start+int64(len(b.parts[0])) <= offset {
		b.start += int64(len(b.parts[0]))
		b.parts[0], b.parts = nil, b.parts[1:]
	}
}

// after returns the stream after an offset, unless some of it is gone.
func (b *backlog) after(offset int64) (parts [][]byte, ok bool) {
	if offset < b.start || offset > b.end {
		return nil, false
	}
	b.trim(offset)
	if parts = slices.Clone(b.parts); len(parts) > 0 {
		parts[0] = parts[0][offset-b.start:]
	}
	return parts, true
}

// history is the stream of one replica, across its connections.
type history struct {
	id string

	mu      sync.Mutex
	at      mark // at the end of the backlog
	backlog backlog

	holder *holder // nil while no replica is connected; guarded by histories.mu
}

func (h *history) progress() (at mark, unacknowledged int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.at, h.backlog.end - h.backlog.start
}

func (h *history) add(part []byte, at mark) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.backlog.add(part)
	h.at = at
}

func (h *history) acknowledge(offset int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.backlog.trim(offset)
}

func (h *history) after(offset int64) ([][]byte, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.backlog.after(offset)
}

// holder is the connection that extends a history.
type holder struct {
	disconnect context.CancelFunc
	released   chan struct{}
}

// histories are those of a shard, least recently used first.
type histories struct {
	mu  sync.Mutex
	all []*history
}

var errTooManyReplicas = errors.New("the exporter has too many replicas of this shard")

// begin returns a new history, which the caller releases.
func (hs *histories) begin(id string, disconnect context.CancelFunc) (*history, error) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if len(hs.all) == maxHistories {
		idle := slices.IndexFunc(hs.all, func(h *history) bool { return h.holder == nil })
		if idle < 0 {
			return nil, errTooManyReplicas
		}
		hs.all = slices.Delete(hs.all, idle, idle+1)
	}
	h := &history{id: id, holder: &holder{disconnect, make(chan struct{})}}
	hs.all = append(hs.all, h)
	return h, nil
}

// resume returns a history, which the caller releases, or nil. It disconnects the former holder, which may not have
// noticed that its replica is gone.
func (hs *histories) resume(id string, disconnect context.CancelFunc) *history {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for {
		i := slices.IndexFunc(hs.all, func(h *history) bool { return h.id == id })
		if i < 0 {
			return nil
		}
		h, former := hs.all[i], hs.all[i].holder
		if former == nil {
			h.holder = &holder{disconnect, make(chan struct{})}
			return h
		}
		hs.mu.Unlock()
		former.disconnect()
		<-former.released
		hs.mu.Lock()
	}
}

// release ends a connection's use of a history. With keep, the replica can resume it.
func (hs *histories) release(h *history, keep bool) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	close(h.holder.released)
	h.holder = nil
	if hs.all = slices.DeleteFunc(hs.all, func(other *history) bool { return other == h }); keep {
		hs.all = append(hs.all, h)
	}
}
