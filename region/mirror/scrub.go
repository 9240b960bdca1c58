package mirror

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// ScrubStatus is the state of scrubbing in a mirror's destination.
type ScrubStatus struct {
	scrub.Status
	// Request is the last scrub.Request that was answered, by a pass or by an Error.
	Request int64 `json:"request,omitempty"`
	// Reading is how many bytes the running pass has read.
	Reading int64 `json:"reading,omitempty"`
	// Rotations has the shards that are too large for one scheduled pass. It is replaced, never changed.
	Rotations map[int]scrub.Rotation `json:"rotations,omitempty"`
}

// answered is Request, or -1 for nil.
func (s *ScrubStatus) answered() int64 {
	if s == nil {
		return -1
	}
	return s.Request
}

// scrubber scrubs the destination on the schedule of the source's nodes, and repairs each bucket from the other.
type scrubber struct {
	*destination
	logs   *logCopier
	status atomic.Pointer[ScrubStatus] // nil until the stored one has been read

	// step owns these.
	passes         map[int]*scrub.Pass // unfinished
	retry, recheck scrub.Backoff
	// repairSource owns this.
	repairs scrub.Backoff
}

// step runs a pass if one is due. Its failure goes into the ScrubStatus, because the mirror still copies.
func (s *scrubber) step(ctx context.Context) error {
	records, err := scrub.Read(ctx, s.Source.Etcd, s.Source.Name)
	if err != nil {
		return nil // the other tasks report an outage
	}
	st, err := s.current(ctx, records.Request)
	if err != nil {
		return nil
	}
	st.Schedule = scheduleOf(records)
	s.show(st)
	o, now := scrub.Options{Rate: st.Rate}, time.Now()
	var rotations map[int]scrub.Rotation
	switch {
	case records.Request > st.Request:
		o.Rate, s.passes = 0, nil
	case st.Due(now) && s.retry.Ready(0, now):
		rotations = map[int]scrub.Rotation{}
	case len(st.Damage) > 0 && s.passes == nil && s.recheck.Ready(st.Found, now):
		o.Recheck = true
	default:
		return nil
	}
	r, err := s.scrub(ctx, o, st, rotations)
	if st.Request = records.Request; err != nil {
		st.Error = err.Error()
	} else {
		st.Note(r, o.Recheck, time.Now())
		if s.retry = (scrub.Backoff{}); rotations != nil {
			st.Rotations = rotations
		}
	}
	if err == nil || !st.Due(now) || o.Recheck {
		s.passes = nil
	}
	s.show(st)
	return nil
}

func (s *scrubber) show(st ScrubStatus) { s.status.Store(&st) }

// scheduleOf returns the schedule of the first shard that has one.
func scheduleOf(r scrub.Records) scrub.Schedule {
	for _, n := range slices.Sorted(maps.Keys(r.Shards)) {
		if !r.Shards[n].Since.IsZero() {
			return r.Shards[n].Schedule
		}
	}
	return scrub.Schedule{Interval: scrub.DefaultInterval, Rate: scrub.DefaultRate}
}

// current continues the stored status, so that a restart neither postpones a pass nor hides damage.
// A new mirror does not answer the requests up to request.
func (s *scrubber) current(ctx context.Context, request int64) (ScrubStatus, error) {
	if st := s.status.Load(); st != nil {
		return *st, nil
	}
	all, err := Statuses(ctx, s.Source.Etcd, s.Source.Name)
	for _, e := range all {
		if e.Destination == s.To.URL("") && !e.Incoming && e.Scrub != nil {
			e.Scrub.Reading = 0
			return *e.Scrub, nil
		}
	}
	return ScrubStatus{Status: scrub.Status{Since: time.Now().UTC()}, Request: request}, err
}

// scrub passes over all shards. Unless rotations is nil, it keeps to a budget, and stores there where the next pass continues.
func (s *scrubber) scrub(ctx context.Context, o scrub.Options, st ScrubStatus, rotations map[int]scrub.Rotation) (sum scrub.Result, _ error) {
	cat, err := s.catalog(ctx)
	if err != nil || !cat.Filled {
		return sum, cmp.Or(err, errors.New("the first copy is incomplete"))
	}
	if damaged, err := s.journal.renew(ctx, cat); err != nil {
		return sum, err
	} else if damaged {
		s.log.Warn("replaced the mirror's damaged catalog", "number", cat.Number)
		sum.Repaired = append(sum.Repaired, damage.Finding{Key: numbered(catalogPrefix, cat.Number)})
	}
	o.Repair = &scrub.Repair{From: s.Source.Store, TempDir: s.TempDir, Logger: s.log, Metadata: marked}
	o.Progress = func(done, _ int64) {
		st.Reading = sum.Bytes + done
		s.show(st)
	}
	if s.passes == nil {
		s.passes = map[int]*scrub.Pass{}
	}
	layout := clusterlog.LayoutOf(cat.Topology)
	for _, entry := range layout.Shards() {
		n := entry.Number
		p := cmp.Or(s.passes[n], &scrub.Pass{Store: s.To, Shard: n, Guard: s.checkFence})
		p.Expect = func(ctx context.Context) (scrub.Expected, error) { return s.expect(ctx, n, layout.Removed(n)) }
		if p.Options, s.passes[n] = o, p; rotations != nil {
			p.Budget = st.Budget(len(layout.Shards()), st.Rotations[n])
			p.Budget.Metered = true
		}
		r, err := p.Run(ctx)
		if err != nil {
			return sum, err
		}
		for _, f := range r.Damage {
			s.log.Error("scrubbing has found damage in the mirror", "damage", f.String(), "critical", f.Critical)
		}
		sum.Damage, sum.Repaired, sum.Bytes = append(sum.Damage, r.Damage...), append(sum.Repaired, r.Repaired...), sum.Bytes+r.Bytes
		if sum.Unread += r.Unread; r.Rotation != (scrub.Rotation{}) {
			rotations[n] = r.Rotation
		}
	}
	return sum, nil
}

// expect returns what the last round has copied. Damage may keep a new copier from completing one.
func (s *scrubber) expect(ctx context.Context, shard int, removed bool) (want scrub.Expected, err error) {
	if reached := s.logs.reached.Load(); reached != nil {
		return reached.copied[shard], nil
	}
	if !removed {
		ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
		defer cancel()
		want.DataKey, err = s.Source.Shard(shard).Fence.DataKey(ctx)
	}
	return want, err
}

// repairSource repairs the damage that has been found in the source. A failure is in the shard's scrub.Status.
func (s *scrubber) repairSource(ctx context.Context) error {
	records, _ := scrub.Read(ctx, s.Source.Etcd, s.Source.Name) // the other tasks report an outage
	maps.DeleteFunc(records.Shards, func(_ int, st scrub.Status) bool { return len(st.Damage) == 0 })
	found := 0
	for _, st := range records.Shards {
		found += st.Found
	}
	if !s.repairs.Ready(found, time.Now()) {
		return nil
	}
	repair := &scrub.Repair{From: s.To, TempDir: s.TempDir, Logger: s.log, Metadata: unmarked}
	for n, st := range records.Shards {
		if _, err := scrub.Shard(ctx, s.Source, n, scrub.Options{Rate: st.Rate, Recheck: true, Repair: repair}); err != nil && ctx.Err() == nil {
			s.log.Warn("cannot repair the source from the mirror", "err", err)
		}
	}
	return nil
}
