package mirror

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

var (
	// ErrFenced reports that a recovery or a change of roles has closed the destination.
	ErrFenced = errors.New("the destination was recovered or has changed its role, and accepts nothing more from this mirror")
	// ErrTaken reports a destination that has become a primary without deposing its source.
	ErrTaken = errors.New("the destination was promoted or recovered, so both regions may accept writes; keep clients away from one of them")
	// ErrReplaced reports a former primary region that has another cluster of this name, which no promotion deposes.
	ErrReplaced = errors.New("the other region has an unrelated cluster with this name, so both regions may accept writes, and it will never rejoin; " +
		"keep clients away from one of them, and delete that one")
	// ErrOtherHistory reports a destination whose data is not a copy of this cluster.
	ErrOtherHistory = errors.New("the destination holds another cluster's history; mirror to an empty prefix")

	errOtherSource = fmt.Errorf("%w: it is the mirror of another cluster of this name", ErrOtherHistory)
)

// destination guards the writes to the second bucket. It is safe for concurrent use.
type destination struct {
	Config
	journal *journal
	repo    *snapshot.Repo
	log     *slog.Logger
	source  atomic.Value // Catalog.Source, once it is known
	checked storeCheck

	keyless   atomic.Int64 // when the source was last seen without a data key, in Unix seconds
	usersLost atomic.Bool  // that has been logged
}

// mayWrite decides whether a source's copier may continue a catalog.
func mayWrite(c Catalog, source string, term uint64) error {
	switch {
	case c.Number == 0:
	case term == 0 && c.ofOther(source): // a cluster that was never paired has not been fenced
		return errOtherSource
	case term < c.Term, term == c.Term && c.Closed:
		return ErrFenced
	case c.ofOther(source):
		return errOtherSource
	}
	return nil
}

// ofOther reports whether another source writes the catalog. After a fence, the other region may have been recreated.
func (c Catalog) ofOther(source string) bool { return c.Number > 0 && source != c.Source && !c.Closed }

// HoldsOther reports whether a destination is the mirror of another cluster than the one in source.
func HoldsOther(ctx context.Context, destination, source *s3segments.Store) (bool, error) {
	c, err := openJournal(destination).read(ctx, 0)
	if err != nil {
		return false, err
	}
	id, err := identify(ctx, source)
	return err == nil && c.ofOther(id), err
}

// identify returns the ID of the first owner of a bucket's shard 0, or "" if no etcd has ever owned it.
func identify(ctx context.Context, store *s3segments.Store) (string, error) {
	keys, err := listKeys(ctx, store, bucketkeys.Owners(0))
	if err != nil || len(keys) == 0 {
		return "", err
	}
	b, err := store.Get(ctx, keys[0])
	if err != nil {
		return "", err
	}
	o, err := s3segments.DecodeOwner(b)
	if err != nil {
		return "", fmt.Errorf("%s: %w", store.URL(keys[0]), err)
	}
	return o.ID, nil
}

// checkSource returns the cluster's identity. It requires that etcd owns the source bucket, because an empty or
// superseded etcd has the wrong users.
func (d *destination) checkSource(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	first := d.Source.Shard(0)
	if err := (ownership.Shard{Etcd: first.Fence, Objects: first.Log.Segments}).Check(ctx); err != nil {
		return "", err
	}
	id, err := identify(ctx, d.Source.Store)
	if err == nil && id == "" {
		err = fmt.Errorf("%s has no shard 0 yet: start its nodes, or check --cluster and --store", d.Source.Store.URL(""))
	}
	return id, err
}

// checkTerm returns ErrFenced if the source's region has changed its role, so that what was read may be of a later term.
func (d *destination) checkTerm(ctx context.Context) error {
	if d.Term == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	r, _, err := pairstore.Published(ctx, d.Source.Etcd, d.Source.Name)
	if r != nil && r.Generation > d.Term {
		return ErrFenced
	}
	return err
}

