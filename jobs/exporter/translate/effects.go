package translate

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/wal"
)

// farFuture is a time in the year 3871, in Unix milliseconds. Redis limits a field's expiry to 46 bits.
const farFuture = "60000000000000"

var table = sync.OnceValue(func() *command.Table { return command.NewTable(command.Data(), command.LibraryEffects()) })

// Entry returns the replication stream for the payload of a log entry, or nothing if it changes no data. The stream
// selects its own database, and a unit of several commands is a transaction.
//
// Errors: ErrUnsupported, ErrResharding, and those of a malformed entry.
func (t Target) Entry(payload []byte) (stream []byte, err error) {
	var unit []wal.Effect
	selected := -1
	err = wal.EachUnit(payload, func(effects []wal.Effect) (err error) {
		unit = unit[:0]
		for _, f := range effects {
			if unit, err = t.appendEffect(unit, f); err != nil {
				return err
			}
		}
		if len(unit) > 1 {
			stream = AppendCommand(stream, "MULTI")
		}
		for _, f := range unit {
			if f.DB != selected {
				stream, selected = AppendCommand(stream, "SELECT", strconv.Itoa(f.DB)), f.DB
			}
			stream = AppendCommand(stream, f.Args...)
		}
		if len(unit) > 1 {
			stream = AppendCommand(stream, "EXEC")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return stream, nil
}

// AppendCommand appends a command to a replication stream.
func AppendCommand[T string | []byte](stream []byte, args ...T) []byte {
	stream = redcon.AppendArray(stream, len(args))
	for _, a := range args {
		stream = redcon.AppendBulk(stream, []byte(a))
	}
	return stream
}

// appendEffect appends the commands that have an effect's result on the target.
func (t Target) appendEffect(unit []wal.Effect, f wal.Effect) ([]wal.Effect, error) {
	args := f.Args
	if st := command.LoggedOwnership(args); command.IsMigration(args) || st != nil && len(st.Moves()) > 0 {
		return nil, ErrResharding
	}
	if command.IsStateEffect(args) || command.IsImportEffect(args) {
		return unit, nil
	}
	cmd, err := table().Lookup(args)
	if err != nil {
		return nil, fmt.Errorf("%w: %.40q", command.ErrBadEffect, args[0])
	}
	if what, key := t.lacks(cmd, args); what != "" {
		return nil, t.unsupported("%s, on key %.200q of database %d", what, key, f.DB)
	}
	switch cmd.FullName() {
	case "restore":
		f.Args = slices.Clone(args)
		f.Args[3], err = t.convertDump(f.DB, args[1], args[3])
	case "xclaim":
		if command.EqualFold(args[5], "TIME") { // without IDs, Redis 7.0 would not create the consumer
			f.Args = [][]byte{[]byte("XGROUP"), []byte("CREATECONSUMER"), args[1], args[2], args[3]}
		}
	case "xadd", "xtrim":
		if trimsAcked(args) {
			unit, f = append(unit, f), finishTrim(f)
		}
	case "zadd", "zremrangebyscore", "zrangestore", "zunionstore", "zinterstore":
		f.Args = plainScores(cmd.Name, args)
	case "bitfield": // Redis reads a type up to a NUL, and Valkey refuses it
		f.Args = slices.Clone(args)
		for i := 2; i < len(args); i++ {
			f.Args[i], _, _ = bytes.Cut(args[i], []byte{0})
		}
	case "hsetex":
		if !t.hasHSetEx() {
			return append(unit, splitHSetEx(f)...), t.checkDatabase(f.DB)
		}
	case "hpersist":
		// Even on a replica, Redis's HPERSIST skips a field whose time has passed. Its HPEXPIREAT does not.
		if !t.Valkey {
			unit = append(unit, wal.Effect{DB: f.DB, Args: append([][]byte{[]byte("HPEXPIREAT"), args[1], []byte(farFuture)}, args[2:]...)})
		}
	case "move":
		err = t.checkDatabase(number(args[2]))
	case "copy":
		err = t.checkDatabase(number(args[len(args)-2]))
	case "swapdb":
		err = t.checkDatabase(max(number(args[1]), number(args[2])))
	case "function|load":
		err = t.checkLibrary(string(args[len(args)-1]))
	case "function|restore":
		err = rdb.RestoreLibraries(args[2], func(_, code string) error { return t.checkLibrary(code) })
	}
	return append(unit, f), cmp.Or(err, t.checkDatabase(f.DB))
}

func (t Target) hasHSetEx() bool { return t.hasRedis(8, 0) || t.format() == rdb.Valkey9 }

// splitHSetEx rewrites HSETEX key PXAT time FIELDS n field value ...
func splitHSetEx(f wal.Effect) []wal.Effect {
	key, pairs := f.Args[1], f.Args[6:]
	expire := append([][]byte{[]byte("HPEXPIREAT"), key}, f.Args[3:6]...)
	for pair := range slices.Chunk(pairs, 2) {
		expire = append(expire, pair[0])
	}
	return []wal.Effect{{DB: f.DB, Args: append([][]byte{[]byte("HSET"), key}, pairs...)}, {DB: f.DB, Args: expire}}
}

// lacks describes the command or option of an effect that the target does not have, and returns the key that it writes.
func (t Target) lacks(cmd *command.Command, args [][]byte) (what string, key []byte) {
	is := func(i int, words ...string) bool {
		return i < len(args) && slices.ContainsFunc(words, func(w string) bool { return command.EqualFold(args[i], w) })
	}
	has, option, key := true, "", args[min(1, len(args)-1)]
	switch cmd.Name {
	case "hpexpireat", "hpersist", "hsetex":
		has, option = t.format() >= rdb.Redis74, " (hash fields with an expiry)"
		if has && is(2, "KEEPTTL") {
			has, option = t.hasHSetEx(), " KEEPTTL (a change of a hash field that keeps its expiry)"
		}
	case "bitop":
		has, option, key = is(1, "AND", "OR", "XOR", "NOT") || t.hasRedis(8, 2), " "+string(args[1]), args[2]
	case "xadd", "xtrim":
		has, option = !trimsAcked(args) || t.hasRedis(8, 2), " ACKED"
	case "zunionstore", "zinterstore":
		for i := 3 + number(args[2]); i < len(args); i++ {
			if is(i, "COUNT") {
				has, option = t.hasRedis(8, 8), " AGGREGATE COUNT"
			}
		}
	case "xcfgset", "xidmprecord", "xnack":
		has = t.format() == rdb.Redis88
	default:
		has = t.hasCommand(cmd)
	}
	if has {
		return "", nil
	}
	return strings.ToUpper(cmd.FullName()) + option, key
}

func (t Target) hasCommand(cmd *command.Command) bool {
	if cmd.Group == "json" {
		return t.JSON && (!t.Valkey || cmd.Name != "json.merge")
	}
	major, rest, _ := strings.Cut(cmd.Since, ".")
	minor, _, _ := strings.Cut(rest, ".")
	return t.hasRedis(number(major), number(minor))
}

// number reads a number that the primary has validated.
func number[T string | []byte](text T) int {
	n, _ := strconv.Atoi(string(text))
	return n
}
