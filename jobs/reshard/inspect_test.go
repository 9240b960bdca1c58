package reshard

import (
	"context"
	"testing"
	"time"
)

func TestInspectTellsWhetherACoordinatorRuns(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		inspect := func() *Unfinished {
			job, err := Open(c.cfg).Inspect(ctx)
			c.must(err)
			return job
		}
		if job := inspect(); job != nil {
			t.Errorf("before the first job: %+v", job)
		}
		co := c.start(ctx, Goal{Shards: 2}, 8<<10)
		if job := inspect(); job == nil || !job.Abandoned || job.TotalSlots != 8192 {
			t.Errorf("without a coordinator: %+v", job)
		}
		// The coordinator is late for its first step, and each copy takes longer than coordinatorPatience.
		finished := make(chan error, 1)
		time.AfterFunc(coordinatorPatience/2, func() {
			_, err := co.Finish(ctx, nil)
			finished <- err
		})
		for job := inspect(); job != nil; job = inspect() {
			if job.Abandoned {
				t.Errorf("with a coordinator: %+v", job)
			}
			time.Sleep(time.Second)
		}
		c.must(<-finished)
	})
}
