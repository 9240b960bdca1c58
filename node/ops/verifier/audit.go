package verifier

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node/engine/sumpoint"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// audit checks the node's secondary structures once sum is complete, and reports whether a key is inconsistent.
//
// It adds a random number to the checksum of such a key. So the usual passes confirm and name it, also under a primary of
// an earlier release, and two nodes with the same fault never form a majority.
func (a *answer) audit(ctx context.Context, sum *sumpoint.Sum, tally *verdict.Tally, running func()) (inconsistent bool, err error) {
	data := a.env.Point.Data
	audit := keyspace.Audit{Derived: data.AuditIndexes, Report: func(db int, name []byte) {
		*tally.SumOf(db, name) += rand.Uint64()
		inconsistent = true
	}}
	for done := false; ; {
		held := a.locked(func() {
			err = sum.Err() // the data may have been replaced
			for began := time.Now(); err == nil && !done && time.Since(began) < stepTime; {
				done = audit.Step(data.Keyspace(), stepWork)
			}
		})
		if done || err != nil {
			return inconsistent, err
		}
		running()
		if err := backoff.Sleep(ctx, restAfter(min(held, 4*stepTime), a.percent())); err != nil {
			return false, err
		}
	}
}
