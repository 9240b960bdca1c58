// Package damage stores what a scrub has found wrong with a bucket, in that bucket:
//
//	snapshots/_damage/<nnnn>-<number>.json   the Findings of shard nnnn; only the highest number counts
//
// A record is written once, and only when the findings change, because hosts may neither overwrite nor delete. It is
// among the snapshots so that listing them reveals it. Earlier versions ignore the folder, whose name no snapshot can have.
//
// Records make reports and clean-ups more cautious. Loading ignores them, and verifies what it reads.
package damage

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// Prefix is the folder of the records.
const Prefix = bucketkeys.Damage

// Kind is what a Finding is about.
type Kind string

// The kinds, as they are stored.
const (
	File      Kind = "snapshot"
	Manifest  Kind = "manifest"
	Log       Kind = "log"
	Head      Kind = "head" // a spilled entry, or one in etcd
	DataKey   Kind = "data key"
	Tombstone Kind = "tombstone"
	// Record is an object without which neither a scrub nor a node can begin, such as the owner record. It is only in etcd.
	Record Kind = "record"
	// Gap is no damage: a mirror or a recovery has continued the log from a snapshot. It limits the restorable times.
	Gap Kind = "gap"
)

// Finding is a damaged, missing or unreadable object, or a run of entries that no intact segment has.
type Finding struct {
	Kind    Kind   `json:"kind"`
	Shard   int    `json:"shard"`
	Key     string `json:"key,omitempty"` // for Log, the last damaged segment, if any
	Problem string `json:"problem"`
	// Version is that of the object when it was read, and empty for a missing one.
	Version  string `json:"version,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	First    uint64 `json:"first,omitempty"`
	Last     uint64 `json:"last,omitempty"`
	// Critical is set if the shard's current data cannot be loaded because of it.
	Critical bool `json:"critical,omitempty"`
	// Unreadable is set for an s3segments.FaultUnreadable. Earlier versions take that for damage.
	Unreadable bool `json:"unreadable,omitempty"`
	// Offset is where the unreadable part of a File begins.
	Offset int64 `json:"offset,omitempty"`
}

// State is "damaged" or "unreadable".
func (f Finding) State() string {
	if f.Unreadable {
		return "unreadable"
	}
	return "damaged"
}

func (f Finding) String() string {
	text := f.Problem
	if f.Key != "" {
		text = f.Key + ": " + text
	}
	if f.Last > 0 {
		text = fmt.Sprintf("entries %d to %d of shard %d: %s", f.First, f.Last, f.Shard, text)
	}
	return text
}

// Listing is a listing of objects by key.
type Listing map[string]s3segments.ObjectInfo

// List lists the objects under a prefix.
func List(ctx context.Context, store *s3segments.Store, prefix string) (Listing, error) {
	l := Listing{}
	return l, store.List(ctx, prefix, func(o s3segments.ObjectInfo) error {
		l[o.Key] = o
		return nil
	})
}

// Version changes when an object is replaced. It is empty for a missing one.
func (l Listing) Version(key string) string {
	o, ok := l[key]
	if !ok {
		return ""
	}
	return fmt.Sprintf("%d/%s/%d", o.Size, strings.Trim(o.ETag, `"`), o.LastModified.UnixMilli())
}

const keyFormat = Prefix + "%04d-%010d.json"

// newest returns the highest record number of each shard.
func (l Listing) newest() map[int]int {
	numbers := map[int]int{}
	for key := range l {
		var shard, n int
		if _, err := fmt.Sscanf(key, keyFormat, &shard, &n); err == nil {
			numbers[shard] = max(numbers[shard], n)
		}
	}
	return numbers
}

// Findings reads a shard's record, if the listing has one. A damaged or unreadable record counts as empty until a scrub replaces it.
func (l Listing) Findings(ctx context.Context, store *s3segments.Store, shard int) ([]Finding, error) {
	return l.read(ctx, store, fmt.Sprintf(keyFormat, shard, l.newest()[shard]))
}

// HasFindings reports whether a shard's record is not empty, even if it cannot be read.
func (l Listing) HasFindings(shard int) bool {
	return l[fmt.Sprintf(keyFormat, shard, l.newest()[shard])].Size > emptyRecord
}

const emptyRecord = int64(len("null"))

func (l Listing) read(ctx context.Context, store *s3segments.Store, key string) (found []Finding, _ error) {
	if l[key].Size <= emptyRecord {
		return nil, nil
	}
	b, err := store.Get(ctx, key)
	if s3segments.Classify(err).OfObject() || err == nil && json.Unmarshal(b, &found) != nil {
		return nil, nil
	}
	return found, err
}

// Snapshots returns the findings about snapshots whose objects have not been replaced since. l must list all snapshots.
func (l Listing) Snapshots(ctx context.Context, store *s3segments.Store) (all []Finding, _ error) {
	for shard, n := range l.newest() {
		found, err := l.read(ctx, store, fmt.Sprintf(keyFormat, shard, n))
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(found, func(f Finding) bool { return f.Snapshot == "" || f.Version != l.Version(f.Key) })...)
	}
	return all, nil
}

// Replace stores a shard's findings. Error: s3segments.ErrExists if another scrub has stored its own since the listing.
func (l Listing) Replace(ctx context.Context, store *s3segments.Store, shard int, found []Finding) error {
	b, err := json.MarshalIndent(found, "", "  ")
	if err != nil {
		return err
	}
	return store.Put(ctx, fmt.Sprintf(keyFormat, shard, l.newest()[shard]+1), b, s3segments.PutOptions{IfNoneMatch: true})
}
