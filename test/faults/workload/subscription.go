package workload

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// subscription is what one connection of a subscriber received.
type subscription struct {
	name      string
	since     int64 // when the server confirmed it
	openUntil int64 // when a PING was sent that the server answered; 0: none was
	received  []string
}

// check finds a message that is duplicated, out of order or missing. A message is due if it was sent
// after the subscription was confirmed, and acknowledged before a later message or the PING was sent
// that this connection is known to have seen. A message of unknown outcome may come at any time after
// it was sent, or never.
func (s subscription) check(published map[string]Result) error {
	seen := map[string]bool{}
	var latest string // of the messages so far, the one that was sent last
	for _, message := range s.received {
		r, sent := published[message]
		switch {
		case !sent || r.Outcome == Refused:
			return fmt.Errorf("message %s was received and never published", message)
		case seen[message]:
			return fmt.Errorf("message %s was received twice", message)
		case r.Outcome == Done && r.Return < published[latest].Call:
			return fmt.Errorf("message %s was received after %s, which was published later", message, latest)
		case r.Call >= published[latest].Call:
			latest = message
		}
		seen[message] = true
	}
	until := max(s.openUntil, published[latest].Call)
	var missed []string
	for message, r := range published {
		if r.Outcome == Done && r.Call > s.since && r.Return < until && !seen[message] {
			missed = append(missed, message)
		}
	}
	if len(missed) == 0 {
		return nil
	}
	first := slices.MinFunc(missed, func(a, b string) int { return cmp.Compare(published[a].Call, published[b].Call) })
	return fmt.Errorf("the connection stayed open and missed %d acknowledged messages, the first %s at %v",
		len(missed), first, time.Duration(published[first].Call).Round(time.Millisecond))
}
