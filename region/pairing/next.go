package pairing

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
)

const (
	// maxBacklog is how long a standby may take to become ready. After that, it must catch up again before writes pause.
	maxBacklog = 5 * time.Second
	// startPatience is how long a takeover waits for the nodes to accept writes, before it completes anyway.
	startPatience = 10 * time.Second
	// maxRetries bounds a promotion's attempts to freeze its shards at the end of the bucket.
	maxRetries = 3
	// epochsPerGeneration separates a promotion's epochs from all that the other region can reach unseen.
	epochsPerGeneration = 100_000_000_000
)

// Next returns what a region does next.
func Next(v View) Plan {
	switch {
	case v.Own == nil:
		return Plan{}
	case v.Deposed():
		return v.fence(v.Own.Tag() + 1).record(v.rejoining())
	case v.replaced() && v.Own.Role() == RolePrimary:
		p := v.fence(v.Own.Tag() + 1)
		p.Waiting = "an operator: the other region is the primary, and has another standby"
		return p
	}
	switch v.Own.Phase {
	case Primary, Promoted, Detached:
		return v.lead()
	case Requested, Switching:
		return v.switchOver()
	case Promoting:
		return v.promote()
	case TakingOver:
		return v.takeOver()
	case Rejoining:
		return v.rejoin()
	}
	return v.follow()
}

// Copies reports whether a region copies its log into the other bucket, whose record must have been read.
func Copies(own, peer *Record) bool {
	switch {
	case own.In(Promoted):
		return broken.Is(broken.EarlyCopy)
	case own.Role() == RoleStandby:
		return false
	}
	return peer == nil || View{Own: own, Peer: peer}.peerIn(Following, Ready, Left)
}

// lead keeps the shards of a region that owns the log writing.
func (v View) lead() Plan {
	own, tag := v.Own, v.Own.Tag()
	p := Plan{}.on(Resume, tag, v.where(func(s Shard) bool {
		switch s.Mode {
		case ModeFenced:
			return own.In(Detached)
		case ModeWriting: // the tag stops a late End, and lets a recovered shard continue after an ending entry
			return own.Cancelled != "" && s.Tag < tag || s.Tag == 0 && own.Generation > 1
		}
		return s.Mode == ModeEnding || s.Mode == ModeEnded
	}))
	// A rejoin empties the shards that only the lost history had. A resharding may add them again.
	p = p.on(Write, tag, v.where(func(s Shard) bool { return s.Mode == ModeFollowing && s.Seq == 0 && v.anyWrites() }))
	switch stopped := v.where(func(s Shard) bool { return s.Mode != ModeWriting && s.Mode != ModeAbsent }); {
	case len(p.Steps) > 0 || own.In(Detached):
		return p
	case len(stopped) > 0:
		return wait("an operator: this region is the primary, but shard %d is %v", stopped[0].Shard, v.shard(stopped[0].Shard).Mode)
	case v.peer().In(Left, Detached) || v.peerIndependent() || own.Peer == noPeer:
		return p.record(own.detach(v.Now))
	case own.In(Promoted) && v.peerIn(Following):
		return p.on(Sweep, tag, own.Points).record(v.next(Primary))
	case own.In(Promoted):
		return wait("the old primary region to rejoin")
	}
	return p
}

func (v View) anyWrites() bool { return !v.all(func(s Shard) bool { return s.Mode != ModeWriting }) }

