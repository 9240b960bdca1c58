package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const (
	// silentAfter is the age of a Status at which its copier counts as stopped or cut off.
	silentAfter = 4 * heartbeatEvery
	// pairID is the key of a pair's Status, in either direction.
	pairID = "pair"
)

// Status is a copier's last report. Its JSON form is stored.
type Status struct {
	Destination string    `json:"destination"`
	Term        uint64    `json:"term,omitempty"`
	Incoming    bool      `json:"incoming,omitempty"` // this region is the destination
	Started     time.Time `json:"started"`
	Reported    time.Time `json:"reported"`
	// AsOf is a time before which every acknowledged write is in the mirror. Zero: the first copy is incomplete.
	AsOf  time.Time `json:"as_of,omitzero"`
	Error string    `json:"error,omitempty"`
	// Scrub is nil if the copier does not scrub.
	Scrub *ScrubStatus `json:"scrub,omitempty"`
	// Sent and Received are the bytes of objects that the copier's process has exchanged with the destination.
	Sent     int64 `json:"sent_bytes,omitempty"`
	Received int64 `json:"received_bytes,omitempty"`
}

// Silent reports whether the copier has stopped reporting.
func (s Status) Silent(now time.Time) bool { return now.Sub(s.Reported) > silentAfter }

// Lag is the span of writes that the mirror may lack. It keeps growing if the copier is silent.
func (s Status) Lag(now time.Time) time.Duration {
	if !s.Silent(now) {
		now = s.Reported
	}
	if s.AsOf.IsZero() {
		return max(0, now.Sub(s.Started))
	}
	return max(0, now.Sub(s.AsOf))
}

func statusPrefix(cluster string) string { return etcdkeys.Cluster(cluster) + etcdkeys.Mirrors }

func statusKey(cluster, destination string) string {
	return statusPrefix(cluster) + url.PathEscape(destination)
}

// Statuses reads the reports of a cluster's mirrors from etcd.
func Statuses(ctx context.Context, etcd clientv3.KV, cluster string) ([]Status, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	resp, err := etcd.Get(ctx, statusPrefix(cluster), clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("read the status of mirrors: %w", err)
	}
	all := make([]Status, len(resp.Kvs))
	for i, kv := range resp.Kvs {
		if err := json.Unmarshal(kv.Value, &all[i]); err != nil {
			return nil, fmt.Errorf("etcd key %s: %w", kv.Key, err)
		}
	}
	return all, nil
}

// Forget deletes the Status of a mirror that was stopped for good, or of all mirrors if destination is empty.
func Forget(ctx context.Context, etcd clientv3.KV, cluster, destination string) error {
	all, err := Statuses(ctx, etcd, cluster)
	for _, s := range all {
		if err == nil && (destination == "" || s.Destination == destination) {
			_, err = etcd.Delete(ctx, s.key(cluster))
		}
	}
	return err
}

func (s Status) key(cluster string) string {
	if s.Term > 0 {
		return statusKey(cluster, pairID)
	}
	return statusKey(cluster, s.Destination)
}
