package movedriver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/moves"
	"github.com/redoubtdb/redoubt/wal"
)

// State outside keys moves with the slots, because commands on their keys depend on it.
//
// Clients do not know a target without slots, so it mirrors the source. That also removes what an earlier attempt has
// left. A target with slots gets its changes from clients, so it only adds what it lacks, at the fence.

// sharedState is the source's state outside keys.
type sharedState struct {
	ks       *keyspace.Keyspace
	replayer *command.Replayer
	owned    slot.Set // by the source
	loaded   uint64   // the last entry that ks was loaded with
	changed  bool     // since it was last shared
}

// keepShared takes over the state outside keys of a keyspace that was loaded up to an entry.
func keepShared(from *keyspace.Keyspace, loaded uint64) *sharedState {
	ks := keyspace.New(keyspace.Config{})
	s := &sharedState{ks: ks, replayer: command.NewReplayer(table(), ks, nil), loaded: loaded}
	for name, code := range from.Libraries().All() {
		ks.Libraries().Put(name, code)
	}
	for sha, source := range from.Scripts().All() {
		ks.Scripts().Put(sha, source)
	}
	if o := from.NotifyOverride(); o != nil {
		ks.SetNotifyOverride(*o)
	}
	*ks.Indexes() = *from.Indexes()
	s.owned = slot.All()
	if st := from.Ownership(); st != nil {
		s.owned = st.Owned()
	}
	return s
}

func (j *job) closeShared() {
	if j.shared != nil {
		j.shared.ks.Close()
		j.shared = nil
	}
}

// loadShared reads the source's state again, for a move that continues after its copy.
func (j *job) loadShared(ctx context.Context, source Source) error {
	ks, loaded, err := source.load(ctx, slot.Set{})
	if err != nil {
		return err
	}
	defer ks.Close()
	j.shared = keepShared(ks, loaded.Seq)
	return nil
}

// follow applies an effect of the source's log, if it changes the state.
func (s *sharedState) follow(effect wal.Effect, seq uint64) error {
	if seq <= s.loaded || !changesShared(effect.Args) {
		return nil
	}
	s.changed, effect.DB = true, 0
	return s.replayer.Apply([]wal.Effect{effect})
}

func changesShared(args [][]byte) bool {
	switch string(args[0]) {
	case command.EffectAddScript, command.EffectEvictScript, command.EffectFlushScripts, command.EffectNotify:
		return true
	}
	return command.EqualFold(args[0], "FUNCTION") || command.IsIndexEffect(args) || command.IsIndexBuildEffect(args)
}

// share logs what the target needs of the source's state, in batches. phase is Copying, Following or Fenced.
func (j *job) share(ctx context.Context, phase migration.Phase) error {
	var b sharedBatch
	in := &moves.Incoming{Shared: func(target *keyspace.Keyspace, checkLibrary func(code string) error) (_ []wal.Effect, err error) {
		b = sharedBatch{source: j.shared.ks, target: target, room: j.batchSize}
		if st := target.Ownership(); st.Owned().Empty() && !st.Has(migration.Ready) {
			b.mirror()
			return b.effects, nil
		}
		if phase != migration.Following {
			err = b.addMissing(checkLibrary)
		}
		if phase != migration.Fenced { // it only finds a conflict before any key is copied
			b = sharedBatch{}
		}
		if err != nil && j.shared.owned.Minus(j.move.Slots).Empty() {
			return nil, fmt.Errorf("shard %d cannot give its last slots to shard %d: %w; load the same version on both, or delete one", j.move.Source, j.move.Target, err)
		}
		return b.effects, nil
	}}
	for j.shared.changed = false; ; {
		if err := j.send(ctx, in); err != nil || !b.incomplete {
			return err
		}
		in.Size = j.batchSize // so that the next batches wait for commits
	}
}

// sharedBatch computes the next effects for the target. It does no I/O.
type sharedBatch struct {
	source, target *keyspace.Keyspace
	room           int64 // bytes
	effects        []wal.Effect
	incomplete     bool
}

func (b *sharedBatch) add(words ...string) {
	if b.incomplete = b.room <= 0; b.incomplete {
		return
	}
	var f wal.Effect
	for _, word := range words {
		f.Args, b.room = append(f.Args, []byte(word)), b.room-int64(len(word))
	}
	b.effects = append(b.effects, f)
}

// mirror makes the target's state equal to the source's.
func (b *sharedBatch) mirror() {
	if all := command.AllIndexesEffect(b.source.Indexes()); !slices.EqualFunc(all, command.AllIndexesEffect(b.target.Indexes()), bytes.Equal) {
		b.effects = append(b.effects, wal.Effect{Args: all})
	}
	b.mirrorFailures()
	if o, own := b.source.NotifyOverride(), b.target.NotifyOverride(); o != nil && (own == nil || *own != *o) {
		b.add(command.EffectNotify, o.Value, o.Replaces)
	}
	for name := range b.target.Libraries().All() {
		if _, found := b.source.Libraries().Get(name); !found {
			b.add("FUNCTION", "DELETE", name)
		}
	}
	for name, code := range b.source.Libraries().All() {
		if own, _ := b.target.Libraries().Get(name); own != code {
			b.add("FUNCTION", "LOAD", "REPLACE", code)
		}
	}
	for sha := range b.target.Scripts().All() {
		if !b.source.Scripts().Has(sha) {
			b.add(command.EffectEvictScript, sha)
		}
	}
	b.addScripts(b.source.Scripts().Bytes())
}

// mirrorFailures keeps the target from building the indexes that have failed on the source.
func (b *sharedBatch) mirrorFailures() {
	for _, d := range b.source.Indexes().All() {
		var want, have keyspace.IndexBuild
		if d.Build.State == keyspace.IndexFailed {
			want = d.Build
		}
		if own := b.target.Indexes().Get(d.Name); own != nil && slices.Equal(own.Args, d.Args) {
			have = own.Build
		}
		if want != have {
			b.effects = append(b.effects, wal.Effect{Args: command.IndexBuildEffect(d.Name, want)})
		}
	}
}

// addMissing adds the libraries and scripts that the target lacks. It skips libraries that conflict with the
// target's, and returns an error for the first of them.
func (b *sharedBatch) addMissing(checkLibrary func(code string) error) (conflict error) {
	for name, code := range b.source.Libraries().All() {
		own, found := b.target.Libraries().Get(name)
		if own == code || b.incomplete {
			continue
		}
		err := errors.New("the target has different code")
		if !found {
			err = checkLibrary(code)
		}
		if err == nil {
			b.add("FUNCTION", "LOAD", "REPLACE", code)
		} else if conflict == nil {
			conflict = fmt.Errorf("its function library %.100q would be lost (%.200v)", name, err)
		}
	}
	b.addScripts(maxBatch) // a whole cache would prolong the fence, and displace the target's own scripts
	return conflict
}

// addScripts adds those that the target lacks among so many bytes of the source's newest scripts.
func (b *sharedBatch) addScripts(newest int64) {
	left := b.source.Scripts().Bytes()
	for sha, source := range b.source.Scripts().All() {
		if left <= newest && !b.target.Scripts().Has(sha) {
			b.add(command.EffectAddScript, source)
		}
		left -= int64(len(source))
	}
}