// switchOver leads the primary region to the decision.
func (v View) switchOver() (p Plan) {
	own, tag := v.Own, v.Own.Tag()
	if reason := v.reasonToCancel(); reason != "" {
		return p.record(own.cancel(reason, v.Now))
	}
	catchUp := func() Plan {
		next := v.next(Switching)
		next.Deadline, next.Points = own.Deadline, v.pointers()
		return p.do(Flush).record(next)
	}
	open := v.where(func(s Shard) bool { return s.Mode == ModeWriting })
	// These were ended by an earlier attempt, whose cancellation may still reach them.
	earlier := v.where(func(s Shard) bool { return (s.Mode == ModeEnding || s.Mode == ModeEnded) && s.Tag < tag })
	switch {
	case len(earlier) > 0:
		return p.on(Resume, tag-1, earlier)
	case own.In(Requested) && v.peerIn(Following, Ready):
		return catchUp()
	case own.In(Requested):
		return wait("the standby to follow")
	case !v.standbyReady():
		return wait("the standby to catch up")
	case len(open) == len(v.Shards) && v.Now.Sub(own.Time) > maxBacklog && !slices.Equal(open, own.Points):
		return catchUp()
	case len(open) > 0:
		return p.on(End, tag, open)
	case !v.all(func(s Shard) bool { return s.Mode == ModeEnded }) && !broken.Is(broken.UnendedRelease):
		return wait("the primaries to end their logs")
	}
	next := v.next(Released)
	next.Generation, next.Points = own.Generation+1, v.pointers()
	if !broken.Is(broken.UncopiedRelease) {
		p = p.do(Flush)
	}
	return p.record(next)
}

func (v View) standbyReady() bool { return v.peerIn(Ready) && v.Peer.Seen == v.Own.Number }

func (v View) reasonToCancel() string {
	switch {
	case v.Obstacle != "":
		return v.Obstacle
	case v.peer().In(Left) || v.peerIndependent():
		return "the standby has left the pair"
	case v.peerIn(Following) && v.Peer.declines(v.Own):
		return "the standby is not fit: " + v.Peer.Declined
	case v.Now.Before(v.Own.Deadline):
		return ""
	case v.Own.In(Requested):
		return "the log was not copied in time; check that the mirror runs in the primary region and reaches the standby's bucket"
	case !v.standbyReady():
		return "the standby did not catch up in time; check that its nodes and its mirror are running. After a repair, run `redoubt repair --keep log` there"
	}
	return "the logs were not ended and copied in time"
}

// realign makes a standby's shards follow. Only an etcd that was restored from a backup has shards that need a reset.
func (v View) realign() Plan {
	tag := v.Own.Tag()
	restored := v.where(func(s Shard) bool {
		recovered := v.Own.In(TakingOver) && s.Seq >= v.Own.point(s.Shard).Seq
		return s.Mode == ModeFenced || !recovered && s.Tag < tag && (s.Mode == ModeWriting || s.Mode == ModeEnding)
	})
	return Plan{}.on(Fence, tag, restored).on(Reset, tag, restored).on(Follow, tag, v.where(func(s Shard) bool {
		return s.Mode == ModeEnded || s.Mode == ModeFrozen && s.Tag < tag && !v.Own.Forced
	}))
}

// follow answers the primary region's records.
func (v View) follow() Plan {
	own, peer, p := v.Own, v.peer(), v.realign()
	switch {
	case len(p.Steps) > 0 || own.In(Left):
		return p
	case own.In(Released) && v.peerIn(Primary, Requested, Detached):
		return p.record(v.next(Following))
	case v.replaced() || v.peerIn(Detached):
		return p.record(v.next(Left))
	case own.In(Released):
		return wait("the other region to take over")
	case peer.In(Released) && peer.Generation > own.Generation,
		broken.Is(broken.UndecidedTakeover) && own.In(Ready) && v.peerIn(Switching):
		next := v.next(TakingOver).withPointsOf(peer)
		if broken.Is(broken.ShortTakeover) {
			next.Points = v.pointers()
		}
		return p.record(next)
	case own.In(Ready) && (peer == nil || peer.Number == own.Seen):
		return wait("the primary region to decide")
	case v.peerIn(Switching) && own.declines(peer):
		return wait("the primary region to cancel the switchover: %s", own.Declined)
	case v.peerIn(Switching) && v.Unfit != "":
		next := v.next(Following)
		next.Declined = v.Unfit
		return p.record(next)
	case v.peerIn(Switching) && v.Obstacle != "":
		return wait("an operator: %s", v.Obstacle)
	case v.peerIn(Switching):
		for _, want := range peer.Points {
			if s := v.shard(want.Shard); !s.Led || s.Applied < want.Seq {
				return wait("the nodes of shard %d to reach entry %d", want.Shard, want.Seq)
			}
		}
		if len(v.Shards) != len(peer.Points) {
			return wait("removed shards to leave this region")
		}
		return p.record(v.next(Ready))
	case own.In(Ready):
		return p.record(v.next(Following))
	case !v.all(Shard.follows):
		return wait("the first copy from the primary region's mirror")
	}
	return p
}

