package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/wal"
)

// Checker looks again and again whether a node that starts would get all of a shard's
// log that has left etcd. Names and sizes tell that, apart from damage inside an object:
// for that, ReadOne reads one segment at a time. It is used by one goroutine.
type Checker struct {
	repo  *Repo
	shard *s3segments.Shard
	n     int

	manifests map[string]manifestSeen  // by name, of the snapshots that are there
	listed    []s3segments.SegmentInfo // by the last look
	needed    []s3segments.SegmentInfo // of these
	read      map[string]segmentRead   // by key
	check     func(context.Context, s3segments.SegmentInfo) error
}

// manifestSeen is a manifest that need not be read again.
type manifestSeen struct {
	etag     string
	modified time.Time
	manifest *Manifest // nil: it cannot be used
}

// segmentRead is what became of reading a segment.
type segmentRead struct {
	size     int64
	modified time.Time
	turn     uint64 // the later, the greater
	damage   error
}

// Checker is one for a shard.
func (r *Repo) Checker(shard int) *Checker {
	s := r.shardLog(shard, nil).segments
	return &Checker{repo: r, shard: s, n: shard, manifests: map[string]manifestSeen{}, read: map[string]segmentRead{}, check: s.CheckSegment}
}

// Look returns what a node would miss of the entries up to sealed, nil for nothing.
// sealed must have been the sealed pointer before Look was called: then all that it
// lists later was there, but for what a clean-up deletes when a newer snapshot has it.
// So when something is missing Look looks a second time, at everything.
//
// Errors: those of S3, ErrNewerFormat. They say nothing about the log.
func (c *Checker) Look(ctx context.Context, sealed uint64) (*Loss, error) {
	loss, err := c.look(ctx, sealed, false)
	if loss == nil || err != nil {
		return nil, err
	}
	return c.look(ctx, sealed, true)
}

// look lists the snapshots and then the segments, all or from the first that is needed on.
func (c *Checker) look(ctx context.Context, sealed uint64, all bool) (*Loss, error) {
	base, from, err := c.base(ctx)
	if err != nil {
		return nil, fmt.Errorf("check the log of shard %d: %w", c.n, err)
	}
	if base >= sealed {
		c.listed, c.needed = nil, nil
		return nil, nil
	}
	first := uint64(0)
	if !all {
		first = cmp.Or(firstNeeded(c.listed, base+1), base+1)
	}
	infos, err := c.shard.ListRange(ctx, first, math.MaxUint64)
	if err != nil {
		return nil, fmt.Errorf("check the log of shard %d: %w", c.n, err)
	}
	c.listed = infos
	c.needed = slices.DeleteFunc(slices.Clone(infos), func(s s3segments.SegmentInfo) bool { return s.Last <= base || s.First > sealed })
	return c.judge(from, base+1, sealed), nil
}

// judge names what the needed segments lack, those left out that are damaged.
func (c *Checker) judge(from string, first, sealed uint64) *Loss {
	l := &Loss{From: from}
	sound := slices.DeleteFunc(slices.Clone(c.needed), func(s s3segments.SegmentInfo) bool {
		r, ok := c.read[s.Key]
		bad := ok && r.damage != nil && r.of(s)
		if bad {
			l.Damaged = append(l.Damaged, s.Key)
		}
		return bad
	})
	if l.Missing = s3segments.Holes(sound, first, sealed); l.Missing == nil {
		return nil
	}
	return l
}

func (r segmentRead) of(s s3segments.SegmentInfo) bool {
	return r.size == s.Size && r.modified.Equal(s.LastModified)
}

// firstNeeded is where a listing may begin that must show all that is needed from an
// entry on: with the last segment that has held it. 0: none has.
func firstNeeded(before []s3segments.SegmentInfo, entry uint64) uint64 {
	first := uint64(0)
	for _, s := range before {
		if s.First <= entry && entry <= s.Last {
			first = max(first, s.First)
		}
	}
	return first
}

