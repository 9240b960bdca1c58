package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/process"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/setup"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

// preflightTimeout covers a server's requests to the bucket, and the start of a program on a busy machine.
const preflightTimeout = 90 * time.Second

// preflight tries a proposal on all running servers of a survey at once. The result, by machine ID, lacks those whose
// version cannot try it.
func (in *Installation) preflight(ctx context.Context, s roster.Survey, p peer.Proposal) (map[string]peer.Outlook, error) {
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	asked := slices.DeleteFunc(slices.Clone(s.Machines), func(m roster.Machine) bool { return !s.Up(m) || m.Removing || !checksChanges(s, m) })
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

func checksChanges(s roster.Survey, m roster.Machine) bool {
	settings := s.Statuses[m.ID].Settings
	return settings != nil && settings.Preflight
}

// requireChecks refuses what a running server is too old for.
func requireChecks(s roster.Survey, what string) error {
	for _, m := range s.Machines {
		if s.Up(m) && !m.Removing && !checksChanges(s, m) {
			return roster.Refusef("server %s runs an earlier version, which does not support %s: upgrade it first", m.Name, what)
		}
	}
	return nil
}

const aDryRun = "a dry run"

// CheckRestart is the dry run of Restart.
func (in *Installation) CheckRestart(ctx context.Context, name string) error {
	return in.exclusively(ctx, "the check", name, roster.Survey.CheckRestart, func(s roster.Survey, m roster.Machine) error {
		if !s.Up(m) {
			return fmt.Errorf("server %s does not answer", name)
		}
		s.Machines = []roster.Machine{m}
		_, err := in.preflight(ctx, s, peer.Proposal{Restart: true})
		return errors.Join(err, requireChecks(s, aDryRun))
	})
}

// answerPreflight handles peer.Preflight. It checks only what the proposal concerns, so that a mistake in a file does not
// block new access keys, nor an outage of the bucket a restart.
func (s *supervisor) answerPreflight(ctx context.Context, p peer.Proposal) (o peer.Outlook, _ error) {
	present, err := s.dir.Secrets()
	if err != nil {
		return o, err
	}
	next, was := present, s.state().Shared
	if p.Next != nil {
		next = present.Adopt(*p.Next)
	}
	shared := next.Amend(was)
	sums, started := next.StartSums(shared, s.revision.credentials), s.revision.started
	o = peer.Outlook{Server: p.Restart || sums != started, Relay: sums.Relay != started.Relay, Nodes: sums.Nodes != started.Nodes}
	if o.Server {
		if err := s.checkStart(ctx, next.Settings); err != nil {
			return o, err
		}
	}
	if _, shares := next.SharedKey(); founding.SameBucketAccess(was, shared) && (!shares || reflect.DeepEqual(next.AccessKey, present.AccessKey)) {
		return o, nil
	}
	limited, cancel := context.WithTimeout(ctx, 2*timing.ChangeTimeout)
	defer cancel()
	if err = s.withBucketOf(limited, next, nil); err == nil {
		return o, nil
	}
	limited, cancel = context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if s.readBucket(limited) != nil {
		o.NoBucket, err = err.Error(), nil
	}
	return o, err
}

// checkStart asks the installed program whether it would start in this server's place, with a revision's settings.
// Only that program knows which keys its files may have. If it is too old to answer, this version does.
func (s *supervisor) checkStart(ctx context.Context, settings map[string]string) error {
	if err := process.Command(ctx, s.cfg.Program, []string{"server", "ls", "--help"}).Run(); err != nil {
		return roster.Refusef("the installed program %s cannot run a server: %v", s.cfg.Program, err)
	}
	limited, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	nodes, _ := fleet.Open(s.etcd, fleet.Options{}).Assignments(limited, s.self.Name) // otherwise a sample node is checked
	nodes = slices.DeleteFunc(nodes, func(a fleet.Assignment) bool { return a.Goal != fleet.Run })
	question, err := json.Marshal(setup.StartCheck{Args: s.cfg.Args, Settings: settings, Nodes: nodes})
	if err != nil {
		return err
	}
	for _, program := range []string{s.cfg.Program, s.engines.Own()} {
		cmd := process.Command(ctx, program, []string{"server", setup.CheckStartCommand})
		cmd.Env, cmd.Stdin = append([]string{}, s.cfg.OwnEnv...), bytes.NewReader(question)
		var verdict setup.StartVerdict
		out, failed := cmd.Output()
		if err = errors.Join(failed, json.Unmarshal(out, &verdict)); err != nil {
			continue
		}
		if verdict.Problem != "" {
			return roster.Refusal("it would not start again: " + verdict.Problem)
		}
		return nil
	}
	return fmt.Errorf("cannot check the configuration: %w", err)
}
