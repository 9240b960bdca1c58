package etcdauth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// Prepare makes the users that are there whatever hosts and clusters there are, and updates the rights of hosts.
func Prepare(ctx context.Context, etcd clientv3.Auth) error {
	if err := errors.Join(
		role(ctx, etcd, Root),
		role(ctx, etcd, Relay, reads(etcdkeys.ControlEndpoints), reads(etcdkeys.Etcds)),
		role(ctx, etcd, AnyHost, hostRights("")...),
	); err != nil {
		return err
	}
	return errors.Join(
		user(ctx, etcd, Root, Root), user(ctx, etcd, Control, Root),
		user(ctx, etcd, Relay, Relay), user(ctx, etcd, AnyHost, AnyHost, Relay),
		updateHosts(ctx, etcd),
	)
}

// updateHosts gives the hosts that an older version has admitted the rights that were added since.
func updateHosts(ctx context.Context, etcd clientv3.Auth) error {
	all, err := etcd.RoleList(ctx)
	if err != nil {
		return about(AnyHost, err, nil)
	}
	for _, name := range all.Roles {
		if id, isHost := strings.CutPrefix(name, Host("")); isHost && id != "" {
			err = errors.Join(err, role(ctx, etcd, name, hostRights(id)...))
		}
	}
	return err
}

// AdmitHost makes the user of one host.
func AdmitHost(ctx context.Context, etcd clientv3.Auth, id string) error {
	if err := errors.Join(role(ctx, etcd, Relay), role(ctx, etcd, Host(id), hostRights(id)...)); err != nil {
		return err
	}
	return user(ctx, etcd, Host(id), Host(id), Relay)
}

// RevokeHost undoes AdmitHost.
func RevokeHost(ctx context.Context, etcd clientv3.Auth, id string) error {
	return remove(ctx, etcd, Host(id))
}

// AdmitCluster makes the user of a cluster's nodes, and lets relays find them.
func AdmitCluster(ctx context.Context, etcd clientv3.Auth, c Cluster) error {
	if err := errors.Join(role(ctx, etcd, c.User(), writes(c.prefix()), reads(etcdkeys.Etcds)), role(ctx, etcd, Relay, c.relayRights()...)); err != nil {
		return err
	}
	return user(ctx, etcd, c.User(), c.User())
}

// RevokeCluster undoes AdmitCluster.
func RevokeCluster(ctx context.Context, etcd clientv3.Auth, c Cluster) error {
	if err := remove(ctx, etcd, c.User()); err != nil {
		return err
	}
	rights, err := rightsOf(ctx, etcd, Relay)
	if err != nil {
		return err
	}
	return revoke(ctx, etcd, Relay, slices.DeleteFunc(rights, func(r right) bool { return !strings.HasPrefix(r.key, c.prefix()) }))
}

// role sees to it that there is a role with these rights, beside those that it has.
func role(ctx context.Context, etcd clientv3.Auth, name string, rights ...right) error {
	has, err := etcd.RoleGet(ctx, name)
	if errors.Is(err, rpctypes.ErrRoleNotFound) {
		has = &clientv3.AuthRoleGetResponse{}
		_, err = etcd.RoleAdd(ctx, name)
	}
	if err := about(name, err, rpctypes.ErrRoleAlreadyExist); err != nil {
		return err
	}
	for _, r := range rights {
		if slices.ContainsFunc(has.Perm, func(p *authpb.Permission) bool {
			return string(p.Key) == r.key && string(p.RangeEnd) == r.end() && clientv3.PermissionType(p.PermType) == r.kind
		}) {
			continue
		}
		if _, err := etcd.RoleGrantPermission(ctx, name, r.key, r.end(), r.kind); err != nil {
			return about(name, err, nil)
		}
	}
	return nil
}

// user sees to it that there is a user with these roles. A new one has no password to log in with.
func user(ctx context.Context, etcd clientv3.Auth, name string, roles ...string) error {
	has, err := etcd.UserGet(ctx, name)
	if errors.Is(err, rpctypes.ErrUserNotFound) {
		has = &clientv3.AuthUserGetResponse{}
		_, err = etcd.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})
	}
	if err := about(name, err, rpctypes.ErrUserAlreadyExist); err != nil {
		return err
	}
	for _, r := range roles {
		if slices.Contains(has.Roles, r) {
			continue
		}
		if _, err := etcd.UserGrantRole(ctx, name, r); err != nil {
			return about(name, err, nil)
		}
	}
	return nil
}

// remove deletes a user and the role of the same name.
func remove(ctx context.Context, etcd clientv3.Auth, name string) error {
	_, err := etcd.UserDelete(ctx, name)
	if err := about(name, err, rpctypes.ErrUserNotFound); err != nil {
		return err
	}
	_, err = etcd.RoleDelete(ctx, name)
	return about(name, err, rpctypes.ErrRoleNotFound)
}

// about says whom an error is about; one that is asGood is none.
func about(name string, err, asGood error) error {
	switch {
	case err == nil, errors.Is(err, asGood):
		return nil
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserNotFound):
		return fmt.Errorf("etcd's user or role %s: %w: --etcd-cert must be for the name %s or %s", name, err, Control, Root)
	}
	return fmt.Errorf("etcd's user or role %s: %w", name, err)
}
