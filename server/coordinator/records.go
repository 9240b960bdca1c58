package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/roster"
)

// RecordsEvery is how often etcd's leader checks that the bucket still has the installation's record.
const RecordsEvery = time.Minute

// KeepRecords stores what a recovery and a rebuild need again, after the bucket was emptied.
func (c Coordinator) KeepRecords(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, RecordsEvery)
	defer cancel()
	if c.Newer.Load() != nil || !etcdstate.Leads(ctx, c.Local) {
		return nil
	}
	secrets, err := c.Dir.Secrets()
	if err != nil {
		return err
	}
	restored, err := founding.RestoreRecords(ctx, c.Bucket, c.State(), secrets)
	if restored {
		c.Log.Warn("the bucket had lost the installation's record, which was stored again")
	}
	return err
}

// ExchangeClocks learns the clocks of etcd's members, and advances that of its own.
func (c Coordinator) ExchangeClocks(ctx context.Context) error {
	v := c.State().View
	survey := c.surveyOthers(ctx, roster.View{Machines: slices.Concat(v.With(roster.Voter), v.With(roster.Learner))})
	for _, other := range survey.Statuses {
		c.Clock.Learn(other.Clock)
	}
	if id := c.Status().Serving; id != 0 {
		return c.Clock.Advance(id)
	}
	return nil
}
