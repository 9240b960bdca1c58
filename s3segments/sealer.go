package s3segments

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// DefaultSegmentSize is SealerConfig.Size in bytes when it is not set.
	DefaultSegmentSize = 8 << 20
	// DefaultSegmentAge is SealerConfig.Age when it is not set.
	DefaultSegmentAge = 10 * time.Second
)

// Head is the part of the log that is not sealed, as the shard's primary sees
// it: in etcd, under its own term.
type Head interface {
	// ReadHead calls fn for the committed entries from..to in order, spilled
	// ones resolved, with the bytes each takes in the head. An error of fn ends
	// it and is returned.
	ReadHead(ctx context.Context, from, to uint64, fn func(e *wal.Entry, stored int) error) error
	// Trim moves the sealed pointer to p and deletes the entries up to it, in
	// one transaction fenced by the term. segment is the key of the segment
	// that ends with p, sealed at the given time. Trimming to where the pointer
	// already is does nothing. wal.ErrFenced: the term is over.
	Trim(ctx context.Context, p wal.Position, segment string, at time.Time) error
}

// ScannedHead is a Head that can also pass on its entries as they are stored, which saves encoding them again.
type ScannedHead interface {
	Head
	// ScanHead is ReadHead with entries that are unchecked, and valid only during the call of fn. encoded is what
	// e was decoded from, or nil.
	ScanHead(ctx context.Context, from, to uint64, fn func(e *wal.Entry, encoded []byte, stored int) error) error
}

// scan reads h in the cheapest way that it offers. After a failure it uses ReadHead, in case that way was the cause.
func scan(ctx context.Context, h Head, afterFailure bool, from, to uint64, fn func(e *wal.Entry, encoded []byte, stored int) error) error {
	if scanned, ok := h.(ScannedHead); ok && !afterFailure {
		return scanned.ScanHead(ctx, from, to, fn)
	}
	return h.ReadHead(ctx, from, to, func(e *wal.Entry, stored int) error { return fn(e, nil, stored) })
}

// SealerConfig says what a Sealer seals, and when.
type SealerConfig struct {
	Shard  *Shard
	Head   Head
	Epoch  int64        // of the primary's term
	Sealed wal.Position // the sealed pointer when the term began
	// Owner is by which the shard's folder is this etcd's. Nil: nobody else uses it.
	Owner *Owner
	// NewFilter begins each segment's filter of keys. Nil: they have none.
	NewFilter func() FilterBuilder

	// Size is how many bytes of head make a segment. Age is how long the oldest
	// entry waits at most, unless S3 is away.
	Size int64
	Age  time.Duration
	// MaxSize bounds how far segments grow beyond Size while the Sealer is behind. It holds two of them in
	// memory. 0: they do not grow.
	MaxSize int64
}

// Sealer packs a primary's committed entries into segments. It is made for one
// term and used up with it. Run does the work; the other methods may be called
// from anywhere.
type Sealer struct {
	shard   *Shard
	head    Head
	epoch   int64
	owner   *Owner
	filter  func() FilterBuilder
	limits  limits
	backoff retryDelay
	log     *slog.Logger
	wake    chan struct{} // the plan may have changed
	spare   spareBuffer   // kept only while segments fill up

	// Of Run's goroutine alone.
	ready  *sealedSegment // built, and not yet trimmed to
	ahead  *sealedSegment // built while the one before it was uploaded
	placed bool           // the term's first segment is known not to be late, or noted
	hedger hedger
	owners *OwnerCheck
	// plainUntil is until when segments neither grow nor go up in parts, see failedUpload.fallback.
	plainUntil time.Time

	mu        sync.Mutex
	backlog   backlog
	allowance allowance
	nextSize  int64         // at which the next segment ends
	changed   chan struct{} // closed when sealed moves, or failed or stopped changes
	movedAt   time.Time     // when work on a segment has last begun or ended
	dueAt     time.Time     // when work on the present segment began, which may have failed since
	idle      bool          // Run waits for something to seal
	segments  int64
	bytes     int64
	failed    error
	failedAt  time.Time
	stopped   error
}

// sealedSegment is a segment on its way from the head to S3.
type sealedSegment struct {
	stamps   *Stamps
	key      string
	header   Header
	body     []byte // nil once uploaded
	size     int64  // of the body
	stored   int64  // bytes its entries take in the head
	uploaded bool   // acknowledged by S3
	began    time.Time

	grown       bool        // it has more entries than one of the ordinary size
	inParts     bool        // in the latest try
	mayBeStored atomic.Bool // see PutOptions
}

