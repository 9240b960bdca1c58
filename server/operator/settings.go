package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/login"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/rollout"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// clusterTimeout is how long a command waits for a rolling change of one cluster.
const clusterTimeout = time.Hour

// Change is a request to change what all servers share.
type Change struct {
	Settings      map[string]string // keyed as in home.Amendments
	AccessKey     *home.AccessKey   // nil: it stays
	DropAddresses []string          // former endpoint addresses
}

// settingsFor returns the Settings, and what follows for the former endpoint addresses.
func (c Change) settingsFor(shared home.Shared) (map[string]string, error) {
	address, set := c.Settings[home.AddressSetting]
	if set {
		shared = shared.Readdress(address)
	} else if len(c.DropAddresses) == 0 {
		return c.Settings, nil
	}
	shared, err := shared.DropAddresses(c.DropAddresses)
	all := shared.AddressSettings()
	maps.Copy(all, c.Settings)
	return all, err
}

// Set makes a change once every running server has tried it, and then makes the restarts that are possible now.
// A new access key needs no quorum, and neither do the settings that need no restart.
func (in *Installation) Set(ctx context.Context, c Change, p Preview) (o Outcome, _ error) {
	settings, key := c.Settings, c.AccessKey
	check, dropsKey := anySurvey, key != nil && key.ID == ""
	restarts := dropsKey || len(c.DropAddresses) > 0 || slices.ContainsFunc(slices.Collect(maps.Keys(settings)), home.NeedsRestart)
	if restarts {
		check = in.mayRestartOrDefer(ctx)
	}
	s, was, err := in.distribute(ctx, check)
	if err == nil {
		settings, err = c.settingsFor(was.Amend(in.State.Shared))
	}
	if err == nil {
		settings, err = completeWebhook(was.Amendments, settings)
	}
	if err == nil && dropsKey {
		err = in.checkOwnCredentials(ctx, s)
	}
	if err != nil {
		return o, fmt.Errorf("nothing was changed: %w", err)
	}
	next, changes := was, map[string]audit.Change{}
	if len(settings) > 0 {
		next.Settings = map[string]string{}
		maps.Copy(next.Settings, was.Settings)
	}
	for name, value := range settings {
		next.Settings[name], changes[name] = value, changeTo(home.Shown(name, value))
	}
	delete(changes, home.WebhookSinceSetting)
	if key != nil {
		next.AccessKey, changes["access-key-id"] = key, changeTo(key.ID)
	}
	if err := in.tryOptions(ctx, s, was.Amendments, next.Amendments, p.DryRun); err != nil {
		return o, fmt.Errorf("nothing was changed: %w", err)
	}
	// A new access key may be what an unfinished change has been waiting for.
	left, err := in.previewRevision(ctx, s, was, next, !restarts && key == nil, p)
	if err != nil {
		return o, fmt.Errorf("nothing was changed: %w", err)
	} else if p.DryRun {
		return o, nil
	}
	if !reflect.DeepEqual(next, was) {
		if err := in.amend(ctx, peer.Amendment{Next: next, Event: audit.Event{Action: "server.set", Changes: changes}}); err != nil {
			return o, err
		}
	}
	if left != nil {
		_, _, err = in.distribute(ctx, anySurvey)
		return *left, unfinished(err)
	}
	o, err = in.apply(ctx)
	if address := c.Settings[home.AddressSetting]; err == nil && address != "" {
		in.awaitAddress(ctx, address)
	}
	return o, unfinished(err)
}

func unfinished(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w\nThe change is unfinished: repeat the command to continue", err)
}

func changeTo(value string) audit.Change {
	text, _ := json.Marshal(value) // any string can be encoded
	return audit.Change{To: text}
}

func (in *Installation) amend(ctx context.Context, a peer.Amendment) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	a.Event.Actor = in.Actor
	_, err := peer.Amend.Call(ctx, in.peers, in.State.Self, a)
	return err
}

