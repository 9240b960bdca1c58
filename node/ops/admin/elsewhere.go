package admin

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
)

// Commands of Redis that a node knows and does not carry out: what they are for is done elsewhere. They
// are there for ACL rules, which name them, and for people and programs that try them, who are told what to
// do instead.

// elsewhere is what to do instead of a command, by its name.
var elsewhere = map[string]string{
	"save":         "snapshots are made by `redoubt snapshot create`",
	"bgrewriteaof": "every write is already in the log; `redoubt snapshot gc` removes old parts of it",
	"replicaof":    "nodes find their primary through etcd; use `redoubt failover` to change it",
	"slaveof":      "nodes find their primary through etcd; use `redoubt failover` to change it",
	"failover":     "use `redoubt failover` to make another node the primary",
	"shutdown":     "stop a node with SIGTERM; a primary fails over first",
	"migrate":      "a node does not connect to other servers; use DUMP here and RESTORE there",
	"sync":         "a node has no replication stream; `redoubt export` serves replicas and `redis-cli --rdb`",
	"psync":        "a node has no replication stream; `redoubt export` serves replicas and `redis-cli --rdb`",
	"replconf":     "a node has no replication stream; `redoubt export` serves replicas and `redis-cli --rdb`",
}

// Instead returns what to do instead of a command that is known but not carried out, or "".
func Instead(name string) string { return elsewhere[name] }

func notHere(x *command.Ctx) {
	x.Out.Error("ERR " + strings.ToUpper(x.Cmd.Name) + ": " + elsewhere[x.Cmd.Name])
}

func elsewhereRows() []*command.Command {
	const files = command.Admin | command.NoScript | command.NoAsyncLoading
	row := func(name, summary, since string, arity int, flags command.Flags) *command.Command {
		return &command.Command{Name: name, Summary: summary, Group: "server", Since: since, Arity: arity, Flags: flags, Handler: notHere}
	}
	migrate := row("migrate", "Fails: a node connects to no other server",
		"2.6.0", -6, command.Write)
	migrate.Group, migrate.Categories, migrate.Tips = "generic", command.CatKeyspace|command.CatDangerous, []string{command.TipNondeterministic}
	const moved = command.KeyRW | command.KeyAccess | command.KeyDelete
	migrate.KeySpecs = []command.KeySpec{command.Key(3, moved),
		{Flags: moved | command.KeyIncomplete, Begin: command.BeginKeyword, Keyword: "KEYS", From: -2, Last: -1, Step: 1}}
	migrate.Reply, migrate.Effects = command.ReplyShort, command.EffectsArguments
	migrate.GetKeys, migrate.Secret = migratedKeys, migrateSecret
	return []*command.Command{
		row("save", "Fails: snapshots are made by redoubt snapshot create",
			"1.0.0", 1, files|command.NoMulti),
		row("bgrewriteaof", "Fails: every write is in the log",
			"1.0.0", 1, files),
		row("replicaof", "Fails: nodes find their primary by themselves",
			"5.0.0", 3, files|command.Stale),
		row("slaveof", "Fails: nodes find their primary by themselves",
			"1.0.0", 3, files|command.Stale),
		row("failover", "Fails: another node is made primary by redoubt failover",
			"6.2.0", -1, command.Admin|command.NoScript|command.Stale),
		row("shutdown", "Fails: a node is stopped where it was started",
			"1.0.0", -1, command.Admin|command.NoScript|command.Loading|command.Stale|command.NoMulti|command.AllowBusy),
		row("sync", "Fails: redoubt export serves replicas",
			"1.0.0", 1, files|command.NoMulti),
		{Name: "psync", Summary: "Fails: redoubt export serves replicas",
			Group: "server", Since: "2.8.0", Arity: -3, Flags: files | command.NoMulti, SkipAudit: isExportReview, Handler: psync},
		row("replconf", "Fails: redoubt export serves replicas",
			"3.0.0", -1, command.Admin|command.NoScript|command.Loading|command.Stale|command.AllowBusy),
		migrate,
		{Name: "lastsave", Summary: "Returns when the newest snapshot was made",
			Group: "server", Since: "1.0.0", Arity: 1, Flags: command.Loading | command.Stale | command.Fast | command.SkipBudget,
			Categories: command.CatAdmin | command.CatDangerous, Tips: []string{command.TipNondeterministic}, Handler: lastSave},
	}
}

// migratedKeys finds MIGRATE's one key, or those behind KEYS when that is empty.
func migratedKeys(dst []command.KeyPos, args [][]byte) ([]command.KeyPos, error) {
	const moved = command.KeyRW | command.KeyAccess | command.KeyDelete
	if len(args[3]) > 0 {
		return append(dst, command.KeyPos{Index: 3, Flags: moved}), nil
	}
	for i := 6; i < len(args); i++ {
		if command.EqualFold(args[i], "KEYS") {
			for i++; i < len(args); i++ {
				dst = append(dst, command.KeyPos{Index: i, Flags: moved})
			}
		}
	}
	return dst, nil
}

func lastSave(x *command.Ctx) {
	a := of(x)
	status := a.node.Status()
	x.Out.Int(a.lastSaveTime(&status.Snapshots))
}

// lastSaveTime is when the newest snapshot was made, in Unix seconds. Without a snapshot it is
// when the node started, as in Redis.
func (a *Admin) lastSaveTime(s *Snapshots) int64 {
	if s.Time == 0 {
		return a.engine.Started().Unix()
	}
	return s.Time
}

// migrateSecret hides what follows AUTH and AUTH2, wherever they stand.
func migrateSecret(args [][]byte) func(i int) bool {
	is := func(i int, word string) bool { return i > 0 && command.EqualFold(args[i], word) }
	return func(i int) bool {
		// AUTH may have been given a name as well.
		option := is(i, "KEYS") || is(i, "COPY") || is(i, "REPLACE")
		return is(i-1, "AUTH") || is(i-1, "AUTH2") || is(i-2, "AUTH2") || is(i-2, "AUTH") && !option
	}
}

// isExportReview recognizes an exporter's periodic check that a replica's user still has its rights. It transfers no data.
func isExportReview(args [][]byte) bool {
	return len(args) == 4 && command.EqualFold(args[3], "REVIEW")
}
