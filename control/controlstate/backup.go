package controlstate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

const (
	folder            = bucketkeys.ControlFolder
	generationsPrefix = bucketkeys.ControlState
	// keptGenerations is how many generations pruning leaves.
	keptGenerations = 20
	// refreshEvery is how often an unchanged state is saved, so that a copy's age bounds what it may lack.
	refreshEvery = 5 * time.Minute
)

// Config says where the state and its copy are.
type Config struct {
	Etcd  *clientv3.Client  // the main etcd, with all permissions; stays the caller's to close
	Store s3segments.Config // its Cluster is not used
	Keys  *masterkey.Keys   // Condition needs none
}

// Backup is the copy of one control plane's state. It is safe for concurrent use.
type Backup struct {
	etcd    *clientv3.Client
	store   *s3segments.Store
	mirrors map[string]*s3segments.Store // see UseMirrors
	master  *masterkey.Keys
	log     *slog.Logger
	key     atomic.Pointer[dataKey] // nil until the first upload
	saving  chan struct{}           // a mutex whose waiters can give up
}

// Open makes no request. The caller closes the result.
func Open(ctx context.Context, c Config) (*Backup, error) {
	c.Store.Cluster = folder
	store, err := s3segments.OpenStore(ctx, c.Store)
	if err != nil {
		return nil, err
	}
	log := cmp.Or(c.Store.Logger, slog.New(slog.DiscardHandler))
	return &Backup{etcd: c.Etcd, store: store, master: c.Keys, log: log, saving: make(chan struct{}, 1)}, nil
}

// Close releases idle connections.
func (b *Backup) Close() { b.store.Close() }

func objectKey(generation uint64) string {
	return fmt.Sprintf("%s%020d", generationsPrefix, generation)
}

// generations lists the stored ones, oldest first.
func (b *Backup) generations(ctx context.Context) ([]uint64, error) {
	return generationsIn(ctx, b.store)
}

func generationsIn(ctx context.Context, store *s3segments.Store) (all []uint64, err error) {
	err = store.List(ctx, generationsPrefix, func(o s3segments.ObjectInfo) error {
		if n, err := strconv.ParseUint(strings.TrimPrefix(o.Key, generationsPrefix), 10, 64); err == nil && o.Key == objectKey(n) {
			all = append(all, n)
		}
		return nil
	})
	return all, err
}

// newest returns nil if there is no copy.
func (b *Backup) newest(ctx context.Context) (*generation, error) {
	if g, err := newestIn(ctx, b.store); g != nil || err != nil {
		return g, err
	}
	return b.newestMirrored(ctx)
}

func newestIn(ctx context.Context, store *s3segments.Store) (*generation, error) {
	all, err := generationsIn(ctx, store)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	n := all[len(all)-1]
	object, err := store.Get(ctx, objectKey(n))
	if errors.Is(err, s3segments.ErrDamaged) {
		return nil, unreadable(store, n, ErrDamaged)
	} else if err != nil {
		return nil, err
	}
	g, err := parseGeneration(object, n)
	if err != nil {
		return nil, unreadable(store, n, err)
	}
	g.store = store
	return g, nil
}

func unreadable(store *s3segments.Store, generation uint64, why error) error {
	return fmt.Errorf("read the control plane's state from %s: %w", store.URL(objectKey(generation)), why)
}

// observe returns the marker and the newest generation as they were at one moment.
func (b *Backup) observe(ctx context.Context) (marker, *generation, error) {
	for {
		before, err := readMarker(ctx, b.etcd)
		if err != nil {
			return before, nil, err
		}
		newest, err := b.newest(ctx)
		if err != nil {
			return before, nil, err
		}
		if after, err := readMarker(ctx, b.etcd); err != nil || after.revision == before.revision {
			return after, newest, err
		}
	}
}

// Condition compares etcd with the copy.
func (b *Backup) Condition(ctx context.Context) (Condition, error) {
	m, newest, err := b.observe(ctx)
	if err != nil {
		return "", err
	}
	return compare(m, newest), nil
}

// Save returns nil once the copy has every change that etcd had when it was called. Error: ErrHalted.
func (b *Backup) Save(ctx context.Context) error {
	_, err := b.save(ctx)
	return err
}

// save returns the header of the generation that has the state.
func (b *Backup) save(ctx context.Context) (header, error) {
	select {
	case b.saving <- struct{}{}:
		defer func() { <-b.saving }()
	case <-ctx.Done():
		return header{}, fmt.Errorf("wait for an earlier upload: %w", context.Cause(ctx))
	}
	for {
		if h, err := b.trySave(ctx); !errors.Is(err, errRace) {
			return h, err
		}
	}
}

func (b *Backup) trySave(ctx context.Context) (header, error) {
	m, newest, err := b.observe(ctx)
	if err = cmp.Or(err, compare(m, newest).Err()); err != nil {
		return header{}, err
	}
	now := time.Now().UTC()
	s, err := readState(ctx, b.etcd)
	if err != nil {
		return header{}, err
	}
	// A generation that was announced may still arrive, with another state. So its number must be taken.
	if newest != nil && newest.Generation == m.Generation && newest.Digest == s.digest() && now.Sub(newest.Saved) < refreshEvery {
		return newest.header, m.write(ctx, b.etcd) // stops a writer that has read an earlier state
	}
	if err := s.readEvents(ctx, b.etcd); err != nil {
		return header{}, fmt.Errorf("read the events from etcd: %w", err)
	}
	if !m.exists() {
		m.Installation, m.Owner = rand.Text(), rand.Text()
	}
	return b.publish(ctx, &m, newest, s, now)
}

// publish announces and uploads the generation after newest. Error: errRace.
func (b *Backup) publish(ctx context.Context, m *marker, newest *generation, s *state, saved time.Time) (header, error) {
	h := m.announce(newest, s.digest())
	h.Saved = saved
	object, err := b.seal(ctx, h, s)
	if err != nil {
		return h, fmt.Errorf("encrypt the control plane's state: %w", err)
	}
	if err := m.write(ctx, b.etcd); err != nil {
		return h, err
	}
	if err := b.store.Put(ctx, objectKey(h.Generation), object, s3segments.PutOptions{IfNoneMatch: true}); errors.Is(err, s3segments.ErrExists) {
		return h, errRace
	} else if err != nil {
		return h, err
	}
	all, err := b.generations(ctx)
	if err != nil {
		return h, err
	}
	if len(all) > 0 && all[len(all)-1] >= h.Generation+keptGenerations {
		return h, errRace // the number may have been free only because it was pruned
	}
	b.prune(ctx, all)
	return h, nil
}

func (b *Backup) seal(ctx context.Context, h header, s *state) ([]byte, error) {
	if b.key.Load() == nil {
		key, err := newDataKey(ctx, b.master)
		if err != nil {
			return nil, err
		}
		b.key.Store(key)
	}
	return b.key.Load().seal(h, s)
}

// prune deletes old generations. After a failure, the next upload tries again.
func (b *Backup) prune(ctx context.Context, all []uint64) {
	var old []string
	for _, n := range all[:max(0, len(all)-keptGenerations)] {
		old = append(old, objectKey(n))
	}
	if err := b.store.Delete(ctx, old...); err != nil {
		b.log.Warn("cannot delete old copies of the control plane's state", "err", err)
	}
}
