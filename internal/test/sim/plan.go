package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/redoubtdb/redoubt/internal/test/faults/workload"
)

// plan is what a seed decides about a round. Each step draws its targets and durations from the seed too.
type plan struct {
	seed      uint64
	encrypted bool
	inFlight  int // appends; 0: it follows the latency
	workloads []string
	steps     []step
}

// step is one fault, possibly with a lesser one on top. Both are names.
type step struct{ fault, noise string }

func (s step) String() string {
	if s.noise == "" {
		return s.fault
	}
	return s.fault + "+" + s.noise
}

func (p plan) String() string {
	return fmt.Sprintf("seed %d, encrypted: %v, appends in flight: %d, workloads %v, faults %v", p.seed, p.encrypted, p.inFlight, p.workloads, p.steps)
}

const (
	stepsPerRound = 20
	// extraWorkloads is how many a round has besides the ledger. With all at once, a failover would cost seconds of CPU.
	extraWorkloads = 3
)

func newPlan(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	// The ledger reads every write back. The probe measures outages, at a thousand writes a second.
	p := plan{seed: seed, encrypted: r.IntN(2) == 0, inFlight: []int{0, 4, 8}[seed%3], workloads: []string{"ledger"}}
	all := workload.All(workload.NewEnv(nil, "", seed))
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
