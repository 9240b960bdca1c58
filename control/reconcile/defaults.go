package reconcile

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/placement"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

const (
	followParameter = "follow-etcd-leader"
	// onByDefault is the stored value of a parameter that no resource sets. Nodes read only "value".
	onByDefault = `{"default":true,"value":"yes"}`
	// followersEvery is how often all clusters are read, to share out the hosts' cores.
	followersEvery = 10 * time.Second
)

// atStart is what a node with that much memory is started with. Without maxmemory, agents apply spec.DefaultsV1.
func (d *decider) atStart(memory bytesize.Size) map[string]string {
	version := d.in.Cluster.Spec.DefaultsVersion
	if version < spec.DefaultsV2 {
		return d.in.AtStart
	}
	all := map[string]string{"maxmemory": strconv.FormatInt(int64(spec.MaxMemory(version, memory)), 10)}
	maps.Copy(all, d.in.AtStart)
	return all
}

// asFollower reports whether a cluster's parameters or its defaults ask for follow-etcd-leader.
func asFollower(c *Cluster, group map[string]string) (placement.Follower, bool) {
	value, explicit := group[followParameter]
	f := placement.Follower{Cluster: c.Name, Created: c.Created, Explicit: explicit}
	for _, s := range c.Status.Shards {
		for _, n := range s.Nodes {
			f.Hosts = append(f.Hosts, n.Host)
		}
	}
	if explicit {
		return f, c.Spec.NumShards == 1 && strings.EqualFold(value, "yes")
	}
	return f, c.Spec.DefaultsVersion >= spec.DefaultsV2 && c.Spec.ClusterMode != spec.ModeEnabled
}

// defaults returns the settings that a cluster gets unless its parameters have them. They depend on this region's hosts,
// so another region does not inherit them.
func (d *Driver) defaults(ctx context.Context, c *Cluster, group map[string]string) (Settings, error) {
	self, wants := asFollower(c, group)
	if !wants || self.Explicit {
		return nil, nil
	}
	f := &d.followers
	if err := f.turn.take(ctx); err != nil {
		return nil, err
	}
	defer f.turn.release()
	if time.Since(f.read) > followersEvery || !f.known[c.Name] {
		if err := f.refresh(ctx, d.cfg.Store, d.cfg.Fleet); err != nil {
			return nil, err
		}
	}
	if !placement.MayFollow(self, f.all, f.cores) {
		return nil, nil
	}
	return Settings{etcdkeys.Parameters + followParameter: onByDefault}, nil
}

// chosen returns the stored value of a setting, or "" if only a default sets it.
func chosen(value string) string {
	if value == onByDefault {
		return ""
	}
	return value
}

// followers caches the arguments of placement.MayFollow, which every cluster's pass needs.
type followers struct {
	turn  turn
	read  time.Time
	known map[string]bool // all clusters at that time
	all   []placement.Follower
	cores map[string]int
}

func (f *followers) refresh(ctx context.Context, store Store, hosts Fleet) error {
	view, err := hosts.View(ctx)
	if err != nil {
		return err
	}
	clusters, err := allClusters(ctx, store)
	if err != nil {
		return err
	}
	f.known, f.all, f.cores = map[string]bool{}, nil, map[string]int{}
	for _, h := range view.Hosts {
		f.cores[h.ID] = h.CPUs
	}
	groups := map[string]Parameters{}
	for name, c := range clusters {
		f.known[name] = true
		if c == nil { // it fails its own pass, and must not hold up the others
			continue
		}
		group, ok := groups[c.Spec.ParameterGroupName]
		if !ok {
			group, _ = store.Parameters(ctx, c.Spec.ParameterGroupName)
			groups[c.Spec.ParameterGroupName] = group
		}
		if one, wants := asFollower(c, spec.Overlay(group.Values, c.Spec.Parameters)); wants {
			f.all = append(f.all, one)
		}
	}
	if f.read = time.Now(); ctx.Err() != nil {
		f.known = nil // the list is incomplete
	}
	return ctx.Err()
}
