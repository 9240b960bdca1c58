package scrub

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Expected is what a bucket must have of a shard, according to a source outside it.
type Expected struct {
	// Sealed is the end of the log. If it is nil, the log ends with the last segment.
	Sealed *etcdfence.Sealed
	// DataKey is etcd's copy of the newest data key, if any. Without Sealed, the bucket may lack it.
	DataKey []byte
	// Head, unless nil, has the entries after Sealed up to Tail.
	Head snapshot.Head
	Tail uint64
}

// Options tune a Pass.
type Options struct {
	// Rate bounds the bytes read per second; 0 is no limit.
	Rate int64
	// Recheck reads only what is known to be damaged or unreadable. Missing objects are still found.
	Recheck bool
	// Budget is nil to read everything. Missing objects are found with any.
	Budget *Budget
	// Repair and Progress may be nil. Progress counts bytes.
	Repair   *Repair
	Progress func(done, total int64)
}

// Pass scrubs one shard in one bucket. It is used by one goroutine.
type Pass struct {
	Options
	Store *s3segments.Store
	Shard int
	// Expect is called before every listing.
	Expect func(context.Context) (Expected, error)
	// Guard fails if the bucket is no longer the caller's. It is called before every write.
	Guard func(context.Context) error

	selection
	read        map[object]outcome
	done, total int64
	repaired    []damage.Finding
}

// object is one version of an object.
type object struct{ key, version string }

// outcome is the result of reading an object.
type outcome struct {
	problem
	provisional bool // it was unreadable, and is tried once more
}

// Result is the outcome of a Pass.
type Result struct {
	Damage   []damage.Finding // that remains
	Repaired []damage.Finding
	Bytes    int64
	// Unread is the bytes that the Budget has left to later passes, which continue from Rotation.
	Unread   int64
	Rotation Rotation
	// NeedsSnapshot is set if the furthest snapshot, or the log after it, is damaged or unreadable.
	NeedsSnapshot bool
}

const (
	// settleTime separates two listings, so that a deletion that the first has seen half done can finish.
	settleTime = time.Second
	// maxSurveys bounds the listings of a Run.
	maxSurveys = 8
	// requestCost is the least that a read counts toward the rate, which therefore bounds requests too.
	requestCost = 256 << 10
)

var errUnsettled = errors.New("the objects keep changing")

// Run scrubs the shard. After an error, another Run does not read the same objects again.
func (p *Pass) Run(ctx context.Context) (Result, error) {
	if p.read == nil {
		p.read = map[object]outcome{}
	}
	p.selection = selection{}
	s, err := p.settle(ctx)
	var failed error
	if err == nil && p.Repair != nil {
		before := len(p.repaired)
		if failed = s.repair(ctx); len(p.repaired) > before {
			s, err = p.settle(ctx)
		}
	}
	if err != nil {
		return Result{}, fmt.Errorf("scrub shard %d: %w", p.Shard, err)
	}
	if failed != nil {
		p.Repair.Logger.Error("cannot repair an object", "bucket", p.Store.URL(""), "shard", p.Shard, "err", failed)
	}
	found := slices.DeleteFunc(s.found, func(f damage.Finding) bool { return f.Kind == damage.Gap })
	return Result{Damage: found, Repaired: p.repaired, Bytes: p.done, Unread: s.unread, Rotation: p.rotation, NeedsSnapshot: s.needsSnapshot}, nil
}

// settle surveys the shard until it has no new finding, and records the findings.
func (p *Pass) settle(ctx context.Context) (*survey, error) {
	var last *survey
	for range maxSurveys {
		s, err := p.survey(ctx, last)
		if err != nil {
			return nil, err
		}
		unconfirmed := func(f damage.Finding) bool {
			same := func(g damage.Finding) bool {
				return f.Kind == g.Kind && f.Key == g.Key && f.Version == g.Version && f.First == g.First
			}
			return !slices.ContainsFunc(s.recorded, same) && (last == nil || !slices.ContainsFunc(last.found, same))
		}
		overtaken, err := s.overtaken(ctx)
		if err != nil {
			return nil, err
		}
		if !s.widen() && !overtaken && !slices.ContainsFunc(s.found, unconfirmed) {
			if err := s.record(ctx); !errors.Is(err, s3segments.ErrExists) {
				return s, err
			}
		}
		last = s
		if err := sleep(ctx, settleTime); err != nil {
			return nil, err
		}
	}
	return nil, errUnsettled
}

// pace accounts for a read of n bytes, and waits for as long as the rate requires.
func (p *Pass) pace(ctx context.Context, n int64) error {
	if p.done += n; p.Progress != nil {
		p.Progress(p.done, max(p.done, p.total))
	}
	if p.Rate <= 0 {
		return nil
	}
	return sleep(ctx, time.Duration(float64(max(n, requestCost))/float64(p.Rate)*float64(time.Second)))
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
