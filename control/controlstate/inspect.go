package controlstate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/wal/level"
)

// ErrNoCopy reports that no control plane has saved its state under this --store.
var ErrNoCopy = errors.New("the bucket has no copy of a control plane's state")

// Report describes the newest generation.
type Report struct {
	Condition  Condition `json:"condition"`
	Generation uint64    `json:"generation"`
	// Saved is when the state was read from etcd. Any later change is not in the copy.
	Saved     time.Time `json:"saved"`
	Clusters  []Cluster `json:"clusters"`
	Users     int       `json:"users"`
	Tokens    int       `json:"tokens"`
	Snapshots int       `json:"snapshots"`
	// Etcds names the additional etcd clusters.
	Etcds []string `json:"etcds,omitempty"`
	// Mirrored means that Inspect has found the copy in a mirror.
	Mirrored bool `json:"mirrored,omitempty"`
	// Dropped are the clusters that etcd has, but that were deleted before the copy was saved.
	Dropped []string `json:"dropped,omitempty"`

	origin Condition
	newer  []string // those of Dropped that were created after the copy was saved, so it cannot show their deletion
}

// Cluster is what a recovery needs to know of a managed cluster.
type Cluster struct {
	Name string       `json:"name"`
	Spec spec.Cluster `json:"-"`
	// EncryptionKeys are as --encryption-key takes them.
	EncryptionKeys []string `json:"encryption_keys,omitempty"`
	Shards         []int    `json:"shards"`
	// Topology is nil for a standalone cluster. Restore does not write it, because the shards' logs may be newer.
	Topology *etcdfence.Topology `json:"-"`
	// Level is a format level that all of its nodes read for good, or 0 if none is known.
	Level int `json:"-"`
	// Served is false if its creation had not completed, so that it may have no data.
	Served bool `json:"served"`
	// Deleting means that some or all of its objects may be gone.
	Deleting bool `json:"deleting,omitempty"`
}

// Inspect reads the copy and changes nothing. Without Config.Etcd, the condition is Lost. Error: ErrNoCopy.
func (b *Backup) Inspect(ctx context.Context) (*Report, error) {
	s, err := b.survey(ctx)
	if err != nil {
		return nil, err
	}
	r, err := s.report()
	if err == nil {
		r.Mirrored = s.newest.store != b.store
	}
	return r, err
}

// survey is etcd and the copy, side by side.
type survey struct {
	marker      marker
	newest      *generation
	saved, live *state
}

func (b *Backup) survey(ctx context.Context) (s survey, err error) {
	if b.etcd == nil {
		s.live = &state{}
		s.newest, err = b.newest(ctx)
	} else if s.marker, s.newest, err = b.observe(ctx); err == nil {
		s.live, err = readState(ctx, b.etcd)
	}
	switch {
	case err != nil:
		return s, err
	case s.newest == nil:
		return s, fmt.Errorf("%w at %s", ErrNoCopy, b.store.URL(generationsPrefix))
	}
	if s.saved, err = s.newest.open(ctx, b.master); err != nil {
		return s, unreadable(s.newest.store, s.newest.Generation, err)
	}
	return s, s.saved.relocate(b.master, s.newest.store != b.store, b.mirrors)
}

func (s survey) condition() Condition { return compare(s.marker, s.newest) }

// origin is the condition before any recovery began.
func (s survey) origin() Condition {
	if s.condition() == Recovering {
		return s.marker.Recovery.From
	}
	return s.condition()
}

// finalizedLevel is 0 for a cluster that may have a second region, because its status also counts a level that only
// this region has agreed to.
func (c cluster) finalizedLevel() int {
	if c.Spec.Mirrored() || c.Spec.Standby {
		return 0
	}
	return min(c.status.Upgrade.FinalizedLevel, level.Newest)
}

func (s survey) report() (*Report, error) {
	keys := s.saved.Keys
	r := &Report{
		Condition: s.condition(), Generation: s.newest.Generation, Saved: s.newest.Saved, origin: s.origin(),
		Users: len(keys.names(usersPrefix)), Tokens: len(keys.names(tokensPrefix)), Snapshots: len(keys.names(snapshotsPrefix)),
	}
	for _, name := range keys.names(etcdkeys.Etcds) {
		if name != etcdset.Main {
			r.Etcds = append(r.Etcds, name)
		}
	}
	clusters, err := clustersIn(keys)
	if err != nil {
		return nil, err
	}
	for _, c := range clusters {
		one := Cluster{Name: c.Spec.Name, Spec: c.Spec, EncryptionKeys: c.status.EncryptionKeys, Served: c.status.ObservedVersion > 0, Deleting: c.Deleting != nil}
		if value := keys[etcdkeys.Cluster(one.Name)+topologyKey]; value != nil {
			if err := json.Unmarshal(value, &one.Topology); err != nil {
				return nil, fmt.Errorf("the topology of cluster %s: %w", one.Name, err)
			}
		}
		one.Shards, one.Level = one.Topology.Members(), c.finalizedLevel()
		r.Clusters = append(r.Clusters, one)
	}
	dropped, err := s.dropped()
	for _, c := range dropped {
		r.Dropped = append(r.Dropped, c.Spec.Name)
		if c.Created.After(r.Saved) {
			r.newer = append(r.newer, c.Spec.Name)
		}
	}
	return r, err
}

// dropped returns the clusters that only an outdated etcd has. The copy may have a later one of the same name.
func (s survey) dropped() (dropped []cluster, _ error) {
	if s.origin() == Current {
		return nil, nil
	}
	live, err := clustersIn(s.live.Keys)
	for _, c := range live {
		if !timesOf(s.saved.Keys[clustersPrefix+c.Spec.Name]).Created.Equal(c.Created) {
			dropped = append(dropped, c)
		}
	}
	return dropped, err
}

// cluster is a decoded resource.
type cluster struct {
	*wire.Resource[spec.Cluster]
	status spec.ClusterStatus
}

func clustersIn(keys values) (all []cluster, err error) {
	for name, value := range keys.under(clustersPrefix) {
		var c cluster
		if c.Resource, err = store.DecodeCluster(name, value); err == nil && len(c.Status) > 0 {
			err = json.Unmarshal(c.Status, &c.status)
		}
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", name, err)
		}
		all = append(all, c)
	}
	return all, nil
}

// timesOf returns those of a resource or a token. They are zero if it is missing or unreadable.
func timesOf(value []byte) (t struct{ Created, Updated time.Time }) {
	_ = json.Unmarshal(value, &t)
	return t
}