// base is the last entry that the furthest snapshot holds whose file is there, as
// long as it should be, and not known to be damaged; 0 when there is none.
func (c *Checker) base(ctx context.Context) (seq uint64, from string, err error) {
	listing, manifests := damage.Listing{}, map[string]s3segments.ObjectInfo{}
	err = c.repo.store.List(ctx, prefix, func(o s3segments.ObjectInfo) error {
		if name, file, ok := nameOf(o.Key); ok && "/"+file == manifestFile {
			manifests[name] = o
		}
		listing[o.Key] = o
		return nil
	})
	if err != nil {
		return 0, "", err
	}
	found, err := listing.Snapshots(ctx, c.repo.store)
	if err != nil {
		return 0, "", err
	}
	seen := map[string]manifestSeen{}
	from = "the start of the log"
	for name, o := range manifests {
		m, err := c.manifest(ctx, name, o)
		if errors.Is(err, ErrNotFound) || isUnreadable(err) {
			continue // removed since it was listed, or to be read again next time
		}
		if err != nil {
			return 0, "", err
		}
		if seen[name] = m; m.manifest == nil {
			continue
		}
		damaged := slices.ContainsFunc(found, func(f damage.Finding) bool { return f.Snapshot == name && f.Shard == c.n })
		part, err := m.manifest.Find(c.n)
		if err == nil && !damaged && listing[part.RDB.Key].Size == part.RDB.Size && part.Position.Seq > seq {
			seq, from = part.Position.Seq, "snapshot "+name
		}
	}
	c.manifests = seen
	return seq, from, nil
}

// manifest reads a manifest, once.
func (c *Checker) manifest(ctx context.Context, name string, o s3segments.ObjectInfo) (manifestSeen, error) {
	if m, ok := c.manifests[name]; ok && m.etag == o.ETag && m.modified.Equal(o.LastModified) {
		return m, nil
	}
	m, err := c.repo.Show(ctx, name)
	if errors.Is(err, ErrDamaged) {
		m, err = nil, nil // a node would pass it over
	}
	return manifestSeen{o.ETag, o.LastModified, m}, err
}

// ReadOne reads one of the segments that the last Look found to be needed: one that it
// has not read as it is now, or else the one that was read the longest ago. The next Look
// does without those that are damaged or unreadable. Errors: those of S3.
func (c *Checker) ReadOne(ctx context.Context) error {
	c.forget()
	for _, s := range c.needed { // the report must end soon after its cause, however long the log is
		if !isUnreadable(c.read[s.Key].damage) {
			continue
		}
		if err := c.readSegment(ctx, s); err != nil {
			return err
		} else if c.read[s.Key].damage != nil {
			break
		}
	}
	if s, ok := nextToRead(c.needed, c.read); ok {
		return c.readSegment(ctx, s)
	}
	return nil
}

func (c *Checker) readSegment(ctx context.Context, s s3segments.SegmentInfo) error {
	turn := uint64(1)
	for _, r := range c.read {
		turn = max(turn, r.turn+1)
	}
	err := c.check(ctx, s)
	switch {
	case errors.Is(err, wal.ErrNewerFormat):
		err = nil // not for this program to judge
	case Classify(err) == s3segments.FaultOutage:
		return fmt.Errorf("check the log of shard %d: %w", c.n, err)
	}
	c.read[s.Key] = segmentRead{s.Size, s.LastModified, turn, err}
	return nil
}

// forget drops what is known of segments that are not needed any more.
func (c *Checker) forget() {
	needed := map[string]bool{}
	for _, s := range c.needed {
		needed[s.Key] = true
	}
	for key := range c.read {
		if !needed[key] {
			delete(c.read, key)
		}
	}
}

// nextToRead picks the segment that is due; false when there is none.
func nextToRead(needed []s3segments.SegmentInfo, read map[string]segmentRead) (next s3segments.SegmentInfo, ok bool) {
	oldest := uint64(0)
	for _, s := range needed {
		turn := uint64(0)
		if r, known := read[s.Key]; known && r.of(s) {
			turn = r.turn
		}
		if !ok || turn < oldest {
			next, oldest, ok = s, turn, true
		}
	}
	return next, ok
}
