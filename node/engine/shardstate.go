package engine

import "github.com/redoubtdb/redoubt/data/command"

// Shard state (see package keyspace) is logged when the log has room. The commands that change it
// are not writes, so they succeed on this node either way.

// mayLogState reports whether the unit under way may log size bytes of shard state.
func (e *Engine) mayLogState(size int64) bool {
	t := e.term
	if t == nil {
		return false
	}
	return e.admission.granted() || e.mode() == command.Primary && !t.Full() && t.Admit(size) == nil
}

// logState adds an effect on shard state to the unit under way.
func (e *Engine) logState(effect string, args ...string) {
	words := [][]byte{[]byte(effect)}
	for _, a := range args {
		words = append(words, []byte(a))
	}
	e.unit.Add(0, words...)
}
