package s3segments

import "time"

// patience is how long a segment may take before writers who find no room stop waiting for it. It is below the time after which
// Redis clients commonly give up: a refusal tells them more than a timeout.
const patience = 2 * time.Second

// Advancing tells whether it is worth waiting for room in the head: a whole segment is being sealed, and that has
// neither failed nor taken long.
func (s *Sealer) Advancing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.patienceLeft() > 0
}

// LongestStall is how long writers are paced by a Sealer that frees no room. After that it is an outage, which pacing cannot bridge.
const LongestStall = 15 * time.Second

// Stalled returns for how long the Sealer has freed no room in the head, and whether writers are to be paced: a whole
// segment has waited for less than LongestStall, and Run has not ended.
func (s *Sealer) Stalled() (d time.Duration, paces bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.dueAt), s.paces()
}

// paces is the second result of Stalled. The caller has the lock.
func (s *Sealer) paces() bool {
	return s.stopped == nil && s.backlog.bytes >= s.limits.size && time.Since(s.dueAt) < LongestStall
}

// Allowance is how many more bytes may be committed before the next segment has left the head, if the head is to shrink
// while writes go on. It is not positive when there are none.
func (s *Sealer) Allowance() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(s.allowance)
}

// allowance is writers' share of the room that sealing makes, in bytes of the head.
type allowance int64

// afterSegment gives writers half of a segment that has left. What they did not use of the one before is gone.
func (a allowance) afterSegment(stored int64) allowance { return min(a, 0) + allowance(stored/2) }

// afterCommit charges a commit. Only writers who were paced can owe something: what came in
// during an outage would otherwise keep them waiting long after it.
func (a allowance) afterCommit(stored int64, paced bool) allowance {
	if a -= allowance(stored); !paced {
		return max(a, 0)
	}
	return a
}

// patienceLeft is for how long the Sealer is Advancing if nothing changes. The caller has the lock.
func (s *Sealer) patienceLeft() time.Duration {
	if s.failed != nil || s.stopped != nil || s.backlog.bytes < s.limits.size {
		return 0
	}
	return s.limits.patience - time.Since(s.movedAt)
}