// NewSealer makes a Sealer; Run starts it.
func NewSealer(c SealerConfig) *Sealer {
	s := &Sealer{
		shard:   c.Shard,
		head:    c.Head,
		epoch:   c.Epoch,
		owner:   c.Owner,
		owners:  c.Shard.OwnerCheck(),
		filter:  c.NewFilter,
		limits:  limits{size: c.Size, age: c.Age, patience: patience},
		log:     c.Shard.store.log,
		wake:    make(chan struct{}, 1),
		changed: make(chan struct{}),
		movedAt: time.Now(),
		dueAt:   time.Now(),
		backlog: backlog{sealed: c.Sealed, committed: c.Sealed},
	}
	if s.limits.size <= 0 {
		s.limits.size = DefaultSegmentSize
	}
	if s.limits.age <= 0 {
		s.limits.age = DefaultSegmentAge
	}
	s.limits.grown = growthLimit(s.limits.size, c.MaxSize)
	s.nextSize = s.limits.size
	return s
}

// Committed tells that the log is committed up to p, and that this took so
// many more bytes of the head. Positions may be told of together: a new
// primary's first call is for all that it found in the head. It does not block.
func (s *Sealer) Committed(p wal.Position, bytes int64) {
	s.mu.Lock()
	first := s.backlog.empty()
	s.allowance = s.allowance.afterCommit(bytes, s.paces())
	s.backlog.commit(p, bytes, time.Now())
	due := first || s.backlog.bytes >= s.limits.size
	if s.idle { // its patience begins now, not when Run gets to it
		s.movedAt = time.Now()
		s.dueAt = s.movedAt
	}
	s.mu.Unlock()
	if due {
		s.nudge()
	}
}

