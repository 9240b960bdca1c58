package exporter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// requestTimeout bounds a request to a shard, including a failover.
const requestTimeout = 30 * time.Second

var errNoStop = errors.New("nothing was canceled, because no switch has stopped writes. A --switch that is still waiting for its target continues: interrupt that command")

// Cluster is the source of an export.
type Cluster struct {
	Log *clusterlog.Cluster
	// Standalone is the shard to use if the cluster is not sharded.
	Standalone int
	// DialPrimary connects to a shard's current primary, as a client that needs no login.
	DialPrimary func(context.Context, clusterlog.Shard) (net.Conn, error)
}

// Shards returns the shards that have slots, in ascending order.
func (c Cluster) Shards(ctx context.Context) (shards []clusterlog.Shard, _ error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	layout, err := c.Log.Layout(ctx)
	if err != nil {
		return nil, err
	}
	if !layout.Sharded() {
		shard := c.Log.Shard(c.Standalone)
		_, err := shard.Log.State(ctx)
		return []clusterlog.Shard{shard}, err
	}
	published, err := c.Log.Fence.Slots(ctx)
	if err != nil {
		return nil, err
	}
	owners := layout.Owners(published)
	for _, n := range layout.Members() {
		if slots := owners.Owned(n); !slots.Empty() {
			shards = append(shards, c.Log.Shard(n))
		}
	}
	return shards, nil
}

// onPrimary repeats an idempotent request until a primary has answered it.
func (c Cluster) onPrimary(ctx context.Context, shard clusterlog.Shard, request func(*wire.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for wait := (backoff.Backoff{Most: time.Second}); ; {
		nc, err := c.DialPrimary(ctx, shard)
		if err == nil {
			conn := wire.NewConn(ctx, nc)
			err = request(conn)
			conn.Close()
		}
		if err == nil || wire.Refused(err) || errors.Is(err, importer.ErrDiffers) || backoff.Sleep(ctx, wait.Next()) != nil {
			return err
		}
	}
}

// export sends a subcommand of EXPORT.
func (c Cluster) export(ctx context.Context, shard clusterlog.Shard, args ...string) (reply respreply.Reply, err error) {
	err = c.onPrimary(ctx, shard, func(conn *wire.Conn) (err error) {
		reply, err = conn.Do(slices.Insert(args, 0, "EXPORT")...)
		return err
	})
	if err != nil {
		err = fmt.Errorf("the primary of shard %d: %w", shard.Number, err)
	}
	return reply, err
}

// Stop returns the record of a shard's stopped writes, or nil.
func (c Cluster) Stop(ctx context.Context, shard clusterlog.Shard) (*keyspace.ExportStop, error) {
	reply, err := c.export(ctx, shard, "STATUS")
	if err != nil || reply.Null {
		return nil, err
	}
	return keyspace.ParseExportStop(reply.String()), nil
}

func (c Cluster) stops(ctx context.Context, shards []clusterlog.Shard) (stops []*keyspace.ExportStop, _ error) {
	for _, shard := range shards {
		stop, err := c.Stop(ctx, shard)
		if err != nil {
			return nil, err
		}
		stops = append(stops, stop)
	}
	return stops, nil
}

// Resume ends a switch, so that all shards accept writes. Without force, it fails and changes nothing if a target may
// have been promoted, or if no shard is stopped. Promoted targets stay protected.
func (c Cluster) Resume(ctx context.Context, shards []clusterlog.Shard, force bool) error {
	args := []string{"RESUME"}
	if force {
		args = append(args, "FORCE")
	}
	stops, err := c.stops(ctx, shards)
	if err != nil {
		return err
	}
	stopped := false
	for _, stop := range stops {
		if stop.Committed() && !force {
			return fmt.Errorf("%s may have been promoted. %s", stop.Target, committedAdvice)
		}
		stopped = stopped || stop != nil
	}
	if !stopped && !force {
		return errNoStop
	}
	if slices.ContainsFunc(stops, (*keyspace.ExportStop).Committed) { // a stop may be the only record of its target
		err := c.updatePromotions(ctx, func(ps *promotions) error {
			ps.include(stops...)
			return nil
		})
		if err != nil {
			return err
		}
	}
	for _, shard := range shards {
		if _, err := c.export(ctx, shard, args...); err != nil {
			return err
		}
	}
	return nil
}

const committedAdvice = "The cluster's writes stay stopped. Finish with --switch, or make sure that no application uses the target and run `redoubt export --resume-writes`"

func snapshots(shard clusterlog.Shard) snapshot.Reader {
	return snapshot.Reader{Repo: shard.Snapshots, Source: shard.Source()}
}
