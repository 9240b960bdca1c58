package pairing

import (
	"errors"
	"fmt"
	"time"
)

// ErrRefused matches a request that the region's state does not allow.
var ErrRefused = errors.New("the region's state does not allow this")

type refusal struct{ error }

func (r refusal) Unwrap() error        { return r.error }
func (r refusal) Is(target error) bool { return target == ErrRefused }

// Refuse returns an error that matches ErrRefused.
func Refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

var errUnpaired = Refuse("the cluster is not paired with another region; see `redoubt standby create --help`")

// Side is a region that is being paired.
type Side struct {
	Record *Record
	NewID  string
	Store  string // the URL of its bucket
}

// Pair returns the first records of a pair. The source's must be appended first. A new standby replaces one that had
// the same bucket.
func Pair(source, standby Side, now time.Time) (ofSource, ofStandby *Record, err error) {
	switch s := source.Record; {
	case standby.Record != nil && !standby.Record.In(Left):
		return nil, nil, Refuse("%s belongs to a cluster that is not a standby of %s; use an empty prefix", standby.Store, source.Store)
	case s.Role() == RoleStandby:
		return nil, nil, Refuse("%s belongs to a standby; name the primary region's store", source.Store)
	case s.In(Requested, Switching):
		return nil, nil, s.CheckWritable()
	case s.Role() == RolePrimary && s.PeerStore != standby.Store:
		return nil, nil, Refuse("the cluster already has a standby, at %s; first run `redoubt standby detach` in the primary region", s.PeerStore)
	}
	after := func(s Side, phase Phase) *Record {
		if s.Record == nil {
			s.Record = &Record{Region: s.NewID}
		}
		return s.Record.next(phase, now)
	}
	a, b := after(source, Primary), after(standby, Following)
	generation := max(a.Generation, b.Generation) + 1
	b.Region, a.PairedIn, b.PairedIn = standby.NewID, generation, generation
	a.Generation, a.Peer, a.PeerStore, a.Seen = generation, b.Region, standby.Store, b.Number
	b.Generation, b.Peer, b.PeerStore, b.Seen = generation, a.Region, source.Store, a.Number
	return a, b, nil
}

// Switchover returns the primary region's record that requests a switchover, or nil if one is in progress.
func Switchover(primary *Record, now, deadline time.Time) (*Record, error) {
	switch {
	case primary.Role() == RoleNone || primary.In(Left):
		return nil, errUnpaired
	case primary.In(Requested, Switching, Released):
		return nil, nil
	case !primary.In(Primary):
		return nil, Refuse("the last change of roles is not complete; see `redoubt standby status`")
	}
	next := primary.next(Requested, now)
	next.Deadline = deadline.UTC()
	return next, nil
}

// Cancel returns the primary region's record that cancels a switchover, or nil if that was the last thing it did.
func Cancel(primary *Record, now time.Time) (*Record, error) {
	switch {
	case primary.In(Requested, Switching):
		return primary.cancel("an operator cancelled it", now), nil
	case primary.In(Primary) && primary.Cancelled != "":
		return nil, nil
	case primary.In(Released):
		return nil, Refuse("the switchover is decided and cannot be cancelled; switch over again, or promote the old primary region if the new one is lost")
	}
	return nil, Refuse("no switchover is in progress")
}

func (r *Record) cancel(reason string, now time.Time) *Record {
	next := r.next(Primary, now)
	next.Cancelled = reason
	return next
}

// Promote returns the record that starts a promotion, or nil if the region is taking over already.
func Promote(v View) (*Record, error) {
	var later uint64
	switch {
	case v.Own.Role() == RoleNone:
		return nil, Refuse("the cluster is not a standby; to start a cluster from a mirror, run `redoubt recover`")
	case v.Own.In(Promoting, TakingOver, Promoted):
		return nil, nil
	case v.Own.In(Rejoining):
		return nil, Refuse("this region is still setting its lost writes aside; see `redoubt standby status`")
	case v.Own.Role() == RoleStandby:
		later = 1
	case v.Own.In(Primary) && v.all(Shard.follows): // its etcd was restored to a time when it was the standby
		later = 2
	default:
		return nil, Refuse("this region is already the primary")
	}
	next := v.Own.next(Promoting, v.Now)
	next.Generation, next.Contested = next.Generation+later, v.Own.In(Ready)
	if v.Own.In(Left) {
		next.Region, next.Peer = next.Region+independentSuffix, noPeer
	}
	return next, nil
}

// Detach returns the record with which a region leaves its pair, or nil if it has left.
func Detach(v View) (*Record, error) {
	switch {
	case v.Own == nil:
		return nil, errUnpaired
	case v.Own.In(Detached, Left):
		return nil, nil
	case v.Deposed():
		return nil, Refuse("the other region was promoted, and this one must first rejoin as its standby")
	case v.Own.In(Following):
		return v.Own.next(Left, v.Now), nil
	case v.Own.In(Primary, Promoted):
		return v.Own.detach(v.Now), nil
	}
	return nil, Refuse("the regions are changing roles; finish or cancel that first")
}

// detach keeps a promotion's points, so that an old primary region that returns still stops writing.
func (r *Record) detach(now time.Time) *Record {
	next := r.next(Detached, now).withPointsOf(r)
	next.Cancelled = r.Cancelled
	return next
}
