// Package lazycond has a condition variable for structures of which there are many and that are seldom
// waited for, as those of connections are. It takes one word until somebody waits, where a sync.Cond takes seven.
package lazycond

import "sync"

// Cond is a condition variable. The zero value is ready. Both methods need the lock, always the same one.
type Cond struct{ cond *sync.Cond }

// Wait lets go of l until Broadcast is called.
func (c *Cond) Wait(l sync.Locker) {
	if c.cond == nil {
		c.cond = sync.NewCond(l)
	}
	c.cond.Wait()
}

// Broadcast wakes all who wait.
func (c *Cond) Broadcast() {
	if c.cond != nil {
		c.cond.Broadcast()
	}
}
