package operator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/placement"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// doubtTime is how long a change waits for a silent voter that may only be slow, or restarting.
const doubtTime = settleTimeout - 5*time.Second

// Outcome is what a change of the shared settings has left undone.
type Outcome struct {
	Down     []string // servers, which adopt the change when they return
	Deferred []string // sentences about the restarts that wait for Apply
	// EarlierUnfinished says that this change is in effect, and has left the restarts of an earlier one to Apply.
	EarlierUnfinished bool
}

// missingVoters returns the voters that are down, if a running one cannot restart without them.
func missingVoters(s roster.Survey) []roster.Machine {
	if !slices.ContainsFunc(s.Machines, func(m roster.Machine) bool { return s.Up(m) && s.CheckRestart(m) != nil }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.With(roster.Voter)), s.Up)
}

// mayRestartOrDefer returns a check that is like mayRestart, but accepts voters that are certainly down.
func (in *Installation) mayRestartOrDefer(ctx context.Context) func(roster.Survey, bool) error {
	var since time.Time
	return func(s roster.Survey, quorum bool) error {
		missing := missingVoters(s)
		if !quorum || s.Recovering || len(missing) == 0 {
			return mayRestart(s, quorum)
		}
		if since.IsZero() {
			since = time.Now()
		}
		agents, transitions := in.Fleet(ctx).Hosts, etcdstate.ReadTransitions(ctx, in.etcd)
		for _, m := range missing {
			_, registered := agents[m.Name]
			if (registered || len(agents) == 0 || transitions[m.ID] == roster.Restarting) && time.Since(since) < doubtTime {
				return fmt.Errorf("server %s does not answer: waiting to see whether it is down", m.Name)
			}
		}
		return nil
	}
}

// deferServers says why all restarts must wait, or returns "". restarts reports whether a server needs one.
func deferServers(s roster.Survey, restarts func(roster.Machine) bool) string {
	var names []string
	for _, m := range missingVoters(s) {
		names = append(names, m.Name)
	}
	if len(names) == 0 || !slices.ContainsFunc(s.With(roster.Voter), restarts) {
		return ""
	}
	return "a restart would break etcd's quorum. Bring back or replace " + strings.Join(names, ", ")
}

func describeDeferral(why string) string {
	return "All restarts are deferred, because " + why + ", and then run `redoubt server apply`."
}

// undeferrable says why a change must not stay half applied, or returns "". During a deferral, a server that reboots
// uses the new settings, and the others the former ones.
func undeferrable(was, next home.Amendments, shared home.Shared) string {
	_, hadKey := was.SharedKey()
	if _, hasKey := next.SharedKey(); !hasKey && next.AccessKey != nil && (hadKey || was.AccessKey == nil) {
		return "running processes would still depend on the dropped access keys"
	}
	if ca := was.Amend(shared).StoreCA; ca != "" && ca != next.Amend(shared).StoreCA {
		return "the store's CA file would change before the settings that go with it"
	}
	for _, name := range slices.Sorted(maps.Keys(was.Settings)) {
		if store, isStore := strings.CutPrefix(name, home.MirrorStore); isStore && was.Settings[name] != "" && was.Settings[name] != next.Settings[name] {
			return "the servers could disagree on where mirror store " + store + " is"
		}
	}
	return ""
}

// deferClusters describes the restarts that must wait. It refuses if there is one and the change is urgent (see undeferrable).
func deferClusters(s roster.Survey, all fleet.Overview, clusters []wire.Resource[spec.Cluster], names []string, urgent string) (waiting []string, _ error) {
	for _, name := range names {
		if why := deferCluster(s, all, clusters, name); why != "" && urgent != "" {
			return nil, roster.Refusef("cluster %s cannot restart: it needs room, and the servers of its nodes. That restart cannot be deferred, because %s", name, urgent)
		} else if why != "" {
			waiting = append(waiting, why)
		}
	}
	return waiting, nil
}

// deferCluster says why a cluster's restart could not finish now, or returns "".
func deferCluster(s roster.Survey, all fleet.Overview, clusters []wire.Resource[spec.Cluster], name string) string {
	i := slices.IndexFunc(clusters, func(c wire.Resource[spec.Cluster]) bool { return c.Spec.Name == name })
	if i < 0 {
		return ""
	}
	const text = "The restart of cluster %s is deferred, because %v. %s, and then run `redoubt server apply`."
	for _, host := range placement.AbsentHosts(all, name) {
		if m, isServer := s.ByName(host); isServer && !s.Up(m) {
			return fmt.Sprintf(text, name, "it has a node on "+host, "Bring back or replace "+host)
		}
	}
	for _, m := range s.Machines {
		if _, registered := all.Hosts[m.Name]; s.Up(m) && !m.Removing && !registered {
			return "" // its agent is starting, and may have room
		}
	}
	c := clusters[i].Spec
	c.NumShards = 0 // only the existing ones restart
	if err := placement.CheckRoom(all, &c, true); err != nil {
		return fmt.Sprintf(text, name, err, "Make room")
	}
	return ""
}
