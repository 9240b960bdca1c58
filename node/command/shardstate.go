package command

import (
	"bytes"

	"github.com/redoubtdb/redoubt/internal/storage/scriptset"
	"github.com/redoubtdb/redoubt/node/keyspace"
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

	statePrefix = "STATE."
)

// IsStateEffect reports whether an effect changes shard state, and so no key.
func IsStateEffect(args [][]byte) bool { return bytes.HasPrefix(args[0], []byte(statePrefix)) }

// applyStateEffect applies an effect on shard state, and reports whether it is one.
func applyStateEffect(ks *keyspace.Keyspace, args [][]byte) bool {
	switch name, n := string(args[0]), len(args)-1; {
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