// admit compares the source with the destination, and returns the source's identity.
func (d *destination) admit(ctx context.Context, c Catalog) (string, error) {
	source, err := d.checkSource(ctx)
	if err = cmp.Or(err, mayWrite(c, source, d.Term)); err != nil || c.Number > 0 && c.Term == d.Term {
		return source, err
	}
	switch owner, err := identify(ctx, d.To); {
	case err != nil:
		return "", err
	case owner == source:
		return "", fmt.Errorf("%w: %s is the cluster's own folder, or a copy of it that another tool has made", ErrOtherHistory, d.To.URL(""))
	case owner != "":
		if err := d.checkStandby(ctx); err != nil {
			return "", err
		}
	}
	d.warnOfOutsiders(ctx)
	if err := checkMasterKeys(ctx, d.Source); err != nil || d.Term > 0 {
		return source, err
	}
	shards, err := d.To.Shards(ctx)
	for i := 0; err == nil && i < len(shards); i++ {
		err = d.compareLog(ctx, shards[i])
	}
	return source, err
}

// checkStandby refuses a destination that has an owner, unless both sides have been in a pair.
func (d *destination) checkStandby(ctx context.Context) error {
	if d.Term > 0 {
		if record, err := pairstore.Latest(ctx, d.To); err != nil || record != nil && !record.IsRecovery() {
			return err
		}
	}
	return fmt.Errorf("%w: %s belongs to another etcd", ErrOtherHistory, d.To.URL(""))
}

// warnOfOutsiders names the shards in the source bucket that are databases of their own.
func (d *destination) warnOfOutsiders(ctx context.Context) {
	if t, err := readTopology(ctx, d.Source); t != nil || err != nil {
		return
	}
	if shards, _ := d.Source.Store.Shards(ctx); len(shards) > 1 {
		d.log.Warn("the cluster is not sharded, so only shard 0 is mirrored", "omitted", shards[1:])
	}
}

// compareLog requires proof that segments which no mirror has stored are this cluster's.
func (d *destination) compareLog(ctx context.Context, shard int) error {
	theirs, ours := s3segments.NewShard(d.To, shard), s3segments.NewShard(d.Source.Store, shard)
	infos, err := theirs.List(ctx)
	if err != nil || len(infos) == 0 {
		return err
	}
	got, err := theirs.Header(ctx, last(infos))
	if err != nil {
		return err
	}
	want, err := ours.Header(ctx, last(infos))
	if errors.Is(err, s3segments.ErrNotFound) || err == nil && got.End != want.End {
		return fmt.Errorf("%w: the source does not have %s", ErrOtherHistory, d.To.URL(last(infos).Key))
	}
	return err
}

// update changes the catalog, unless this copier may not write. It begins the term if necessary. change may be nil.
func (d *destination) update(ctx context.Context, maxAge time.Duration, change func(*Catalog) error) error {
	return d.journal.update(ctx, maxAge, func(c *Catalog) (err error) {
		source, known := d.source.Load().(string)
		begins := c.Number == 0 || c.Term < d.Term
		if !known || begins {
			if source, err = d.admit(ctx, *c); err != nil {
				return err
			}
			d.source.Store(source)
		}
		if err := mayWrite(*c, source, d.Term); err != nil {
			return err
		}
		if err := d.checkStore(ctx, *c); err != nil {
			return err
		}
		if begins && (c.Number == 0 || c.Closed) {
			*c = Catalog{Source: source, PlainUpTo: c.lastPlain(), Copied: c.Copied}
		}
		if c.Term = d.Term; change == nil {
			return nil
		}
		was := encode(c)
		if err := change(c); err != nil || bytes.Equal(was, encode(c)) {
			return err
		}
		source, err = d.checkSource(ctx) // the cluster may have been lost or created again
		return cmp.Or(err, mayWrite(*c, source, d.Term), d.checkTerm(ctx))
	})
}

// checkFence returns nil if the destination was not fenced before the call.
func (d *destination) checkFence(ctx context.Context) error { return d.update(ctx, 0, nil) }

// catalog returns a recent catalog of this copier's term.
func (d *destination) catalog(ctx context.Context) (cat Catalog, err error) {
	err = d.update(ctx, catalogAge, func(c *Catalog) error {
		cat = *c
		return nil
	})
	return cat, err
}

// commit stores an object either before a fence or not at all.
func (d *destination) commit(ctx context.Context, o *object) error {
	err := d.update(ctx, catalogAge, func(c *Catalog) error {
		c.Pending = o
		return nil
	})
	if err != nil {
		return err
	}
	return d.update(ctx, catalogAge, nil)
}
