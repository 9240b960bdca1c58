package bulk

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

const (
	stepsFrom = 4 // the argument of LIVERESTORE APPLY at which the steps begin
	stepWords = 5

	// restoreHeadroom stays free below maxmemory. It covers the tables of a database, which grow in steps.
	restoreHeadroom = 256 << 10
	// stagedElement is at least the memory that an element takes beyond twice its length.
	stagedElement = 128
)

// step is one key of LIVERESTORE APPLY.
type step struct {
	action    string // CREATE, REPLACE, DELETE or SKIP
	db        int
	key, dump []byte
	expireAt  int64
}

func (st step) stores() bool { return st.action == "CREATE" || st.action == "REPLACE" }
func (st step) staged() bool { return st.stores() && len(st.dump) == 0 }

// prepareSteps decodes the first large dump before the lock is taken.
func prepareSteps(args [][]byte, cfg keyspace.Config) command.Prepared {
	i := slices.IndexFunc(args, func(a []byte) bool { return len(a) >= large.From })
	if i < stepsFrom || (i-stepsFrom)%stepWords != stepWords-1 {
		return nil
	}
	return command.PrepareDump(args[i-2], args[i], cfg)
}

// readSteps validates all steps before any runs.
func readSteps(x *command.Ctx, c Watcher, r *keyspace.Restore) (steps []step, err error) {
	words := x.Args[stepsFrom:]
	if first, ok := resp.ParseInt(x.Args[3]); !ok || len(words)%stepWords != 0 || len(words)/stepWords > r.Steps-int(first) {
		return nil, command.ErrSyntax
	} else if int(first) != r.Done() {
		return nil, errRestoreSync
	}
	for w := range slices.Chunk(words, stepWords) {
		st := step{action: string(bytes.ToUpper(w[0][:min(len(w[0]), 8)])), key: w[2], dump: w[4]}
		if st.db, err = restoreDB(x, w[1]); err != nil {
			return nil, err
		}
		var ok bool
		if st.expireAt, ok = resp.ParseInt(w[3]); !ok || st.expireAt < 0 || !st.stores() && st.action != "DELETE" && st.action != "SKIP" {
			return nil, command.ErrSyntax
		}
		if st.expireAt == 0 {
			st.expireAt = keyspace.NoExpire
		}
		switch {
		case st.staged() && len(words) > stepWords:
			return nil, command.Error("ERR a staged value needs a request of its own")
		case st.action != "SKIP" && !c.Watched(st.db, st.key).exact():
			return nil, errRestoreSync
		}
		if err := checkServed(x, st.key); err != nil && st.action != "SKIP" {
			return nil, err
		}
		steps = append(steps, st)
	}
	return steps, nil
}

// checkServed refuses a key whose slot the shard does not serve. The keys of a restore are not routed.
func checkServed(x *command.Ctx, key []byte) error {
	if st := x.KS.Ownership(); st != nil {
		switch st.Access(slot.Of(key)) {
		case migration.Hold:
			return errRestoreSync
		case migration.Elsewhere:
			return errRestoreMoved
		}
	}
	return nil
}

func (rs *Restorer) apply(x *command.Ctx, c Watcher) error {
	r, err := ownRestore(x, c)
	if err != nil {
		return err
	}
	steps, err := readSteps(x, c, r)
	if err != nil {
		return err
	}
	progress := r.RestoreProgress
	var outcomes []keyspace.StepOutcome
	for _, st := range steps {
		var outcome keyspace.StepOutcome
		x.DB = st.db
		if outcome, err = rs.runStep(x, c, r, st); err != nil {
			break
		}
		outcomes = append(outcomes, outcome)
		progress.Counts[outcome]++
	}
	c.Unwatch()
	dropStaged(x, r)
	if len(outcomes) == 0 {
		return err
	}
	x.AdvanceRestore(progress)
	x.Out.Array(len(outcomes)) // a step that failed is the first of the next request, which gets its error
	for _, outcome := range outcomes {
		x.Out.Int(int64(outcome))
	}
	return nil
}

// runStep decides about one key and writes it. After an error the key is unchanged.
func (rs *Restorer) runStep(x *command.Ctx, c Watcher, r *keyspace.Restore, st step) (keyspace.StepOutcome, error) {
	switch {
	case st.action == "SKIP":
		return keyspace.StepSkipped, nil
	case !rs.mayRestore(c, st.key, st.stores()):
		return keyspace.StepDenied, nil
	case c.Watched(st.db, st.key).Writes > 0:
		return keyspace.StepSkipped, nil
	}
	old, exists := x.LookupWrite(st.key)
	switch {
	case !st.stores():
		x.DeleteIn(st.db, st.key)
		return keyspace.StepDeleted, nil
	case exists && st.action == "CREATE":
		return keyspace.StepSkipped, nil
	case st.expireAt != keyspace.NoExpire && st.expireAt <= x.Now:
		return keyspace.StepExpired, nil
	}
	outcome, freed := keyspace.StepCreated, int64(0)
	if exists {
		outcome, freed = keyspace.StepOverwritten, old.MemoryUsed()
	}
	if st.staged() {
		if !stagingIntact(x.KS, c, st.db, r) {
			return 0, errRestoreSync
		}
		if _, found := x.LookupWrite(stagingKey(x.KS, r)); !found { // all of its fields have expired
			return keyspace.StepExpired, nil
		}
		x.StoreStaged(stagingKey(x.KS, r), st.key, st.expireAt)
		return outcome, nil
	}
	value, err := x.ReadDump(st.key, st.dump)
	if err != nil {
		return 0, fmt.Errorf("ERR bad dump of %.100q: %w", st.key, err)
	}
	if until := value.Ref().LivesUntil(); until != keyspace.NoExpire && until < x.Now {
		return keyspace.StepExpired, nil
	}
	if !rs.hasRoom(x.KS, value.Ref().MemoryUsed()-freed) {
		return 0, errRestoreOOM
	}
	x.StoreDump(value, st.expireAt)
	rs.env.Indexes.Update() // so that the next step counts their memory
	return outcome, nil
}