// audit records a change that this command has made in etcd.
func (in *Installation) audit(ctx context.Context, action, resource string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timing.EtcdTimeout)
	defer cancel()
	_, err := peer.Audit.Call(ctx, in.peers, in.State.Self, audit.Event{Action: action, Actor: in.Actor, Resource: resource})
	if err != nil {
		in.report("warning: the change is not in the audit log: " + err.Error())
	}
}

func (in *Installation) report(text string) {
	if in.Progress != nil {
		in.Progress(text)
	}
}

func anySurvey(roster.Survey, bool) error { return nil }

// mayRestart requires that each running server can restart.
func mayRestart(s roster.Survey, quorum bool) error {
	switch {
	case !quorum:
		return etcdstate.ErrNoQuorum
	case s.Recovering:
		return roster.Refusal("finish `redoubt recover --all` first")
	}
	for _, m := range s.Machines {
		if err := s.CheckRestart(m); err != nil && s.Up(m) {
			return errors.New(err.Error()) // no Refusal, because reports lag
		}
	}
	return nil
}

// distribute waits until check accepts a survey in which all running servers report the same revision, and returns that.
func (in *Installation) distribute(ctx context.Context, check func(s roster.Survey, quorum bool) error) (s roster.Survey, secrets home.Secrets, err error) {
	err = timing.Retry(ctx, settleTimeout, in.Progress, func(ctx context.Context) (err error) {
		var quorum bool
		s, quorum = in.Survey(ctx)
		from, newest := s.NewestSettings()
		for _, m := range s.Machines {
			switch settings := s.Statuses[m.ID].Settings; {
			case !s.Up(m), m.Removing:
			case settings == nil:
				return roster.Refusef("server %s runs an earlier version: upgrade it first", m.Name)
			case settings.Revision < newest:
				_, failed := peer.CatchUp.Call(ctx, in.peers, m, from)
				err = errors.Join(err, fmt.Errorf("server %s: %w", m.Name, cmp.Or(failed, errors.New("adopting the settings"))))
			}
		}
		if err = cmp.Or(err, check(s, quorum)); err != nil {
			return err
		}
		if secrets, err = peer.Revision.Call(ctx, in.peers, in.State.Self, peer.None{}); err == nil && secrets.Revision != newest {
			err = errors.New("the settings are changing")
		}
		return err
	})
	return s, secrets, err
}

// Apply gives all running servers the newest revision. It then restarts the servers and clusters that need it, one
// at a time. Unlike Set, it fails if a restart must be deferred.
func (in *Installation) Apply(ctx context.Context) (Outcome, error) {
	o, err := in.apply(ctx)
	if err == nil && len(o.Deferred) > 0 {
		err = errors.New(strings.Join(o.Deferred, "\n"))
	}
	return o, unfinished(err)
}

func (in *Installation) apply(ctx context.Context) (o Outcome, _ error) {
	s, _, err := in.distribute(ctx, anySurvey)
	if err == nil {
		_, err = in.preflight(ctx, s, peer.Proposal{})
	}
	if err != nil {
		return o, err
	}
	for _, m := range s.Machines {
		switch status, up := s.Statuses[m.ID]; {
		case m.Removing:
		case !up:
			o.Down = append(o.Down, m.Name)
		case status.Settings.Restart:
			if err := in.awaitUpdated(ctx, s); err != nil {
				return o, err
			}
			in.report("restarting server " + m.Name)
			if s.Statuses[m.ID], err = in.Restart(ctx, m.Name); err != nil {
				return o, err
			}
		}
	}
	if v, quorum := in.view(ctx); !quorum || v.Recovering {
		in.report("warning: the nodes were not checked: run `redoubt server apply` once etcd has recovered")
		return o, nil
	}
	o.Deferred, err = in.restartStaleClusters(ctx, s)
	return o, err
}