func (s *Sealer) nudge() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Run seals until ctx ends, the term is over or the shard's folder belongs to
// another etcd, and returns ctx's cause, wal.ErrFenced or ErrNotOwner. Whatever else
// fails is tried again, with backoff; Stats tells. It is called once.
func (s *Sealer) Run(ctx context.Context) error {
	err := s.run(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = err
	s.broadcast()
	return err
}

func (s *Sealer) run(ctx context.Context) error {
	// At once, though nothing may be due for long: the term before this one may have
	// ended for that reason. If S3 is away, sealing asks again.
	if err := s.stillOwner(ctx); errors.Is(err, ErrNotOwner) {
		return err
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for failures := 0; ; {
		s.mu.Lock()
		now := time.Now()
		seal, wait := plan(s.backlog, s.limits, now)
		mark := s.backlog.committed
		s.movedAt, s.idle = now, !seal
		if failures == 0 {
			s.dueAt = now
		}
		s.mu.Unlock()
		if !seal {
			timer.Stop()
			if wait > 0 {
				timer.Reset(wait)
			} else {
				s.spare.swap(nil)
			}
			select {
			case <-s.wake:
			case <-timer.C:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			continue
		}
		err := s.sealOne(ctx, mark.Seq, now)
		switch {
		case err == nil:
			failures = 0
			continue
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, wal.ErrFenced), errors.Is(err, ErrNotOwner):
			return err
		}
		failures++
		s.fail(err)
		if cause := backoff.Sleep(ctx, s.backoff.after(failures)); cause != nil {
			return cause
		}
	}
}

// sealOne brings one segment from the head to S3 and trims the head. A step
// that failed before is where it goes on: a segment is built again only if
// fallBack drops it, and is not uploaded again once S3 has acknowledged it.
func (s *Sealer) sealOne(ctx context.Context, to uint64, now time.Time) error {
	if s.ready == nil {
		s.ready, s.ahead = s.ahead, nil
	}
	if s.ready == nil {
		seg, err := s.build(ctx, s.Stats().Sealed, 0, to, now)
		if err != nil {
			return err
		}
		s.ready = seg
	}
	seg := s.ready
	building, cancel := context.WithCancel(ctx)
	defer cancel()
	next := s.buildAhead(building, seg)
	began := time.Now()
	if err := s.store(ctx, seg); err != nil {
		cancel()
		<-next // dropped: seg may be built anew and end elsewhere
		return err
	}
	s.resize(seg, time.Since(began))
	s.advance(seg, to, now)
	s.ready, s.ahead = nil, <-next
	return nil
}

// resize adapts the size of further segments to how long it took to store seg.
func (s *Sealer) resize(seg *sealedSegment, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return // the time may not include the upload
	}
	if s.plain() {
		return // the failure has reset the size
	}
	s.nextSize = s.limits.sizeAfter(max(seg.stored, seg.size), took)
}

// buildAhead builds the segment after seg while that is on its way, if there is enough for it. Uploads stay one
// after the other, so that the bucket's log has no hole. Nil comes of a failure, too: it is met again in its turn.
func (s *Sealer) buildAhead(ctx context.Context, seg *sealedSegment) <-chan *sealedSegment {
	s.mu.Lock()
	due := s.failed == nil && s.backlog.bytes-seg.stored >= s.limits.size
	to := s.backlog.committed.Seq
	s.mu.Unlock()
	built := make(chan *sealedSegment, 1)
	if !due || to <= seg.header.Last() {
		built <- nil
		return built
	}
	go func() {
		next, _ := s.build(ctx, seg.header.End, seg.stored, to, time.Now())
		built <- next
	}()
	return built
}

// store uploads a segment, and trims the head behind it.
func (s *Sealer) store(ctx context.Context, seg *sealedSegment) error {
	if broken.Is(broken.TrimFirst) { // trimming once more, below, changes nothing
		if err := s.trim(ctx, seg); err != nil {
			return err
		}
	}
	if !seg.uploaded {
		// The one who took over has listed what there is: this would be in the way.
		if err := s.mayUpload(ctx); err != nil {
			return err
		}
		if err := s.upload(ctx, seg); err != nil {
			if ctx.Err() == nil {
				s.fallBack(seg, err)
			}
			return err
		}
		seg.uploaded = true
		if seg.stored >= s.limits.size && int64(cap(seg.body)) <= 2*max(s.limits.size, min(seg.stored, s.limits.grown)) {
			s.spare.swap(seg.body)
		}
		seg.body = nil
	}
	if !s.placed {
		if err := s.shard.noteIfLate(ctx, seg.key, seg.header.First()); err != nil {
			return err
		}
		s.placed = true
	}
	// Invariant 13: whoever takes over lists the segments after this, and finds it.
	if err := s.stillOwner(ctx); err != nil {
		return err
	}
	// Invariant 8: only now, with the segment durable, may its entries leave etcd.
	return s.trim(ctx, seg)
}

// fallBack prepares the next try after the upload of seg has failed.
func (s *Sealer) fallBack(seg *sealedSegment, err error) {
	_, damaged := errors.AsType[*DamagedError](err)
	if damaged || errors.Is(err, ErrExists) {
		s.ready = nil // the log may have moved on to where the name is another
		return
	}

	failed := failedUpload{grown: seg.grown, inParts: seg.inParts, rejected: rejected(err), mayBeStored: seg.mayBeStored.Load()}
	rebuild, plainFor := failed.fallback()
	s.plainUntil = time.Now().Add(plainFor)
	if rebuild {
		s.ready = nil
	}
	if plainFor > 0 {
		s.log.Warn("cannot upload a large segment, falling back to ordinary segments in one request each",
			"segment", seg.key, "bytes", seg.size, "for", plainFor, "err", err)
	}
}

// plain reports whether segments must neither grow nor go up in parts.
func (s *Sealer) plain() bool { return time.Now().Before(s.plainUntil) }

// stillOwner makes sure that the shard's folder is not another etcd's by now.
func (s *Sealer) stillOwner(ctx context.Context) error {
	if s.owner == nil {
		return nil
	}
	return s.shard.StillOwner(ctx, *s.owner)
}

// mayUpload is stillOwner with one request less. Only the check before a trim has to prove that objects can be read.
func (s *Sealer) mayUpload(ctx context.Context) error {
	if s.owner == nil {
		return nil
	}
	return s.owners.StillOwner(ctx, *s.owner)
}

// trim lets the segment's entries leave etcd.
func (s *Sealer) trim(ctx context.Context, seg *sealedSegment) error {
	if err := s.head.Trim(ctx, seg.header.End, seg.key, seg.header.Created); err != nil {
		return fmt.Errorf("trim to entry %d: %w", seg.header.Last(), err)
	}
	return nil
}

// errFull ends reading the head when a segment has enough.
var errFull = errors.New("s3segments: segment is full")

// build reads the head after base, up to a segment's size. Of the backlog, so many bytes precede base.
func (s *Sealer) build(ctx context.Context, base wal.Position, before int64, to uint64, now time.Time) (*sealedSegment, error) {
	s.mu.Lock()
	size, afterFailure := s.nextSize, s.failed != nil
	expected := max(min(s.backlog.bytes-before, size), 0)
	s.mu.Unlock()

	// The extra room is for the entry that fills the segment, and for its filter.
	buffer := s.spare.take(int(expected + expected/8))
	w := newWriterIn(buffer, Header{Cluster: s.shard.store.cluster, Shard: s.shard.n, Epoch: s.epoch, Base: base, Created: now})
	seg := &sealedSegment{began: now}
	var filter FilterBuilder
	if s.filter != nil {
		filter = s.filter()
	}
	err := scan(ctx, s.head, afterFailure, base.Seq+1, to, func(e *wal.Entry, encoded []byte, stored int) error {
		seg.grown = max(seg.stored, w.Size()) >= s.limits.size
		if err := w.add(e, encoded); err != nil {
			return err
		}
		if filter != nil {
			filter.Add(ctx, e)
		}
		seg.stamps = seg.stamps.with(e.Time)
		seg.stored += int64(stored)
		if max(seg.stored, w.Size()) >= size {
			return errFull
		}
		return nil
	})
	if err != nil && !errors.Is(err, errFull) {
		return nil, fmt.Errorf("seal from entry %d: %w", base.Seq+1, err)
	}
	if filter != nil {
		w.SetFilter(filter.Finish(base.Seq+1, w.Position().Seq))
	}
	if seg.body, seg.header, err = w.Finish(); err != nil {
		return nil, fmt.Errorf("seal entries %d to %d: %w", base.Seq+1, to, err)
	}
	seg.size = int64(len(seg.body))
	seg.key = segmentKey(s.shard.n, seg.header.First(), seg.header.Last(), s.epoch)
	return seg, nil
}

// upload makes the segment durable in S3.
func (s *Sealer) upload(ctx context.Context, seg *sealedSegment) error {
	seg.inParts = seg.size > multipartFrom && !s.plain()
	if max(seg.stored, seg.size) < s.limits.size {
		// Writes did not fill it, so none waits for it.
		return s.put(ctx, seg)
	}
	return s.hedger.run(ctx, func(ctx context.Context) error { return s.put(ctx, seg) })
}

// put is one upload of the segment. Two may run concurrently: they store the same bytes, and the later one adopts the object.
func (s *Sealer) put(ctx context.Context, seg *sealedSegment) error {
	body := &revocableReader{b: seg.body}
	defer body.revoke()
	options := PutOptions{
		IfNoneMatch: true, Metadata: seg.stamps.addTo(seg.header.metadata(seg.body)),
		abortInBackground: true, oneRequest: !seg.inParts, mayBeStored: &seg.mayBeStored,
	}
	err := s.shard.store.PutFile(ctx, seg.key, body, seg.size, options)
	if errors.Is(err, ErrExists) {
		seg.mayBeStored.Store(true) // a service may say so before the completion
		return s.adopt(ctx, seg)
	}
	return err
}

// adopt takes a segment that is already there under the name, from an earlier
// try of this term, if it holds the same entries.
func (s *Sealer) adopt(ctx context.Context, seg *sealedSegment) error {
	body, err := s.shard.store.Get(ctx, seg.key)
	if err != nil {
		return err
	}
	h := seg.header
	r, err := s.shard.open(SegmentInfo{Key: seg.key, First: h.First(), Last: h.Last(), Epoch: h.Epoch}, body)
	if err != nil {
		return err
	}
	end, err := r.Read(h.Base, h.Last(), func(*wal.Entry) error { return nil })
	if err != nil {
		return blame(seg.key, err)
	}
	if end != h.End {
		return fmt.Errorf("%w: %s ends with %v, the head with %v", ErrExists, seg.key, end, h.End)
	}
	s.log.Info("segment already exists", "segment", seg.key)
	return nil
}

func (s *Sealer) advance(seg *sealedSegment, mark uint64, markAt time.Time) {
	h := seg.header
	s.mu.Lock()
	s.backlog.advance(h.End, seg.stored, mark, markAt)
	s.allowance = s.allowance.afterSegment(seg.stored)
	s.movedAt = time.Now()
	s.dueAt = s.movedAt
	s.segments++
	s.bytes += seg.size
	if s.failed != nil {
		s.log.Info("sealing resumed", "segment", seg.key, "after", time.Since(s.failedAt).Round(time.Millisecond))
	}
	s.failed, s.failedAt = nil, time.Time{}
	s.broadcast()
	s.mu.Unlock()
	s.shard.store.metrics.Sealed(h.Last()-h.Base.Seq, seg.size, time.Since(seg.began))
	s.log.Debug("sealed", "segment", seg.key, "bytes", seg.size)
}

func (s *Sealer) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed == nil {
		s.failedAt = time.Now()
		s.log.Warn("sealing failed, retrying", "err", err)
	}
	s.failed = err
	s.nextSize = s.limits.size // writers may be waiting for the first room
	s.broadcast()
}

// broadcast wakes those who wait for a change. The caller has the lock.
func (s *Sealer) broadcast() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// SealNow seals everything committed so far without waiting for size or age,
// as before a hand-over. Errors: ErrStopped when Run has ended; ctx's cause,
// with why sealing fails at present.
func (s *Sealer) SealNow(ctx context.Context) error {
	s.mu.Lock()
	target := s.backlog.committed.Seq
	s.backlog.flush = max(s.backlog.flush, target)
	s.mu.Unlock()
	s.nudge()
	for {
		s.mu.Lock()
		done, stopped, failed, changed := s.backlog.sealed.Seq >= target, s.stopped, s.failed, s.changed
		s.mu.Unlock()
		switch {
		case done:
			return nil
		case stopped != nil:
			return fmt.Errorf("%w: %w", ErrStopped, stopped)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("seal up to entry %d: %w", target, errors.Join(context.Cause(ctx), failed))
		}
	}
}
