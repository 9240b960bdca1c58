package server

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/process"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

// CheckBucketCommand is the subcommand of `redoubt server` that calls CheckBucket.
const CheckBucketCommand = "check-bucket"

// CheckBucket reads the bucket as a server would that starts in this process's environment, without a shared access key.
func CheckBucket(ctx context.Context, dir home.Dir) error {
	state, noState := dir.Load()
	secrets, err := dir.Secrets()
	if err = cmp.Or(noState, err); err != nil {
		return err
	}
	next := secrets
	next.AccessKey = new(state.Shared.NoKey())
	state.Shared.UseEnv(secrets.Adopt(next).Env)
	bucket, err := founding.Open(ctx, dir.StoreConfig(state.Shared))
	if err != nil {
		return err
	}
	defer bucket.Close()
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	_, err = bucket.Latest(ctx)
	return err
}

// tryOwnCredentials needs another process, because the SDK would find the shared key in this one's environment.
func (s *supervisor) tryOwnCredentials(ctx context.Context, _ peer.None) (peer.None, error) {
	cmd := process.Command(ctx, s.cfg.Program, []string{"server", CheckBucketCommand, "--dir", string(s.dir)})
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
