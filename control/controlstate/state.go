package controlstate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// Keys in etcd; see package etcdkeys.
const (
	controlPrefix   = etcdkeys.Control
	assignedPrefix  = etcdkeys.ControlAssigned
	clustersPrefix  = etcdkeys.ControlClusters
	eventsPrefix    = etcdkeys.ControlEvents
	leaderPrefix    = etcdkeys.ControlCandidates
	snapshotsPrefix = etcdkeys.ControlSnapshots
	tokensPrefix    = etcdkeys.ControlTokens
	newTokensPrefix = etcdkeys.ControlUnannouncedTokens
	usersPrefix     = etcdkeys.ControlUsers
	topologyKey     = etcdkeys.Topology
)

// The prefixes that are copied: of the installation, and below each managed cluster's prefix.
var (
	copied = []string{
		assignedPrefix, clustersPrefix, snapshotsPrefix, tokensPrefix, newTokensPrefix, usersPrefix, etcdkeys.Etcds,
		etcdkeys.ControlACLs, etcdkeys.ControlCAs, etcdkeys.ControlDeletions, etcdkeys.ControlDraining, etcdkeys.ControlEndpoints,
		etcdkeys.ControlImports, etcdkeys.ControlIssuers, etcdkeys.ControlOperations, etcdkeys.ControlParameterGroups, etcdkeys.ControlRestores,
		etcdkeys.ControlFounding,
	}
	copiedOfCluster = []string{etcdkeys.ACLs, etcdkeys.Creating, etcdkeys.Export, etcdkeys.Inherited, etcdkeys.Parameters, etcdkeys.Users, topologyKey}
)

// maxEvents is how many of the newest events are copied.
const maxEvents = 1000

// values are etcd's, by key.
type values map[string][]byte

// under yields the values below a prefix in order, by the rest of their keys.
func (v values) under(prefix string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, name := range v.names(prefix) {
			if !yield(name, v[prefix+name]) {
				return
			}
		}
	}
}

// names returns the rest of each key below a prefix, in order.
func (v values) names(prefix string) (names []string) {
	for key := range v {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// state is the content of a generation. Its JSON form is stored.
type state struct {
	Keys   values   `json:"keys"`
	Events values   `json:"events,omitempty"`
	Hosts  []string `json:"hosts,omitempty"` // that have a user in etcd
}

// digest changes with everything but the events, which alone are not worth a generation.
func (s *state) digest() string {
	h := sha256.New()
	for _, key := range slices.Sorted(maps.Keys(s.Keys)) {
		fmt.Fprintf(h, "%q %d %s", key, len(s.Keys[key]), s.Keys[key])
	}
	fmt.Fprintf(h, "%q", s.Hosts)
	return fmt.Sprintf("%x", h.Sum(nil))
}

// readState reads everything but the events.
func readState(ctx context.Context, etcd *clientv3.Client) (*state, error) {
	keys, err := readKeys(ctx, etcd)
	for errors.Is(err, rpctypes.ErrCompacted) {
		keys, err = readKeys(ctx, etcd)
	}
	if err != nil {
		return nil, fmt.Errorf("read the control plane's state from etcd: %w", err)
	}
	users, err := etcd.UserList(ctx)
	if err != nil {
		return nil, fmt.Errorf("list etcd's users: %w", err)
	}
	s := &state{Keys: keys}
	for _, user := range slices.Sorted(slices.Values(users.Users)) {
		if id, ok := strings.CutPrefix(user, etcdauth.Host("")); ok {
			s.Hosts = append(s.Hosts, id)
		}
	}
	return s, nil
}

// readKeys reads the copied keys at one revision.
func readKeys(ctx context.Context, etcd clientv3.KV) (values, error) {
	v := values{}
	revision, err := v.read(ctx, etcd, copied)
	if err != nil {
		return nil, err
	}
	var prefixes []string
	for _, name := range v.names(clustersPrefix) {
		for _, p := range copiedOfCluster {
			prefixes = append(prefixes, etcdkeys.Cluster(name)+p)
		}
	}
	for part := range slices.Chunk(prefixes, maxOps) {
		if _, err := v.read(ctx, etcd, part, clientv3.WithRev(revision)); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func (s *state) readEvents(ctx context.Context, etcd clientv3.KV) error {
	s.Events = values{}
	_, err := s.Events.read(ctx, etcd, []string{eventsPrefix}, clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend), clientv3.WithLimit(maxEvents))
	return err
}

// read adds the keys below some prefixes, except those on a lease, and returns etcd's revision.
func (v values) read(ctx context.Context, etcd clientv3.KV, prefixes []string, opts ...clientv3.OpOption) (int64, error) {
	opts = append(opts, clientv3.WithPrefix())
	var ops []clientv3.Op
	for _, p := range prefixes {
		ops = append(ops, clientv3.OpGet(p, opts...))
	}
	resp, err := etcd.Txn(ctx).Then(ops...).Commit()
	if err != nil {
		return 0, err
	}
	for _, r := range resp.Responses {
		for _, kv := range r.GetResponseRange().Kvs {
			if kv.Lease == 0 {
				v[string(kv.Key)] = kv.Value
			}
		}
	}
	return resp.Header.Revision, nil
}
