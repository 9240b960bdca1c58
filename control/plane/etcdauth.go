package plane

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// closeEtcd makes etcd's users, and switches its auth on if that is asked for. While that would lock
// somebody out, the error says whom.
func (p *Plane) closeEtcd(ctx context.Context) error {
	etcd := p.cfg.Etcd
	if err := etcdauth.Prepare(ctx, etcd); err != nil || !p.wantsAuth(etcdset.Main) {
		return err
	}
	if auth, err := etcd.AuthStatus(ctx); err != nil || auth.Enabled {
		return err
	}
	c, err := p.etcdClients(ctx)
	if err != nil {
		return err
	}
	if why := c.lockedOut(); len(why) > 0 {
		return errors.New(strings.Join(why, "; "))
	}
	return p.enableAuth(ctx, etcdset.Main, etcd)
}

func (p *Plane) wantsAuth(name string) bool {
	_, failed := p.authFails.Load(name)
	return p.cfg.EtcdAuth && !failed
}

func (p *Plane) enableAuth(ctx context.Context, name string, etcd *clientv3.Client) error {
	// If everybody is locked out, the elected time ends too, and that must not end the way back.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), choreTimeout)
	defer cancel()
	switch err := etcdauth.Enable(ctx, etcd); {
	case errors.Is(err, etcdauth.ErrNamesIgnored):
		p.authFails.Store(name, true)
		p.cfg.Logger.Error("cannot enable etcd authentication; restart this control plane to retry", "why", err, "etcd", name)
	case err != nil:
		return err
	default:
		p.cfg.Logger.Info("etcd's auth is on", "etcd", name)
	}
	return nil
}

// etcdClients is who uses etcd.
type etcdClients struct {
	fleet.Overview
	users    []string // that etcd has
	nodes    []string // registered, as cluster/node
	relays   []string // registered, by their hosts
	concerns []string // about etcd itself, and others who use it
}

func (p *Plane) etcdClients(ctx context.Context) (c etcdClients, err error) {
	etcd := p.cfg.Etcd
	users, err := etcd.UserList(ctx)
	if err != nil {
		return c, err
	}
	c.users = users.Users
	if c.concerns, err = etcdfence.OpenCluster(etcd, "any", etcdfence.Options{}).Concerns(ctx); err != nil {
		return c, err
	}
	// Clusters are found by their keys: there may be some that no control plane runs.
	const root = etcdkeys.Clusters
	for from := root; ; {
		first, err := etcd.Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(root)), clientv3.WithKeysOnly(), clientv3.WithLimit(1))
		if err != nil {
			return c, err
		}
		if len(first.Kvs) == 0 {
			break
		}
		cluster, _, _ := strings.Cut(string(first.Kvs[0].Key[len(root):]), "/")
		from = clientv3.GetPrefixRangeEnd(root + cluster + "/")
		if etcdfence.CheckName(cluster) != nil {
			continue
		}
		if err := c.add(ctx, cluster, etcdfence.OpenCluster(etcd, cluster, etcdfence.Options{})); err != nil {
			return c, err
		}
	}
	c.Overview, err = p.fleet.Overview(ctx)
	return c, err
}

func (c *etcdClients) add(ctx context.Context, cluster string, registry *etcdfence.Cluster) error {
	nodes, err := registry.AllNodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		c.nodes = append(c.nodes, cluster+"/"+n.ID)
	}
	relays, err := registry.Relays(ctx)
	for _, r := range relays {
		c.relays = append(c.relays, r.ID)
	}
	return err
}

// lockedOut says who could not go on if auth were on.
func (c etcdClients) lockedOut() []string {
	why := slices.Clone(c.concerns)
	say := func(format string, args ...any) { why = append(why, fmt.Sprintf(format, args...)) }
	for id, h := range c.Hosts {
		switch {
		case !etcdauth.IsHost(h.EtcdUser, id):
			say("host %s needs an agent of this version with an --etcd-cert for the name %s", id, etcdauth.Host(id))
		case !slices.Contains(c.users, h.EtcdUser):
			say("host %s needs `redoubt control admit %s`", id, id)
		}
	}
	for _, id := range c.relays {
		if _, ok := c.Hosts[id]; !ok {
			say("host %s has a relay but no agent", id)
		}
	}
	own := map[string]bool{} // by node: it runs with its cluster's certificate
	for _, n := range c.nodes {
		own[n] = false
	}
	for host, all := range c.Assigned {
		_, alive := c.Hosts[host]
		for name, a := range all {
			if s := c.Statuses[host][name]; a.Goal == fleet.Run {
				own[a.Cluster+"/"+name] = alive && a.Etcd != nil && s.Generation >= a.Generation && s.State == fleet.Running
			}
		}
	}
	for n, ok := range own {
		if !ok {
			say("node %s is not using its cluster's etcd certificate", n)
		}
	}
	slices.Sort(why)
	return slices.Compact(why)
}
