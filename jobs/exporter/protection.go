package exporter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcderr"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// After NOMASTERLINK, a replica logs the text and retries with the same replication ID. After other codes it falls back to SYNC.
const (
	errFinished respreply.Error = "NOMASTERLINK the export has finished, and a sync would erase this server. " +
		"Send it REPLICAOF NO ONE and remove replicaof from its configuration. To start a new export, see redoubt export --allow-sync"
	errMayBeFinished respreply.Error = "NOMASTERLINK the exporter cannot check whether this server was promoted; see its log"
)

// admit refuses a replica that may be a promoted target. A switch records its targets before it promotes them, and a
// promotion closes the replication link. So one check per connection is enough, provided that nothing is cached.
func (c *client) admit(ctx context.Context, psync []string) error {
	presented := "?"
	if len(psync) > 0 {
		presented = psync[0]
	} else if !c.listens {
		return nil // redis-cli, which has no data to lose
	}
	ps, err := c.server.Cluster.promotions(ctx, c.Shard)
	switch {
	case err != nil:
		c.log.Warn("cannot check whether a replica was promoted", "err", err)
		return errMayBeFinished
	case !ps.admits(presented):
		c.server.finishedWarnings.Do(func() {
			c.log.Warn("sync refused, because it could erase a promoted target: remove replicaof from its configuration, or start a new export with --allow-sync",
				"promoted", strings.Join(ps.addresses(), ","))
		})
		return errFinished
	case len(ps.Targets) > 0:
		c.lineage = lineage(presented)
	}
	return nil
}

// explainLink is checkLink, but also tells a server that admit would refuse from one that only needs more time.
func (c Cluster) explainLink(ctx context.Context, shard clusterlog.Shard, in wire.Info) error {
	down := checkLink(in)
	if down == nil || in["master_sync_in_progress"] == "1" {
		return down
	}
	ps, err := c.promotions(ctx, shard)
	if err != nil || ps.admits(in["master_replid"]) {
		return down
	}
	promoted := strings.Join(ps.addresses(), ", ")
	if in["role"] != "slave" {
		return fmt.Errorf("it is not a replica, and cannot become one, because an earlier switch may have promoted %s. "+
			"To erase it and copy the cluster, run `redoubt export --allow-sync` with its --to, and then send it REPLICAOF", promoted)
	}
	return fmt.Errorf("the export refuses it, because an earlier switch may have promoted %s. "+
		"To keep its data and make it writable, send it REPLICAOF NO ONE. %s", promoted, resyncAdvice)
}

// Protected returns the addresses of the targets that a switch may have promoted. While there are any, only replicas
// that were named to AllowSync can sync.
func (c Cluster) Protected(ctx context.Context, shards []clusterlog.Shard) ([]string, error) {
	ps, err := c.promotions(ctx, shards...)
	return ps.addresses(), err
}

// AllowSync starts a new export to some servers after a switch. Other promoted targets stay protected. If there are
// none, it does not contact the servers, so it can also drop the record of targets that no longer exist.
func (c Cluster) AllowSync(ctx context.Context, shards []clusterlog.Shard, servers []importer.Server) error {
	stops, err := c.stops(ctx, shards)
	if err != nil {
		return err
	}
	return c.updatePromotions(ctx, func(ps *promotions) error {
		ps.include(stops...)
		for _, server := range servers {
			ps.release(server.Address)
		}
		if len(ps.Targets) == 0 {
			return nil
		}
		for _, server := range servers {
			id, err := ownReplicationID(ctx, server)
			if err != nil {
				return fmt.Errorf("cannot distinguish %v from the promoted %s: %w", server, strings.Join(ps.addresses(), ", "), err)
			}
			ps.allow(id)
		}
		return nil
	})
}

// ownReplicationID returns the ID that a server will present after REPLICAOF.
func ownReplicationID(ctx context.Context, server importer.Server) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := server.Connect(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	in, err := conn.Info()
	if err != nil {
		return "", err
	}
	if _, err := targetOf(in); err != nil {
		return "", err
	}
	if in["role"] != "master" { // it may present no ID, or that of a promoted target
		return "", errors.New("it is a replica: send it REPLICAOF NO ONE, repeat this command, and then send REPLICAOF again")
	}
	return in["master_replid"], nil
}

// promotions returns the record together with what the logs of some shards say. It reads those first, because Resume
// copies a stop to the record before it ends it.
func (c Cluster) promotions(ctx context.Context, shards ...clusterlog.Shard) (promotions, error) {
	stops, err := c.stops(ctx, shards)
	if err != nil {
		return promotions{}, err
	}
	ps, _, err := c.readPromotions(ctx)
	ps.include(stops...)
	return ps, err
}

func (c Cluster) promotionsKey() string { return etcdkeys.Cluster(c.Log.Name) + etcdkeys.Export }

func (c Cluster) readPromotions(ctx context.Context) (ps promotions, revision int64, _ error) {
	resp, err := c.askEtcd(ctx, clientv3.OpGet(c.promotionsKey()))
	if err == nil && len(resp.Get().Kvs) > 0 {
		kv := resp.Get().Kvs[0]
		revision, err = kv.ModRevision, json.Unmarshal(kv.Value, &ps)
	}
	if err != nil {
		return promotions{}, 0, fmt.Errorf("read the promoted targets from etcd key %s: %w", c.promotionsKey(), err)
	}
	return ps, revision, nil
}

// updatePromotions changes the record atomically. It may call change several times, also with its own result.
func (c Cluster) updatePromotions(ctx context.Context, change func(*promotions) error) error {
	for key := c.promotionsKey(); ; {
		ps, revision, err := c.readPromotions(ctx)
		if err != nil {
			return err
		}
		if err := change(&ps); err != nil {
			return err
		}
		text, _ := json.Marshal(ps) // of strings and numbers
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
		resp, err := c.askEtcd(ctx, clientv3.OpTxn([]clientv3.Cmp{unchanged}, []clientv3.Op{clientv3.OpPut(key, string(text))}, nil))
		if err != nil {
			return fmt.Errorf("record the promoted targets in etcd: %w", err)
		}
		if resp.Txn().Succeeded {
			return nil
		}
	}
}

// askEtcd repeats an idempotent request through an election in etcd.
func (c Cluster) askEtcd(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), requestTimeout)
	defer cancel()
	for wait := (backoff.Backoff{Most: time.Second}); ; {
		resp, err := c.Log.Etcd.Do(ctx, op)
		if err == nil || etcderr.Permanent(err) || backoff.Sleep(ctx, wait.Next()) != nil {
			return resp, err
		}
	}
}
