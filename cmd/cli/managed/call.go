package managed

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
)

// DefaultTimeout is how long a verb waits for the control plane.
const DefaultTimeout = time.Hour

// A Call runs a verb through the control plane, and prints the result.
type Call struct {
	cmd     *cobra.Command
	client  *apiclient.Client
	login   *controlapi.Options
	waiter  *controlapi.Waiter
	cluster string
}

// For returns the call for a session that has API.
func For(cmd *cobra.Command, s *target.Session, timeout time.Duration) Call {
	*s.Login().JSON, _ = cmd.Flags().GetBool("json")
	return Call{cmd, s.API, s.Login(), &controlapi.Waiter{Wait: true, Timeout: timeout}, s.Conn.Cluster}
}

// Failover runs a planned failover.
func (c Call) Failover(in wire.Failover) error {
	op, err := c.client.Clusters.Failover(c.cmd.Context(), c.cluster, in)
	if err != nil {
		return err
	}
	if err := c.waiter.Follow(c.cmd, c.client, op.ID); err != nil {
		return err
	}
	if *c.login.JSON {
		return output.JSON(c.cmd.OutOrStdout(), op)
	}
	return c.waiter.Report(c.cmd.OutOrStdout(), fmt.Sprintf("Shard %s of cluster %s", op.Arguments[wire.ArgShard], c.cluster), "is failing over", "has failed over", op.ID)
}

// Shards returns the numbers of the cluster's shards.
func (c Call) Shards() (numbers []int, err error) {
	found, err := c.client.Clusters.Get(c.cmd.Context(), c.cluster)
	if err != nil {
		return nil, err
	}
	for _, shard := range ReadClusterStatus(found).Shards {
		numbers = append(numbers, shard.Number())
	}
	return numbers, nil
}