// promote finds the points of a promotion. They are the end of the bucket at one instant: with less, a shard could
// lack keys that another one has moved to it and deleted.
func (v View) promote() Plan {
	own, tag, p := v.Own, v.Own.Tag(), v.realign()
	moving := v.where(func(s Shard) bool { return s.Mode != ModeFrozen })
	switch {
	case len(p.Steps) > 0:
		return p
	case len(moving) > 0 && !broken.Is(broken.UnfrozenPromotion):
		return p.do(Close).on(Drain, tag, moving).on(Freeze, tag, moving)
	case v.Unread && own.Retries < maxRetries:
		next := v.next(Promoting)
		next.Retries, next.Contested = own.Retries+1, own.Contested
		return p.record(next)
	}
	next := v.next(TakingOver)
	next.Forced, next.Contested, next.Points, next.Removed = true, own.Contested, v.pointers(), v.Removed
	next.EpochBase = own.MinEpochBase()
	for _, s := range v.Shards {
		next.EpochBase = max(next.EpochBase, s.Epoch+epochsPerGeneration/2)
	}
	return p.record(next)
}

// takeOver makes the shards write from the recorded points.
func (v View) takeOver() Plan {
	own, tag, p := v.Own, v.Own.Tag(), v.realign()
	pending := slices.DeleteFunc(slices.Clone(own.Points), func(at Point) bool { return v.shard(at.Shard).Mode == ModeWriting })
	behind := slices.DeleteFunc(slices.Clone(pending), func(at Point) bool { return v.shard(at.Shard).Seq >= at.Seq })
	switch {
	case len(p.Steps) > 0:
		return p
	case len(pending) > 0:
		if p = p.do(Close); own.Forced && !own.Contested {
			p = p.on(Sweep, tag, pending)
		}
		return p.on(Drain, tag, behind).on(Write, tag, pending)
	case !v.all(func(s Shard) bool { return !s.Starting }) && v.Now.Sub(own.Time) < startPatience:
		return wait("the nodes to accept writes")
	case own.Peer == noPeer:
		return p.record(own.detach(v.Now))
	case own.Forced:
		return p.record(v.next(Promoted).withPointsOf(own))
	}
	return p.record(v.next(Primary))
}

func (v View) fence(tag uint64) Plan {
	return Plan{}.on(Fence, tag, v.where(func(s Shard) bool {
		return s.Mode != ModeAbsent && s.Tag < tag && !broken.Is(broken.UnfencedRejoin)
	}))
}

// rejoining returns the record that says where this region's log and the promoted region's diverge.
func (v View) rejoining() *Record {
	next := v.next(Rejoining).withPointsOf(v.Peer)
	if v.Own.Forced && !broken.Is(broken.ForgottenPromotion) {
		// Both regions were promoted. What this one gave up is part of the log again, so epochs no longer tell what is lost.
		next.EpochBase = 0
		for i, theirs := range next.Points {
			if ours := v.Own.point(theirs.Shard); ours.Seq < theirs.Seq {
				next.Points[i] = ours
			}
		}
	}
	return next
}

// rejoin turns a deposed region into the standby.
func (v View) rejoin() Plan {
	tag := v.Own.Tag()
	points := v.where(func(s Shard) bool { return s.Mode != ModeAbsent && (s.Mode != ModeFollowing || s.Tag < tag) })
	for i, at := range points {
		points[i] = v.Own.point(at.Shard)
	}
	p := v.fence(tag)
	if !broken.Is(broken.UnsavedRewind) {
		p = p.do(SetAside)
	}
	if broken.Is(broken.UnfencedRejoin) {
		p = p.on(Fence, tag, points)
	}
	return p.on(Rewind, tag, points).record(v.next(Following))
}
