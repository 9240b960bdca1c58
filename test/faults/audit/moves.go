package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// Names under which violations that involve several shards are reported.
const (
	checkMoves     = "moves"
	checkOwnership = "ownership"
)

// moveStep is a phase of an attempt at a move. The phases compared here belong to only one of its two shards.
type moveStep struct {
	id      string
	attempt migration.Attempt
	phase   migration.Phase
}

// moveLog has the record with which a shard logged each step.
type moveLog map[moveStep]migration.Move

func (l moveLog) add(st *migration.State) {
	for _, m := range st.Moves() {
		l[moveStep{m.ID, m.Attempt, m.Phase}] = m
	}
}

// requires lists the phases that a shard may log only after the other one has committed a phase.
var requires = map[migration.Phase]migration.Phase{
	migration.Fenced:   migration.CaughtUp,
	migration.Ready:    migration.Fenced,
	migration.Released: migration.Ready,
	migration.Acquired: migration.Released,
	migration.Deleting: migration.Settled,
}

// check returns a step that should not have been logged. all has every step that was committed before those of l.
func (l moveLog) check(all moveLog) error {
	for step, m := range l {
		what := fmt.Sprintf("attempt %d at move %s from shard %d to shard %d", m.Number, m.ID, m.Source, m.Target)
		if needed, ok := requires[step.phase]; ok {
			if _, logged := all[moveStep{step.id, step.attempt, needed}]; !logged {
				return fmt.Errorf("%s is %s, and the other shard has not logged %s", what, step.phase, needed)
			}
		}
		// No fault is a reason to give up for good. A copy that differs from the original is.
		if m.Reason != "" && !m.Retry && m.Reason != cancelled {
			return fmt.Errorf("%s is %s: %s", what, step.phase, m.Reason)
		}
	}
	return nil
}

const cancelled = "the move was cancelled"

// holding is what a shard's log leads to.
type holding struct {
	owned, stored slot.Set // stored: the slots that have keys, hidden ones included
	moves         int      // that it has a record of
}

func (h *history) holding() (has holding) {
	if st := h.ks.Ownership(); st != nil {
		has.owned, has.moves = st.Owned(), len(st.Moves())
	}
	for i := range h.ks.NumDBs() {
		if db := h.ks.DB(i); db.Stored().Len() > 0 {
			for n := range slot.Count {
				if db.SlotLen(n) > 0 {
					has.stored.Add(n)
				}
			}
		}
	}
	return has
}

// checkHoldings requires one owner for each slot, and that no other shard has a key of it.
func checkHoldings(all map[int]holding) error {
	var owned slot.Set
	for _, n := range slices.Sorted(maps.Keys(all)) {
		h := all[n]
		if twice := owned.Intersect(h.owned); !twice.Empty() {
			return fmt.Errorf("shard %d and another one own slots %s", n, twice)
		}
		if stray := h.stored.Minus(h.owned); !stray.Empty() {
			return fmt.Errorf("shard %d has keys in slots %s, which it does not own", n, stray)
		}
		if h.moves > 0 {
			return fmt.Errorf("shard %d still has records of %d moves", n, h.moves)
		}
		owned = owned.Union(h.owned)
	}
	if missing := slot.All().Minus(owned); !missing.Empty() {
		return fmt.Errorf("no shard owns slots %s", missing)
	}
	return nil
}

// Cluster is the auditors of all shards that a sharded cluster has had, by number. Its checks report what they find
// as violations. Their errors are what kept them from checking.
type Cluster []*Auditor

// Retire ends the watching of a shard that has been removed, at the end of its log. What was seen still counts.
func (a *Auditor) Retire(ctx context.Context) error {
	if err := a.catchUpNow(ctx); err != nil {
		return err
	}
	a.Suspend()
	a.change(func() { a.retired = true })
	return nil
}

// catchUpNow is CatchUp with the entries that are committed by now.
func (a *Auditor) catchUpNow(ctx context.Context) error {
	a.mu.Lock()
	retired := a.retired
	a.mu.Unlock()
	if retired {
		return nil
	}
	st, err := a.shard.State(ctx)
	if err != nil {
		return err
	}
	return a.CatchUp(ctx, st.Tail)
}

func (c Cluster) catchUp(ctx context.Context) (err error) {
	for _, a := range c {
		err = errors.Join(err, a.catchUpNow(ctx))
	}
	return err
}

func (c Cluster) moves() moveLog {
	all := moveLog{}
	for _, a := range c {
		a.mu.Lock()
		maps.Copy(all, a.history.moves)
		a.mu.Unlock()
	}
	return all
}

// Attempts returns the number of attempts at moves that have logged a phase.
func (c Cluster) Attempts(p migration.Phase) (n int) {
	for step := range c.moves() {
		if step.phase == p {
			n++
		}
	}
	return n
}

// CheckMoves compares the steps that sources and targets have logged so far. Moves may be in progress.
func (c Cluster) CheckMoves(ctx context.Context) error {
	if err := c.catchUp(ctx); err != nil {
		return err
	}
	seen := c.moves()
	if err := c.catchUp(ctx); err != nil { // with what led to the last of them
		return err
	}
	if err := seen.check(c.moves()); err != nil {
		c[0].report(found(checkMoves, "%v", err))
	}
	return nil
}

// CheckOwnership requires that every slot and every key is on exactly one shard. No move may be in progress.
// It returns each shard's slots.
func (c Cluster) CheckOwnership(ctx context.Context) (owned []slot.Set, err error) {
	if err := c.catchUp(ctx); err != nil {
		return nil, err
	}
	all := map[int]holding{}
	for n, a := range c {
		a.mu.Lock()
		all[n] = a.history.holding()
		a.mu.Unlock()
		owned = append(owned, all[n].owned)
	}
	if err := checkHoldings(all); err != nil {
		c[0].report(found(checkOwnership, "%v", err))
	}
	return owned, nil
}

// SameSlots compares a reply to CLUSTER SLOTS with the slots of each primary, by its address.
func SameSlots(reply any, want map[string]slot.Set) error {
	got := map[string]slot.Set{}
	ranges, _ := reply.([]any)
	for _, r := range ranges {
		var first, last, port int
		var host string
		if _, err := fmt.Sscanf(fmt.Sprint(r), "[%d %d [%s %d", &first, &last, &host, &port); err != nil {
			return fmt.Errorf("CLUSTER SLOTS has the range %v: %w", r, err)
		}
		addr := fmt.Sprint(host, ":", port)
		got[addr] = got[addr].Union(slot.SetOf(slot.Range{First: first, Last: last}))
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("CLUSTER SLOTS has %v, and the logs have %v", got, want)
	}
	return nil
}
