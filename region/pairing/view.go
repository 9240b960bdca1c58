package pairing

import "time"

// Mode is what a shard's etcd lets its nodes do. Under one tag, a shard accepts the modes only in this order.
type Mode uint8

// The modes.
const (
	ModeAbsent Mode = iota // etcd does not have the shard
	ModeEnding
	ModeEnded
	ModeFenced
	ModeFollowing
	ModeFrozen
	ModeWriting
)

func (m Mode) String() string {
	return [...]string{"absent", "ending", "ended", "fenced", "following", "frozen", "writing"}[m]
}

// Shard is a shard in the region's etcd.
type Shard struct {
	Point // its sealed pointer
	Mode  Mode
	Tag   uint64 // of the step that set Mode; 0: none has
	// Led says that the shard has a leader, and Applied is that node's last entry.
	Led     bool
	Applied uint64
	// Starting says that the shard has nodes, and none of them accepts writes.
	Starting bool
}

func (s Shard) follows() bool { return s.Mode == ModeFollowing || s.Mode == ModeFrozen }

// View is what a driver has observed. Own must have been current while Shards were read.
type View struct {
	Own *Record
	// Peer is the newest record that is known from the other bucket. It may be out of date.
	Peer *Record
	// Shards are the cluster's members. While Rejoining, they are all that it ever had, except for Own.Removed.
	Shards  []Shard
	Removed []int
	// Obstacle says why the region cannot switch over. It is needed only while Requested, or while Following a peer that is Switching.
	Obstacle string
	// Unfit says why the standby must not take over. It is needed only while Asked.
	Unfit string
	// Unread says that the bucket, read after Shards, has entries beyond them. It is needed only while Promoting.
	Unread bool
	Now    time.Time
}

// peer returns the other region's record, unless it is a stranger's or older than one that this region has acted on.
func (v View) peer() *Record {
	if v.Own.PairedWith(v.Peer) && v.Peer.Number >= v.Own.Seen {
		return v.Peer
	}
	return nil
}

// peerIn reports whether the other region is in this region's generation and in one of the phases.
func (v View) peerIn(phases ...Phase) bool {
	return v.peer().In(phases...) && v.Peer.Generation == v.Own.Generation
}

// Asked reports whether this region is a standby that has yet to answer a switchover.
func (v View) Asked() bool {
	return v.Own.In(Following, Ready) && v.peerIn(Switching) && !v.Own.declines(v.Peer) && (v.Own.In(Following) || v.Own.Seen != v.Peer.Number)
}

func (r *Record) declines(request *Record) bool { return r.Declined != "" && r.Seen == request.Number }

// Deposed reports whether the other region has been promoted, and this one has not yet reacted.
// A region that has left the pair stays outside it.
func (v View) Deposed() bool {
	p := v.peer()
	return p.In(TakingOver, Promoted, Detached) && p.Forced && !v.Own.In(Detached, Left, Rejoining) &&
		(p.Generation > v.Own.Generation || p.Generation == v.Own.Generation && v.Own.In(Released))
}

// peerIndependent reports whether the other region has left the pair, and has since been promoted.
func (v View) peerIndependent() bool {
	return v.Peer != nil && v.Peer.Region == v.Own.Peer+independentSuffix
}

// replaced reports whether the other region has continued with another standby.
func (v View) replaced() bool {
	return v.Peer != nil && v.Peer.Region == v.Own.Peer && v.Peer.Peer != v.Own.Region && v.Peer.Generation > v.Own.Generation
}

// Superseded reports whether this region may still be writing, although the other one has been promoted since.
func (v View) Superseded() bool {
	return v.Own != nil && v.Own.OwnsLog() && (v.Deposed() || v.replaced() && v.Own.Role() == RolePrimary)
}

// where returns the pointers of the shards that match.
func (v View) where(match func(Shard) bool) (points []Point) {
	for _, s := range v.Shards {
		if match(s) {
			points = append(points, s.Point)
		}
	}
	return points
}

func (v View) all(match func(Shard) bool) bool { return len(v.where(match)) == len(v.Shards) }

func (v View) pointers() []Point { return v.where(func(Shard) bool { return true }) }

// shard returns a shard by its number.
func (v View) shard(number int) Shard {
	for _, s := range v.Shards {
		if s.Shard == number {
			return s
		}
	}
	return Shard{Point: Point{Shard: number}}
}

// next returns the region's following record.
func (v View) next(phase Phase) *Record {
	next := v.Own.next(phase, v.Now)
	if p := v.peer(); p != nil {
		next.Seen = p.Number
	}
	return next
}
