package reshard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

const (
	// surveyPatience is how long a survey waits for every shard to have a primary that answers. It outlasts a failover.
	surveyPatience = 20 * time.Second
	surveyPause    = 200 * time.Millisecond
)

// survey collects what the planner needs, from etcd and from the primaries.
func (c *Coordinator) survey(ctx context.Context, withLoad bool) (*Cluster, error) {
	nodes := observer.NewOn(c.shard(0), c.cfg.Dialer)
	defer nodes.Close()
	for began := time.Now(); ; {
		o, err := c.observe(ctx)
		if err != nil {
			return nil, err
		}
		cluster := describe(o)
		cluster.StartsNodes = c.cfg.StartsNodes
		if obstacle(cluster.Shards) != nil {
			return cluster, nil // which Plan refuses
		}
		err = c.weigh(ctx, cluster, o.nodes, nodes, withLoad)
		switch {
		case err == nil || ctx.Err() != nil:
			return cluster, cmp.Or(context.Cause(ctx), err)
		case time.Since(began) > surveyPatience:
			return nil, fmt.Errorf("%w: %w", ErrRefused, err)
		}
		if err := backoff.Sleep(ctx, surveyPause); err != nil {
			return nil, err
		}
	}
}

func (c *Coordinator) shard(number int) *etcdfence.Shard {
	return etcdfence.Open(c.cfg.Etcd, c.cfg.Cluster, number, etcdfence.Options{Logger: c.cfg.Logger})
}

// describe returns the cluster without its weights.
func describe(o *observation) *Cluster {
	nodesOf := map[int][]etcdfence.NodeInfo{}
	for _, n := range o.nodes {
		nodesOf[n.Shard] = append(nodesOf[n.Shard], n)
	}
	shard := func(number int, obstacle error) Shard {
		s := Shard{Number: number, Slots: o.owned(number)}
		for _, n := range nodesOf[number] {
			s.MaxMemory = lowerLimit(s.MaxMemory, n.Cluster.MaxMemory)
		}
		if obstacle != nil {
			s.Obstacle = obstacle.Error()
		}
		return s
	}
	c := &Cluster{Next: o.topology.NextNumber()}
	for _, n := range o.topology.Members() {
		c.Shards = append(c.Shards, shard(n, etcdfence.CheckJoin(o.topology, nil, nodesOf[n])))
	}
	var unfit []Shard
	for _, n := range slices.Sorted(maps.Keys(nodesOf)) {
		if o.topology.Shard(n) != nil {
			continue
		}
		if s := shard(n, etcdfence.CheckJoin(o.topology, []int{n}, o.nodes)); s.Obstacle == "" {
			c.Spare = append(c.Spare, s)
		} else {
			unfit = append(unfit, s)
		}
		c.Next = max(c.Next, n+1)
	}
	c.Spare = append(c.Spare, unfit...)
	return c
}

// weigh asks the primaries for the usage of their slots.
func (c *Coordinator) weigh(ctx context.Context, cluster *Cluster, nodes []etcdfence.NodeInfo, o *observer.Observer, withLoad bool) error {
	var primaries []etcdfence.NodeInfo
	for _, s := range cluster.Shards {
		state, err := c.shard(s.Number).State(ctx)
		if err != nil {
			return err
		}
		primary, err := primaryOf(s.Number, state, nodes)
		if err != nil {
			return err
		}
		primaries = append(primaries, primary)
	}
	before, err := askUsage(ctx, o, cluster.Shards, primaries)
	after := before
	if err == nil && withLoad {
		if err = backoff.Sleep(ctx, c.cfg.Sample); err == nil {
			after, err = askUsage(ctx, o, cluster.Shards, primaries)
		}
	}
	if err != nil {
		return err
	}
	for i, u := range after {
		cluster.Shards[i].Obstacle = u.Busy
		for j, s := range slices.Collect(u.Slots.Slots()) {
			cluster.Bytes[s], cluster.Load[s] = u.Memory[j], max(0, u.Commands[j]-before[i].Commands[j])
		}
	}
	return nil
}

// primaryOf returns the registration of the node that holds a shard's lease.
func primaryOf(shard int, state etcdfence.State, nodes []etcdfence.NodeInfo) (etcdfence.NodeInfo, error) {
	i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return state.Leader != nil && n.ID == state.Leader.NodeID })
	if i < 0 {
		return etcdfence.NodeInfo{}, fmt.Errorf("shard %d has no primary", shard)
	}
	return nodes[i], nil
}

// askUsage returns the usage of exactly the slots of each shard.
func askUsage(ctx context.Context, o *observer.Observer, shards []Shard, primaries []etcdfence.NodeInfo) (all []*insight.SlotUsage, _ error) {
	for i, a := range o.Ask(ctx, primaries, func(etcdfence.NodeInfo) insight.Question { return insight.Question{Slots: true} }) {
		u := a.Slots
		if a.Err == nil && (u == nil || u.Slots != shards[i].Slots || len(u.Memory) != u.Slots.Len() || len(u.Commands) != u.Slots.Len()) {
			a.Err = errors.New("it does not serve the shard's slots")
		}
		if a.Err != nil {
			return nil, fmt.Errorf("node %s, the primary of shard %d: %w", primaries[i].ID, shards[i].Number, a.Err)
		}
		all = append(all, u)
	}
	return all, nil
}
