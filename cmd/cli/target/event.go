package target

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

const eventTimeout = 3 * time.Second

// RecordEvent adds the event that the control plane would have, so that `event ls` and the webhook show what a command
// has done to the cluster. It does nothing except on a server. A failure is only a warning, because the change is made.
func (s *Session) RecordEvent(cmd *cobra.Command, reason, message string) {
	if !s.OnServer {
		return
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), eventTimeout)
	defer cancel()
	event := wire.Event{Resource: "clusters/" + s.Conn.Cluster, Type: wire.Normal, Reason: reason, Message: message}
	if err := store.Attach(s.Etcd, store.Options{}).Events.Add(ctx, event); err != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
	}
}
