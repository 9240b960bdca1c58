package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/jobs"
)

const (
	preflightJobs    = "preflight/"
	preflightTimeout = 20 * time.Second
	preflightRetry   = 4 * time.Second
	// preflightLogTimeout allows for reading the manifests of some thousand snapshots.
	preflightLogTimeout = time.Minute
	// preflightValid bounds the age of a success, which the very next pass normally uses.
	preflightValid = 20 * time.Second
)

// Preflight is a check on a host that a restart waits for. Its outcome is the Job with that Key.
type Preflight struct {
	Key, Host string
	fleet.Preflight
}

// mayRestart reports whether a member has no data in memory, or its host has just shown that it could load it again.
// A node's own report would not do: an idle one notices an outage late, and the restart may be what gives it a
// working endpoint.
func (s *shardDecider) mayRestart(m *member) bool {
	stalled := m.node == nil && m.Status != nil && m.Status.State == fleet.Running
	if !s.in.RunsPreflights || !m.serving() && !stalled {
		return true
	}
	keys := s.status.EncryptionKeys
	key := fmt.Sprintf("%s%s/%d/%s", preflightJobs, m.Node, m.Generation, strings.Join(keys, ","))
	switch j := s.in.Jobs[key]; {
	case j.Done:
		return true
	case j.Err != "":
		report := s.block
		if j.Permanent {
			report = s.stall
		}
		report("node %s keeps running, because it could not start again on %s: %s", m.Node, m.Host, j.Err)
	}
	inUse, _, _ := strings.Cut(m.Parameters[keysFlag], ",")
	s.preflights = append(s.preflights, Preflight{key, m.Host, fleet.Preflight{
		Cluster: m.Cluster, Shards: []int{s.i}, Keys: keys, NewKey: len(keys) > 0 && keys[0] != inUse, Timeout: preflightTimeout,
		Sealed: map[int]uint64{s.i: s.st.Sealed}, LogTimeout: preflightLogTimeout,
	}})
	s.started = true // the shard keeps its turn
	return false
}

// keyError is a preflight's failure that needs an operator.
type keyError string

func (e keyError) Error() string      { return string(e) }
func (keyError) Is(target error) bool { return target == ErrPermanent }

// runPreflights starts those that a decision waits for, and forgets all others.
func (d *Driver) runPreflights(cluster string, wanted []Preflight) {
	known := d.jobs.Statuses(cluster)
	for key := range known {
		if strings.HasPrefix(key, preflightJobs) && !slices.ContainsFunc(wanted, func(p Preflight) bool { return p.Key == key }) {
			d.jobs.Forget(cluster, key)
		}
	}
	for _, p := range wanted {
		if time.Now().Before(known[p.Key].RetryAt) {
			continue
		}
		d.jobs.Start(jobs.Job{
			Cluster: cluster, Name: p.Key, MaxBackoff: preflightRetry,
			Run:   func(ctx context.Context, _ func(any)) (any, error) { return d.preflight(ctx, p) },
			Ended: func() { d.queue.add(keyCluster + cluster) },
		})
	}
}

func (d *Driver) preflight(ctx context.Context, p Preflight) (ended time.Time, _ error) {
	result, err := d.cfg.Preflight(ctx, p.Host, p.Preflight)
	switch {
	case result.KeyError != "":
		err = keyError(result.KeyError)
	case result.Outage != "":
		err = errors.New(result.Outage)
	case result.Loss != "": // not permanent: a node normally saves its memory, and the next try then passes
		err = errors.New(result.Loss)
	}
	return time.Now(), err
}

// expirePreflights forgets the successes that no pass has used in time, as during an outage of etcd.
func (d *Driver) expirePreflights(cluster string, now time.Time) {
	for key, s := range d.jobs.Statuses(cluster) {
		if ended, ok := s.Result.(time.Time); ok && strings.HasPrefix(key, preflightJobs) && now.Sub(ended) > preflightValid {
			d.jobs.Forget(cluster, key)
		}
	}
}
