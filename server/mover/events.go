package mover

import (
	"context"
	"log/slog"
	"time"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// eventTimeout lets an event outwait the election or the slow member that it is about.
const eventTimeout = 30 * time.Second

// Events records automatic moves.
type Events struct {
	Store *store.Events
	Log   *slog.Logger
}

// Announce records an automatic move away from a machine, in the log and as an event of its host.
func (e Events) Announce(ctx context.Context, from roster.Machine, kind wire.EventType, reason, message string) {
	e.Log.Info(message, "event", reason)
	add := e.Store.Prepare(wire.Event{Resource: "hosts/" + from.Name, Type: kind, Reason: reason, Message: message})
	if err := timing.Retry(ctx, eventTimeout, nil, add); err != nil {
		e.Log.Warn("cannot record an event", "event", reason, "err", err)
	}
}
