package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// Upper bounds on the size of replies, which spare most writes a savepoint. A bound that is too high costs only that.
// Each command's row says which kind of bound applies (command.ReplyKind).

const (
	// argumentReply bounds a number, an ID or a position, of which a reply may have one for each argument.
	argumentReply = 64
	// valueReply is how many times larger a collection can be in a reply than in memory, as with small integers.
	valueReply = 8
	// entryNames bounds the field names that a stream entry shares with others, at the default stream-node-max-bytes.
	entryNames = 4 << 10
)

// replyMayExceed reports whether a request writes, and may have a reply of more than room bytes. 0 means no limit.
func replyMayExceed(s *Session, cmd *command.Command, args [][]byte, room int64) bool {
	switch {
	case room == 0 || room >= noBound/2:
		return false
	case cmd.Flags&command.Write != 0:
		// The steps of imports and restores have no keys, and cannot be undone.
		return len(cmd.KeySpecs) > 0 && replyBound(s, cmd, args, 0, room) > room
	case cmd.Reply != command.ReplyQueue || s.tx == nil || s.tx.flags&command.Write == 0:
		return false
	}
	return restMayExceed(s, s.tx, 0, room)
}

// replyFits reports whether the reply to a request surely takes at most room bytes.
func replyFits(s *Session, cmd *command.Command, args [][]byte, room int64) bool {
	if cmd.Reply != command.ReplyQueue {
		return replyBound(s, cmd, args, 0, room) <= room
	}
	return s.tx == nil || !restMayExceed(s, s.tx, 0, room)
}

// boundIsTight reports whether a request's reply is usually about as large as its bound.
func boundIsTight(cmd *command.Command, args [][]byte) bool {
	kind := replyKindOf(cmd, args)
	return kind == command.ReplyEnd || (kind == command.ReplyElement && cmd.Categories&(command.CatHash|command.CatList) == 0)
}

// boundIsAlwaysTight reports whether the size of a command's reply is always known well enough, whatever its options.
func boundIsAlwaysTight(cmd *command.Command) bool {
	kind := cmd.Reply
	return kind == command.ReplyShort || kind == command.ReplyOld || (kind != command.ReplyPop && boundIsTight(cmd, nil))
}

// restMayExceed reports whether the replies to a transaction's commands, from the index next on, may take more than room.
func restMayExceed(s *Session, tx *transaction, next int, room int64) bool {
	unknown := false
	for _, q := range tx.commands[next:] {
		// A path with many matches can have multiplied a document.
		if (unknown || q.cmd.Categories&command.CatJSON != 0) && replyKindOf(q.cmd, q.args) != command.ReplyShort {
			return true
		}
		if room -= replyBound(s, q.cmd, q.args, tx.memory, room); room < 0 {
			return true
		}
		unknown = unknown || outgrowsArguments(q.cmd)
	}
	return false
}

// outgrowsArguments reports whether a key may name a value after a command that is larger by more than its arguments.
func outgrowsArguments(cmd *command.Command) bool {
	if cmd.Flags&command.Expands != 0 {
		return true
	}
	const expanding = command.CatBitmap | command.CatHyperLogLog
	return cmd.Flags&command.Write != 0 && (len(cmd.KeySpecs) > 1 || cmd.Categories&expanding != 0)
}

// replyKindOf is the kind of a request's reply. It is never ReplyUnstated, ReplyPop or ReplyOld.
func replyKindOf(cmd *command.Command, args [][]byte) command.ReplyKind {
	switch cmd.Reply {
	case command.ReplyUnstated:
		return command.ReplyUnbounded
	case command.ReplyPop:
		if len(args) == 2 {
			return command.ReplyEnd
		}
		return command.ReplyValues
	case command.ReplyOld:
		for _, option := range args[3:] {
			if command.EqualFold(option, "GET") {
				return command.ReplyElement
			}
		}
		return command.ReplyShort
	default:
		return cmd.Reply
	}
}

// replyBound is the most bytes of a request's reply. queued is the memory of its transaction, whose earlier commands may have
// added that much to any value; 0 without one. The bound may be loose where it is far below room.
func replyBound(s *Session, cmd *command.Command, args [][]byte, queued, room int64) int64 {
	kind, fixed := replyKindOf(cmd, args), argumentReply*int64(len(args))
	switch kind {
	case command.ReplyShort:
		return fixed
	case command.ReplyUnbounded:
		return noBound
	}
	if len(cmd.KeySpecs) == 0 && len(args) > 1 { // PING and ECHO
		return fixed + int64(len(args[1]))
	}
	keys, _ := cmd.AppendKeys(s.e.undo.keys[:0], args) // the handler reports a syntax error
	size := queued * int64(max(len(keys), 1))
	for _, key := range keys {
		ref, found := s.e.ks.DB(s.db).Lookup(args[key.Index])
		switch size += int64(len(args[key.Index])); {
		case !found:
		case kind == command.ReplyEnd && queued == 0:
			size += endBound(ref, room/4, cmd.TakesFirst != nil && cmd.TakesFirst(args))
			if ref.ExpireAt() == keyspace.NoExpire {
				return fixed + size // the first key that exists is the one that is popped
			}
		case kind == command.ReplyEnd, kind == command.ReplyElement:
			size += ref.MemoryUsed()
		case ref.Type() == keyspace.TypeStream:
			size += valueReply*ref.MemoryUsed() + entryNames*min(int64(ref.Stream().Len()), mostEntries(cmd, args))
		default:
			size += valueReply * ref.MemoryUsed()
		}
	}
	if kind == command.ReplyRepeated {
		size = min(size, noBound/int64(len(args))) * int64(len(args))
	}
	return fixed + size
}

// endBound bounds the first or the last element of a value. It does not look at those of a value below enough bytes.
func endBound(ref keyspace.Ref, enough int64, front bool) int64 {
	size := ref.MemoryUsed()
	switch {
	case size < enough:
	case ref.Type() == keyspace.TypeList:
		elements := ref.List().Iterate(front)
		element, _ := elements.Next()
		return int64(len(element))
	case ref.Type() == keyspace.TypeZSet:
		z, rank := ref.ZSet(), 0
		if !front {
			rank = z.Len() - 1
		}
		member, _ := z.At(rank)
		return int64(len(member))
	}
	return size
}

// mostEntries bounds how many entries of one stream a request returns.
func mostEntries(cmd *command.Command, args [][]byte) int64 {
	const firstOption = 4
	most := int64(noBound)
	for i := firstOption; cmd.Flags&command.NoCount == 0 && i+1 < len(args) && !command.EqualFold(args[i], "STREAMS"); i++ {
		if command.EqualFold(args[i], "COUNT") {
			if most, _ = resp.ParseInt(args[i+1]); most <= 0 {
				most = noBound
			}
		}
	}
	return most
}
