// Package audit records who did what, as JSON lines, for nodes and control planes alike.
//
// Whoever records never waits for a destination. Each destination has a queue of bounded
// size and a goroutine that writes it, and tries again when that fails. What does not fit
// is dropped and counted, and an event "audit.dropped" says so in that destination.
// Refusals, of which anybody can cause any number, may fill half of a queue only: they
// cannot crowd out the record of a change.
//
// Callers keep secrets out of events. The package knows no network: package bucket writes
// to object storage.
package audit

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// Event is one line. docs/operating/security.md#audit-log lists the actions.
type Event struct {
	Time    time.Time `json:"time"`              // default: now
	Action  string    `json:"audit"`             // such as login, command, cluster.update
	Outcome Outcome   `json:"outcome"`           // default: OK
	Source  string    `json:"source,omitempty"`  // the process that says so; default: that of the Log
	Cluster string    `json:"cluster,omitempty"` // default: that of the Log
	Actor   string    `json:"actor,omitempty"`   // who did it, or claimed to be
	Address string    `json:"address,omitempty"` // of the client itself
	Via     string    `json:"via,omitempty"`     // the proxy that it came through
	Client  string    `json:"client,omitempty"`  // what the client calls itself
	// Resource is what it was done to, as kind/name.
	Resource string `json:"resource,omitempty"`
	// Command is a command with its arguments. Long ones are cut.
	Command []string `json:"command,omitempty"`
	// Changes are by the name of the field.
	Changes   map[string]Change `json:"changes,omitempty"`
	Reason    string            `json:"reason,omitempty"` // why it was refused or failed
	Count     int64             `json:"count,omitempty"`  // how many alike the line stands for; 0: one
	Request   string            `json:"request,omitempty"`
	Operation string            `json:"operation,omitempty"`
}

// Outcome is what came of an action.
type Outcome string

// Outcomes.
const (
	OK      Outcome = "ok"
	Denied  Outcome = "denied"  // no valid login, or no right to it
	Failed  Outcome = "failed"  // it was allowed, and ended with an error
	Unknown Outcome = "unknown" // it may have been done or not
)

// Change is what a field was and what it became, in JSON; nil: it was, or is, not there.
type Change struct {
	From json.RawMessage `json:"from,omitempty"`
	To   json.RawMessage `json:"to,omitempty"`
}

// Bounds of what clients choose the length of.
const (
	maxText = 1024
	maxArgs = 128
)

func cut(s string) string {
	if len(s) <= maxText {
		return s
	}
	return fmt.Sprintf("%s... (%d more bytes)", s[:maxText], len(s)-maxText)
}

// line is the event as it is written.
func (e Event) line() []byte {
	for _, s := range []*string{&e.Cluster, &e.Actor, &e.Client, &e.Resource, &e.Reason} {
		*s = cut(*s)
	}
	args := e.Command
	e.Command = nil
	for _, a := range args[:min(len(args), maxArgs)] {
		e.Command = append(e.Command, cut(a))
	}
	if len(args) > maxArgs {
		e.Command = append(e.Command, fmt.Sprintf("... (%d more arguments)", len(args)-maxArgs))
	}
	b, err := json.Marshal(e)
	if err != nil { // only these two can be at fault, and the rest is still worth a line
		e.Changes, e.Time, e.Reason = nil, time.Now().UTC(), err.Error()
		return e.line()
	}
	return append(printable.JSON(b), '\n')
}
