package sim

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// Budgets that workload.Jobs keeps full, in bytes.
const (
	tinyClientMemory  = 256 << 10
	tinyStoredReplies = 32 << 10
)

// checkBudgets is the name under which a client that was closed for its memory is reported.
const checkBudgets = "budgets"

// slowCommits keeps replies in the nodes for long enough that a few clients fill the budgets.
var slowCommits = fabric.Rule{To: memetcd.Host, Delay: 15 * time.Millisecond}

// logsEviction reports whether a line of a node's log says that it has closed a client at a limit.
func logsEviction(line []byte) bool {
	return bytes.Contains(line, []byte("evicted a client")) || bytes.Contains(line, []byte("closed a client before it had read"))
}

// stallsClients reports whether a step stops the bytes between some clients and a primary, which may then evict them.
func (s step) stallsClients() bool {
	return s.noise == "nodes-apart" || s.noise == "late-clients" || s.fault == "pause-primary" || s.fault == "lagging-replica"
}

// stepsWithTinyBudgets is fewer than usual, because large values cost CPU time.
const stepsWithTinyBudgets = 6

// withTinyBudgets turns a plan into one in which clients wait all the time.
func withTinyBudgets(p plan) plan {
	p.tinyBudgets, p.workloads, p.allJobs = true, []string{"ledger"}, false
	p.replyBudget = cmp.Or(p.replyBudget, tinyStoredReplies)
	p.steps = slices.DeleteFunc(slices.Clone(p.steps), func(s step) bool {
		return s.fault == "lost-replies" // its values exceed the budget
	})
	p.steps = p.steps[:stepsWithTinyBudgets]
	p.steps[0].fault, p.steps[1].fault = "planned-failover", "crash-primary"
	return p
}

// startJobs adds the workload that fills the tiny budgets.
func (r *round) startJobs() {
	r.Fabric.Add(slowCommits)
	r.result.queue = workload.NewJobs(r.env, tinyClientMemory)
	r.loads = append(r.loads, r.result.queue)
}
