package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/node/command"
)

// freezeTime records the start of a unit that is a script or a transaction. It does not use the
// batch's time, so that the scripts of one pipeline see different times, in the order they ran.
func (e *Engine) freezeTime(cmd *command.Command) {
	if cmd.Flags&(command.RunScript|command.RunQueue) != 0 {
		e.frozenTime = time.Now()
	}
}

// Time is the reply of TIME. It does not advance within a script or a transaction.
func Time(x *command.Ctx) time.Time {
	if e := Of(x); x.Script || e.inExec {
		return e.frozenTime
	}
	return time.Now()
}
