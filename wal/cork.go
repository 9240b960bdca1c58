package wal

import "time"

// corkTime bounds how long Cork delays a unit.
const corkTime = time.Millisecond

// cork postpones the sender's wake-up. The Appender's lock guards it.
type cork struct {
	on      bool
	delayed bool        // a wake-up is postponed, and the timer was started for it
	timer   *time.Timer // nil before the first
}

// Cork tells the Appender whether more units are about to follow, like TCP_CORK. While it is on, a unit starts an
// append only when its batch is full, or after a millisecond. Otherwise the first command of a long pipeline gets an
// append of its own, which costs as much CPU time as hundreds of commands, and for which the others have to wait.
func (a *Appender) Cork(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cork.on = on
	if on {
		return
	}
	delayed := a.cork.cancel()
	if delayed {
		a.nudge()
	}
}

// delay wakes a's sender after corkTime, unless that is already arranged.
func (c *cork) delay(a *Appender) {
	switch {
	case c.delayed:
	case c.timer == nil:
		c.timer = time.AfterFunc(corkTime, a.nudge)
	default:
		c.timer.Reset(corkTime)
	}
	c.delayed = true
}

// cancel drops a postponed wake-up, and reports whether there was one.
func (c *cork) cancel() bool {
	if !c.delayed {
		return false
	}
	c.delayed = false
	c.timer.Stop()
	return true
}
