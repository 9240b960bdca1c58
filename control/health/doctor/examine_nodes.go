package doctor

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// examineNodes reads the clocks and certificates of a shard's nodes. It logs in to those that have not reported to the
// observer, which an earlier version cannot do, and which needs a write to etcd.
func (e *examination) examineNodes(ctx context.Context, c *health.Cluster, shard int) {
	e.step("checking the nodes of shard %d", shard)
	var overTLS []string
	var all sync.WaitGroup
	clocks := make(health.Clocks, len(c.Nodes))
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if n.Shard != shard {
			continue
		}
		if n.TLSAddress != "" {
			overTLS = append(overTLS, "rediss://"+n.TLSAddress)
		}
		if v := n.Answer.Vitals; v != nil && n.Answer.Err == nil {
			clocks[i] = health.Clock{Of: "node " + n.ID, Asked: c.Asked, Answered: c.Answered, Said: v.Time}
			continue
		}
		all.Go(func() {
			asked := time.Now()
			if info, err := e.askInfo(ctx, n.NodeInfo); err == nil {
				n.Answer = answerOf(info)
				clocks[i] = health.Clock{Of: "node " + n.ID, Asked: asked, Answered: time.Now(), Said: n.Answer.Vitals.Time}
			} else if e.target.Servers == nil { // a server is not expected to have a login
				n.Answer.Err = fmt.Errorf("%w: %w", health.ErrLogin, err)
			}
		})
	}
	e.examineServers(ctx, overTLS...)
	all.Wait()
	e.shared.Clocks = append(e.shared.Clocks, clocks...)
}

// answerOf returns the part of a node's report that INFO has too.
func answerOf(info map[string]string) observer.Answer {
	number := func(field string) int64 {
		n, _ := strconv.ParseInt(info[field], 10, 64) // some fields depend on the role
		return n
	}
	v := &insight.Vitals{
		Time: time.UnixMicro(number("server_time_usec")), Lag: time.Duration(number("replica_lag_ms")) * time.Millisecond,
		DataBytes: number("used_memory_dataset"), SystemMemory: number("total_system_memory"), Policy: info["maxmemory_policy"],
		Clients: number("connected_clients"), MaxClients: number("maxclients"), HeadBytes: number("head_bytes"),
	}
	if info["object_storage"] == "away" {
		v.StoreError = cmp.Or(info["object_storage_error"], "its requests fail")
	}
	return observer.Answer{Report: insight.Report{MaxMemory: number("maxmemory"), HeadLimit: number("head_limit_bytes"), Vitals: v}}
}

// askInfo returns the fields of a node's INFO.
func (e *examination) askInfo(ctx context.Context, n etcdfence.NodeInfo) (map[string]string, error) {
	cli, err := e.target.DialNode(n)
	if err != nil {
		return nil, err
	}
	ctx, cancel := briefly(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { cli.Close() }) // a read does not end with its context
	text, err := cli.Info(ctx).Result()
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
	}
	if fields["node_id"] != n.ID {
		return nil, fmt.Errorf("a different server responds at that address: check the --announce of %s", n.ID)
	}
	return fields, nil
}
