package flow

import "time"

// Kind names a budget for operators.
type Kind string

// The budgets at which clients wait.
const (
	ClientMemory  Kind = "client_memory"
	WriteReplies  Kind = "write_replies"
	StoredReplies Kind = "stored_replies"
	Commits       Kind = "commits"
	LogHead       Kind = "log_head"
)

// Delay is how long clients wait for a budget.
type Delay struct {
	Budget Kind
	// Longest is the longest wait that still lasts, or has ended in about the last minute; 0 if there is none.
	Longest time.Duration
}

// DelayAt returns the Delay of a budget with these gates.
func DelayAt(budget Kind, gates ...*Gate) Delay {
	d := Delay{Budget: budget}
	for _, g := range gates {
		d.Longest = max(d.Longest, g.Longest())
	}
	return d
}

// recentPeriod is for how long recentMax remembers a value at least. It forgets it within twice that time.
const recentPeriod = 45 * time.Second

// recentMax is the maximum of the durations that were added in the current period and the one before.
type recentMax struct {
	began             time.Time // of the current period
	current, previous time.Duration
}

func (r *recentMax) add(now time.Time, d time.Duration) {
	r.advance(now)
	r.current = max(r.current, d)
}

func (r *recentMax) at(now time.Time) time.Duration {
	r.advance(now)
	return max(r.current, r.previous)
}

func (r *recentMax) advance(now time.Time) {
	switch age := now.Sub(r.began); {
	case age >= 2*recentPeriod:
		*r = recentMax{began: now}
	case age >= recentPeriod:
		*r = recentMax{began: r.began.Add(recentPeriod), previous: r.current}
	}
}
