package leftout

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

var table = sync.OnceValue(func() *command.Table { return command.NewTable(command.Data()) })

// follow minds what an ordinary request does to absent keys, and returns what has the same
// outcome without them. It relies on the request having succeeded at the source.
func (l *List) follow(db int, args request) []request {
	cmd, err := table().Lookup(args)
	if err != nil {
		return []request{args}
	}
	if cmd.Categories&command.CatJSON != 0 {
		return l.followJSON(db, cmd, args)
	}
	switch cmd.Name {
	case "flushall":
		clear(l.absent)
	case "flushdb":
		delete(l.absent, db)
	case "swapdb":
		a, _ := number(args, 1)
		b, _ := number(args, 2)
		l.absent[a], l.absent[b] = l.absent[b], l.absent[a]
	case "expire", "pexpire", "expireat", "pexpireat", "persist":
		if v, ok := l.absent[db][string(args[1])]; ok {
			l.put(db, args[1], value{v.kind, expiry(cmd.Name, args)})
		}
	case "move":
		to, _ := number(args, 2)
		l.copy(db, args[1], to, args[1])
		delete(l.absent[db], string(args[1]))
	case "rename", "renamenx":
		return l.rename(db, args)
	case "copy":
		to := db
		if at := find(args, 3, "DB"); at > 0 {
			to, _ = number(args, at+1)
		}
		if l.copy(db, args[1], to, args[2]) {
			return []request{words("SELECT", digits(int64(to))), words("DEL", args[2]), words("SELECT", digits(int64(db))), args}
		}
	default:
		return append(l.replace(db, cmd, args), args)
	}
	return []request{args}
}

// followJSON drops the changes to documents that were left out. Such a key stays absent until it is deleted.
func (l *List) followJSON(db int, cmd *command.Command, args request) []request {
	perKey, kept := len(args)-1, request{args[0]}
	if cmd.Name == "json.mset" {
		perKey = 3
	}
	for part := range slices.Chunk(args[1:], perKey) {
		if _, absent := l.absent[db][string(part[0])]; !absent {
			kept = append(kept, part...)
		}
	}
	if (cmd.Name == "json.del" || cmd.Name == "json.forget") && (len(args) == 2 || is(args, 2, "$", ".")) {
		delete(l.absent[db], string(args[1]))
	}
	if len(kept) == 1 {
		return nil
	}
	return []request{kept}
}

// copy makes one key as absent as another is, and reports whether they are.
func (l *List) copy(db int, key []byte, toDB int, to []byte) bool {
	v, absent := l.absent[db][string(key)]
	if absent {
		l.put(toDB, to, v)
	} else {
		delete(l.absent[toDB], string(to))
	}
	return absent
}

func (l *List) rename(db int, args request) []request {
	from, to := args[1], args[2]
	switch {
	case !l.copy(db, from, db, to):
		return []request{args}
	case bytes.Equal(from, to):
		return nil
	}
	delete(l.absent[db], string(from))
	// Unlike RENAME, this is right whether the key is there or not.
	return []request{words("DEL", to), words("COPY", from, to), words("DEL", from)}
}

// replace forgets the absent keys of a request, which has deleted them or made them ordinary
// ones. It returns what has to be run before.
func (l *List) replace(db int, cmd *command.Command, args request) (before []request) {
	keys, _ := cmd.AppendKeys(nil, args) // who runs it is told
	for _, k := range keys {
		key := args[k.Index]
		v, absent := l.absent[db][string(key)]
		delete(l.absent[db], string(key))
		options := keys[len(keys)-1].Index + 2
		if !absent || cmd.Name != "set" && cmd.Name != "msetex" || find(args, options, "XX") < 0 && find(args, options, "KEEPTTL") < 0 || find(args, options, "NX") > 0 {
			continue
		}
		// These options ask for the key that was there, of whatever type.
		standIn := words("SET", key, []byte{}, []byte("NX"))
		if v.expireAt > 0 {
			standIn = append(standIn, words("PXAT", digits(v.expireAt))...)
		}
		before = append(before, standIn)
	}
	return before
}

// expiry is the time that a command gives its key, 0 for none.
func expiry(name string, args request) int64 {
	if name == "persist" {
		return 0
	}
	at, _ := resp.ParseInt(args[2])
	if name == "expire" || name == "expireat" {
		at *= 1000
	}
	if name == "expire" || name == "pexpire" {
		at += time.Now().UnixMilli()
	}
	return at
}
