package split

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// ErrDiverged means that a write cannot have succeeded on the data that was read.
var ErrDiverged = errors.New("the copy differs from the source")

// loadKeys is how many keys are read at a time.
const loadKeys = 256

// Transfer changes one key, depending on the values of others.
type Transfer struct {
	DB  int
	Key []byte

	run func(*work) error
}

// Reader runs commands whose first argument is a key, in the write's database and on the data as it was just before
// the write. It must not hide expired keys. An error reply is its error.
type Reader func(commands ...[]string) ([]respreply.Reply, error)

// Run reads what the Transfer depends on, and then emits the commands for its key. It needs memory for the values that it reads.
func (t *Transfer) Run(read Reader, emit func(args ...[]byte) error) error {
	w := &work{key: t.Key, read: read, emit: emit, ks: keyspace.New(keyspace.Config{Databases: 1})}
	defer w.ks.Close()
	return t.run(w)
}

// work is a running Transfer.
type work struct {
	key  []byte
	read Reader
	emit func(args ...[]byte) error
	ks   *keyspace.Keyspace // what was read
}

func missing(key []byte) error { return fmt.Errorf("%w: key %.100q is missing", ErrDiverged, key) }

func (w *work) pushElement(list []byte, index, push string) error {
	r, err := w.read([]string{"LINDEX", string(list), index})
	if err != nil {
		return err
	}
	if r[0].Null {
		return missing(list)
	}
	return w.emit(request(push, w.key, r[0].Text)...)
}

// copyValue copies a value with its expiry. A key that is not required may be one that the import has skipped.
func (w *work) copyValue(from []byte, required bool) error {
	if err := w.load([][]byte{from}); err != nil {
		return err
	}
	if _, ok := w.ks.DB(0).Lookup(from); !ok && required {
		return missing(from)
	}
	return w.store(from)
}

// compute runs a command on copies of its inputs.
func (w *work) compute(cmd *command.Command, args, inputs [][]byte) error {
	if patterns := sortPatterns(cmd, args); len(patterns) > 0 {
		elements, err := w.read([]string{"SORT_RO", string(args[1]), "BY", "nosort"})
		if err != nil {
			return err
		}
		for _, e := range elements[0].List {
			for _, p := range patterns {
				inputs = append(inputs, bytes.Replace(p, []byte("*"), e.Text, 1))
			}
		}
	}
	slices.SortFunc(inputs, bytes.Compare)
	for keys := range slices.Chunk(slices.CompactFunc(inputs, bytes.Equal), loadKeys) {
		if err := w.load(keys); err != nil {
			return err
		}
	}
	var out resp.Writer
	cmd.Handler(&command.Ctx{
		Args: args, Cmd: cmd, KS: w.ks, Mode: command.Primary, Foreign: true, Now: time.Now().UnixMilli(), Level: level.Newest, Out: &out, Unit: new(wal.Unit),
	})
	if reason, failed := bytes.CutPrefix(out.B, []byte("-")); failed {
		return fmt.Errorf("%w: %s", ErrDiverged, bytes.TrimSpace(reason))
	}
	return w.store(w.key)
}

// sortPatterns returns the patterns by which a SORT names further keys, without their hash fields.
func sortPatterns(cmd *command.Command, args [][]byte) (patterns [][]byte) {
	for i := 2; cmd.Name == "sort" && i+1 < len(args); i++ {
		switch {
		case command.EqualFold(args[i], "STORE"):
			i++
		case command.EqualFold(args[i], "BY"), command.EqualFold(args[i], "GET"):
			i++
			if _, rest, ok := bytes.Cut(args[i], []byte("*")); ok {
				end := len(args[i])
				if _, field, _ := bytes.Cut(rest, []byte("->")); len(field) > 0 {
					end -= len("->") + len(field)
				}
				patterns = append(patterns, args[i][:end])
			}
		}
	}
	return patterns
}

// load reads distinct keys.
func (w *work) load(keys [][]byte) error {
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, []string{"DUMP", string(key)}, []string{"PEXPIRETIME", string(key)})
	}
	replies, err := w.read(commands...)
	for i := 0; i < len(keys) && err == nil; i++ {
		if dump := replies[2*i]; !dump.Null {
			err = rdb.Restore(dump.Text, w.ks, w.ks.DB(0), keys[i], replies[2*i+1].Int())
		}
	}
	return err
}

// store replaces the Transfer's key with the local value of a key, if there is one.
func (w *work) store(from []byte) error {
	err := w.emit(request("DEL", w.key)...)
	if v, ok := w.ks.DB(0).Lookup(from); ok && err == nil {
		err = (&datatype.Writer{Emit: w.emit}).Write(w.key, v, v.ExpireAt())
	}
	return err
}
