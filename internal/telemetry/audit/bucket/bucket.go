// Package bucket writes audit events to object storage: what has gathered in ten seconds
// is one object, <year>/<month>/<day>/<time>-<source>-<hash>.jsonl. No name is used for
// two contents, so writers need no right to read, list, overwrite or delete.
package bucket

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

const gather = 10 * time.Second

// Put stores an object, and has it locked until a time unless that is zero. That the
// object is there already is no error.
type Put func(ctx context.Context, key string, body []byte, lockUntil time.Time) error

var notInKeys = regexp.MustCompile(`[^A-Za-z0-9_.-]+`)

// Destination stores lines by put. name is for messages, source is who writes. Objects are
// locked for lock; 0: as the bucket says.
func Destination(name, source string, lock time.Duration, put Put) audit.Destination {
	source = notInKeys.ReplaceAllString(source, "-")
	var key string // stays while the same lines are tried again: a try whose answer was lost leaves no copy
	var of [sha256.Size]byte
	return audit.Destination{Name: name, Gather: gather, Write: func(ctx context.Context, lines []byte) error {
		now := time.Now().UTC()
		if sum := sha256.Sum256(lines); sum != of {
			key, of = fmt.Sprintf("%s-%s-%x.jsonl", now.Format("2006/01/02/150405.000Z"), source, sum[:8]), sum
		}
		var until time.Time
		if lock > 0 {
			until = now.Add(lock)
		}
		return put(ctx, key, lines, until)
	}}
}
