package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// paired is a cluster that is or was in a pair of regions, or a copy of one, so its users and parameters can differ from its resources.
// The checks in this file refuse a change of those resources that would be confirmed and have no effect.
type paired struct {
	spec.Cluster
	record        *pairing.Record // nil for a copy
	local, actual reconcile.Settings
	inherited     reconcile.Settings // what it keeps whatever local says
	stored        reconcile.Inheritance
	sameRole      clientv3.Cmp // holds until record changes
}

func (p *paired) generation() uint64 {
	if p.record == nil {
		return 0
	}
	return p.record.Generation
}

// mayInherit is false if a cluster's spec alone shows that it inherits nothing.
func mayInherit(c *spec.Cluster) bool {
	return c.MirrorStore != "" || c.RestoreFrom != "" || c.SnapshotName != ""
}

// frozen reports whether changes made in this region do not reach the cluster.
func (p *paired) frozen() bool { return p.record.CheckWritable() != nil }

// advice names the place to change a frozen cluster.
func (p *paired) advice() string {
	switch {
	case p.record.In(pairing.Left):
		return "it is a detached standby: promote or delete it first"
	case p.record.In(pairing.Following, pairing.Released, pairing.Rejoining):
		return "it is a standby here: make the change in the primary region (mirror store " + p.MirrorStore + ") first"
	}
	return "its regions are changing roles: wait for that, and make the change in the primary region"
}

// inheritsUser says how to change a user that the cluster has only from the other region, or returns "".
func (p *paired) inheritsUser(name string) string {
	switch key := "users/" + name; {
	case p.inherited[key] == "" || p.local[key] != "":
		return ""
	case p.frozen():
		return fmt.Sprintf("cluster %s has user %s from the other region, and %s", p.Name, name, p.advice())
	}
	return fmt.Sprintf("cluster %s has user %s from the other region: to change that login, add a user with this name to ACL %s; "+
		"to revoke it, run `redoubt acl update %[3]s --remove-user %[2]s`", p.Name, name, p.ACLName)
}

// unlikeACL names the users that the cluster has or lacks in spite of its updated ACL. It is for clients that do not
// send dropInheritedField.
func (p *paired) unlikeACL(after reconcile.Settings) (warnings []string) {
	for _, key := range slices.Sorted(maps.Keys(p.inherited)) {
		switch name, isUser := strings.CutPrefix(key, "users/"); {
		case !isUser, after[key] != p.local[key]:
		case p.inheritsUser(name) != "":
			warnings = append(warnings, "this ACL does not list every login, because "+p.inheritsUser(name))
		case p.inherited[key] == "" && after[key] != "":
			warnings = append(warnings, p.lacksUser(name))
		}
	}
	return warnings
}

func (p *paired) lacksUser(name string) string {
	return fmt.Sprintf("the other region has removed user %s from cluster %s: to allow that login again, set a new password", name, p.Name)
}

// pairedClusters reads those in the token's scope. A token cannot change what other clusters use.
// It omits standbys if the client also changes their primary region, so that either region can go first.
func (a *API) pairedClusters(r *request) (found []*paired, _ error) {
	both := r.Header.Get(wire.BothRegionsHeader) == "true"
	all, err := a.store.Clusters.All(r.Context())
	for _, c := range all {
		if scope := r.token.Clusters; !mayInherit(&c.Spec) || c.Deleting != nil || scope.Limited() && !scope.Has(c.Spec.Name) {
			continue
		}
		if p, err := a.readPaired(r.Context(), c.Spec); err != nil {
			return nil, err
		} else if p != nil && (!both || !p.record.In(pairing.Following)) {
			found = append(found, p)
		}
	}
	return found, err
}

// readPaired returns nil for a cluster that was never paired, and has inherited nothing.
func (a *API) readPaired(ctx context.Context, c spec.Cluster) (*paired, error) {
	record, sameRole, err := pairstore.Published(ctx, a.etcd, c.Name)
	if err != nil {
		return nil, err
	}
	h, actual, err := reconcile.EtcdShards{Client: a.etcd}.Inherited(ctx, c.Name)
	if err != nil || record == nil && len(h.Values) == 0 {
		return nil, err
	}
	p := &paired{Cluster: c, record: record, actual: actual, inherited: actual, stored: h, sameRole: sameRole}
	if p.local, err = a.settingsOf(ctx, c, nil); err == nil && !p.frozen() {
		p.inherited = h.Overrides(p.generation(), p.local, actual)
	}
	return p, err
}

// settingsOf returns what a cluster's resources ask for once one is changed. changed points to its spec, or is nil.
func (a *API) settingsOf(ctx context.Context, c spec.Cluster, changed any) (reconcile.Settings, error) {
	if next, ok := changed.(*spec.Cluster); ok && next.Name == c.Name {
		c = *next
	}
	group, err := a.store.ParameterGroups.Get(ctx, c.ParameterGroupName)
	if err != nil {
		return nil, err
	}
	if next, ok := changed.(*spec.ParameterGroup); ok && next.Name == c.ParameterGroupName {
		group.Spec = *next
	}
	acl, err := a.store.ACLs.Get(ctx, c.ACLName)
	if err != nil {
		return nil, err
	}
	if next, ok := changed.(*spec.ACL); ok && next.Name == c.ACLName {
		acl.Spec = *next
	}
	var users []spec.User
	for _, name := range acl.Spec.UserNames {
		u, err := a.store.Users.Get(ctx, name)
		if err != nil {
			return nil, err
		}
		if next, ok := changed.(*spec.User); ok && next.Name == name {
			u.Spec = *next
		}
		users = append(users, u.Spec)
	}
	issuers, err := a.issuersOf(ctx, users, changed)
	if err != nil {
		return nil, err
	}
	return reconcile.SettingsWithIssuers(&c, users, issuers, group.Spec.Parameters), nil
}

