package server

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/roster"
)

// checkOwnCredentials requires that every running server can do without a shared access key.
func (in *Installation) checkOwnCredentials(ctx context.Context, s roster.Survey) error {
	for _, m := range s.Machines {
		if m.Removing || !s.Up(m) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, readyTimeout)
		_, err := peer.TryOwnCredentials.Call(limited, in.peers, m, peer.None{})
		if cancel(); err != nil {
			return fmt.Errorf("server %s cannot read the bucket with its own credentials: %w\n"+
				"After a change of /etc/redoubt/env, run `systemctl restart redoubt-server` there", m.Name, err)
		}
	}
	return nil
}
