package bulk

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/search"
)

// A Restorer serves LIVERESTORE. A client (jobs/restore) has a plan of numbered steps, one per key,
// and other clients keep writing.
//
// For each batch of steps it sends WATCH, reads the log up to the entry in the reply, and sends
// APPLY, with SKIP for the keys that the log shows were written since the plan. The primary skips those that
// were written since WATCH. APPLY names its first step, which must be the next one, and logs the progress in
// the unit of its keys. So no step runs twice, whichever connections and primaries are involved.
//
// In a sharded cluster each shard has steps of its own, and the client names the shard in STATUS and BEGIN. A restore
// and a move exclude each other: BEGIN and package moves decide that under the same lock.
type Restorer struct{ env RestoreEnv }

// RestoreEnv is what a Restorer needs from the engine.
type RestoreEnv struct {
	Shard     int // the number of the node's shard
	Table     *command.Table
	Indexes   *search.Set
	MaxMemory *atomic.Int64 // maxmemory; 0: no limit
	MaxBulk   func() int64  // the longest argument that a request can have

	// RequirePrimary and Importing are as in ImportEnv.
	RequirePrimary func() error
	Importing      func() bool
	// Tail returns a primary's epoch and its last executed entry.
	Tail func() (epoch int64, seq uint64)
}

// NewRestorer returns the restorer of a shard.
func NewRestorer(env RestoreEnv) Restorer { return Restorer{env} }

const (
	errNoRestore      command.Error = "NORESTORE this restore is not in progress"
	errRestoring      command.Error = "RESTORING another restore is unfinished; resume or cancel it first"
	errRestoreSync    command.Error = "TRYAGAIN the restore or its keys have changed; send LIVERESTORE STATUS and WATCH again"
	errRestoreSharded command.Error = "RESHARDED the cluster is sharded, and this restore is for a single shard; plan it again with a current version"
	errRestoreMoved   command.Error = "RESHARDED the shard is moving slots, or does not own those of the restore"
	errRestoreOOM     command.Error = "OOM the restore would exceed 'maxmemory'"
)

const (
	maxRestoreID   = 64
	maxRestorePlan = 1 << 20
)

type restoreHandler func(*Restorer, *command.Ctx, Watcher) error

// RestoreRow returns the command LIVERESTORE. bind returns the restorer and the client of a running command.
func RestoreRow(bind func(*command.Ctx) (*Restorer, Watcher)) *command.Command {
	handler := func(run restoreHandler) func(*command.Ctx) {
		return func(x *command.Ctx) {
			rs, c := bind(x)
			if err := rs.serve(x, c, run); err != nil {
				x.Out.Error(err.Error())
			}
		}
	}
	const admin = command.NoScript | command.NoMulti | command.Admin
	// Not DenyOOM: that evicts to make room.
	const change = admin | command.Write | command.NoImport
	const data = change | command.SkipSlowlog
	row := &command.Command{Name: "liverestore", Summary: "Commands with which redoubt restore writes keys back", Group: "server", Since: "7.2.0", Arity: -2, Sub: []*command.Command{
		{Name: "status", Summary: "Returns the primary's position and the last restore", Arity: -2, Flags: admin | command.Polled, Handler: handler((*Restorer).status)},
		{Name: "begin", Summary: "Begins a restore", Arity: -5, Flags: change,
			Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: handler((*Restorer).begin), Secret: command.SecretAfter(3)},
		{Name: "watch", Summary: "Watches the keys of a restore's next steps", Arity: -2, Flags: data | command.Polled | command.GrowsSession,
			Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: handler((*Restorer).watch), Secret: command.SecretAfter(1)},
		{Name: "stage", Summary: "Adds to a value that is too large for one request", Arity: -7, Flags: data | command.Polled,
			Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: handler((*Restorer).stage), Secret: command.SecretAfter(2)},
		{Name: "apply", Summary: "Runs a restore's next steps and stores its progress", Arity: -(stepsFrom + stepWords), Flags: data | command.Polled,
			Reply: command.ReplyShort, Effects: command.EffectsArguments,
			Handler: handler((*Restorer).apply), Prepare: prepareSteps, Secret: command.SecretAfter(3)},
		{Name: "cancel", Summary: "Ends an unfinished restore", Arity: 3, Flags: change,
			Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: handler((*Restorer).cancel)},
	}}
	for _, sub := range row.Sub {
		sub.Keyspace = true
	}
	row.Sub = append(row.Sub, &command.Command{Name: "help", Summary: "Lists the subcommands", Arity: 2, Flags: command.Loading | command.Stale,
		Handler: func(x *command.Ctx) { x.Help(restoreHelp...) }})
	for _, sub := range row.Sub {
		sub.Since = row.Since
	}
	return row
}

var restoreHelp = []string{
	"STATUS [SHARD <number>]",
	"    Return the primary's last entry, epoch, time and request size limit, and the last restore.",
	"BEGIN <id> <steps> <plan> [SHARD <number>]",
	"    Begin a restore, unless another one is unfinished or slots are moving. A sharded cluster needs SHARD.",
	"WATCH [<db> <key> ...]",
	"    Watch these keys instead of any others, and return the last entry and the epoch.",
	"STAGE <id> <db> <key> FIRST|NEXT <command> [<argument> ...]",
	"    Run a command on the restore's staging key, which is to replace <key>. FIRST deletes it before.",
	"APPLY <id> <step> CREATE|REPLACE|DELETE|SKIP <db> <key> <expiry> <dump> [...]",
	"    Run steps, except on keys that changed since WATCH, and return one outcome each. An empty",
	"    <dump> stands for the staging key. The outcomes end before a step that fails.",
	"CANCEL <id>",
	"    End the restore. The keys that it has written stay.",
}

