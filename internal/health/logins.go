package health

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// readLockedACLs returns the ACLs that have no enabled user. Probes do not log in, and so cannot find that.
func readLockedACLs(ctx context.Context, resources *store.Store) (map[string]bool, error) {
	acls, err := resources.ACLs.All(ctx)
	if err != nil {
		return nil, err
	}
	users, err := resources.Users.All(ctx)
	if err != nil {
		return nil, err
	}
	off, locked := map[string]bool{}, map[string]bool{}
	for _, u := range users {
		on, _ := userrules.Login(u.Spec.AccessString)
		off[u.Spec.Name] = !on
	}
	for _, acl := range acls {
		locked[acl.Spec.Name] = !slices.ContainsFunc(acl.Spec.UserNames, func(name string) bool { return !off[name] })
	}
	return locked, nil
}

// inheritsUsers reports whether a cluster may have users from its source, which its ACL does not list.
func (c Cluster) inheritsUsers() bool {
	r := c.Status.Region
	return c.Spec.Drill || r != nil && (r.Role == spec.RoleStandby || slices.ContainsFunc(r.Inherited, func(key string) bool {
		name, isUser := strings.CutPrefix(key, "users/")
		return isUser && !slices.Contains(r.RemovedUsers, name)
	}))
}

// reviewUsers checks the users that the nodes have, which may be inherited.
func (s subject) reviewUsers(c Cluster, users userrules.Users) {
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if users.Open(name) {
			s.in("user "+name).add(condition.ClusterOpen, warning, "any client can connect as user %s, without a password", name)
		}
	}
	alias := users.Alias()
	if alias == "" {
		return
	}
	if err := users.CheckAlias(alias); err != nil {
		s.add(condition.DefaultUserUnusable, warning, "login by password alone fails: %v", err)
	} else if old := spec.EngineWithoutDefaultUser("", c.Status, slices.Collect(maps.Values(s.hosts))); old != "" && len(s.hosts) > 0 {
		s.add(condition.DefaultUserUnusable, warning, "login by password alone fails on nodes with engine %s", old)
	}
}

func (s subject) checkLogins(c Cluster) {
	if c.LockedACL && !c.inheritsUsers() {
		s.advise(condition.NoLogin, warning, "the cluster's ACL "+c.Spec.ACLName+" has no enabled user, so no client can log in",
			"Add the application's user with `redoubt acl update "+c.Spec.ACLName+" --add-user NAME`, and check that its access string begins with on.")
	}
}
