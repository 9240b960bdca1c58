package etcdauth

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Mirror gives an additional etcd the same Redoubt users and roles as the main one, and deletes those that the main
// one no longer has. Users and roles of other names are left alone.
//
// It reads the target before the source. So it never undoes a concurrent change that is made to the source first.
func Mirror(ctx context.Context, source, target clientv3.Auth) error {
	has, err := readAccounts(ctx, target)
	if err != nil {
		return err
	}
	want, err := readAccounts(ctx, source)
	if err != nil {
		return err
	}
	for name, rights := range has.roles {
		if wanted, ok := want.roles[name]; ok {
			err = revoke(ctx, target, name, slices.DeleteFunc(rights, func(r right) bool { return slices.Contains(wanted, r) }))
		} else if name != Root {
			err = remove(ctx, target, name)
		}
		if err != nil {
			return err
		}
	}
	for name, rights := range want.roles {
		if err := role(ctx, target, name, rights...); err != nil {
			return err
		}
	}
	for name, roles := range want.users {
		if err := user(ctx, target, name, roles...); err != nil {
			return err
		}
	}
	return nil
}

// accounts are Redoubt's users and roles in one etcd.
type accounts struct {
	roles map[string][]right
	users map[string][]string // their roles
}

func isForeign(name string) bool {
	kind, _, _ := strings.Cut(name, ":")
	return !slices.Contains([]string{Root, Control, Relay, AnyHost, anyNode}, kind)
}

func readAccounts(ctx context.Context, etcd clientv3.Auth) (accounts, error) {
	a := accounts{roles: map[string][]right{}, users: map[string][]string{}}
	users, err := etcd.UserList(ctx)
	if err != nil {
		return a, fmt.Errorf("list etcd's users: %w", err)
	}
	for _, name := range slices.DeleteFunc(users.Users, isForeign) {
		u, err := etcd.UserGet(ctx, name)
		if err != nil {
			return a, fmt.Errorf("read etcd's user %s: %w", name, err)
		}
		a.users[name] = slices.DeleteFunc(u.Roles, isForeign)
	}
	roles, err := etcd.RoleList(ctx)
	if err != nil {
		return a, fmt.Errorf("list etcd's roles: %w", err)
	}
	for _, name := range slices.DeleteFunc(roles.Roles, isForeign) {
		if a.roles[name], err = rightsOf(ctx, etcd, name); err != nil {
			return a, err
		}
	}
	return a, nil
}

// rightsOf returns those of a role's permissions that have the form of a right. A missing role has none.
func rightsOf(ctx context.Context, etcd clientv3.Auth, name string) (rights []right, _ error) {
	has, err := etcd.RoleGet(ctx, name)
	if err != nil {
		return nil, about(name, err, rpctypes.ErrRoleNotFound)
	}
	for _, p := range has.Perm {
		if r := (right{string(p.Key), clientv3.PermissionType(p.PermType)}); r.end() == string(p.RangeEnd) {
			rights = append(rights, r)
		}
	}
	return rights, nil
}

func revoke(ctx context.Context, etcd clientv3.Auth, name string, rights []right) error {
	for _, r := range rights {
		_, err := etcd.RoleRevokePermission(ctx, name, r.key, r.end())
		if err := about(name, err, rpctypes.ErrPermissionNotGranted); err != nil {
			return err
		}
	}
	return nil
}
