package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

const defaultUserKey = "users/" + spec.DefaultUser

// settleDefaultUser refuses a new default_user that would not work, and warns of an engine that ends the current one.
// Later changes of the ACL or the user are not refused, because nothing may delay a revocation. was is nil for a new cluster.
func (a *API) settleDefaultUser(r *request, was, c *spec.Cluster) error {
	name := c.DefaultUserName()
	if name == "" {
		c.DefaultUser = nil // "none" has one stored form
	}
	chosen := name != "" && (was == nil || name != was.DefaultUserName()) || was != nil && r.patchesDefaultUser()
	if !chosen && (was == nil || was.EngineVersion == c.EngineVersion) {
		return nil
	}
	next := *c
	if next.Default(); len(next.Validate()) > 0 {
		return nil // the store reports that
	}
	local, users, standby, err := a.usersAfter(r.Context(), was, next)
	switch {
	case err != nil:
		return unlessNotFound(err) // the store reports a reference to nothing
	case !chosen:
		return a.warnOfLostDefaultUser(r, c, users.WorkingAlias())
	case !standby && local.Open(spec.DefaultUser) && !users.Open(spec.DefaultUser):
		return spec.Problems{{Path: spec.FieldDefaultUser, Message: "is inherited, and replacing it would open the cluster: first use an ACL without the user default"}}
	case name == "":
		return nil
	}
	why, err := a.defaultUserObstacle(r.Context(), c, users)
	switch restored := was == nil && (c.RestoreFrom != "" || c.SnapshotName != ""); {
	case err != nil || why == "":
		return err
	case standby || restored: // it may yet inherit the user, and a setting that was copied must not block a restore
		r.warn("login by password alone may be unavailable: " + why)
		return nil
	}
	return spec.Problems{{Path: spec.FieldDefaultUser, Message: why}}
}

// patchesDefaultUser reports whether an update asks for default_user explicitly. A PUT only repeats it.
func (r *request) patchesDefaultUser() bool {
	return r.Method != http.MethodPut && r.given[spec.FieldDefaultUser] != nil
}

// usersAfter returns the users that a changed cluster's resources ask for, and the same with inherited ones over them.
func (a *API) usersAfter(ctx context.Context, was *spec.Cluster, c spec.Cluster) (local, all userrules.Users, standby bool, _ error) {
	settings, err := a.settingsOf(ctx, c, nil)
	if local = userrules.Decode(settings); err != nil || was == nil {
		return local, local, c.Standby, err
	}
	p, err := a.readPaired(ctx, *was)
	if err != nil || p == nil || was.ACLName != c.ACLName && !p.frozen() {
		return local, local, false, err
	}
	return local, userrules.Decode(spec.Overlay(settings, p.inherited)), p.frozen(), nil
}

// defaultUserObstacle returns why a cluster's default_user would not work, or "".
func (a *API) defaultUserObstacle(ctx context.Context, c *spec.Cluster, users userrules.Users) (string, error) {
	if why := users.CheckAlias(c.DefaultUserName()); why != nil {
		return why.Error(), nil
	}
	var status spec.ClusterStatus
	if now, err := a.store.Clusters.Get(ctx, c.Name); err == nil {
		_ = json.Unmarshal(now.Status, &status) // a new cluster has none
	} else if unlessNotFound(err) != nil {
		return "", err
	}
	hosts, err := a.hosts.Hosts(ctx)
	if old := spec.EngineWithoutDefaultUser(c.EngineVersion, status, hosts); old != "" {
		return "engine " + old + " is too old for it: first upgrade all of the cluster's nodes", err
	}
	return "", err
}

// warnOfLostDefaultUser is for a change of the engine. user is the one that a password alone means now, or "".
func (a *API) warnOfLostDefaultUser(r *request, c *spec.Cluster, user string) error {
	if user == "" {
		return nil
	}
	hosts, err := a.hosts.Hosts(r.Context())
	if err == nil && spec.EngineWithoutDefaultUser(c.EngineVersion, spec.ClusterStatus{}, hosts) != "" {
		r.warn(fmt.Sprintf("engine %s has no login by password alone: clients of cluster %s get WRONGPASS unless they send the user name %s", c.EngineVersion, c.Name, user))
	}
	return err
}
