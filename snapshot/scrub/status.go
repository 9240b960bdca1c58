package scrub

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
)

// The defaults of a Schedule.
const (
	DefaultInterval = 24 * time.Hour
	DefaultRate     = 8 << 20
)

const (
	// firstPassAfter spares a new cluster, whose objects have just been verified.
	firstPassAfter = time.Hour
	// maxListed bounds the findings in a Status.
	maxListed   = 100
	etcdTimeout = 10 * time.Second
)

// Schedule says how often and how fast a bucket is scrubbed.
type Schedule struct {
	Interval time.Duration `json:"interval_ns"` // 0: only on request
	Rate     int64         `json:"bytes_per_second"`
}

// Status is the state of scrubbing for a shard or a mirror. Its JSON form is stored.
type Status struct {
	Schedule
	Since time.Time `json:"since,omitzero"` // when it was first scheduled
	// Verified is when the last complete pass ended, whatever it found. It read so many Bytes, and left Unread to later ones.
	Verified time.Time `json:"verified,omitzero"`
	Bytes    int64     `json:"bytes"`
	Unread   int64     `json:"unread_bytes,omitempty"`
	Rotation Rotation  `json:"rotation,omitzero"`
	// Damage is what is not repaired, the critical findings first.
	Damage        []damage.Finding `json:"damage,omitempty"`
	NeedsSnapshot bool             `json:"needs_snapshot,omitempty"`
	// Found counts all findings so far, including those that were repaired.
	Found int `json:"found,omitempty"`
	// Error says why the last pass did not finish.
	Error string `json:"error,omitempty"`
}

// Due reports whether a pass should begin.
func (s Status) Due(now time.Time) bool {
	next := s.Verified.Add(s.Interval)
	if s.Verified.IsZero() {
		next = s.Since.Add(min(s.Interval, firstPassAfter))
	}
	return s.Interval > 0 && !now.Before(next)
}

// Overdue reports whether no pass has ended for two intervals and an hour.
func (s Status) Overdue(now time.Time) bool {
	return s.Interval > 0 && now.Sub(cmp.Or(s.Verified, s.Since)) > 2*s.Interval+time.Hour
}

// Critical reports whether the current data cannot be restored from the bucket.
func (s Status) Critical() bool { return len(s.Damage) > 0 && s.Damage[0].Critical }

// Note takes over the result of a pass, which was complete unless it was a recheck.
func (s *Status) Note(r Result, recheck bool, now time.Time) {
	var critical, other []damage.Finding
	for _, f := range r.Damage {
		if f.Critical {
			critical = append(critical, f)
		} else {
			other = append(other, f)
		}
	}
	listed := slices.Concat(critical, other)[:min(len(r.Damage), maxListed)]
	for _, f := range slices.Concat(listed, r.Repaired) {
		if !slices.ContainsFunc(s.Damage, func(g damage.Finding) bool { return f.Shard == g.Shard && f.Key == g.Key && f.First == g.First }) {
			s.Found++
		}
	}
	if s.Damage, s.NeedsSnapshot, s.Error = listed, r.NeedsSnapshot, ""; !recheck {
		s.Verified, s.Bytes, s.Unread = now.UTC(), r.Bytes, r.Unread
	}
}

// noteFailure records why a pass did not finish. It continues after any unreadable object, except those that say whose log
// the bucket holds. A starting node needs them too.
func (s *Status) noteFailure(shard int, err error) {
	s.Error = err.Error()
	e, ok := errors.AsType[*s3segments.UnreadableError](err)
	if ok && !slices.ContainsFunc(s.Damage, func(f damage.Finding) bool { return f.Key == e.Key }) {
		s.Damage = slices.Insert(s.Damage, 0, damage.Finding{Kind: damage.Record, Shard: shard, Key: e.Key, Problem: e.Reason, Unreadable: true, Critical: true})
		s.Found++
	}
}

func prefix(cluster string) string { return etcdkeys.Cluster(cluster) + etcdkeys.Scrub }

// Records is what etcd has about the scrubbing of a cluster's own bucket.
type Records struct {
	Shards  map[int]Status
	Request int64 // see Request
}

// Read returns a cluster's records.
func Read(ctx context.Context, etcd clientv3.KV, cluster string) (Records, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	r := Records{Shards: map[int]Status{}}
	resp, err := etcd.Get(ctx, prefix(cluster), clientv3.WithPrefix())
	if err != nil {
		return r, fmt.Errorf("read the status of scrubbing: %w", err)
	}
	for _, kv := range resp.Kvs {
		var s Status
		name := strings.TrimPrefix(string(kv.Key), prefix(cluster))
		if name == "request" {
			r.Request = kv.ModRevision
		} else if n, err := strconv.Atoi(strings.TrimPrefix(name, "shards/")); err == nil && json.Unmarshal(kv.Value, &s) == nil {
			r.Shards[n] = s
		}
	}
	return r, nil
}

// Request asks the cluster's mirrors for a pass. It returns a number that grows with each request.
func Request(ctx context.Context, etcd clientv3.KV, cluster string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	resp, err := etcd.Put(ctx, prefix(cluster)+"request", "")
	if err != nil {
		return 0, fmt.Errorf("ask the mirrors to scrub: %w", err)
	}
	return resp.Header.Revision, nil
}

// update changes a shard's Status. It leaves no key in a cluster that has been deleted.
func update(ctx context.Context, etcd clientv3.KV, cluster string, shard int, change func(*Status)) (Status, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	key := fmt.Sprintf("%sshards/%04d", prefix(cluster), shard)
	sealed := func(n int) string { return etcdkeys.Shard(cluster, n) + etcdkeys.ShardSealed }
	for {
		var s Status
		resp, err := etcd.Txn(ctx).Then(clientv3.OpGet(key), clientv3.OpGet(sealed(0)), clientv3.OpGet(sealed(shard))).Commit()
		if err != nil {
			return s, fmt.Errorf("read the status of scrubbing: %w", err)
		}
		revision := int64(0)
		for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
			revision, _ = kv.ModRevision, json.Unmarshal(kv.Value, &s) // an unreadable one is replaced
		}
		change(&s)
		b, err := json.Marshal(s)
		witnesses := slices.Concat(resp.Responses[1].GetResponseRange().Kvs, resp.Responses[2].GetResponseRange().Kvs)
		if err != nil || len(witnesses) == 0 {
			return s, err
		}
		resp, err = etcd.Txn(ctx).If(
			clientv3.Compare(clientv3.ModRevision(key), "=", revision),
			clientv3.Compare(clientv3.CreateRevision(string(witnesses[0].Key)), ">", 0),
		).Then(clientv3.OpPut(key, string(b))).Commit()
		if err != nil {
			return s, fmt.Errorf("store the status of scrubbing: %w", err)
		}
		if resp.Succeeded {
			return s, nil
		}
	}
}
