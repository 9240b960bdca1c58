package setup

import (
	"context"
	"errors"
	"log/slog"
	"os"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Lock takes the directory's lock for a request. A removed server keeps it for a few seconds after `redoubt server
// remove` has returned, until it has deleted its data, so a join waits for that. Other requests get home.ErrRunning.
func Lock(ctx context.Context, dir home.Dir, r Request, log *slog.Logger) (*os.File, error) {
	var lock *os.File
	var locking error
	report := func(why string) { log.Info("waiting to join", "timeout", joinTimeout, "why", why) }
	err := timing.Retry(ctx, joinTimeout, report, func(context.Context) error {
		lock, locking = dir.Lock()
		if r.Join != "" && errors.Is(locking, home.ErrRunning) && isLeaving(dir) {
			return errors.New("the server on this machine is still being removed: join again once it has exited")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return lock, locking
}

// isLeaving reports whether the directory's server knows of its removal.
func isLeaving(dir home.Dir) bool {
	state, _ := dir.Load() // a state that cannot be read shows no removal
	self, _ := state.View.ByID(state.Self.ID)
	return state.Removed || self.Removing
}
