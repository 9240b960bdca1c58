package changes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrNoPromotion is the error for a promotion after which this region has set nothing aside.
var ErrNoPromotion = errors.New("this region has no record of lost writes")

// LostReport sums up the writes that a forced promotion has lost.
type LostReport struct {
	Promotion uint64
	Time      time.Time // when they were set aside
	// Others are the other promotions that have replaced this region.
	Others []uint64
	// Gaps describe the log entries whose writes cannot be listed.
	Gaps []string
}

// Lost calls fn for the changes that this region has set aside after a promotion, shard by shard in the order of each
// log. Generation 0 selects the latest promotion. Only Match, DBs and Progress of the options apply, and no stream can
// resume from these changes' positions. Error: ErrNoPromotion.
func (s *Source) Lost(ctx context.Context, generation uint64, o Options, fn func(*Change) error) (*LostReport, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	log := snapshot.LostLog{Repo: s.cluster.Snapshots}
	lost, others, err := findLost(ctx, log, generation)
	if err != nil {
		return nil, err
	}
	r, wanted := &LostReport{Promotion: lost.Generation, Time: lost.Time, Others: others}, newFilter(o)
	for _, shard := range lost.Shards {
		if o.Progress != nil {
			o.Progress(fmt.Sprintf("reading shard %d", shard.Shard))
		}
		gaps, err := log.Read(ctx, lost, shard, func(e *wal.Entry) error {
			return eachUnit(e, func(u unit) error {
				c, err := wanted.change(u, nil)
				if err != nil || len(c.Effects) == 0 {
					return err
				}
				if len(lost.Shards) > 1 {
					c.Shard = &shard.Shard
				}
				return fn(&c)
			})
		})
		if err != nil {
			return nil, fmt.Errorf("read the lost writes of shard %d: %w", shard.Shard, err)
		}
		for _, gap := range gaps {
			r.Gaps = append(r.Gaps, fmt.Sprintf("shard %d, entries %d to %d: deleted by log clean-up, or corrupt", shard.Shard, gap.First, gap.Last))
		}
		if shard.HeadLost {
			r.Gaps = append(r.Gaps, fmt.Sprintf("shard %d, any entries after %d: etcd had lost the log head", shard.Shard, shard.Last))
		}
	}
	return r, nil
}

func findLost(ctx context.Context, log snapshot.LostLog, generation uint64) (lost *snapshot.Lost, others []uint64, _ error) {
	all, err := log.Generations(ctx)
	switch {
	case err != nil:
		return nil, nil, err
	case len(all) == 0:
		return nil, nil, fmt.Errorf("%w: the former primary region stores one when it rejoins after a promotion", ErrNoPromotion)
	case generation == 0:
		generation = slices.Max(all)
	}
	if lost, err = log.Record(ctx, generation); err == nil && lost == nil {
		err = fmt.Errorf("%w for promotion %d, only for %v", ErrNoPromotion, generation, all)
	}
	return lost, slices.DeleteFunc(all, func(n uint64) bool { return n == generation }), err
}
