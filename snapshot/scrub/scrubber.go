package scrub

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

const (
	// PollEvery is how often the records in etcd are read.
	PollEvery = 5 * time.Second
	// maxPause bounds a Backoff.
	maxPause = 30 * time.Minute
)

// Backoff spaces out the attempts at something that stays wrong. The zero value is ready.
type Backoff struct {
	cause int
	pause time.Duration
	next  time.Time
}

// Ready reports whether an attempt is due, and counts it. A new cause makes one due at once.
func (b *Backoff) Ready(cause int, now time.Time) bool {
	if cause != b.cause {
		*b = Backoff{cause: cause}
	}
	if now.Before(b.next) {
		return false
	}
	b.pause = min(max(2*b.pause, PollEvery), maxPause)
	b.next = now.Add(b.pause)
	return true
}

// Scrubber scrubs a shard on its Schedule. That of the first shard also scrubs the removed shards.
type Scrubber struct {
	Schedule
	Cluster *clusterlog.Cluster
	Shard   int
	// Replace is asked for a new snapshot for as long as the shard needs one.
	Replace func(context.Context) error
	// Replacing reports whether such a snapshot is being made. It may be nil.
	Replacing func(context.Context) bool
	// AfterPass is called after each scheduled pass over the shard.
	AfterPass func(context.Context)

	health atomic.Pointer[Health]
}

// Health sums up the shards of a Scrubber.
type Health struct {
	Verified time.Time
	Damaged  int
	Overdue  bool
}

// Health is zero unless Run is running. Any goroutine may call it.
func (s *Scrubber) Health() Health {
	return *cmp.Or(s.health.Load(), &Health{})
}

// duty is the work on one shard.
type duty struct {
	pass           *Pass // unfinished
	retry, recheck Backoff
}

// Run works until ctx ends. It reads etcd in a goroutine of its own, so that Health stays current during a long pass.
func (s *Scrubber) Run(ctx context.Context) {
	wake := make(chan []int)
	go func() {
		defer close(wake)
		defer s.health.Store(nil)
		for sleep(ctx, min(PollEvery, cmp.Or(s.Interval, PollEvery))) == nil {
			select {
			case wake <- s.observe(ctx):
			default:
			}
		}
	}()
	duties := map[int]*duty{}
	for shards := range wake {
		for _, n := range shards {
			duties[n] = cmp.Or(duties[n], &duty{})
			if err := s.work(ctx, n, duties[n]); err != nil && ctx.Err() == nil {
				s.Cluster.Logger.Warn("scrubbing has failed and will be retried", "err", err)
			}
		}
	}
}

// observe updates Health, and returns the shards that have work. An outage of etcd is reported elsewhere.
func (s *Scrubber) observe(ctx context.Context) (shards []int) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	layout, layoutErr := s.Cluster.Layout(ctx)
	records, err := Read(ctx, s.Cluster.Etcd, s.Cluster.Name)
	if errors.Join(layoutErr, err) != nil {
		return nil
	}
	h, now := Health{Verified: records.Shards[s.Shard].Verified}, time.Now()
	for _, entry := range layout.OrStandalone(s.Shard).Shards() {
		if n := entry.Number; n == s.Shard || layout.Removed(n) && layout.Members()[0] == s.Shard {
			st := records.Shards[n]
			h.Damaged, h.Overdue = h.Damaged+len(st.Damage), h.Overdue || st.Overdue(now)
			if st.Schedule != s.Schedule || st.Due(now) || len(st.Damage) > 0 {
				shards = append(shards, n)
			}
		}
	}
	s.health.Store(&h)
	return shards
}

func (s *Scrubber) work(ctx context.Context, shard int, d *duty) error {
	c, now := s.Cluster, time.Now()
	records, err := Read(ctx, c.Etcd, c.Name)
	st := records.Shards[shard]
	// That snapshot may be published after the pass has listed the bucket, so only a later pass can ask for another.
	replacing := st.NeedsSnapshot && s.Replacing != nil && s.Replacing(ctx)
	switch {
	case err != nil:
		return err
	case st.Schedule != s.Schedule:
		_, err = update(ctx, c.Etcd, c.Name, shard, func(st *Status) { st.Schedule, st.Since = s.Schedule, cmp.Or(st.Since, now.UTC()) })
		return err
	case st.Due(now) && d.retry.Ready(0, now):
		d.pass = cmp.Or(d.pass, ownPass(c, shard, Options{Rate: s.Rate, Budget: s.Budget(1, st.Rotation)}))
		if st, err = finish(ctx, c, d.pass); err != nil {
			return err
		}
		for _, f := range st.Damage {
			c.Logger.Error("scrubbing has found damage in object storage", "damage", f.String(), "state", f.State(), "critical", f.Critical)
		}
		if d.pass, d.retry = nil, (Backoff{}); shard == s.Shard {
			s.AfterPass(ctx)
		}
	case len(st.Damage) > 0 && d.recheck.Ready(st.Found, now):
		if st, err = Shard(ctx, c, shard, Options{Rate: s.Rate, Recheck: true}); err != nil {
			return err
		}
	default:
		return nil
	}
	if st.NeedsSnapshot && shard == s.Shard && !replacing {
		return s.Replace(ctx)
	}
	return nil
}
