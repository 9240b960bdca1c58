package mirror

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
)

const (
	stagePrefix = bucketkeys.MirrorStages
	// stageReuse is how long a copier resumes an interrupted stage. After stageAbandoned, a clean-up deletes it.
	stageReuse     = 24 * time.Hour
	stageAbandoned = 7 * stageReuse
)

// errStaged is a publisher's result for an object that cannot be read under its own key yet.
var errStaged = errors.New("the object is staged")

func unlessStaged(err error) error {
	if errors.Is(err, errStaged) {
		return nil
	}
	return err
}

// staged names uploaded objects that are only consistent together. A catalog commits all of them at once.
type staged struct {
	Folder string   `json:"folder"`
	Keys   []string `json:"keys"`
}

// store copies the objects from the folder to their own keys. It can be repeated, and does nothing for nil.
func (s *staged) store(ctx context.Context, to *s3segments.Store) error {
	if s == nil {
		return nil
	}
	for _, key := range s.Keys {
		_, err := to.Head(ctx, key)
		if errors.Is(err, s3segments.ErrNotFound) {
			var o *object
			if o, err = readObject(ctx, to.Folder(s.Folder), key); err == nil {
				err = o.store(ctx, to)
			}
		}
		if err != nil {
			return fmt.Errorf("complete the copy in %s: %w", to.URL(s.Folder), err)
		}
	}
	return nil
}

// stage collects the objects that bridge a gap, where no reader of the destination finds them.
type stage struct {
	folder  *s3segments.Store
	created time.Time

	mu       sync.Mutex
	staged                   // in the current round
	segments map[string]bool // uploaded in any round
}

// nextStage returns a stage without keys. It keeps the uploads of an interrupted round.
func (l *logCopier) nextStage() *stage {
	if l.stage == nil || time.Since(l.stage.created) > stageReuse {
		name := stagePrefix + rand.Text()
		l.stage = &stage{folder: l.To.Folder(name), created: time.Now(), staged: staged{Folder: name}, segments: map[string]bool{}}
	}
	l.stage.Keys = nil
	return l.stage
}

// add stages a manifest or a tombstone, and returns errStaged. It may be called concurrently.
func (s *stage) add(ctx context.Context, o *object) error {
	s.mu.Lock()
	s.Keys = append(s.Keys, o.Key)
	s.mu.Unlock()
	return cmp.Or(s.folder.Put(ctx, o.Key, o.Body, s3segments.PutOptions{Metadata: o.Metadata}), errStaged)
}

func (s *stage) addSegment(ctx context.Context, v *s3segments.Verified) error {
	if s.Keys = append(s.Keys, v.Key()); s.segments[v.Key()] {
		return nil
	}
	err := v.CopyTo(ctx, s.folder)
	s.segments[v.Key()] = err == nil
	return err
}

// copyBaseOnce is copySnapshot, but does not read the files again in the rounds that retry an incomplete stage.
func (l *logCopier) copyBaseOnce(ctx context.Context, m *snapshot.Manifest, publish publisher) error {
	id := fmt.Sprint(m.Name, " ", m.CreatedAt.UnixNano())
	if manifest := l.bases[id]; manifest != nil {
		return publish(ctx, manifest)
	}
	return l.copySnapshot(ctx, m, func(ctx context.Context, manifest *object) error {
		if l.bases == nil {
			l.bases = map[string]*object{}
		}
		err := publish(ctx, manifest)
		if errors.Is(err, errStaged) {
			l.bases[id] = manifest
		}
		return err
	})
}

// copyOrdered copies shards whose entries may depend on each other. If one has a gap, its snapshot and the logs of the
// others are of different moments. So the destination keeps its last complete copy until the whole round has arrived.
func (l *logCopier) copyOrdered(ctx context.Context, shards []*shardLog, filled bool) error {
	st, publish := l.nextStage(), l.commit
	if filled {
		publish = st.add
	}
	err := each(shards, func(s *shardLog) error { return l.plan(ctx, s, filled, publish) })
	switch {
	case err != nil:
	case len(st.Keys) == 0:
		return l.transfer(ctx, l.storeSegment, shards...)
	default:
		if err = l.transfer(ctx, st.addSegment, shards...); err == nil {
			err = l.commitStage(ctx, st)
		}
	}
	if err != nil && len(st.Keys) > 0 {
		for _, s := range shards {
			s.end = nil // it includes staged objects
		}
	}
	return err
}

// commitStage is commit for a stage, which it then deletes.
func (l *logCopier) commitStage(ctx context.Context, st *stage) error {
	l.stage = nil // a failed commit may still have been stored
	err := l.update(ctx, catalogAge, func(c *Catalog) error {
		c.Staged = &staged{st.Folder, slices.Clone(st.Keys)}
		return nil
	})
	if err == nil {
		err = l.update(ctx, catalogAge, nil)
	}
	if err == nil {
		_ = st.folder.Delete(ctx, st.Keys...) // dropAbandonedStages tries again
	}
	return err
}

// dropAbandonedStages deletes the uploads of copiers that stopped while they were bridging a gap. It reports
// whether a stage may be in use, whose snapshots have files but no manifests yet.
func (d *destination) dropAbandonedStages(ctx context.Context) (inUse bool, _ error) {
	var old []string
	now := time.Now()
	err := d.To.List(ctx, stagePrefix, func(o s3segments.ObjectInfo) error {
		inUse = inUse || now.Sub(o.LastModified) < stageReuse
		if now.Sub(o.LastModified) > stageAbandoned {
			old = append(old, o.Key)
		}
		return nil
	})
	if err != nil || len(old) == 0 {
		return inUse, err
	}
	if err := bucketclock.CheckCleanUp(ctx, d.To, now); err != nil {
		return true, err
	}
	return inUse, d.To.Delete(ctx, old...)
}
