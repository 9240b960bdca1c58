package snapshot

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/wal"
)

// VerifyOptions say how much to check.
type VerifyOptions struct {
	// Replay also builds the same data a second way, from the snapshot before and
	// the log between the two, and compares.
	Replay bool
	// Heads are the logs of shards, needed to replay a snapshot that reaches past
	// the last segment.
	Heads map[int]Head
	// Progress is told how far it has come, a few times a second. May be nil.
	Progress func(Progress)
}

// Verified says what Verify has checked of a shard.
type Verified struct {
	Shard    int      `json:"shard"`
	Keys     int      `json:"keys"`
	Digest   string   `json:"digest"`
	Position Position `json:"position"`
	// ReplayedFrom is what the data was built from a second time, "" when that
	// was not asked for: a snapshot, or the start of the log.
	ReplayedFrom    string `json:"replayed_from,omitempty"`
	ReplayedEntries uint64 `json:"replayed_entries,omitempty"`
	// ReplaySkipped says why the data was not built a second time although that was
	// asked for: the log before the snapshot is no longer kept, or a Repair has superseded it. That is not damage.
	ReplaySkipped string `json:"replay_skipped,omitempty"`
}

// Verify downloads a snapshot, decodes it and compares it with its manifest: size,
// SHA-256, CRC, position, counts and digest of each shard. It holds one value
// in memory at a time, and with Replay one shard.
//
// Errors: ErrNotFound, also if the snapshot is removed meanwhile; ErrDamaged;
// ErrNewerFormat; with Replay also *s3segments.MissingError when the log has a gap.
func (r *Repo) Verify(ctx context.Context, name string, o VerifyOptions) ([]Verified, error) {
	m, err := r.Show(ctx, name)
	if err != nil {
		return nil, err
	}
	p := newMeter(o.Progress)
	p.expect(verifySteps(m, o.Replay))
	var done []Verified
	for i := range m.Shards {
		c := candidate{m, &m.Shards[i]}
		v, err := r.verifyShard(ctx, c, p)
		if err == nil && o.Replay {
			err = r.verifyReplay(ctx, c, &v, o.Heads[v.Shard], p)
		}
		if err != nil {
			if _, gone := r.Show(ctx, name); errors.Is(gone, ErrNotFound) {
				err = gone
			}
			return done, fmt.Errorf("verify %s: %w", name, err)
		}
		done = append(done, v)
	}
	p.end()
	return done, nil
}

func (r *Repo) verifyShard(ctx context.Context, c candidate, p *meter) (Verified, error) {
	b := builder{repo: r, meter: p}
	if c.shard.Keys > merge.InspectInMemory {
		dir, done, err := tempDir("")
		if err != nil {
			return Verified{}, err
		}
		defer func() { _ = done() }() // the next tempDir removes what is left
		b.dir = dir
	}
	if err := b.inspect(ctx, c); err != nil {
		return Verified{}, err
	}
	s, err := r.describeContent(ctx, c.shard)
	if err != nil {
		return Verified{}, err
	}
	return Verified{Shard: s.Shard, Keys: s.Keys, Digest: s.Digest, Position: s.Position}, nil
}

// verifyReplay builds the data of c from what came before it, if that is still kept.
func (r *Repo) verifyReplay(ctx context.Context, c candidate, v *Verified, head Head, p *meter) error {
	l := r.shardLog(v.Shard, head)
	begin, err := l.begin(ctx)
	if err != nil {
		return err
	}
	for {
		err = r.replayAndCompare(ctx, c, v, l, begin, p)
		if !cleanedUp(err) {
			return err
		}
		now, beginErr := l.begin(ctx)
		if beginErr != nil || now <= begin {
			return errors.Join(err, beginErr)
		}
		begin = now // a clean-up has overtaken the replay
		v.ReplayedFrom, v.ReplayedEntries = "", 0
	}
}

// replayAndCompare is verifyReplay for a log whose oldest entry is begin.
func (r *Repo) replayAndCompare(ctx context.Context, c candidate, v *Verified, l *shardLog, begin uint64, p *meter) error {
	before, err := r.candidates(ctx, v.Shard, math.MaxUint64)
	if err != nil {
		return err
	}
	if repairedAt(before, v.Position.Seq) {
		v.ReplaySkipped = "a repair has replaced the log's version of the data at this entry"
		return nil
	}
	// A clean-up deletes only the start of the log, and only what a snapshot covers.
	trimmed := begin > 1 && slices.ContainsFunc(before, func(o candidate) bool { return o.leadsInto(begin) })
	before = slices.DeleteFunc(before, func(o candidate) bool {
		return o.shard.Position.Seq >= v.Position.Seq || trimmed && !o.leadsInto(begin)
	})
	st, from, refused, err := r.firstGood(ctx, before, r.o.Keyspace, p)
	if err != nil {
		return err
	}
	defer st.close()
	if trimmed && from == nil && len(refused) == 0 {
		v.ReplaySkipped = fmt.Sprintf("the log before entry %d is no longer kept", begin)
		return nil
	}
	v.ReplayedFrom, v.ReplayedEntries = st.from, v.Position.Seq-st.pos.Seq
	p.phase(Progress{Phase: PhaseReplay, Shard: v.Shard, TotalEntries: v.ReplayedEntries})
	st.applied = func(*wal.Entry) { p.entry() }
	if err := l.replayTo(ctx, st, v.Position.Seq); err != nil {
		return fmt.Errorf("replay from %s: %w", st.from, errors.Join(append([]error{err}, refused...)...))
	}
	if c.manifest.Cut {
		slots, _ := slot.ParseSet(c.shard.Slots) // parseManifest has checked them
		keepSlots(st.ks, slots)
	}
	got := Shard{Shard: v.Shard, Position: Position(st.pos)}
	got.count(st.ks)
	if got.Position != v.Position || got.Digest != v.Digest {
		return fmt.Errorf("%w: snapshot %s, shard %d: replayed from %s, the log gives digest %s at %v, the snapshot has %s at %v",
			ErrDamaged, c.manifest.Name, v.Shard, st.from, got.Digest, got.Position, v.Digest, v.Position)
	}
	return nil
}

// replayTo applies entries up to and with seq upTo, from the head too if there is one.
func (l *shardLog) replayTo(ctx context.Context, st *replay, upTo uint64) error {
	if l.head != nil {
		return l.advance(ctx, st, upTo)
	}
	return l.readSegments(ctx, st, upTo)
}
