package operator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/risk"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Preview receives the effects of a change once it has passed its checks, and before it is made.
type Preview struct {
	Show   func(effects []string) // one sentence or more each
	DryRun bool                   // stop after that
}

func (in *Installation) overview(ctx context.Context) (all fleet.Overview, err error) {
	err = timing.Retry(ctx, settleTimeout, in.Progress, func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		defer cancel()
		all, err = fleet.Open(in.etcd, fleet.Options{}).Overview(ctx)
		return err
	})
	return all, err
}

// readClusters returns the fleet and the live clusters. It writes nothing, so it also works while etcd is full.
func (in *Installation) readClusters(ctx context.Context) (all fleet.Overview, clusters []wire.Resource[spec.Cluster], err error) {
	if all, err = in.overview(ctx); err != nil {
		return all, nil, err
	}
	err = timing.Retry(ctx, settleTimeout, in.Progress, func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
		defer cancel()
		clusters, err = store.Attach(in.etcd, store.Options{}).Clusters.All(ctx)
		return err
	})
	return all, slices.DeleteFunc(clusters, isDefunct), err
}

const nothingRestarts = "Nothing restarts."

// previewRevision tries a revision on every running server, and shows its effects. live says that the change itself needs
// no restart. The result is nil, unless restarts are due that must wait for Apply.
func (in *Installation) previewRevision(ctx context.Context, s roster.Survey, was, next home.Secrets, live bool, p Preview) (left *Outcome, err error) {
	from, to := was.Amend(in.State.Shared), next.Amend(in.State.Shared)
	outlooks, err := in.preflight(ctx, s, peer.Proposal{Next: &next})
	if err != nil {
		return nil, err
	}
	deferred := deferServers(s, func(m roster.Machine) bool { return outlooks[m.ID].Server })
	urgent := undeferrable(was.Amendments, next.Amendments, in.State.Shared)
	if deferred != "" && urgent != "" {
		return nil, roster.Refusef("%s first. These restarts cannot be deferred, because %s", deferred, urgent)
	}
	var all fleet.Overview
	var clusters []wire.Resource[spec.Cluster]
	if _, quorum := in.view(ctx); quorum {
		if all, clusters, err = in.readClusters(ctx); err != nil {
			return nil, err
		}
	}
	restarts, restarted := describeRestarts(s, outlooks, all)
	switch {
	case live && (len(restarted) > 0 || anyRestarts(outlooks)):
		restarts, left = []string{nothingRestarts}, &Outcome{EarlierUnfinished: true}
	case deferred != "":
		restarts, left = append(restarts, describeDeferral(deferred)), &Outcome{Deferred: []string{describeDeferral(deferred)}}
	default:
		waiting, err := deferClusters(s, all, clusters, restarted, urgent)
		if err != nil {
			return nil, err
		}
		restarts = append(restarts, waiting...)
	}
	p.Show(slices.Concat(in.describeKey(was.AccessKey, next.AccessKey), describeValues(was.Values(from), next.Values(to)),
		describeOptions(was.Amendments, next.Amendments), describeAddresses(from, to), describeWebhook(was.Webhook(), next.Webhook()), restarts))
	return left, nil
}

func anyRestarts(outlooks map[string]peer.Outlook) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(outlooks)), func(o peer.Outlook) bool { return o.Server || o.Nodes })
}

// describeKey names a change of the access key. Until a revision sets one, the former key is that of --init, which
// only the machine's own secrets have.
func (in *Installation) describeKey(was, next *home.AccessKey) []string {
	if next == nil {
		return nil
	}
	if was == nil {
		secrets, _ := in.Dir.Secrets() // the change does not depend on them
		key, _ := secrets.SavedKey(in.State.Shared)
		was = &key
	}
	if was.ID != "" && was.ID == next.ID && was.Secret != next.Secret { // on Azure, the ID is the account
		return []string{fmt.Sprintf("access-keys changes to another key of %s.", next.ID)}
	}
	return describeValues(map[string]string{"access-keys": was.ID}, map[string]string{"access-keys": next.ID})
}

// describeValues names each former value, which undoes the change.
func describeValues(was, next map[string]string) (effects []string) {
	both := maps.Clone(was)
	maps.Copy(both, next)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		switch from, to := was[name], next[name]; {
		case from == to, from == home.Hidden, to == home.Hidden:
		case strings.Contains(from+to, "\n"):
			effects = append(effects, name+" changes.")
		default:
			effects = append(effects, fmt.Sprintf("%s changes from %s to %s.", name, cmp.Or(from, "the default"), cmp.Or(to, "the default")))
		}
	}
	return effects
}

