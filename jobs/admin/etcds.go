package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

const (
	// An etcd cluster is unavailable after probeAttempts reads of probeTimeout each. Each goes to another member.
	probeAttempts = 3
	probeTimeout  = time.Second
)

// Etcd is one of the etcd clusters that a cluster uses.
type Etcd struct {
	Name      string   `json:"name"`
	Endpoints []string `json:"endpoints"`
	Draining  bool     `json:"draining,omitempty"`
	Shards    []int    `json:"shards"`
	Removed   []int    `json:"removed_shards,omitempty"` // whose logs it keeps for restores
	Error     string   `json:"error,omitempty"`          // why it is unavailable
	// Space is set by Status if it is full or nearly full.
	Space *SpaceStatus `json:"space,omitempty"`
}

// AnyShard returns a shard through which an additional etcd is reached.
func (e Etcd) AnyShard() int { return slices.Concat(e.Shards, e.Removed)[0] }

// ShardList names its shards, as in "shards 1, 3".
func (e Etcd) ShardList() string { return ShardList(e.Shards) }

// ShardList names shards, as in "shards 1, 3".
func ShardList(shards []int) string {
	numbers := make([]string, len(shards))
	for i, n := range shards {
		numbers[i] = strconv.Itoa(n)
	}
	switch len(shards) {
	case 0:
		return "no shards"
	case 1:
		return "shard " + numbers[0]
	}
	return "shards " + strings.Join(numbers, ", ")
}

// Etcds are the etcd clusters of a cluster, the main one first. It is nil if the cluster uses only that.
type Etcds []Etcd

// Of returns the etcd of a shard; the zero value if all is nil.
func (all Etcds) Of(shard int) Etcd {
	if len(all) == 0 {
		return Etcd{}
	}
	return all[max(0, slices.IndexFunc(all, func(e Etcd) bool { return slices.Contains(e.Shards, shard) || slices.Contains(e.Removed, shard) }))]
}

// Err names those that are unavailable, and their shards.
func (all Etcds) Err() error {
	var errs []error
	for _, e := range all {
		if e.Error != "" {
			errs = append(errs, fmt.Errorf("etcd %s, which holds %s, is unavailable: %s", e.Name, e.ShardList(), e.Error))
		}
	}
	return errors.Join(errs...)
}

// ProbeEtcd returns the client of a registered etcd cluster, if that answers a linearizable read of key within a few
// seconds. The client belongs to main.
func ProbeEtcd(ctx context.Context, main *clientv3.Client, name, key string) (etcd *clientv3.Client, err error) {
	for range probeAttempts {
		attempt, cancel := context.WithTimeoutCause(ctx, probeTimeout, fmt.Errorf("no answer within %v", probeAttempts*probeTimeout))
		if etcd, err = etcdset.Client(attempt, main, name); err == nil {
			_, err = etcd.Get(attempt, key, clientv3.WithCountOnly())
		}
		timeout := context.Cause(attempt)
		if cancel(); err == nil {
			return etcd, nil
		}
		err = cmp.Or(timeout, err)
	}
	return nil, err
}

// Survey finds and probes the cluster's etcds. It returns a Cluster that does not wait for the unavailable ones: it
// omits their nodes, slots and moves. Such a Cluster is for one task, and is not surveyed again.
func (c Cluster) Survey(ctx context.Context) (Cluster, error) {
	if c.surveyed {
		return c, nil
	}
	etcds, err := c.readEtcds(ctx)
	if err != nil {
		return c, err
	}
	var probes sync.WaitGroup
	for i := 1; i < len(etcds); i++ {
		probes.Go(func() {
			if _, err := ProbeEtcd(ctx, c.Etcd, etcds[i].Name, etcdkeys.Cluster(c.Name)); err != nil {
				etcds[i].Error = err.Error()
			}
		})
	}
	probes.Wait()
	c.etcds, c.surveyed = etcds, true
	return c, ctx.Err()
}

// Etcds returns what Survey has found.
func (c Cluster) Etcds() Etcds { return c.etcds }

func (c Cluster) readEtcds(ctx context.Context) (Etcds, error) {
	placement, err := c.available().Placement(ctx)
	if err != nil {
		return nil, err
	}
	layout, err := c.Layout(ctx)
	if err != nil {
		return nil, err
	}
	numbers := slices.AppendSeq(layout.Members(), maps.Keys(placement))
	slices.Sort(numbers)
	etcds := Etcds{{Name: etcdset.Main, Shards: []int{}}}
	find := func(name string) int { return slices.IndexFunc(etcds, func(e Etcd) bool { return e.Name == name }) }
	for _, number := range slices.Compact(numbers) {
		name := placement.Etcd(number)
		if find(name) < 0 {
			etcds = append(etcds, Etcd{Name: name, Shards: []int{}})
		}
		if e := &etcds[find(name)]; layout.Removed(number) {
			e.Removed = append(e.Removed, number)
		} else {
			e.Shards = append(e.Shards, number)
		}
	}
	if len(etcds) == 1 {
		return nil, nil
	}
	registered, err := etcdset.List(ctx, c.Etcd)
	for _, r := range registered {
		if i := find(r.Name); i >= 0 {
			etcds[i].Endpoints, etcds[i].Draining = r.Endpoints, r.Draining
		}
	}
	return etcds, err
}

// shortSpace describes the shard's etcd if that is full or nearly full.
func (s Shard) shortSpace(ctx context.Context) *SpaceStatus {
	sp, err := s.Fence.Space(ctx)
	if err != nil || !sp.Short() {
		return nil
	}
	return &SpaceStatus{InUse: sp.InUse, Quota: sp.Quota, Full: sp.Full, Do: sp.Remedy()}
}
