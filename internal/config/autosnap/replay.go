package autosnap

import (
	"sync"
	"time"
)

// DefaultReplayTime is the default ReplayLimit.
const DefaultReplayTime = 3 * time.Second

// replayLimitPer is the size of a snapshot that takes about as long to make as DefaultReplayTime.
const replayLimitPer = 256 << 20

// ReplayLimit bounds the time to execute the log after the newest snapshot. The log's size says little about
// that: a ZUNIONSTORE of a few bytes can take seconds. It applies per 256 MiB of a larger snapshot. 0 is no limit.
type ReplayLimit time.Duration

// Reached reports whether a replay takes too long after a snapshot of so many bytes.
func (l ReplayLimit) Reached(replay time.Duration, data int64) bool {
	return l > 0 && float64(replay) >= float64(l)*max(1, float64(data)/replayLimitPer)
}

const (
	// markEvery is the least time that a ReplayMeter attributes to an entry. Less is carried over to the next one.
	markEvery = 10 * time.Millisecond
	// maxMarks bounds its memory.
	maxMarks = 1024
)

// ReplayMeter records how long a node took to execute the entries of its log, as an estimate of the time to
// replay them. Between may be called at any time; the caller serializes the other methods. The zero value is ready.
type ReplayMeter struct {
	pending time.Duration

	mu    sync.Mutex
	marks []replayMark
}

// replayMark has the time of the entries after the previous mark, up to seq.
type replayMark struct {
	seq  uint64
	took time.Duration
}

// Add records time spent on the entry that the next call of Logged names.
func (m *ReplayMeter) Add(d time.Duration) { m.pending += d }

// Logged attributes the added time to an entry, which must not precede that of the previous call.
func (m *ReplayMeter) Logged(seq uint64) {
	if m.pending >= markEvery {
		m.mark(seq)
	}
}

func (m *ReplayMeter) mark(seq uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.marks) == maxMarks {
		m.mergeSmallestPair()
	}
	m.marks, m.pending = append(m.marks, replayMark{seq, m.pending}), 0
}

// mergeSmallestPair gives the time of a mark to the next one. It weighs each pair against the time after it,
// which keeps the relative error of Between small however long the node runs.
func (m *ReplayMeter) mergeSmallestPair() {
	best, least, later := 0, 1.0, time.Duration(0)
	for i := len(m.marks) - 2; i >= 0; i-- {
		later += m.marks[i+1].took
		if share := float64(m.marks[i].took+m.marks[i+1].took) / float64(m.marks[i].took+later); share < least {
			best, least = i, share
		}
	}
	m.marks[best+1].took += m.marks[best].took
	m.marks = append(m.marks[:best], m.marks[best+1:]...)
}

// Loaded starts over with data that was loaded up to an entry, after a replay that took so long.
func (m *ReplayMeter) Loaded(seq uint64, took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.marks, m.pending = append(m.marks[:0], replayMark{seq, took}), 0
}

// Between returns the time of the entries after one seq, up to and including another.
func (m *ReplayMeter) Between(after, upTo uint64) (took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range m.marks {
		if k.seq > after && k.seq <= upTo {
			took += k.took
		}
	}
	return took
}