// serve runs a subcommand, which replies unless it returns an error.
func (rs *Restorer) serve(x *command.Ctx, c Watcher, run restoreHandler) error {
	if err := rs.env.RequirePrimary(); err != nil {
		return err
	}
	return run(rs, x, c)
}

// namesShard reports whether a request ends with SHARD and this shard's number, from an argument on.
func (rs *Restorer) namesShard(x *command.Ctx, from int) (bool, error) {
	rest := x.Args[from:]
	if len(rest) == 0 {
		return false, nil
	}
	n, ok := resp.ParseInt(rest[len(rest)-1])
	if !ok || len(rest) != 2 || !command.EqualFold(rest[0], "SHARD") {
		return false, command.ErrSyntax
	}
	if own := rs.env.Shard; n != int64(own) {
		return false, fmt.Errorf("ERR this node belongs to shard %d, not to shard %d", own, n)
	}
	return true, nil
}

func (rs *Restorer) status(x *command.Ctx, _ Watcher) error {
	st := x.KS.Ownership()
	switch named, err := rs.namesShard(x, 2); {
	case err != nil:
		return err
	case !named && st != nil && st.Owned() != slot.All():
		return errRestoreSharded
	case rs.env.Importing():
		return WriteRefusal(x.KS)
	case st.Undecided():
		x.Out.Map(6)
		x.Out.BulkString("moving")
		x.Out.Int(1)
	default:
		x.Out.Map(5)
	}
	epoch, seq := rs.env.Tail()
	for _, field := range []struct {
		name  string
		value int64
	}{{"seq", int64(seq)}, {"epoch", epoch}, {"time", x.Now}, {"max-bulk", rs.env.MaxBulk()}} {
		x.Out.BulkString(field.name)
		x.Out.Int(field.value)
	}
	x.Out.BulkString("restore")
	text, _ := json.Marshal(x.KS.Restore()) // it consists of numbers and strings
	x.Out.Bulk(text)
	return nil
}

func (rs *Restorer) begin(x *command.Ctx, c Watcher) error {
	id, plan := x.Args[2], x.Args[4]
	steps, ok := resp.ParseInt(x.Args[3])
	named, err := rs.namesShard(x, 5)
	switch last, st := x.KS.Restore(), x.KS.Ownership(); {
	case err != nil:
		return err
	case !ok || steps < 1:
		return command.Error("ERR the number of steps must be positive")
	case !validRestoreID(id) || len(plan) > maxRestorePlan:
		return fmt.Errorf("ERR a restore has an ID of 1 to %d letters and digits, and a plan of up to %d bytes", maxRestoreID, maxRestorePlan)
	case last != nil && last.ID == string(id): // the first reply was lost
	case last.Unfinished():
		return errRestoring
	case st != nil && !named:
		return errRestoreSharded
	case st != nil && (st.Undecided() || st.Owned().Empty()):
		return errRestoreMoved
	default:
		x.BeginRestore(&keyspace.Restore{ID: string(id), User: restoreUser(c), Plan: bytes.Clone(plan), Steps: int(steps)})
	}
	x.Out.OK()
	return nil
}

func validRestoreID(id []byte) bool {
	other := func(r rune) bool { return (r < '0' || r > '9') && (r|0x20 < 'a' || r|0x20 > 'z') }
	return len(id) > 0 && len(id) <= maxRestoreID && !bytes.ContainsFunc(id, other)
}

// restoreUser is the client's user name as JSON preserves it.
func restoreUser(c Client) string { return string([]rune(c.UserName())) }

// ownRestore returns the unfinished restore that the request names, if the client may work on it: its user
// began it, or may write all keys.
func ownRestore(x *command.Ctx, c Client) (*keyspace.Restore, error) {
	r := x.KS.Restore()
	if !r.Unfinished() || r.ID != string(x.Args[2]) {
		return nil, errNoRestore
	}
	if r.User != restoreUser(c) && !c.MayUseAllKeys(x, command.KeyUpdate) {
		return nil, command.Error("NOPERM User " + c.UserName() + " needs write access to all keys (~*) to work on the restore of another user")
	}
	return r, nil
}

func (rs *Restorer) watch(x *command.Ctx, c Watcher) error {
	if len(x.Args)%2 != 0 {
		return command.ErrSyntax
	}
	c.Unwatch()
	for i := 2; i < len(x.Args); i += 2 {
		db, err := restoreDB(x, x.Args[i])
		if err != nil {
			return err
		}
		c.Watch(db, x.Args[i+1], x.Now)
	}
	epoch, seq := rs.env.Tail()
	x.Out.Array(2)
	x.Out.Int(int64(seq))
	x.Out.Int(epoch)
	return nil
}

func restoreDB(x *command.Ctx, word []byte) (int, error) {
	n, ok := resp.ParseInt(word)
	if !ok || n < 0 || n >= int64(x.KS.NumDBs()) {
		return 0, fmt.Errorf("ERR the restore needs database %.20q, and this cluster has 0 to %d", word, x.KS.NumDBs()-1)
	}
	return int(n), nil
}

func (rs *Restorer) cancel(x *command.Ctx, c Watcher) error {
	r, err := ownRestore(x, c)
	if err != nil {
		return err
	}
	dropStaged(x, r)
	x.AdvanceRestore(keyspace.RestoreProgress{Counts: r.Counts, Cancelled: true})
	x.Out.OK()
	return nil
}
