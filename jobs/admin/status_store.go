package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// storePatience is how long a status waits for the store's first answer. All retries would take a minute.
const storePatience = 15 * time.Second

// listUnlessHung lists the snapshots. That may take long, so only a probe next to it has a time limit.
func listUnlessHung(ctx context.Context, c *clusterlog.Cluster, patience time.Duration) ([]snapshot.Summary, error) {
	hung := fmt.Errorf("object storage has not answered within %v", patience)
	listing, stop := context.WithCancelCause(ctx)
	probed := make(chan struct{})
	go func() {
		defer close(probed)
		probe, cancel := context.WithTimeout(listing, patience)
		defer cancel()
		if _, err := c.Store.Clock(probe); err != nil && probe.Err() != nil {
			stop(hung)
		}
	}()
	all, err := c.Snapshots.List(listing)
	stop(nil)
	<-probed
	if err != nil && errors.Is(context.Cause(listing), hung) {
		return nil, hung
	}
	return all, err
}
