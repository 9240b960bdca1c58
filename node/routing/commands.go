package routing

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

const errClusterDisabled command.Error = "ERR This instance has cluster support disabled"

// Alternative returns what to do instead of a subcommand of CLUSTER that changes the topology by hand. It
// returns "" for any other full name.
func Alternative(name string) string {
	switch name {
	case "cluster|addslots", "cluster|addslotsrange", "cluster|delslots", "cluster|delslotsrange", "cluster|flushslots", "cluster|setslot":
		return "slots are assigned and moved by `redoubt reshard`"
	case "cluster|meet", "cluster|replicate":
		return "nodes find each other through etcd; start one with `redoubt node --cluster-enabled --shard N`"
	case "cluster|forget", "cluster|reset":
		return "a node leaves the cluster when it stops; `redoubt reshard` removes a shard"
	case "cluster|failover":
		return "use `redoubt failover` to make another node the primary"
	case "cluster|bumpepoch", "cluster|set-config-epoch", "cluster|saveconfig":
		return "the topology is stored in etcd and the shards' logs, and needs no maintenance"
	}
	return ""
}

// Rows returns the commands CLUSTER, CLUSTERSCAN and ASKING.
func Rows(bind Binder) []*command.Command {
	const (
		ask    = command.Stale
		always = command.Stale | command.Loading
		admin  = command.Stale | command.Admin
		change = admin | command.NoAsyncLoading
	)
	varies := []string{command.TipNondeterministic}
	replicas := bind.reporting(func(x *command.Ctx, r report) { r.Replicas(x.Out, string(x.Args[2])) })
	subs := []*command.Command{
		{Name: "addslots", Arity: -3, Flags: change},
		{Name: "addslotsrange", Since: "7.0.0", Arity: -4, Flags: change},
		{Name: "bumpepoch", Arity: 2, Flags: change, Tips: varies},
		{Name: "count-failure-reports", Arity: 3, Flags: admin, Tips: varies, Summary: "Returns 0: failures are detected by leases in etcd",
			Handler: bind.reporting(func(x *command.Ctx, r report) { r.FailureReports(x.Out, string(x.Args[2])) })},
		{Name: "countkeysinslot", Arity: 3, Flags: ask, Keyspace: true, Summary: "Counts the keys in a slot", Handler: bind.handler((*Router).countKeysInSlot)},
		{Name: "delslots", Arity: -3, Flags: change},
		{Name: "delslotsrange", Since: "7.0.0", Arity: -4, Flags: change},
		{Name: "failover", Arity: -2, Flags: change},
		{Name: "flushslots", Arity: 2, Flags: change},
		{Name: "forget", Arity: 3, Flags: change},
		{Name: "getkeysinslot", Arity: 4, Flags: ask, Tips: varies, Keyspace: true, Summary: "Returns the names of keys in a slot", Handler: bind.handler((*Router).getKeysInSlot)},
		{Name: "help", Since: "5.0.0", Arity: 2, Flags: always, Summary: "Explains the subcommands",
			Handler: bind.static(func(x *command.Ctx) { x.Help(clusterHelp...) })},
		{Name: "info", Arity: 2, Flags: ask | command.SkipBudget, Tips: varies, Summary: "Returns the state of the cluster",
			Handler: bind.reporting(func(x *command.Ctx, r report) { x.Out.Verbatim("txt", r.Info(r.shard)) })},
		{Name: "keyslot", Arity: 3, Flags: ask, Summary: "Returns the slot of a key",
			Handler: bind.static(func(x *command.Ctx) { x.Out.Int(int64(slot.Of(x.Args[2]))) })},
		{Name: "links", Since: "7.0.0", Arity: 2, Flags: ask, Tips: varies, Summary: "Returns an empty list: there is no cluster bus",
			Handler: bind.static(func(x *command.Ctx) { x.Out.Array(0) })},
		{Name: "meet", Arity: -4, Flags: change},
		{Name: "myid", Arity: 2, Flags: ask, Summary: "Returns the ID of the node",
			Handler: bind.reporting(func(x *command.Ctx, r report) { x.Out.BulkString(r.View.Self) })},
		{Name: "myshardid", Since: "7.2.0", Arity: 2, Flags: ask, Tips: varies, Summary: "Returns the ID of the node's shard", Handler: bind.reporting(myShardID)},
		{Name: "nodes", Arity: 2, Flags: ask, Tips: varies, Summary: "Returns the nodes with their roles and slots, one in each line",
			Handler: bind.reporting(func(x *command.Ctx, r report) { x.Out.Verbatim("txt", r.Nodes()) })},
		{Name: "replicas", Since: "5.0.0", Arity: 3, Flags: admin, Tips: varies, Summary: "Returns the replicas of a primary", Handler: replicas},
		{Name: "replicate", Arity: 3, Flags: change},
		{Name: "reset", Arity: -2, Flags: admin | command.NoScript},
		{Name: "saveconfig", Arity: 2, Flags: change},
		{Name: "set-config-epoch", Arity: 3, Flags: change},
		{Name: "setslot", Arity: -4, Flags: change},
		{Name: "shards", Since: "7.0.0", Arity: 2, Flags: always | command.SkipBudget, Tips: varies, Summary: "Returns the shards with their slots and nodes",
			Handler: bind.reporting(func(x *command.Ctx, r report) { r.Shards(x.Out) })},
		{Name: "slaves", Arity: 3, Flags: admin, Tips: varies, Summary: "Returns the replicas of a primary", Handler: replicas},
		{Name: "slot-stats", Since: "8.2.0", Arity: -4, Flags: always, Tips: []string{command.TipNondeterministic, "request_policy:all_shards"},
			Summary: "Returns usage statistics for the shard's slots", Handler: bind.handler((*Router).slotStats)},
		{Name: "slots", Arity: 2, Flags: always | command.SkipBudget | command.NeedsOneView, Tips: varies, Summary: "Returns the slot ranges with the nodes that serve them",
			Handler: bind.reporting(func(x *command.Ctx, r report) { r.Slots(x.Out) })},
	}
	for _, sub := range subs {
		if instead := Alternative("cluster|" + sub.Name); instead != "" {
			sub.Summary = "Fails: " + strings.ReplaceAll(instead, "`", "")
			sub.Handler = bind.static(func(x *command.Ctx) { x.Out.Error("ERR CLUSTER " + strings.ToUpper(sub.Name) + ": " + instead) })
		}
		if sub.Since == "" {
			sub.Since = "3.0.0"
		}
	}
	return []*command.Command{
		{Name: "asking", Group: "cluster", Since: "3.0.0", Arity: 1, Flags: command.Fast, Categories: command.CatConnection,
			Summary: "Has no effect: clients are never redirected with ASK",
			Reply:   command.ReplyShort, Handler: bind.static(func(x *command.Ctx) { x.Out.OK() })},
		{Name: "cluster", Group: "cluster", Since: "3.0.0", Arity: -2, Summary: "Commands about slots, shards and nodes in cluster mode", Sub: subs},
		{Name: "clusterscan", Group: "cluster", Since: "9.1.0", Arity: -2, Flags: command.ReadOnly, Categories: command.CatKeyspace, // Valkey's
			KeySpecs: []command.KeySpec{command.Key(1, command.KeyNot)}, Keyspace: true,
			Tips:    []string{command.TipNondeterministic, command.TipSpecial, command.TipSpecialReply},
			Summary: "Iterates over the keys of all shards", Handler: bind.handler((*Router).clusterScan)},
	}
}

