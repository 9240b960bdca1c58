package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// Clock converts a result of time.Now to the time by which expiries are set and checked. The two differ while the
// wall clock is wrong. Whatever is compared with command.Ctx.Now must come from it. A nil Clock is the wall clock.
type Clock func(time.Time) time.Time

// At converts a result of time.Now.
func (c Clock) At(now time.Time) time.Time {
	if c == nil {
		return now
	}
	return c(now)
}

// Now reads the clock.
func (c Clock) Now() time.Time { return c.At(time.Now()) }

// freezeTime records the start of a unit that is a script or a transaction. It does not use the
// batch's time, so that the scripts of one pipeline see different times, in the order they ran.
func (e *Engine) freezeTime(cmd *command.Command) {
	if cmd.Flags&(command.RunScript|command.RunQueue) != 0 {
		e.frozenTime = e.Clock.Now()
	}
}

// Time is the reply of TIME. It does not advance within a script or a transaction.
func Time(x *command.Ctx) time.Time {
	if e := Of(x); x.Script || e.inExec {
		return e.frozenTime
	}
	return Of(x).Clock.Now()
}
