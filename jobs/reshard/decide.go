package reshard

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// maxParallel is how many moves copy at a time. A shard takes part in only one of them.
const maxParallel = 4

// Progress is how far a job has come. Its JSON form is printed by `redoubt reshard --json`.
type Progress struct {
	Job        *Job  `json:"job"` // nil: the cluster has had none
	Slots      int   `json:"slots_moved"`
	TotalSlots int   `json:"slots_total"`
	Bytes      int64 `json:"bytes_moved"`
	TotalBytes int64 `json:"bytes_total"`
	// Shards is the number of shards in the cluster now, and Removed those that the job has removed.
	Shards  int   `json:"shards,omitempty"`
	Removed []int `json:"removed,omitempty"`
	// Waiting is what the job waits for, other than copying.
	Waiting string `json:"waiting_for,omitempty"`
	// Retries counts the aborted attempts that this coordinator has seen. LastAbort describes the latest.
	Retries   int    `json:"retries,omitempty"`
	LastAbort string `json:"last_abort,omitempty"`
}

// observation is what etcd says of the cluster.
type observation struct {
	requests []etcdfence.Move
	slots    etcdfence.Slots // read after requests, so it includes every outcome that they report
	topology *etcdfence.Topology
	nodes    []etcdfence.NodeInfo
}

// owned returns a shard's slots.
func (o *observation) owned(shard int) (none slot.Set) {
	if state := o.slots[shard]; state != nil {
		return state.Owned()
	}
	if entry := o.topology.Shard(shard); entry != nil {
		return entry.Initial
	}
	return none
}

// moving reports whether any shard still has the record of a move from or to a shard. A source keeps that record
// until both sides of the move are in object storage and it has deleted its keys.
func (o *observation) moving(shard int) bool {
	for _, n := range o.topology.Members() {
		if state := o.slots[n]; state != nil && slices.ContainsFunc(state.Moves(), func(m migration.Move) bool { return m.Source == shard || m.Target == shard }) {
			return true
		}
	}
	return false
}

func (o *observation) hasPrimary(shard int) bool {
	return slices.ContainsFunc(o.nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == shard && n.Role == "primary" })
}

// unready returns what keeps a shard from beginning a move, or "".
func (o *observation) unready(shard int) string {
	if !o.hasPrimary(shard) {
		return fmt.Sprintf("a primary of shard %d", shard)
	}
	if entry := o.topology.Shard(shard); entry == nil || entry.State != etcdfence.Joining {
		return ""
	}
	// The nodes may have started after the shard was added, and users may have changed since.
	others := &etcdfence.Topology{Shards: slices.DeleteFunc(slices.Clone(o.topology.Shards), func(e etcdfence.ShardEntry) bool { return e.State == etcdfence.Joining })}
	if err := etcdfence.CheckJoin(others, []int{shard}, o.nodes); err != nil {
		return "a change of settings: " + err.Error()
	}
	return ""
}

// actions are what the coordinator does in one round.
type actions struct {
	states   map[int]etcdfence.ShardState // to set in the topology
	request  []etcdfence.MoveRequest      // without their IDs
	cancel   []string
	remove   []string
	finished bool
	progress Progress
}

// decide returns the next actions for an unfinished job.
func decide(job *Job, o *observation) actions {
	a := actions{progress: measure(job, o), states: map[int]etcdfence.ShardState{}}
	left := remaining(job, o)
	if job.State == Cancelling {
		left = nil
	}
	if len(left) > 0 {
		a.begin(job, o.topology)
	}
	if len(a.states) > 0 {
		return a
	}
	width := parallelism(job)
	rate := (job.BytesPerSecond + int64(width) - 1) / int64(width)
	var requested slot.Set
	copying := map[int]bool{}
	for _, r := range o.requests {
		requested = requested.Union(r.Slots)
		switch {
		case r.Finished():
			a.remove = append(a.remove, r.ID)
		case r.Phase != etcdfence.MoveMoved:
			copying[r.Source], copying[r.Target] = true, true
			a.wait(cmp.Or(o.unready(r.Source), o.unready(r.Target), r.Progress.Waiting))
			// A copy at a rate that the job no longer has starts again.
			if outdated := r.BytesPerSecond != rate && r.Phase != etcdfence.MoveCatchingUp; (job.State == Cancelling || outdated) && !r.Cancelled {
				a.cancel = append(a.cancel, r.ID)
			}
		}
	}
	for _, m := range left {
		if len(copying) >= 2*width || copying[m.Source] || copying[m.Target] || !m.Slots.Intersect(requested).Empty() {
			continue
		}
		if why := cmp.Or(o.unready(m.Source), o.unready(m.Target)); why != "" {
			a.wait(why)
			continue
		}
		copying[m.Source], copying[m.Target] = true, true
		a.request = append(a.request, etcdfence.MoveRequest{Slots: m.Slots, Source: m.Source, Target: m.Target, BytesPerSecond: rate})
	}
	switch {
	case len(left) > 0 || len(copying) > 0:
	case len(o.requests) > 0:
		a.wait(cleanUp)
	default:
		a.end(job, o)
	}
	return a
}