// clusterScan stops before a fenced slot too, so the next request is held until that slot has an owner.
func (r *Router) clusterScan(x *command.Ctx, _ Client) {
	command.ClusterScan(x, func(last int) int {
		for last+1 < slot.Count && r.serves.Has(last+1) {
			last++
		}
		return last
	})
}

var clusterHelp = []string{
	"COUNTKEYSINSLOT <slot>",
	"    Count the keys of the selected database in <slot>.",
	"GETKEYSINSLOT <slot> <count>",
	"    Return up to <count> key names of the selected database in <slot>.",
	"INFO",
	"    Return the state of the cluster.",
	"KEYSLOT <key>",
	"    Return the slot of <key>.",
	"MYID",
	"    Return the ID of this node.",
	"MYSHARDID",
	"    Return the ID of this node's shard.",
	"NODES",
	"    Return one line for each node, with its address, role and slots.",
	"REPLICAS <node-id>",
	"    Return the lines of NODES for the replicas of a primary.",
	"SHARDS",
	"    Return each shard's slots and nodes.",
	"SLOT-STATS SLOTSRANGE <first> <last> | ORDERBY <metric> [LIMIT <count>] [ASC|DESC]",
	"    Return usage statistics for this shard's slots.",
	"SLOTS",
	"    Return each range of slots with its primary and replicas.",
}

