package server

import (
	"bytes"
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/process"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/setup"
)

// tryOwnCredentials needs another process, because the SDK would find the shared key in this one's environment.
func (s *supervisor) tryOwnCredentials(ctx context.Context, _ peer.None) (peer.None, error) {
	cmd := process.Command(ctx, s.cfg.Program, []string{"server", setup.CheckBucketCommand, "--dir", string(s.dir)})
	cmd.Env = append([]string{}, s.cfg.OwnEnv...) // nil would inherit this one's
	if out, err := cmd.CombinedOutput(); err != nil {
		return peer.None{}, fmt.Errorf("%s (%w)", bytes.TrimSpace(out), err)
	}
	return peer.None{}, nil
}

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
