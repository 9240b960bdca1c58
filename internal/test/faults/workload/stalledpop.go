package workload

import (
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// stalledAfter is how long a primary goes without a commit before it holds pops back.
const stalledAfter = 500 * time.Millisecond

// timedOutUnexecuted reports whether a blocking pop may have timed out while a stall of commits held it back. It has
// then never looked at its list, so its empty reply says nothing about that. A push that has committed just before
// rules out a stall.
func timedOutUnexecuted(history []porcupine.Operation, asked *request, r Result) bool {
	name := asked.commands[0][0]
	if name != "BRPOP" && name != "BLMOVE" || r.Outcome != Done || r.Err != nil || r.Value != nil {
		return false
	}
	return !slices.ContainsFunc(history, func(op porcupine.Operation) bool {
		pushes := op.Input.(*request).commands[0][0] == "LPUSH"
		return pushes && op.Return <= r.Call && time.Duration(r.Return-op.Call) < stalledAfter
	})
}

// saysNothing is timedOutUnexecuted for the history of a key.
func (o *operations) saysNothing(key string, asked *request, r Result) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return timedOutUnexecuted(o.byKey[key], asked, r)
}
