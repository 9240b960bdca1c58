package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
)

func replicationRows() []*command.Command {
	return []*command.Command{
		{Name: "role", Summary: "Tells whether the node is primary or replica",
			Group: "server", Since: "2.8.12", Arity: 1, Flags: engine.Anywhere | command.Fast | command.Aside | command.SkipBudget,
			Categories: command.CatAdmin | command.CatDangerous, Handler: role},
		{Name: "wait", Summary: "Waits until replicas have applied the writes before it",
			Group: "generic", Since: "3.0.0", Arity: 3, Categories: command.CatConnection,
			Tips: []string{"request_policy:all_shards", "response_policy:agg_min"}, Flags: command.SkipBudget | command.NeedsShard, Handler: wait},
		{Name: "waitaof", Summary: "Waits until replicas have applied the writes before it",
			Group: "generic", Since: "7.2.0", Arity: 4, Categories: command.CatConnection,
			Tips: []string{"request_policy:all_shards", "response_policy:agg_min"}, Flags: command.SkipBudget | command.NeedsShard, Handler: waitAOF},
	}
}

// role answers in the shape of Redis's ROLE. Offsets are seqs of the log.
func role(x *command.Ctx) {
	a, w, peer := of(x), x.Out, engine.SessionOf(x).Peer()
	state := a.node.Replication()
	if state.Primary {
		replicas := a.connected(state.Replicas)
		w.Array(3)
		w.BulkString("master")
		w.Int(int64(state.Committed))
		w.Array(len(replicas))
		for _, r := range replicas {
			host, port := reached(peer, r.Address, r.TLSAddress)
			w.Array(3)
			w.BulkString(host)
			w.BulkString(port)
			w.BulkString(formatSeq(r.Applied))
		}
		return
	}
	host, port := "", "0"
	if l := state.Leader; l != nil {
		host, port = reached(peer, l.Address, l.TLSAddress)
	}
	number, _ := resp.ParseInt([]byte(port))
	w.Array(5)
	w.BulkString("slave")
	w.BulkString(host)
	w.Int(number)
	w.BulkString(a.linkState(state))
	w.Int(int64(a.engine.AppliedSeq()))
}

// connected returns the replicas that WAIT can count. Some clients wait for as many as are listed.
func (a *Admin) connected(registered []etcdfence.NodeInfo) []etcdfence.NodeInfo {
	return slices.DeleteFunc(slices.Clone(registered), func(r etcdfence.NodeInfo) bool { return !a.engine.Acks.Connected(r.Key) })
}

// linkState is the replica's state in ROLE's words.
func (a *Admin) linkState(r Replication) string {
	switch {
	case a.engine.Role() == engine.Loading:
		return "sync"
	case r.Leader == nil:
		return "connect"
	}
	return "connected"
}

// wait answers WAIT with the number of replicas that have applied the client's writes.
func wait(x *command.Ctx) {
	want, ok := x.Int(1)
	if !ok {
		return
	}
	until, ok := x.TimeoutMillis(2)
	if !ok {
		return
	}
	if of(x).engine.Role() != engine.Primary {
		x.Out.Error("ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is configured to be writable (which is not the default) writes to replicas are just local and are not propagated.")
		return
	}
	engine.AwaitReplicas(x, want, until, (*resp.Writer).Int)
}

// waitAOF answers WAITAOF of Redis 7.2. The log takes the place of the append-only file. The reply waits for the
// commit, and replicas apply only committed entries.
func waitAOF(x *command.Ctx) {
	if _, ok := x.IntRange(1, 0, 1, "ERR value is out of range, value must between 0 and 1"); !ok {
		return
	}
	want, ok := x.IntRange(2, 0, math.MaxInt64, command.ErrNotPositive)
	if !ok {
		return
	}
	until, ok := x.TimeoutMillis(3)
	if !ok {
		return
	}
	if of(x).engine.Role() != engine.Primary {
		x.Out.Error("ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated.")
		return
	}
	engine.AwaitReplicas(x, want, until, func(out *resp.Writer, replicas int64) {
		out.Array(2)
		out.Int(1)
		out.Int(replicas)
	})
}

func infoReplication(w *infoWriter, a *Admin, v *engine.View) {
	state := a.node.Replication()
	if state.Primary {
		replicas := a.connected(state.Replicas)
		w.role = "master"
		w.field("role", w.role)
		w.field("connected_slaves", len(replicas))
		committed := state.Committed
		for i, r := range replicas {
			host, port := reached(w.peer, r.Address, r.TLSAddress)
			// A replica speaks up only when it has moved: silence is no lag while
			// it has everything.
			behind, lag := uint64(0), uint64(0)
			if r.Applied < committed {
				behind = committed - r.Applied
				lag = uint64(max(0, time.Since(r.Updated)/time.Second))
			}
			w.field("slave"+formatSeq(uint64(i)), "ip="+host+",port="+port+",state=online,offset="+formatSeq(r.Applied)+
				",lag="+formatSeq(lag)+",id="+r.ID+",az="+r.AZ+",behind_entries="+formatSeq(behind))
		}
		failover := "no-failover"
		if v.Leaving {
			failover = "failover-in-progress"
		}
		w.field("master_failover_state", failover)
		w.field("master_replid", a.replID)
		w.field("master_repl_offset", committed)
		infoBacklog(w)
		return
	}
	host, port, up := "", "0", "down"
	if l := state.Leader; l != nil {
		host, port = reached(w.peer, l.Address, l.TLSAddress)
		if a.engine.Role() != engine.Loading { // readiness checks take "up" to mean that reads work
			up = "up"
		}
	}
	w.role = "slave"
	w.field("role", w.role)
	w.field("master_host", host)
	w.field("master_port", port)
	w.field("master_link_status", up)
	w.field("slave_repl_offset", a.engine.AppliedSeq())
	w.field("slave_read_only", 1)
	infoLink(w, a, state)
	w.field("replica_lag_entries", state.LagEntries)
	w.field("replica_lag_ms", state.LagMillis)
	w.field("connected_slaves", 0)
	w.field("master_replid", a.replID)
	w.field("master_repl_offset", a.engine.AppliedSeq())
	infoBacklog(w)
}

// reached is the address for a client: the one for TLS if the client uses TLS and there is one.
func reached(p engine.Peer, address, tlsAddress string) (host, port string) {
	if p.TLS && tlsAddress != "" {
		address = tlsAddress
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address, "0"
	}
	return host, port
}

// replicationID names the shard's one history, in the place of Redis's
// replication id.
func replicationID(cfg Config) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%04d", cfg.Cluster, cfg.Shard))
	return hex.EncodeToString(sum[:20])
}

func formatSeq(seq uint64) string { return strconv.FormatUint(seq, 10) }
