package engine

import "time"

// A blocked XREADGROUP CLAIM also waits for pending entries to become idle. Its command says when the
// next one will be (command.Wait.Retry), and a timer runs it again then. Whatever may bring that time
// forward runs the command again at once.

// PendingChanged implements command.PendingListener.
func (e *Engine) PendingChanged(db int, key []byte) {
	if q := e.waits.queues[watchKey{db, string(key)}]; q != nil && q.claims > 0 {
		e.wake(db, key)
	}
}

// retryAt has the command of b run again at a time in Unix milliseconds, instead of any earlier such
// time; 0 is never. The lock is held.
func (e *Engine) retryAt(b *blockedClient, at int64) {
	if b.retry != nil {
		b.retry.Stop()
		b.retry = nil
	}
	if at == 0 {
		return
	}
	left := min(max(at-e.Clock.Now().UnixMilli(), 1), farAway.Milliseconds())
	b.retry = time.AfterFunc(time.Duration(left)*time.Millisecond, func() {
		e.Lock()
		defer e.lock.Unlock()
		if b.s.blocked != b {
			return
		}
		for _, k := range b.keys { // by key, so that the client that has waited longest claims first
			e.wake(k.db, []byte(k.key))
		}
		e.serveNow(time.Now())
	})
}