// awaitUpdated precedes each restart. It waits until the servers that run with the newest settings are ready and can
// read the bucket, so that a repeated command does not skip the step that has failed.
func (in *Installation) awaitUpdated(ctx context.Context, s roster.Survey) error {
	for _, m := range s.Machines {
		if settings := s.Statuses[m.ID].Settings; settings == nil || settings.Restart || m.Removing {
			continue
		}
		if _, err := in.await(ctx, m, time.Time{}); err != nil {
			return err
		}
		if err := timing.Retry(ctx, readyTimeout, in.Progress, func(ctx context.Context) error {
			switch v, err := peer.Vitals.Call(ctx, in.peers, m, peer.None{}); {
			case err != nil:
				return err
			case v == nil || !v.BucketChecked:
				return fmt.Errorf("server %s is checking the bucket", m.Name)
			case v.BucketError != "":
				return fmt.Errorf("server %s cannot read the bucket, so nothing else is restarted: %s", m.Name, v.BucketError)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

func (in *Installation) restartStaleClusters(ctx context.Context, s roster.Survey) (deferred []string, _ error) {
	var stale []string
	if err := timing.Retry(ctx, readyTimeout, in.Progress, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		defer cancel()
		all, err := fleet.Open(in.etcd, fleet.Options{}).Overview(ctx)
		for _, m := range s.Machines {
			if settings := s.Statuses[m.ID].Settings; err == nil && settings != nil && !m.Removing {
				var names []string
				names, err = revisions.StaleClusters(all.Assigned[m.Name], all.Statuses[m.Name], settings.NodesSince)
				stale = append(stale, names...)
			}
		}
		return err
	}); err != nil {
		return nil, err
	}
	slices.Sort(stale)
	for _, name := range slices.Compact(stale) {
		if err := in.awaitUpdated(ctx, s); err != nil {
			return nil, err
		}
		all, clusters, err := in.readClusters(ctx)
		if err != nil {
			return nil, err
		}
		if why := deferCluster(s, all, clusters, name); why != "" {
			deferred = append(deferred, why)
			continue
		}
		in.report("restarting cluster " + name)
		if err := in.restartCluster(ctx, name); err != nil {
			return nil, err
		}
	}
	return deferred, nil
}

func (in *Installation) restartCluster(ctx context.Context, name string) error {
	api, err := login.OpenAPI(in.Dir, in.State)
	if err != nil {
		return err
	}
	defer api.Close()
	now, requested := time.Now().UTC(), false
	return in.awaitClusters(ctx, func(ctx context.Context, c wire.Resource[spec.Cluster]) error {
		switch status := rollout.StatusOf(c); {
		case c.Spec.Name != name:
		case !requested:
			_, err := api.Clusters.Patch(ctx, name, c.Version, map[string]any{"restarted_at": now})
			requested = err == nil
			return cmp.Or(err, errors.New("restarting"))
		case status.ObservedVersion != c.Version:
			return errors.New(cmp.Or(status.Reason, strings.Join(status.PendingChanges, "; "), "restarting"))
		}
		return nil
	})
}

// awaitClusters waits until check accepts every cluster that is not being deleted.
func (in *Installation) awaitClusters(ctx context.Context, check func(context.Context, wire.Resource[spec.Cluster]) error) error {
	return timing.Retry(ctx, clusterTimeout, in.Progress, func(ctx context.Context) error {
		all, err := in.liveClusters(ctx)
		for _, c := range all {
			limited, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
			err := check(limited, c)
			if cancel(); err != nil {
				return fmt.Errorf("cluster %s: %w", c.Spec.Name, err)
			}
		}
		return err
	})
}

// liveClusters omits those that are being deleted, or whose creation has failed.
func (in *Installation) liveClusters(ctx context.Context) (all []wire.Resource[spec.Cluster], err error) {
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if in.resources == nil {
		if in.resources, err = store.Open(ctx, in.etcd, store.Options{}); err != nil {
			return nil, err
		}
	}
	all, err = in.resources.Clusters.All(ctx)
	return slices.DeleteFunc(all, isDefunct), err
}

func isDefunct(c wire.Resource[spec.Cluster]) bool {
	return c.Deleting != nil || rollout.StatusOf(c).Status == spec.CreateFailed
}
