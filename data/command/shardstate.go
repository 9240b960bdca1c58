package command

import (
	"bytes"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/wal"
)

// The effects that change shard state (see package keyspace), from level.Scripts on. They are in
// no table, so no client can send them; a Replayer applies them itself.
const (
	// EffectAddScript has one argument, the script's source.
	EffectAddScript = statePrefix + "ADDSCRIPT"
	// EffectEvictScript has one argument, the script's SHA-1.
	EffectEvictScript = statePrefix + "EVICTSCRIPT"
	// EffectFlushScripts has no argument.
	EffectFlushScripts = statePrefix + "FLUSHSCRIPTS"
	// EffectNotify has the two fields of a keyspace.NotifyOverride as its arguments.
	EffectNotify = statePrefix + "NOTIFY"

	// effectReplies has the words of a replyset.Change, from level.Resumption on. Its name is short because every
	// forwarded write has one.
	effectReplies = statePrefix + "R"
	// EffectAgeReplies has no argument, and begins the next generation of those records.
	EffectAgeReplies = statePrefix + "AGEREPLIES"

	statePrefix = "STATE."
)

// IsStateEffect reports whether an effect changes shard state, and so no key.
func IsStateEffect(args [][]byte) bool { return bytes.HasPrefix(args[0], []byte(statePrefix)) }

var wordReplies = []byte(effectReplies)

// LogReplies adds the change of a connection's record to a unit.
func LogReplies(u *wal.Unit, c replyset.Change) {
	switch {
	case len(c.References) > 0:
		u.Add(0, wordReplies, c.Update, c.Session, c.References)
	case len(c.Session) > 0:
		u.Add(0, wordReplies, c.Update, c.Session)
	default:
		u.Add(0, wordReplies, c.Update)
	}
}

// referringChange finds the effect of LogReplies that has references. A unit has at most one. at is -1 if it has none.
func referringChange(effects []wal.Effect) (_ replyset.Change, at int) {
	for i := range effects {
		if args := effects[i].Args; len(args) == 4 && IsRepliesEffect(args) {
			return replyset.Change{Update: args[1], Session: args[2], References: args[3]}, i
		}
	}
	return replyset.Change{}, -1
}

// IsRepliesEffect reports whether an effect is that of LogReplies.
func IsRepliesEffect(args [][]byte) bool { return len(args) > 0 && string(args[0]) == effectReplies }

// applyStateEffect applies an effect on shard state, and reports whether it is one.
func applyStateEffect(ks *keyspace.Keyspace, args [][]byte) bool {
	switch name, n := string(args[0]), len(args)-1; {
	case name == effectReplies && n == 1:
		return ks.Replies().Apply(replyset.Change{Update: args[1]})
	case name == effectReplies && n == 2:
		return ks.Replies().Apply(replyset.Change{Update: args[1], Session: args[2]})
	case name == EffectAgeReplies && n == 0:
		ks.Replies().Age()
	case name == EffectAddScript && n == 1:
		ks.Scripts().Put(scriptset.Sum(args[1]), string(args[1]))
	case name == EffectEvictScript && n == 1:
		ks.Scripts().Delete(string(args[1]))
	case name == EffectFlushScripts && n == 0:
		ks.Scripts().Clear()
	case name == EffectNotify && n == 2:
		ks.SetNotifyOverride(keyspace.NotifyOverride{Value: string(args[1]), Replaces: string(args[2])})
	default:
		return applyMoveEffect(ks, args) || applyIndexEffect(ks, args) || n == 1 && replayRestore(ks, name, args[1])
	}
	return true
}
