package engine

import (
	"strings"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Upper bounds on the size of replies, which spare most writes a savepoint. A bound that is too high costs only that.

const (
	// argumentReply bounds a number, an ID or a position, of which a reply may have one for each argument.
	argumentReply = 64
	// valueReply is how many times larger a collection can be in a reply than in memory, as with small integers.
	valueReply = 8
	// entryNames bounds the field names that a stream entry shares with others, at the default stream-node-max-bytes.
	entryNames = 4 << 10
)

// replyKind is what bounds a command's reply.
type replyKind uint8

const (
	replyShort    replyKind = iota // the number of its arguments
	replyElement                   // one string or element of each key
	replyEnd                       // the first or last element of a key
	replyPop                       // replyEnd, or with a count replyValues
	replyValues                    // the values of its keys
	replyRepeated                  // its key's value, once for each argument
	replyOld                       // SET: replyElement with the option GET
	replyUnbounded
	replyQueue // EXEC
)

// namedReplies has the exceptions to this rule: a write has a short reply, and any other command an unbounded one.
var namedReplies = map[replyKind]string{
	replyShort: "exists touch type ttl pttl expiretime pexpiretime dbsize strlen getbit bitcount bitpos bitfield_ro pfcount " +
		"llen hlen hstrlen hexists httl hpttl scard sismember smismember zcard zcount zlexcount zscore zmscore zrank zrevrank " +
		"xlen geodist select unwatch publish spublish multi discard watch readonly readwrite asking",
	replyElement: "get mget getrange getset getdel getex hget lindex ping echo",
	replyEnd:     "blpop brpop lmove blmove rpoplpush brpoplpush bzpopmin bzpopmax",
	replyPop:     "lpop rpop spop zpopmin zpopmax",
	replyValues: "lrange lmpop blmpop hgetall hkeys hvals hgetdel smembers zrange zrevrange zrangebyscore zrevrangebyscore " +
		"zrangebylex zrevrangebylex zmpop bzmpop xrange xrevrange xreadgroup xautoclaim json.arrpop json.arrappend " +
		"json.arrinsert json.arrtrim json.strappend json.toggle json.numincrby json.nummultby json.numpowby",
	replyRepeated:  "hmget hgetex xclaim",
	replyOld:       "set",
	replyUnbounded: "sort georadius georadiusbymember pfdebug",
	replyQueue:     "exec",
}

// replyKinds has the replyKind of each command, by its number.
type replyKinds []replyKind

func newReplyKinds(t *command.Table) replyKinds {
	named := map[string]replyKind{}
	for kind, names := range namedReplies {
		for name := range strings.FieldsSeq(names) {
			named[name] = kind
		}
	}
	kinds := make(replyKinds, t.Size())
	for _, top := range t.All() {
		for _, c := range append([]*command.Command{top}, top.Sub...) {
			kind, ok := named[c.FullName()]
			if !ok && c.Flags&command.Write == 0 {
				kind = replyUnbounded
			}
			kinds[c.Number()] = kind
		}
	}
	return kinds
}

// mayExceed reports whether a request writes, and may have a reply of more than room bytes. 0 means no limit.
func (k replyKinds) mayExceed(s *Session, cmd *command.Command, args [][]byte, room int64) bool {
	switch {
	case room == 0 || room >= noBound/2:
		return false
	case cmd.Flags&command.Write != 0:
		// The steps of imports and restores have no keys, and cannot be undone.
		return len(cmd.KeySpecs) > 0 && k.bound(s, cmd, args, 0, room) > room
	case k[cmd.Number()] != replyQueue || s.tx == nil || s.tx.flags&command.Write == 0:
		return false
	}
	return k.restMayExceed(s, s.tx, 0, room)
}

// within reports whether the reply to a request surely takes at most room bytes.
func (k replyKinds) within(s *Session, cmd *command.Command, args [][]byte, room int64) bool {
	if k[cmd.Number()] != replyQueue {
		return k.bound(s, cmd, args, 0, room) <= room
	}
	return s.tx == nil || !k.restMayExceed(s, s.tx, 0, room)
}

// tight reports whether a request's reply is usually about as large as its bound.
func (k replyKinds) tight(cmd *command.Command, args [][]byte) bool {
	kind := k.of(cmd, args)
	return kind == replyEnd || kind == replyElement && cmd.Categories&(command.CatHash|command.CatList) == 0
}

// alwaysTight reports whether the size of a command's reply is always known well enough, whatever its options.
func (k replyKinds) alwaysTight(cmd *command.Command) bool {
	kind := k[cmd.Number()]
	return kind == replyShort || kind == replyOld || (kind != replyPop && k.tight(cmd, nil))
}

// restMayExceed reports whether the replies to a transaction's commands, from the index next on, may take more than room.
func (k replyKinds) restMayExceed(s *Session, tx *transaction, next int, room int64) bool {
	unknown := false
	for _, q := range tx.commands[next:] {
		// A path with many matches can have multiplied a document.
		if (unknown || q.cmd.Categories&command.CatJSON != 0) && k.of(q.cmd, q.args) != replyShort {
			return true
		}
		if room -= k.bound(s, q.cmd, q.args, tx.memory, room); room < 0 {
			return true
		}
		unknown = unknown || outgrowsArguments(q.cmd)
	}
	return false
}

// outgrowsArguments reports whether a key may name a value after a command that is larger by more than its arguments.
func outgrowsArguments(cmd *command.Command) bool {
	switch cmd.Name {
	case "select", "swapdb", "setrange", "restore":
		return true
	}
	const expanding = command.CatBitmap | command.CatHyperLogLog
	return cmd.Flags&command.Write != 0 && (len(cmd.KeySpecs) > 1 || cmd.Categories&expanding != 0)
}

// of is the kind of a request's reply. It is neither replyPop nor replyOld.
func (k replyKinds) of(cmd *command.Command, args [][]byte) replyKind {
	switch kind := k[cmd.Number()]; kind {
	case replyPop:
		if len(args) == 2 {
			return replyEnd
		}
		return replyValues
	case replyOld:
		for _, option := range args[3:] {
			if command.EqualFold(option, "GET") {
				return replyElement
			}
		}
		return replyShort
	default:
		return kind
	}
}

// bound is the most bytes of a request's reply. queued is the memory of its transaction, whose earlier commands may have
// added that much to any value; 0 without one. The bound may be loose where it is far below room.
func (k replyKinds) bound(s *Session, cmd *command.Command, args [][]byte, queued, room int64) int64 {
	kind, fixed := k.of(cmd, args), argumentReply*int64(len(args))
	switch kind {
	case replyShort:
		return fixed
	case replyUnbounded:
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
		case kind == replyEnd && queued == 0:
			size += endBound(ref, room/4, popsFront(cmd, args))
			if ref.ExpireAt() == keyspace.NoExpire {
				return fixed + size // the first key that exists is the one that is popped
			}
		case kind == replyEnd, kind == replyElement:
			size += ref.MemoryUsed()
		case ref.Type() == keyspace.TypeStream:
			size += valueReply*ref.MemoryUsed() + entryNames*min(int64(ref.Stream().Len()), mostEntries(cmd, args))
		default:
			size += valueReply * ref.MemoryUsed()
		}
	}
	if kind == replyRepeated {
		size = min(size, noBound/int64(len(args))) * int64(len(args))
	}
	return fixed + size
}

// popsFront reports whether a command of the kind replyEnd takes the first element, rather than the last.
func popsFront(cmd *command.Command, args [][]byte) bool {
	switch cmd.Name {
	case "lpop", "blpop", "zpopmin", "bzpopmin":
		return true
	case "lmove", "blmove":
		return command.EqualFold(args[3], "LEFT")
	}
	return false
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
	for i := firstOption; cmd.Name != "xclaim" && i+1 < len(args) && !command.EqualFold(args[i], "STREAMS"); i++ {
		if command.EqualFold(args[i], "COUNT") {
			if most, _ = resp.ParseInt(args[i+1]); most <= 0 {
				most = noBound
			}
		}
	}
	return most
}
