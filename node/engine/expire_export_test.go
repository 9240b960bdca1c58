package engine

import "time"

// ExpireRound runs one background round, as if the previous one had ended at the given time.
func (e *Engine) ExpireRound(previous time.Time) { e.expiry.inBackground(e, previous) }
