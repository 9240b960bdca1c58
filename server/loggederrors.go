package server

import (
	"maps"
	"regexp"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
)

// remindEvery is how often an error that lasts is logged again.
const remindEvery = 10 * time.Minute

// attemptDetails differ between two failures with one cause: the attempt's number, its duration and its local port.
var attemptDetails = regexp.MustCompile(` \((attempt \d+|[\d.m]+s)\)|:\d+->`)

// causeOf returns the part of an error's text that stays the same when the request is repeated.
func causeOf(text string) string { return attemptDetails.ReplaceAllString(health.Summarize(text), "") }

// loggedErrors has the time at which each cause was last logged.
type loggedErrors map[string]time.Time

// add reports whether an error should be logged now.
func (l loggedErrors) add(err error, now time.Time) bool {
	maps.DeleteFunc(l, func(_ string, at time.Time) bool { return now.Sub(at) >= remindEvery })
	cause := causeOf(err.Error())
	_, logged := l[cause]
	if !logged {
		l[cause] = now
	}
	return !logged
}
