package command

import (
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrBadEffect says that an effect cannot be applied: it is no command of the
// table, or answered an error. The log or the data is damaged, or the log was
// written by a newer engine.
var ErrBadEffect = errors.New("command: effect cannot be applied")

// ErrNoDatabase is the ErrBadEffect of an effect that needs more databases than the keyspace has.
var ErrNoDatabase = fmt.Errorf("%w", ErrBadEffect)

// Replayer applies effects to a keyspace, in replicas and when a log is read
// back. It keeps its memory from one effect to the next and is for one
// goroutine at a time.
type Replayer struct {
	// Migrated hears of the changes that a migration makes, in place of the listener. It may be nil.
	Migrated Listener

	table *Table
	ctx   Ctx
	out   resp.Writer

	resolver replyset.Resolver
	values   Values
}

// NewReplayer returns a Replayer that changes ks. The listener hears of the
// changes as it would on the primary; it may be nil.
func NewReplayer(t *Table, ks *keyspace.Keyspace, l Listener) *Replayer {
	r := &Replayer{table: t, ctx: Ctx{KS: ks, Mode: Replay, Listener: l}, values: Values{KS: ks}}
	r.ctx.Out, r.out.Later = &r.out, true // and never filled: nobody reads the replies
	return r
}

// Apply applies the effects of a unit in order; then nothing may be held any more of what
// they deleted (keyspace.Keyspace.Reclaim). Error: ErrBadEffect; what came
// before the bad effect stays applied, the keyspace is of no use any more.
func (r *Replayer) Apply(effects []wal.Effect) error {
	c := &r.ctx
	if broken.Is(broken.RelativeExpiry) {
		c.Now = time.Now().UnixMilli()
	}
	if len(effects) > 0 && IsMigration(effects[0].Args) {
		defer r.silence()()
	}
	change, referring := referringChange(effects)
	if referring >= 0 {
		r.resolver.Begin(change)
	}
	for i := range effects {
		e := &effects[i]
		if i <= referring {
			r.values.next = e.Args
			r.resolver.Read(&r.values, i)
			r.values.next = nil
		}
		if i == referring && c.KS.Replies().Apply(r.resolver.End()) {
			continue
		}
		if IsRepliesEffect(e.Args) && applyStateEffect(c.KS, e.Args) { // too frequent for a failed lookup
			continue
		}
		cmd, err := r.table.Lookup(e.Args)
		if err != nil {
			if applyStateEffect(c.KS, e.Args) {
				continue
			}
			return badEffect(e, err.Error())
		}
		if cmd.Flags&Write == 0 {
			return badEffect(e, "it is no change of a database here")
		}
		if !c.KS.Has(e.DB) {
			return badEffect(e, string(ErrDBRange))
		}
		c.Args, c.Cmd, c.DB = e.Args, cmd, e.DB
		cmd.Handler(c)
		if len(r.out.B) > 0 && r.out.B[0] == '-' {
			err = badEffect(e, string(r.out.B[1:len(r.out.B)-2]))
		}
		if r.out.Truncate(0); err != nil {
			return err
		}
	}
	c.KS.Reclaim()
	return nil
}

// silence keeps changes from the listener and from Keyspace.Added until restore is called.
func (r *Replayer) silence() (restore func()) {
	c := &r.ctx
	listener, added := c.Listener, c.KS.Added
	c.Listener, c.KS.Added = r.Migrated, nil
	return func() { c.Listener, c.KS.Added = listener, added }
}

// ApplyMigrated is Apply for effects that continue a unit which began with EffectMigrate. It returns how
// many it has applied.
func (r *Replayer) ApplyMigrated(effects []wal.Effect) (applied int, err error) {
	defer r.silence()()
	for i := range effects {
		if err := r.Apply(effects[i : i+1]); err != nil {
			return i, err
		}
	}
	return len(effects), nil
}

func badEffect(e *wal.Effect, why string) error {
	kind := ErrBadEffect
	if why == string(ErrDBRange) {
		kind = ErrNoDatabase
	}
	return fmt.Errorf("%w: %q in database %d: %s", kind, clip(e.Args[0], maxName), e.DB, why)
}
