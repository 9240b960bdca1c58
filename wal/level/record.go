package level

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Reader is a node of the shard and the level up to which it reads.
type Reader struct {
	ID    string
	Reads int
}

// Record is what a node has seen of who reads what. One that is away for a moment, as
// for a restart, is not to come back to a log that it cannot read; so whoever was seen
// counts for a while, and a record that is younger than that knows too little.
type Record struct {
	memory time.Duration
	began  time.Time
	here   []Reader
	gone   map[Reader]time.Time // when they were there last
}

// NewRecord returns a record that begins now and remembers for so long, usually Memory.
func NewRecord(now time.Time, memory time.Duration) *Record {
	return &Record{memory: memory, began: now, gone: map[Reader]time.Time{}}
}

// Saw notes who is there from now on.
func (r *Record) Saw(now time.Time, here []Reader) {
	for _, o := range r.here {
		r.gone[o] = now
	}
	for o, last := range r.gone {
		if now.Sub(last) >= r.memory {
			delete(r.gone, o)
		}
	}
	r.here = slices.Clone(here)
}

// Next decides which level a shard may be raised to that is at one: the highest that
// all read who are there or were a moment ago, up to the hold's ceiling. A new shard is one without a history: no
// node can have been away from it. held says who keeps the shard from Newest, for people;
// it changes only when that does.
func (r *Record) Next(now time.Time, at int, newShard bool, hold Hold) (to int, held string) {
	return r.next(now, at, newShard, hold, Newest)
}

func (r *Record) next(now time.Time, at int, newShard bool, hold Hold, newest int) (to int, held string) {
	if at >= newest {
		return at, ""
	}
	var who []string
	if to = min(newest, hold.Ceiling()); to < newest {
		who = append(who, hold.Waiting())
	}
	for _, o := range r.here {
		if o.Reads < newest {
			who = append(who, fmt.Sprintf("%s reads up to level %d", o.ID, o.Reads))
		}
		to = min(to, o.Reads)
	}
	for o, last := range r.gone {
		until := last.Add(r.memory)
		if newShard || o.Reads >= newest || slices.Contains(r.here, o) || !now.Before(until) {
			continue
		}
		who = append(who, fmt.Sprintf("%s read up to level %d and may rejoin until %s", o.ID, o.Reads, clock(until)))
		to = min(to, o.Reads)
	}
	if until := r.began.Add(r.memory); !newShard && now.Before(until) {
		who = append(who, "offline nodes may rejoin until "+clock(until))
		to = at
	}
	slices.Sort(who)
	return max(to, at), strings.Join(who, "; ")
}

func clock(t time.Time) string { return t.UTC().Format(time.RFC3339) }
