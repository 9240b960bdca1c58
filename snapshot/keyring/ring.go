package keyring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrLost: something is encrypted under a data key that object storage does not have.
var ErrLost = errors.New("the data key is lost")

// Store is a cluster's objects; *s3segments.Store is one.
type Store interface {
	List(ctx context.Context, prefix string, fn func(s3segments.ObjectInfo) error) error
	Get(ctx context.Context, key string) ([]byte, error)
	Put(ctx context.Context, key string, body []byte, o s3segments.PutOptions) error
	URL(key string) string
}

// Keys are those of a cluster. They are safe for concurrent use.
type Keys struct {
	master  *masterkey.Keys
	store   Store
	cluster string
	rings   sync.Map // by shard
}

// New makes no request. Without master keys what is not encrypted can be read, and the key is named that the rest takes.
func New(master *masterkey.Keys, store Store, cluster string) *Keys {
	return &Keys{master: master, store: store, cluster: cluster}
}

// In returns the keys that another copy of the cluster's objects has, under the same master keys.
func (k *Keys) In(store Store) *Keys { return New(k.master, store, k.cluster) }

// MasterKey names the one that wraps new data keys; "": there is none.
func (k *Keys) MasterKey() string { return k.master.ID() }

// Shard is a shard's ring, always the same.
func (k *Keys) Shard(n int) *Ring {
	r := &Ring{master: k.master, store: k.store, owner: owner{k.cluster, n}}
	r.held.Store(&held{Record: Record{owner: r.owner}})
	first, _ := k.rings.LoadOrStore(n, r)
	return first.(*Ring)
}

// Ring is the data keys of a shard, as far as they were unwrapped. It is safe for concurrent use, and nobody who needs
// only those waits for one who asks KMS.
type Ring struct {
	owner
	master *masterkey.Keys
	store  Store
	held   atomic.Pointer[held]
}

// Held is the record of the newest generation that is unwrapped; generation 0: none is.
func (r *Ring) Held() Record { return r.held.Load().Record }

// LoginSecrets returns the secret of login proofs under the newest data key that is held, if any. If that key was
// created after since, the secret of its predecessor follows. The caller must not change the result.
func (r *Ring) LoginSecrets(since time.Time) [][]byte {
	h := r.held.Load()
	if len(h.logins) > 1 && !h.Created.After(since) {
		return h.logins[:1]
	}
	return h.logins
}

func (r *Ring) folder() string { return bucketkeys.DataKeys(r.Shard) }

func (r *Ring) object(generation uint32) string {
	return bucketkeys.DataKey(r.Shard, generation)
}

var objectName = regexp.MustCompile(`/keys/\d{10}\.json$`)

// Objects lists the stored records, the oldest first.
func (r *Ring) Objects(ctx context.Context) (all []s3segments.ObjectInfo, err error) {
	err = r.store.List(ctx, r.folder(), func(o s3segments.ObjectInfo) error {
		if objectName.MatchString(o.Key) {
			all = append(all, o)
		}
		return nil
	})
	return all, err
}

// Refresh unwraps the newest generation that object storage has, if it has a newer one. Errors: those of Learn.
func (r *Ring) Refresh(ctx context.Context) error {
	all, err := r.Objects(ctx)
	newest := ""
	for _, o := range all {
		newest = max(newest, o.Key)
	}
	if err != nil || newest <= r.object(r.Held().Generation) {
		return err
	}
	b, err := r.store.Get(ctx, newest)
	if err != nil {
		return err
	}
	if err := r.Learn(ctx, b); err != nil {
		return fmt.Errorf("%s: %w", r.store.URL(newest), err)
	}
	return nil
}

