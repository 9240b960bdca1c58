package backup

import "time"

// ErrStray and StrayLife are for tests, and so is Elapse: as if w had been elected so much
// earlier.
var ErrStray = errStray

const StrayLife = strayLife

func (w *Worker) Elapse(d time.Duration) { w.elected = w.elected.Add(-d) }

// SetGrace shortens the time for which the log of a removed shard is always kept.
func (w *Worker) SetGrace(d time.Duration) { w.grace = d }

// NewPoolWith is NewPool with the machine's free memory and disk.
var NewPoolWith = newPool