// hasRoom reports whether the data may grow by so many bytes without causing an eviction.
func (rs *Restorer) hasRoom(ks *keyspace.Keyspace, bytes int64) bool {
	limit := rs.env.MaxMemory.Load()
	return limit == 0 || bytes <= 0 || ks.MemoryUsed()-rs.env.Indexes.PendingMemory()+bytes+restoreHeadroom <= limit
}

// mayRestore applies the user's rules for RESTORE, or for DEL, to a key.
func (rs *Restorer) mayRestore(c Client, key []byte, stores bool) bool {
	if c.Unrestricted() {
		return true
	}
	args := [][]byte{[]byte("DEL"), key}
	if stores {
		args = [][]byte{[]byte("RESTORE"), key, []byte("0"), nil}
	}
	cmd, err := rs.env.Table.Lookup(args)
	return err == nil && c.Permit(cmd, args) == nil
}

// stagingKey has a numbered suffix where that is needed to put it in one of the shard's slots.
func stagingKey(ks *keyspace.Keyspace, r *keyspace.Restore) []byte {
	key := []byte(command.StagingPrefix + r.ID)
	if st := ks.Ownership(); st != nil && !st.Owned().Empty() {
		owned, base := st.Owned(), len(key)
		for n := int64(1); !owned.Has(slot.Of(key)); n++ {
			key = strconv.AppendInt(append(key[:base], ':'), n, 10)
		}
	}
	return key
}

// dropStaged deletes the staging key, which SWAPDB may have moved to any database.
func dropStaged(x *command.Ctx, r *keyspace.Restore) {
	key := stagingKey(x.KS, r)
	for db := range x.KS.NumDBs() {
		x.DeleteIn(db, key)
	}
}

// stagingIntact reports whether the staging key holds exactly what this client has put there.
func stagingIntact(ks *keyspace.Keyspace, c Watcher, db int, r *keyspace.Restore) bool {
	w := c.Watched(db, stagingKey(ks, r))
	return w.exact() && w.staging && w.Writes == 0
}

func (rs *Restorer) stage(x *command.Ctx, c Watcher) error {
	r, err := ownRestore(x, c)
	if err != nil {
		return err
	}
	key, first := stagingKey(x.KS, r), command.EqualFold(x.Args[5], "FIRST")
	db, err := restoreDB(x, x.Args[3])
	if err != nil {
		return err
	}
	if err := checkServed(x, x.Args[4]); err != nil {
		return err
	}
	args := slices.Concat(x.Args[6:7], [][]byte{key}, x.Args[7:])
	cmd, err := rs.env.Table.Lookup(args)
	switch {
	case err != nil:
		return err
	case !first && !command.EqualFold(x.Args[5], "NEXT"):
		return command.ErrSyntax
	case !buildsOneKey(cmd):
		return fmt.Errorf("ERR '%s' cannot build a staged value", cmd.FullName())
	case !rs.mayRestore(c, x.Args[4], true):
		return command.Error("DENIEDKEY this user may not restore the key")
	case !first && !stagingIntact(x.KS, c, db, r):
		return errRestoreSync
	case first:
		dropStaged(x, r)
		c.Watch(db, key, x.Now)
	}
	w := c.Watched(db, key)
	w.staging = false // until this piece is in
	if !rs.hasRoom(x.KS, stagedGrowth(x, db, args)) {
		dropStaged(x, r)
		return errRestoreOOM
	}
	out := resp.Writer{Later: true}
	c.Call(db, &out, cmd, args)
	if len(out.B) > 0 && out.B[0] == '-' {
		return command.Error(bytes.TrimSpace(out.B[1:]))
	}
	w.staging, w.Writes = true, 0
	x.Out.OK()
	return nil
}

// buildsOneKey reports whether a command writes its first argument and touches no other key.
func buildsOneKey(cmd *command.Command) bool {
	return cmd.Flags&(command.Write|command.Blocking|command.MovableKeys|command.Admin) == command.Write &&
		cmd.First == 1 && cmd.Last == 1 && cmd.Flags&command.OtherDB == 0
}

// stagedGrowth bounds the memory that a command adds to the staging key.
func stagedGrowth(x *command.Ctx, db int, args [][]byte) (n int64) {
	for _, a := range args {
		n += 2*int64(len(a)) + stagedElement
	}
	if ref, ok := x.KS.DB(db).Lookup(args[1]); ok && ref.Type() == keyspace.TypeString {
		n += ref.MemoryUsed() // its buffer may double
	}
	return n
}
