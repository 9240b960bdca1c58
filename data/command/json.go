package command

import (
	"errors"
	"sync"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// The JSON commands follow RedisJSON 8.8, or valkey-json (json_dialect.go). Their effects are JSON commands whose path is
// the text of a jsondoc.Pointer, so that replaying the log never evaluates a path.

// EventModule is the class of the notifications of JSON commands.
const EventModule EventClass = 'd'

// RedisJSON's errors. Some have no code.
const (
	errJSONWrongType   Error = "WRONGTYPE Existing key has wrong Redis type"
	errJSONNoKey       Error = "ERR could not perform this operation on a key that doesn't exist"
	errJSONNoPath      Error = "ERR Path does not exist"
	errJSONNotRoot     Error = "ERR new objects must be created at the root"
	errJSONNotStatic   Error = "Err wrong static path"
	errJSONNotUTF8     Error = "Couldn't parse as UTF-8 string"
	errJSONNotInteger  Error = "Couldn't parse as integer"
	errJSONOverflow    Error = "ERR numeric overflow"
	errJSONOutOfBounds Error = "ERR index out of bounds"
	errJSONOperand     Error = "ERR bad input number"
	errJSONNotFinite   Error = "ERR result is not a number"

	errJSONNoArray  = errJSONNoPath + " or not an array"
	errJSONNoObject = errJSONNoPath + " or not an object"
)

func errJSONExpected(kind jsondoc.Kind) Error {
	return errorf("WRONGTYPE wrong type of path value - expected %s", kind)
}

func jsonRows() []*Command {
	row := func(name, since string, arity int, flags Flags, run func(*Ctx) error, summary string) *Command {
		return &Command{Name: name, Summary: summary, Group: "json", Since: since, Arity: arity, Flags: flags, Categories: CatJSON,
			KeySpecs: one(KeyRO | KeyAccess), Handler: jsonHandler(run)}
	}
	write := func(name, since string, arity int, flags Flags, reply ReplyKind, run func(*Ctx) error, summary string) *Command {
		cmd := row(name, since, arity, flags, run, summary)
		cmd.KeySpecs = one(KeyRW | KeyAccess | KeyUpdate)
		cmd.Reply, cmd.Effects = reply, EffectsOneValue // it may log the whole document
		return cmd
	}
	const grows = Write | DenyOOM
	set := write("json.set", "1.0.0", -4, grows, ReplyShort, jsonSet, "Sets a JSON document or values in it")
	set.KeySpecs, set.Prepare = one(KeyRW|KeyUpdate), prepareJSON
	merge := write("json.merge", "2.6.0", -4, grows, ReplyShort, jsonMerge, "Applies a merge patch to JSON values")
	merge.KeySpecs, merge.Prepare = one(KeyRW|KeyUpdate), prepareJSON
	mset := write("json.mset", "2.6.0", -4, grows, ReplyShort, jsonMSet, "Sets values in several JSON documents")
	mset.KeySpecs, mset.Effects = []KeySpec{Keys(1, -1, 3, KeyRW|KeyUpdate)}, EffectsValues
	mget := row("json.mget", "1.0.0", -3, ReadOnly, jsonMGet, "Returns a path's values from several JSON documents")
	mget.KeySpecs = []KeySpec{Keys(1, -2, 1, KeyRO|KeyAccess)}
	memory := row("memory", "1.0.0", -3, ReadOnly, jsonDebugMemory, "Returns the memory that JSON values use")
	memory.KeySpecs = []KeySpec{Key(2, KeyRO)}
	fields := row("fields", "1.0.0", -3, ReadOnly, jsonDebugFields.debug, "Counts the values in JSON values")
	depth := row("depth", "1.0.0", 3, ReadOnly, jsonDebugDepth.debug, "Returns the length of the longest path in a JSON document")
	fields.KeySpecs, depth.KeySpecs = []KeySpec{Key(2, KeyRO|KeyAccess)}, []KeySpec{Key(2, KeyRO|KeyAccess)}
	for _, cmd := range []*Command{set, merge, mset, memory} {
		readsWithFilter(cmd)
	}
	return []*Command{
		set, merge, mset, mget,
		row("json.get", "1.0.0", -2, ReadOnly, jsonGet, "Returns JSON values as text"),
		row("json.resp", "1.0.0", -2, ReadOnly, jsonResp, "Returns JSON values as RESP"),
		row("json.type", "1.0.0", -2, ReadOnly, jsonType, "Returns the types of JSON values"),
		write("json.del", "1.0.0", -2, Write, ReplyShort, jsonDel, "Deletes JSON values"),
		write("json.forget", "1.0.0", -2, Write, ReplyShort, jsonDel, "Deletes JSON values"),
		write("json.clear", "2.0.0", -2, Write, ReplyShort, jsonClear, "Empties JSON arrays and objects, and sets numbers to 0"),
		write("json.toggle", "2.0.0", -2, Write, ReplyValues, jsonToggle, "Negates JSON booleans"),
		write("json.numincrby", "1.0.0", 4, Write, ReplyValues, jsonAdd.run, "Adds to JSON numbers"),
		write("json.nummultby", "1.0.0", 4, Write, ReplyValues, jsonMultiply.run, "Multiplies JSON numbers"),
		write("json.numpowby", "2.0.0", 4, Write, ReplyValues, jsonPower.run, "Raises JSON numbers to a power"),
		write("json.strappend", "1.0.0", -3, grows, ReplyValues, jsonStrAppend, "Appends to JSON strings"),
		row("json.strlen", "1.0.0", -2, ReadOnly, jsonStrLen.run, "Returns the lengths of JSON strings"),
		write("json.arrappend", "1.0.0", -3, grows, ReplyValues, jsonArrAppend, "Appends to JSON arrays"),
		write("json.arrinsert", "1.0.0", -5, grows, ReplyValues, jsonArrInsert, "Inserts into JSON arrays"),
		write("json.arrpop", "1.0.0", -2, Write, ReplyValues, jsonArrPop, "Removes and returns an element of JSON arrays"),
		write("json.arrtrim", "1.0.0", 5, Write, ReplyValues, jsonArrTrim, "Trims JSON arrays to a range"),
		row("json.arrindex", "1.0.0", -4, ReadOnly, jsonArrIndex, "Finds a value in JSON arrays"),
		row("json.arrlen", "1.0.0", -2, ReadOnly, jsonArrLen.run, "Returns the lengths of JSON arrays"),
		row("json.objkeys", "1.0.0", -2, ReadOnly, jsonObjKeys.run, "Returns the names in JSON objects"),
		row("json.objlen", "1.0.0", -2, ReadOnly, jsonObjLen.run, "Counts the members of JSON objects"),
		{Name: "json.debug", Summary: "Inspects JSON documents", Group: "json", Since: "1.0.0", Arity: -2, Categories: CatJSON, Sub: []*Command{
			memory, fields, depth,
			{Name: "help", Summary: "Explains the subcommands", Since: "1.0.0", Arity: 2, Flags: ReadOnly, Categories: CatJSON, Handler: func(c *Ctx) {
				c.Out.BulkStrings([]string{"MEMORY <key> [path] - reports memory usage", "FIELDS <key> [path] - counts values",
					"DEPTH <key>         - reports the longest path's length", "HELP                - this message"})
			}},
		}},
	}
}

// jsonHandler adapts a function that either replies, or changes nothing and returns an error.
func jsonHandler(run func(*Ctx) error) func(*Ctx) {
	return func(c *Ctx) {
		if err := run(c); err != nil && c.valkeyClient() {
			c.Error(valkeyError(err))
		} else if err != nil {
			c.Error(jsonError(err))
		}
	}
}

func jsonError(err error) Error {
	if reply, ok := errors.AsType[Error](err); ok {
		return reply
	}
	if errors.Is(err, jsondoc.ErrNotUTF8) {
		return errJSONNotUTF8
	}
	return Error("ERR " + err.Error())
}

// readJSON is LookupRead of a document, which is nil if the key does not exist.
func (c *Ctx) readJSON(key []byte) (*keyspace.JSON, error) { return jsonOf(c.LookupRead(key)) }

// writeJSON is readJSON with LookupWrite.
func (c *Ctx) writeJSON(key []byte) (*keyspace.JSON, error) { return jsonOf(c.LookupWrite(key)) }

func jsonOf(ref keyspace.Ref, found bool) (*keyspace.JSON, error) {
	doc := ref.JSON()
	if found && doc == nil {
		return nil, errJSONWrongType
	}
	return doc, nil
}

var wordLegacyRoot = []byte(".")

// optionalPath is the only argument after the key, or the root if there is none.
func (c *Ctx) optionalPath(rest [][]byte) ([]byte, error) {
	switch len(rest) {
	case 0:
		return wordLegacyRoot, nil
	case 1:
		return rest[0], nil
	}
	return nil, wrongArity(c.Cmd)
}

// jsonInts reads the arguments from i on into dst, as far as there are any.
func (c *Ctx) jsonInts(i int, dst ...*int64) error {
	for n := 0; n < len(dst) && i+n < len(c.Args); n++ {
		var ok bool
		if *dst[n], ok = resp.ParseInt(c.Args[i+n]); !ok {
			return errJSONNotInteger
		}
	}
	return nil
}

// parsedJSON is the value argument of JSON.SET or JSON.MERGE.
type parsedJSON struct {
	value jsondoc.Value
	err   error
}

func (p parsedJSON) MemoryUsed() int64 { return int64(p.value.Memory()) }

func prepareJSON(args [][]byte, _ keyspace.Config) Prepared {
	v, err := jsondoc.Parse(args[3])
	return parsedJSON{v, err}
}

// valueArgument is the value of JSON.SET or JSON.MERGE. A large one was parsed without the engine's lock.
func (c *Ctx) valueArgument() (jsondoc.Value, error) {
	if p, ok := c.prepared().(parsedJSON); ok {
		return p.value, p.err
	}
	return jsondoc.Parse(c.Args[3])
}

var jsonTable = sync.OnceValue(func() *Table { return NewTable(jsonRows()) })

// IsJSON reports whether a full name, in any case, is that of a JSON command.
func IsJSON(name string) bool { return jsonTable().Find([]byte(name)) != nil }
