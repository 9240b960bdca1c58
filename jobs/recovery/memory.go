package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// ErrUnsavedMemory is the ErrWouldLose of a node that has yet to save data which differs from the log.
var ErrUnsavedMemory = fmt.Errorf("%w", ErrWouldLose)

// differingMemory describes each node whose data differs from the log, and reports whether one has not saved it.
func differingMemory(reports []rescue.Report) (texts []string, unsaved bool) {
	nodes := map[string]rescue.Memory{}
	for _, r := range reports { // those of one node are in no order
		if m := nodes[r.Node]; r.Memory.Differs {
			nodes[r.Node] = rescue.Memory{Saved: cmp.Or(r.Memory.Saved, m.Saved), Error: cmp.Or(r.Memory.Error, m.Error)}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		m, state := nodes[node], "is not saved yet"
		if m.Saved != "" {
			state = "is saved as " + m.Saved
		} else if unsaved = true; m.Error != "" {
			state = "cannot be saved: " + m.Error
		}
		texts = append(texts, fmt.Sprintf("the memory of %s differs from the log, and %s", node, state))
	}
	return texts, unsaved
}

// decideMemory adds those nodes to the result. Their version may be the right one, and the recovery restores the log's.
func (s *shardRescue) decideMemory() {
	var texts []string
	texts, s.unsavedMemory = differingMemory(s.answers())
	for _, text := range texts {
		if s.result.Loss == NoLoss {
			s.result.Loss, s.result.Why = PossibleLoss, text
		} else {
			s.result.Why += "; " + text
		}
	}
	if s.unsavedMemory {
		s.result.Loss = CertainLoss
	}
}