// describeOptions names the risks of new tuning, and the removal of a mirror store that was never added.
func describeOptions(was, next home.Amendments) (effects []string) {
	for _, name := range slices.Sorted(maps.Keys(next.Settings)) {
		from, known := was.Settings[name]
		to := next.Settings[name]
		if store, isStore := strings.CutPrefix(name, home.MirrorStore); isStore && !known && to == "" {
			effects = append(effects, fmt.Sprintf("No mirror store is removed, because `redoubt server set` has added none named %s.", store))
		} else if text := risk.Of(name, from, to); text != "" {
			effects = append(effects, fmt.Sprintf("%s This applies to every cluster without its own %s.", text, name))
		}
	}
	return effects
}

func describeAddresses(was, next home.Shared) (effects []string) {
	for _, name := range was.Addresses() {
		if !slices.Contains(next.Addresses(), name) {
			effects = append(effects, fmt.Sprintf("Clients that use %s can no longer connect.", name))
		} else if name == was.EndpointAddress && name != next.EndpointAddress {
			effects = append(effects, fmt.Sprintf("%s keeps working until you run `redoubt server set --drop-endpoint-address %[1]s`.", name))
		}
	}
	return effects
}

// describeRestarts says what Apply will do, given the servers' answers by machine ID. It also returns the
// clusters that restart.
func describeRestarts(s roster.Survey, outlooks map[string]peer.Outlook, all fleet.Overview) (effects, clusters []string) {
	var servers, relays, notes []string
	for _, m := range s.Machines {
		o := outlooks[m.ID]
		switch {
		case m.Removing:
			continue
		case !s.Up(m):
			notes = append(notes, fmt.Sprintf("Server %s is down, and was not checked. It adopts the change when it returns.", m.Name))
			continue
		case o.NoBucket != "":
			notes = append(notes, fmt.Sprintf("Server %s cannot read the bucket, with or without the change: %s.", m.Name, o.NoBucket))
		}
		if o.Server {
			servers = append(servers, m.Name)
		}
		if o.Server && s.Role(m) == roster.Voter && len(s.With(roster.Voter)) == 1 {
			notes = append(notes, fmt.Sprintf("Writes pause while %s restarts, because it is etcd's only voter.", m.Name))
		}
		if o.Relay {
			relays = append(relays, m.Name)
		}
		stale, _ := revisions.StaleClusters(all.Assigned[m.Name], all.Statuses[m.Name], s.Statuses[m.ID].Settings.NodesSince) // a node without a status is new
		clusters = append(clusters, stale...)
		for _, a := range all.Assigned[m.Name] {
			if o.Nodes && a.Goal == fleet.Run {
				clusters = append(clusters, a.Cluster)
			}
		}
	}
	clusters = slices.Compact(slices.Sorted(slices.Values(clusters)))
	list := func(text string, names []string) {
		if slices.Sort(names); len(names) > 0 {
			effects = append(effects, text+": "+strings.Join(names, ", ")+".")
		}
	}
	list("Servers restart one at a time, with planned failovers", servers)
	list("Relays restart, which closes their clients' connections", relays)
	list("Clusters restart one node at a time", clusters)
	if len(effects) == 0 {
		effects = []string{nothingRestarts}
	}
	return append(effects, notes...), clusters
}

// awaitAddress waits until the clusters' certificates have a new shared address. A cluster that is stuck gets a warning.
func (in *Installation) awaitAddress(ctx context.Context, address string) {
	if err := timing.Retry(ctx, settleTimeout, in.Progress, func(ctx context.Context) error {
		all, err := in.overview(ctx)
		if waiting := uncoveredClusters(all, address); len(waiting) > 0 {
			return fmt.Errorf("the certificates of cluster %s do not have %s yet", slices.Min(waiting), address)
		}
		return err
	}); err != nil {
		in.report("warning: " + err.Error())
	}
}

func uncoveredClusters(all fleet.Overview, address string) (names []string) {
	check := func(cluster string, t *fleet.TLS) {
		if t == nil {
			return
		}
		if certs, err := pki.ParseCertificates([]byte(t.Certificate)); err != nil || certs[0].VerifyHostname(address) != nil {
			names = append(names, cluster)
		}
	}
	for cluster, e := range all.Endpoints {
		check(cluster, e.TLS)
	}
	for host := range all.Hosts {
		for _, a := range all.Assigned[host] {
			if a.ClusterMode && a.Goal == fleet.Run { // its clients verify each node by the endpoint's name
				check(a.Cluster, a.TLS)
			}
		}
	}
	return names
}
