package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
)

// preflightTimeout covers a server's requests to the bucket, and the start of a program on a busy machine.
const preflightTimeout = 90 * time.Second

// preflight tries a proposal on all running servers of a survey at once. The result is by machine ID.
func (in *Installation) preflight(ctx context.Context, s roster.Survey, p peer.Proposal) (map[string]peer.Outlook, error) {
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	asked := slices.DeleteFunc(slices.Clone(s.Machines), func(m roster.Machine) bool { return !s.Up(m) || m.Removing })
	answers, errs := make([]peer.Outlook, len(asked)), make([]error, len(asked))
	var all sync.WaitGroup
	for i, m := range asked {
		all.Go(func() { answers[i], errs[i] = peer.Preflight.Call(ctx, in.peers, m, p) })
	}
	all.Wait()
	outlooks := map[string]peer.Outlook{}
	for i, m := range asked {
		// Another machine's broken route must not keep revoked access keys in use.
		if o := answers[i]; o.NoBucket != "" && (o.Server || m.ID == in.State.Self.ID) {
			errs[i] = errors.New(o.NoBucket)
		}
		if outlooks[m.ID] = answers[i]; errs[i] != nil {
			errs[i] = fmt.Errorf("server %s: %w", m.Name, errs[i])
		}
	}
	return outlooks, errors.Join(errs...)
}

// CheckRestart is the dry run of Restart.
func (in *Installation) CheckRestart(ctx context.Context, name string) error {
	return in.exclusively(ctx, "the check", name, roster.Survey.CheckRestart, func(s roster.Survey, m roster.Machine) error {
		if !s.Up(m) {
			return fmt.Errorf("server %s does not answer", name)
		}
		s.Machines = []roster.Machine{m}
		_, err := in.preflight(ctx, s, peer.Proposal{Restart: true})
		return err
	})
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