// checkPaired examines an update, and sets r.drops. was and next point to specs of one kind.
func (a *API) checkPaired(r *request, was, next any) error {
	if s, ok := next.(interface {
		Default()
		Validate() spec.Problems
	}); ok {
		if s.Default(); len(s.Validate()) > 0 {
			return nil // the store reports that
		}
	}
	all, err := a.pairedClusters(r)
	if err != nil || len(all) == 0 {
		return err
	}
	if u, ok := next.(*spec.User); ok {
		if err := a.checkPairedUser(r, all, was.(*spec.User), u); err != nil {
			return err
		}
	}
	var missed []string
	var leads bool
	for _, p := range all {
		after, err := a.settingsOf(r.Context(), p.Cluster, next)
		if err != nil {
			return unlessNotFound(err) // the store reports a reference to nothing
		}
		named := r.named(p, next)
		if p.frozen() {
			if keys := p.unapplied(named, after); len(keys) > 0 {
				missed = append(missed, fmt.Sprintf("the change of %s does not reach cluster %s, because %s", strings.Join(keys, ", "), p.Name, p.advice()))
			}
			continue
		}
		if err := r.drops.add(p, named, after); err != nil {
			return err
		}
		if acl, ok := next.(*spec.ACL); ok && acl.Name == p.ACLName && r.droppedUsers == nil {
			for _, text := range p.unlikeACL(after) {
				r.warn(text)
			}
		}
		for _, name := range r.droppedUsers {
			if key := "users/" + name; slices.Contains(r.drops.keys[p.Name], key) && p.inherited[key] == "" {
				r.warn(fmt.Sprintf("the other region had removed user %s from cluster %s: it gets the passwords that it has in this region", name, p.Name))
			}
		}
		leads = leads || len(r.drops.keys[p.Name]) > 0 || p.record.In(pairing.Primary, pairing.Promoted) && !maps.Equal(p.local, after)
	}
	switch text := strings.Join(missed, "; "); {
	case text == "":
	case leads: // it also serves a pair with the opposite roles, so neither region could go first
		r.warn(text)
	default:
		return wrongPhase(text)
	}
	return nil
}

// unapplied lists the keys that an update of a frozen cluster changes or names in vain.
func (p *paired) unapplied(named []string, after reconcile.Settings) []string {
	before := maps.Clone(p.local)
	for _, key := range named {
		before[key] = p.actual[key]
	}
	return reconcile.Unapplied(before, after, p.actual)
}

// checkPairedUser refuses an update that would leave an inherited password valid, or bring a replaced one back.
func (a *API) checkPairedUser(r *request, all []*paired, was, u *spec.User) error {
	same := was.AccessString == u.AccessString && was.Authentication == u.Authentication && slices.Equal(was.PasswordHashes, u.PasswordHashes) && sameTokens(was, u)
	given := r.given.has("passwords") || slices.ContainsFunc(tokenFields, r.given.has) || was.Authentication != u.Authentication
	if same && (!given || !maps.Equal(was.Tags, u.Tags)) {
		return nil
	}
	acls, err := a.store.ACLs.All(r.Context())
	if err != nil {
		return err
	}
	listed := slices.ContainsFunc(acls, func(acl wire.Resource[spec.ACL]) bool { return slices.Contains(acl.Spec.UserNames, u.Name) })
	for _, p := range all {
		_, inherited := p.inherited["users/"+u.Name]
		switch why := p.inheritsUser(u.Name); {
		case why != "" && !listed:
			return wrongPhase(why)
		case !inherited || p.local["users/"+u.Name] == "" || p.inherited.HasPasswords(*u):
		case p.frozen() && same && u.Authentication == spec.ByToken:
			return wrongPhase(fmt.Sprintf("cluster %s accepts other tokens for user %s, and %s", p.Name, u.Name, p.advice()))
		case p.frozen() && same:
			return wrongPhase(fmt.Sprintf("cluster %s has other passwords for user %s, and %s", p.Name, u.Name, p.advice()))
		case !p.frozen() && (same || !given) && p.inherited["users/"+u.Name] == "":
			return wrongPhase(p.lacksUser(u.Name))
		case !p.frozen() && (same || !given) && u.Authentication == spec.ByToken:
			return wrongPhase(fmt.Sprintf("the other region has changed how user %s logs in to cluster %s: also set the audience and the subject, with another change", u.Name, p.Name))
		case !p.frozen() && (same || !given):
			return wrongPhase(fmt.Sprintf("the other region has replaced the passwords of user %s in cluster %s: also set the current or new passwords", u.Name, p.Name))
		}
	}
	return nil
}

// checkInheritedUser refuses to delete a user whose login would keep working.
func (a *API) checkInheritedUser(r *request, name string) error {
	all, err := a.pairedClusters(r)
	for _, p := range all {
		if why := p.inheritsUser(name); why != "" {
			return wrongPhase(why)
		}
	}
	return err
}

// explainMissing adds to the error for a user that has no resource here, but is inherited by a cluster, and for a
// cluster that has left a final snapshot.
func (a *API) explainMissing(r *request, kind, name string, err error) error {
	if kind == wire.Clusters && errors.Is(err, store.ErrNotFound) {
		return a.mentionFinalSnapshot(r.Context(), name, err)
	}
	if kind == wire.Users && errors.Is(err, store.ErrNotFound) {
		if why, ok := errors.AsType[*refusal](a.checkInheritedUser(r, name)); ok {
			return fmt.Errorf("%w; %s", err, why.detail)
		}
	}
	return err
}
