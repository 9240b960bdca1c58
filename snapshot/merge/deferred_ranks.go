package merge

import (
	"bytes"
	"cmp"
	"math"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// rankRange is the ends of a range of ranks. Negative ones count from the end.
type rankRange struct{ start, stop int64 }

func parseRankRange(args [][]byte) (rankRange, bool) {
	start, validStart := resp.ParseInt(args[0])
	stop, validStop := resp.ParseInt(args[1])
	return rankRange{start, stop}, validStart && validStop
}

// among returns the range's first rank and its size, in a set of n members.
func (r rankRange) among(n int) (rank, count int) {
	fromStart := func(i int64) int64 { return i + int64(n*oneIf(i < 0)) }
	first, last := max(fromStart(r.start), 0), min(fromStart(r.stop), int64(n-1))
	if first > last {
		return 0, 0
	}
	return int(first), int(last-first) + 1
}

// orderOf maps scores to positive integers in the same order, and scoreOf maps them back.
func orderOf(score float64) uint64 {
	if score < 0 {
		return ^math.Float64bits(score)
	}
	return math.Float64bits(score) | 1<<63 // the same for both zeros
}

func scoreOf(order uint64) float64 {
	if order < 1<<63 {
		return math.Float64frombits(^order)
	}
	return math.Float64frombits(order &^ (1 << 63))
}

// rankReplay replays the log of a sorted set that has removals by rank. Ranks depend on all members, so that log cannot
// be divided. But all of it is known, so three sorts reduce it to operations on a bitmap, however many removals it has.
//
// The time of a change is its number in the log, from 1. Each ZADD creates a version of its member.
//
//  1. Sorting by member finds when each version ends at the latest: at the member's next ZADD or ZREM.
//  2. Sorting the versions as a sorted set does gives each a position. The bounds of score ranges get positions too.
//  3. Sorting by time yields the changes again, as events on positions.
type rankReplay struct {
	changes  *sorter // the member's hash, the member, the time, and the score's order or 0 for a ZREM
	versions *sorter // the score's order, the member, and the times of its beginning and of its end, if any
	events   *sorter // an eventAt, no name, and a position or a rankRange
	live     *rankSet

	now, firstRange uint64 // times
}

// The kinds of events, in their order within one change. A new score never leaves the set empty.
const (
	versionBegins = iota
	versionEnds
	lowerBound
	upperBound
	ranksRemoved
	eventKinds
)

func eventAt(time, kind uint64) uint64 { return time*eventKinds + kind }

// replayRanks consumes a log, and calls fn with the resulting members. Only so many recent changes may leave the set
// empty. Error: errWrongAssumption.
func (m *Merge) replayRanks(log *effects, recent int, fn func(member []byte, score float64) error) error {
	r := &rankReplay{changes: m.newSorter(), versions: m.newSorter(), events: m.newSorter()}
	defer r.changes.close()
	defer r.versions.close()
	defer r.events.close()
	if err := r.read(log); err != nil {
		return err
	}
	if err := r.findVersions(); err != nil {
		return err
	}
	if err := m.o.Bound.Reserve(int64(r.now/4), "the ranks of a large sorted set"); err != nil {
		return err
	}
	r.live = newRankSet(r.now)
	if err := r.findPositions(); err != nil {
		return err
	}
	if err := r.applyEvents(r.now - uint64(recent)); err != nil {
		return err
	}
	var position uint64
	return r.versions.drain(func(v item) error {
		if isBound(v) {
			return nil
		}
		if position++; !r.live.has(position - 1) {
			return nil
		}
		return fn(v.name, scoreOf(v.order))
	})
}

// read consumes the log, whose arguments were validated when they were written.
func (r *rankReplay) read(log *effects) error {
	defer log.Close()
	var args [][]byte
	return log.drain(func(change record) error {
		if r.now++; change.global() {
			r.firstRange = cmp.Or(r.firstRange, r.now)
		}
		switch _, _, args = change.decode(args); {
		case command.EqualFold(args[0], "ZADD"):
			score, _ := resp.ParseDouble(args[2])
			return r.changes.add(item{change.tag(), args[3], r.now, orderOf(score)})
		case command.EqualFold(args[0], "ZREM"):
			return r.changes.add(item{change.tag(), args[2], r.now, 0})
		case command.EqualFold(args[0], "ZREMRANGEBYRANK"):
			ranks, _ := parseRankRange(args[2:])
			return r.events.add(item{eventAt(r.now, ranksRemoved), nil, uint64(ranks.start), uint64(ranks.stop)})
		}
		if err := r.addBound(args[2], lowerBound); err != nil {
			return err
		}
		return r.addBound(args[3], upperBound)
	})
}

// addBound adds a bound of ZREMRANGEBYSCORE to the versions, with its event. It has no name and no beginning, so it
// precedes all versions of its order.
func (r *rankReplay) addBound(text []byte, kind uint64) error {
	text, exclusive := bytes.CutPrefix(text, []byte("("))
	score, _ := resp.ParseLooseDouble(text)
	afterScore := exclusive == (kind == lowerBound)
	return r.versions.add(item{order: orderOf(score) + uint64(oneIf(afterScore)), b: eventAt(r.now, kind)})
}

func isBound(version item) bool { return version.a == 0 }

func (r *rankReplay) findVersions() error {
	var last item // the version of the previous change
	flush := func() error {
		if last.order == 0 {
			return nil
		}
		return r.versions.add(last)
	}
	err := r.changes.drain(func(change item) error {
		if bytes.Equal(change.name, last.name) {
			last.b = change.a
		}
		err := flush()
		last = item{order: change.b, name: append(last.name[:0], change.name...), a: change.a}
		return err
	})
	if err != nil {
		return err
	}
	return flush()
}

func (r *rankReplay) findPositions() error {
	var position uint64
	return r.versions.each(func(v item) (err error) {
		switch {
		case isBound(v):
			return r.events.add(item{order: v.b, a: position})
		case v.a < r.firstRange: // saves an event for each member of the base
			r.live.set(position, true)
		default:
			err = r.events.add(item{order: eventAt(v.a, versionBegins), a: position})
		}
		if v.b != 0 && err == nil {
			err = r.events.add(item{order: eventAt(v.b, versionEnds), a: position})
		}
		position++
		return err
	})
}

func (r *rankReplay) applyEvents(existsUntil uint64) error {
	var from int
	return r.events.drain(func(e item) error {
		switch e.order % eventKinds {
		case versionBegins:
			r.live.set(e.a, true)
		case versionEnds:
			r.live.set(e.a, false)
		case lowerBound:
			from = r.live.below(e.a)
		case upperBound:
			r.live.remove(from, r.live.below(e.a)-from)
		case ranksRemoved:
			r.live.remove(rankRange{int64(e.a), int64(e.b)}.among(r.live.len))
		}
		if r.live.len == 0 && e.order/eventKinds <= existsUntil {
			return errWrongAssumption
		}
		return nil
	})
}