const cleanUp = "the moves to reach object storage, and the sources to delete their keys"

func (a *actions) wait(what string) { a.progress.Waiting = cmp.Or(a.progress.Waiting, what) }

// begin marks the shards that join and leave.
func (a *actions) begin(job *Job, t *etcdfence.Topology) {
	for _, n := range job.Add {
		if t.Shard(n) == nil {
			a.states[n] = etcdfence.Joining
		}
	}
	for _, n := range job.Remove {
		if entry := t.Shard(n); entry != nil && entry.State == etcdfence.Active {
			a.states[n] = etcdfence.Leaving
		}
	}
}

// end settles the shards that were to join or leave, once no move is left. Those with slots stay.
func (a *actions) end(job *Job, o *observation) {
	unserved := o.unserved()
	for _, n := range slices.Concat(job.Add, job.Remove) {
		switch {
		case job.Prepares && o.topology.Shard(n) == nil:
			a.removeShard(n, unserved)
		case !o.topology.Has(n):
		case o.moving(n):
			a.wait(cleanUp)
		case o.owned(n).Empty():
			a.removeShard(n, unserved)
		case o.topology.Shard(n).State != etcdfence.Active:
			a.states[n] = etcdfence.Active
		}
	}
	a.finished = len(a.states) == 0 && a.progress.Waiting == ""
}

// remaining returns the parts of the planned moves that their targets do not own yet. The source of a part is its
// present owner. A part that is released and not yet acquired has the planned one.
func remaining(job *Job, o *observation) (left []Move) {
	for _, m := range job.Moves {
		slots := m.Slots.Minus(o.owned(m.Target))
		if slots.Empty() {
			continue
		}
		if unowned := slots.Minus(o.owned(m.Source)); !unowned.Empty() {
			for _, n := range o.topology.Members() {
				if part := unowned.Intersect(o.owned(n)); !part.Empty() {
					left, slots = append(left, Move{Slots: part, Source: n, Target: m.Target}), slots.Minus(part)
				}
			}
		}
		if !slots.Empty() {
			left = append(left, Move{Slots: slots, Source: m.Source, Target: m.Target})
		}
	}
	return left
}

// parallelism is the number of moves that share the job's rate.
func parallelism(job *Job) int {
	sources, targets := map[int]bool{}, map[int]bool{}
	for _, m := range job.Moves {
		sources[m.Source], targets[m.Target] = true, true
	}
	return max(1, min(maxParallel, len(sources), len(targets)))
}

// measure returns the progress of a job.
func measure(job *Job, o *observation) Progress {
	p := Progress{Job: job, Shards: len(o.topology.Members())}
	p.TotalSlots, p.TotalBytes = job.Total()
	for _, m := range job.Moves {
		moved := m.Slots.Intersect(o.owned(m.Target))
		if p.Slots += moved.Len(); moved == m.Slots {
			p.Bytes += m.Bytes
		} else if i := slices.IndexFunc(o.requests, func(r etcdfence.Move) bool { return r.Slots == m.Slots && !r.Finished() }); i >= 0 {
			p.Bytes += min(m.Bytes, o.requests[i].Progress.Bytes)
		}
	}
	for _, n := range slices.Concat(job.Add, job.Remove) {
		if entry := o.topology.Shard(n); entry != nil && entry.State == etcdfence.Removed {
			p.Removed = append(p.Removed, n)
		}
	}
	return p
}
