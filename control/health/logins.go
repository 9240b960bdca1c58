package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

// aclFacts are about the users of an ACL. Probes do not log in, and so cannot find them.
type aclFacts struct {
	locked bool // none is enabled
	tokens bool // one logs in with tokens
}

func readACLs(ctx context.Context, resources *store.Store) (map[string]aclFacts, error) {
	acls, err := resources.ACLs.All(ctx)
	if err != nil {
		return nil, err
	}
	users, err := resources.Users.All(ctx)
	if err != nil {
		return nil, err
	}
	off, tokens := map[string]bool{}, map[string]bool{}
	for _, u := range users {
		on, _ := userrules.Login(u.Spec.AccessString)
		off[u.Spec.Name] = !on
		tokens[u.Spec.Name] = u.Spec.Authentication == spec.ByToken
	}

	facts := map[string]aclFacts{}
	for _, acl := range acls {
		facts[acl.Spec.Name] = aclFacts{
			locked: !slices.ContainsFunc(acl.Spec.UserNames, func(name string) bool { return !off[name] }),
			tokens: slices.ContainsFunc(acl.Spec.UserNames, func(name string) bool { return tokens[name] }),
		}
	}
	return facts, nil
}

// ReadUsers returns the managed users that a cluster's nodes have.
func ReadUsers(ctx context.Context, etcd clientv3.KV, cluster string) (userrules.Users, error) {
	prefix := etcdkeys.Cluster(cluster)
	resp, err := etcd.Get(ctx, prefix+etcdkeys.Users, clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	keys := map[string]string{}
	for _, kv := range resp.Kvs {
		keys[strings.TrimPrefix(string(kv.Key), prefix)] = string(kv.Value)
	}
	return userrules.Decode(keys), nil
}

// inheritsUsers reports whether the other region has added, changed or removed users, so that the ACL does not say who
// can log in.
func (c Cluster) inheritsUsers() bool {
	r := c.Status.Region
	return r != nil && slices.ContainsFunc(r.Inherited, func(key string) bool { return strings.HasPrefix(key, "users/") })
}

// allOff reports whether there are users, and none is enabled. An alias is off, and works only through its user.
func allOff(users userrules.Users) bool {
	for _, rules := range users {
		if on, _ := userrules.Login(rules); on {
			return false
		}
	}
	return len(users) > 0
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
	advice := fmt.Sprintf("Add the application's user with `redoubt acl update %s --add-user NAME`, and check that its access string begins with on.", c.Spec.ACLName)
	switch r := c.Status.Region; {
	case c.Spec.Drill, r != nil && r.Role == spec.RoleStandby: // their users are their source's
	case c.inheritsUsers() && allOff(c.Users):
		s.advise(condition.NoLogin, warning, "the cluster has no enabled user, neither from its ACL "+c.Spec.ACLName+" nor from the other region, so no client can log in", advice)
	case !c.inheritsUsers() && c.LockedACL:
		s.advise(condition.NoLogin, warning, "the cluster's ACL "+c.Spec.ACLName+" has no enabled user, so no client can log in", advice)
	}
}