// Learn unwraps a record, unless it is empty or not newer than what is held. Errors: masterkey.ErrMissing,
// masterkey.ErrRefused, wal.ErrCorrupt, wal.ErrNewerFormat; others may pass.
func (r *Ring) Learn(ctx context.Context, record []byte) error {
	if len(record) == 0 {
		return nil
	}
	rec, err := ParseRecord(record)
	switch {
	case err != nil:
		return err
	case rec.owner != r.owner:
		return fmt.Errorf("%w: %v is stored among the keys of cluster %q, shard %d", wal.ErrCorrupt, rec, r.Cluster, r.Shard)
	case rec.Generation <= r.Held().Generation:
		return nil
	}
	h, err := rec.open(ctx, r.master)
	if err != nil {
		return err
	}
	return r.take(h)
}

// LearnOrNewer is Learn for etcd's copy of a record, which lags behind object storage after a rotation. If the master
// keys do not open it, a newer generation from there will do, because that contains all earlier ones.
func (r *Ring) LearnOrNewer(ctx context.Context, record []byte) error {
	err := r.Learn(ctx, record)
	if !errors.Is(err, masterkey.ErrMissing) && !errors.Is(err, masterkey.ErrRefused) || r.Refresh(ctx) != nil {
		return err
	}
	return r.Learn(ctx, record) // fails again if object storage has only older generations
}

// take holds newer keys, which must go on from those that are held.
func (r *Ring) take(h *held) error {
	for {
		was := r.held.Load()
		if both := min(was.Generation, h.Generation); !slices.EqualFunc(was.keys[:both], h.keys[:both], bytes.Equal) {
			return fmt.Errorf("%w: %v belongs to another cluster with the same name", wal.ErrCorrupt, h.Record)
		}
		if h.Generation <= was.Generation || r.held.CompareAndSwap(was, h) {
			return nil
		}
	}
}

// Advance makes sure that a generation after the given one is stored and held. Of several who do so at once one makes
// it, and the others take that.
func (r *Ring) Advance(ctx context.Context, after uint32) error {
	if err := r.Refresh(ctx); err != nil {
		return err
	}
	was := r.held.Load()
	if was.Generation > after {
		return nil
	}
	h, err := was.next(ctx, r.master)
	if err != nil {
		return err
	}
	switch err := r.put(ctx, h.Record); {
	case errors.Is(err, s3segments.ErrExists):
		b, err := r.store.Get(ctx, r.object(h.Generation))
		if err != nil {
			return err
		}
		return r.Learn(ctx, b)
	case err != nil:
		return err
	}
	return r.take(h)
}

// TryMasterKey wraps and unwraps a data key as Advance does, and discards it. It does not use the store.
func (r *Ring) TryMasterKey(ctx context.Context) error {
	_, err := r.held.Load().next(ctx, r.master)
	return err
}

// Keep stores the record that is held again, if object storage has lost it.
func (r *Ring) Keep(ctx context.Context) error {
	rec := r.Held()
	if rec.Generation == 0 {
		return nil
	}
	b, err := r.store.Get(ctx, r.object(rec.Generation))
	switch {
	case errors.Is(err, s3segments.ErrNotFound):
		return r.put(ctx, rec)
	case err == nil && !bytes.Equal(b, rec.Encode()):
		return fmt.Errorf("%s differs from the %v that is in use: move the object away, and the primary will store the key again", r.store.URL(r.object(rec.Generation)), rec)
	}
	return err
}

func (r *Ring) put(ctx context.Context, rec Record) error {
	return r.store.Put(ctx, r.object(rec.Generation), rec.Encode(), s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{
		"kind": "data-key", "engine": "redoubt", "cluster": r.Cluster, "master-key": rec.Wrapped.Key,
	}})
}

// key is a generation's, which is fetched if it is not held.
func (r *Ring) key(ctx context.Context, generation uint32) ([]byte, error) {
	if generation == 0 {
		return nil, fmt.Errorf("%w: there is no data key 0", wal.ErrCorrupt)
	}
	if generation > r.Held().Generation {
		if err := r.Refresh(ctx); err != nil {
			return nil, err
		}
	}
	if h := r.held.Load(); generation <= h.Generation {
		return h.keys[generation-1], nil
	}
	return nil, fmt.Errorf("%w: %s does not exist; restore it, or a later data key, from a copy of the bucket", ErrLost, r.store.URL(r.object(generation)))
}