// A Binder returns the router and the client of a running command.
type Binder func(*command.Ctx) (*Router, Client)

// handler makes the handler of a command that exists only on a cluster port. A standalone port answers as a
// standalone server does, because some clients choose their mode by that reply.
func (bind Binder) handler(run func(*Router, *command.Ctx, Client)) func(*command.Ctx) {
	return func(x *command.Ctx) {
		r, c := bind(x)
		if !c.Cluster {
			x.Error(errClusterDisabled)
			return
		}
		run(r, x, c)
	}
}

// static is handler for a reply that does not depend on the router.
func (bind Binder) static(reply func(*command.Ctx)) func(*command.Ctx) {
	return bind.handler(func(_ *Router, x *command.Ctx, _ Client) { reply(x) })
}

// report describes the cluster as a node of one shard sees it.
type report struct {
	cluster.Report
	shard int
}

// reporting is handler for a subcommand that describes the cluster.
func (bind Binder) reporting(reply func(*command.Ctx, report)) func(*command.Ctx) {
	return bind.handler(func(r *Router, x *command.Ctx, c Client) {
		if r.view == nil { // in a script; a client's own request is held
			x.Error(ErrHeld)
			return
		}
		r.awaitAllOwnership()
		view := r.view
		if c.Ports != nil {
			view = c.Ports.View(view, r.env.Shard)
		}
		reply(x, report{cluster.Report{View: view, Assigned: r.assigned, Client: r.addressing(c)}, r.env.Shard})
	})
}

func myShardID(x *command.Ctx, r report) {
	if s := r.View.Shard(r.shard); s != nil {
		x.Out.BulkString(s.ID)
		return
	}
	x.Out.Error("ERR this node's shard is not part of the cluster; add it with `redoubt reshard`")
}

func (r *Router) countKeysInSlot(x *command.Ctx, _ Client) {
	switch at, ok := x.Int(2); {
	case !ok:
	case at < 0 || at >= slot.Count:
		x.Out.Error("ERR Invalid slot")
	case !r.owned.Has(int(at)): // keys that are arriving or have left are hidden
		x.Out.Int(0)
	default:
		x.Out.Int(int64(x.KS.DB(x.DB).SlotLen(int(at))))
	}
}

func (r *Router) getKeysInSlot(x *command.Ctx, _ Client) {
	at, ok := x.Int(2)
	if !ok {
		return
	}
	most, ok := x.Int(3)
	if !ok {
		return
	}
	if at < 0 || at >= slot.Count || most < 0 {
		x.Out.Error("ERR Invalid slot or number of keys")
		return
	}
	var keys []string
	more := r.owned.Has(int(at))
	for cursor := uint64(0); more && int64(len(keys)) < most; more = cursor != 0 {
		cursor = x.KS.DB(x.DB).ScanSlot(int(at), cursor, int(min(most, 1024)), func(key []byte, _ keyspace.Ref) {
			if int64(len(keys)) < most {
				keys = append(keys, string(key))
			}
		})
	}
	x.Out.BulkStrings(keys)
}
