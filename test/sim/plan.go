package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/faults/workload"
)

// plan is what a seed decides about a round. Each step draws its targets and durations from the seed too.
type plan struct {
	seed      uint64
	encrypted bool
	login     bool
	inFlight  int  // appends; 0: it follows the latency
	defrag    bool // nodes move every record all the time
	workloads []string
	steps     []step

	tinyBudgets bool // see withTinyBudgets
	replyBudget int  // bytes of stored replies; 0: the default

	shards  int      // at the start; 0: one standalone shard, and no resharding
	nodes   int      // of each of those shards
	etcds   []string // additional ones; a fault of etcd hits that of its shard
	allJobs bool     // the round lasts until every kind of resharding has run
}

// step is one fault, possibly with a lesser one on top. Both are names.
type step struct {
	fault, noise string
	at           resharder.Moment
}

func (s step) String() string {
	text := s.fault
	if s.noise != "" {
		text += "+" + s.noise
	}
	if s.at.Phase != "" {
		text += fmt.Sprint("@", s.at)
	}
	return text
}

func (p plan) String() string {
	text := fmt.Sprintf("seed %d, encrypted: %v, login: %v, appends in flight: %d, workloads %v, faults %v", p.seed, p.encrypted, p.login, p.inFlight, p.workloads, p.steps)
	if p.defrag {
		text += ", defragmentation forced"
	}
	if p.replyBudget > 0 {
		text += ", one stored reply at a time"
	}
	if p.tinyBudgets {
		text += ", tiny budgets"
	}
	if p.shards > 0 {
		text += fmt.Sprintf(", %d shards of %d nodes on %d etcd clusters", p.shards, p.nodes, 1+len(p.etcds))
	}
	return text
}

const (
	stepsPerRound = 20
	// extraWorkloads is how many a round has besides the ledger. With all at once, a failover would cost seconds of CPU.
	extraWorkloads = 3
)

// newPlan is for a standalone shard. Only that forwards clients, and each round checks their resumption.
// Each round also ends with repeated pauses of etcd, and a wrong clock.
func newPlan(seed uint64) plan {
	p := drawPlan(seed)
	p.workloads = append(p.workloads, "once")
	p.steps = slices.Insert(p.steps, int(seed%stepsPerRound), step{fault: "lost-replies"})
	p.steps = append(p.steps, step{fault: "etcd-pauses"}, step{fault: "step-clock"})
	return p
}

func drawPlan(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	// The ledger reads every write back. The probe measures outages, at a thousand writes a second.
	p := plan{seed: seed, encrypted: r.IntN(2) == 0, inFlight: []int{0, 4, 8}[seed%3], defrag: seed%2 == 1, workloads: []string{"ledger"}}
	if seed%4 < 2 {
		p.replyBudget = 1
	}
	p.login = seed%5 != 0
	all := slices.DeleteFunc(workload.All(workload.NewEnv(nil, "", seed)), func(w workload.Workload) bool { return w.Name() == "once" })
	for _, i := range r.Perm(len(all)) {
		if name := all[i].Name(); name != "ledger" && name != "probe" && len(p.workloads) <= extraWorkloads {
			p.workloads = append(p.workloads, name)
		}
	}
	var weighted []string
	for _, name := range slices.Sorted(maps.Keys(faults)) {
		weighted = append(weighted, slices.Repeat([]string{name}, faults[name].weight)...)
	}
	lesser := slices.Sorted(maps.Keys(noises))
	for range stepsPerRound {
		s := step{fault: weighted[r.IntN(len(weighted))]}
		if r.IntN(3) == 0 {
			s.noise = lesser[r.IntN(len(lesser))]
		}
		p.steps = append(p.steps, s)
	}
	return p
}

const stepsPerShardedRound = 12

// newShardedPlan is newPlan for three shards that are resharded all the time. Most faults are aimed at a move.
func newShardedPlan(seed uint64) plan {
	p, r := drawPlan(seed), rand.New(rand.NewPCG(seed, 1<<32))
	p.shards, p.nodes, p.allJobs = 3, 2, true
	if seed%4 == 0 {
		p.nodes = 3
	}
	// On a restored etcd, an idle shard would rightly continue, and lose its writes when the newest state comes back.
	p.steps = slices.DeleteFunc(p.steps, func(s step) bool { return s.fault == "etcd-restored" })
	p.steps = append(p.steps[:min(len(p.steps), stepsPerShardedRound)], step{fault: "etcd-pauses"})
	for i, s := range p.steps {
		// These two write to the shard, which a new target does not allow yet.
		if s.fault != "s3-outage" && s.fault != "lagging-replica" {
			p.steps[i].at = resharder.DrawMoment(r)
		}
	}
	return p
}
