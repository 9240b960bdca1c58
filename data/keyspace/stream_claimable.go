package keyspace

import (
	"cmp"
	"math"
	"slices"
	"unsafe"
)

// A released entry is pending for no consumer (XNACK). It counts as delivered at time 0, and
// released entries are claimed in the order of their release. To keep that order, its stored
// StreamPending.Time is a serial number that starts at the lowest int64.

// noConsumer is the StreamPending.consumer of a released entry.
const noConsumer = math.MaxUint32

// delivery is a pending entry's place in the order in which entries are claimed.
type delivery struct {
	time int64 // as stored
	id   StreamID
}

func compareDeliveries(a, b delivery) int {
	return cmp.Or(cmp.Compare(a.time, b.time), a.id.Compare(b.id))
}

// claimIndex has a group's pending entries by time. It is derived state, built at its first use,
// so groups that are never read with CLAIM do not pay for it.
type claimIndex = ordered[delivery, struct{}]

// visible is a stored pending entry as callers see it, and its consumer.
func (g *StreamGroup) visible(p *StreamPending) (StreamPending, *StreamConsumer) {
	if p.consumer == noConsumer {
		return StreamPending{0, p.Count, noConsumer}, nil
	}
	return *p, g.numbers[p.consumer]
}

// Release makes an entry pending for no consumer, after all entries that were released before.
func (g *StreamGroup) Release(id StreamID, count int64) {
	g.willChange()
	g.releases++
	g.put(id, StreamPending{math.MinInt64 + g.releases, count, noConsumer})
}

// ReleasedLen is the number of pending entries that have no consumer.
func (g *StreamGroup) ReleasedLen() int { return g.released }

// Released returns the pending entries that have no consumer, in the order of their release.
func (g *StreamGroup) Released() []StreamID {
	if g.released == 0 {
		return nil
	}
	ids := make([]StreamID, 0, g.released)
	for _, d := range g.deliveries(func(p *StreamPending) bool { return p.consumer == noConsumer }) {
		ids = append(ids, d.id)
	}
	return ids
}

// deliveries returns the wanted pending entries in the order in which they are claimed.
func (g *StreamGroup) deliveries(wanted func(*StreamPending) bool) (all []delivery) {
	eachOrdered(&g.pending, func(id StreamID, p *StreamPending) bool {
		if wanted(p) {
			all = append(all, delivery{p.Time, id})
		}
		return true
	})
	slices.SortFunc(all, compareDeliveries)
	return all
}

// EachClaimable calls fn with the pending entries that are still in the stream, until it returns
// false: first the released ones, then the others by the time of their delivery and by ID. fn must
// not change the group. The first call takes time and memory for an index of all pending entries.
func (g *StreamGroup) EachClaimable(fn func(id StreamID, p StreamPending) bool) {
	s, u := g.stream, g.willChange()
	if g.byTime == nil {
		index := newOrdered[delivery, struct{}](compareDeliveries, &s.parts)
		for _, d := range g.deliveries(func(*StreamPending) bool { return true }) {
			setOrdered(&index, d, struct{}{})
		}
		g.byTime = &index
		if u != nil {
			u.inserted += int(index.mem)
		}
		s.parts += claimIndexSize()
	}
	var deleted []delivery
	eachOrdered(g.byTime, func(d delivery, _ *struct{}) bool {
		if s.Has(d.id) {
			p, _, _ := g.Pending(d.id)
			return fn(d.id, p)
		}
		if !s.lastID.Less(d.id) { // it cannot be added again, see SetLastID
			deleted = append(deleted, d)
		}
		return true
	})
	for _, d := range deleted {
		removeOrdered(u, g.byTime, d) // so that each is skipped only once
	}
	s.reckon()
}

func claimIndexSize() int64 { return int64(allocSize(int(unsafe.Sizeof(claimIndex{})))) }

func (g *StreamGroup) dropClaimIndex() {
	if g.byTime != nil {
		if u := g.willChange(); u != nil {
			u.retain(int(g.byTime.mem))
		}
		releaseOrdered(g.byTime)
		g.byTime = nil
		g.stream.parts -= claimIndexSize()
	}
}
