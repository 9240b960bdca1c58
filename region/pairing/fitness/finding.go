package fitness

import (
	"fmt"
	"strings"
)

// Action is a set of operations that a finding can block.
type Action uint8

// The actions.
const (
	Pair Action = 1 << iota
	Switchover
	Promote
	PromoteAndEvict // a promotion whose operator accepts the loss of keys that the standby serves
	MoveClients     // a switchover after which clients keep their configuration
	RotateKey       // the source wraps a data key with the master key that its leader names
)

// Severity classifies a finding.
type Severity string

// The severities.
const (
	Unfit   Severity = "unfit"   // a switchover is refused
	Unknown Severity = "unknown" // something could not be checked
	Warning Severity = "warning" // the regions differ, and the standby can take over
)

// Finding is one result of Check. Its message includes the remedy.
type Finding struct {
	Severity Severity `json:"severity"`
	Message  string   `json:"message"`
	blocks   Action
}

// Findings is empty for a standby that was found fit.
type Findings []Finding

// Blocking says why an action is refused, or returns "".
func (all Findings) Blocking(a Action) string {
	return all.summarize(func(f Finding) bool { return f.blocks&a != 0 })
}

// Summary describes the findings of one severity, or returns "".
func (all Findings) Summary(s Severity) string {
	return all.summarize(func(f Finding) bool { return f.Severity == s })
}

func (all Findings) summarize(match func(Finding) bool) string {
	const shown = 3
	var messages []string
	for _, f := range all {
		if match(f) {
			messages = append(messages, f.Message)
		}
	}
	if more := len(messages) - shown; more > 0 {
		messages = append(messages[:shown], fmt.Sprintf("%d more", more))
	}
	return strings.Join(messages, "; and ")
}

// add appends a finding that a report proves.
func (all *Findings) add(blocks Action, format string, args ...any) {
	f := Finding{Severity: Warning, Message: fmt.Sprintf(format, args...), blocks: blocks}
	if blocks&(Switchover|MoveClients) != 0 {
		f.Severity = Unfit
	}
	*all = append(*all, f)
}

func (all *Findings) warn(format string, args ...any) { all.add(0, format, args...) }

func (all *Findings) unknown(format string, args ...any) {
	*all = append(*all, Finding{Severity: Unknown, Message: fmt.Sprintf(format, args...)})
}
