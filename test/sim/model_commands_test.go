package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// What the client of the model test sends. Keys are named kind:{tag}number.

var (
	modelDBs = []int{0, 3}
	// modelTags has a hash tag in each eighth of the slots.
	modelTags = func() (tags []string) {
		for n := 0; len(tags) < 8; n++ {
			if tag := fmt.Sprintf("{t%d}", n); slot.Of([]byte(tag))*8/slot.Count == len(tags) {
				tags = append(tags, tag)
			}
		}
		return tags
	}()
)

// valueKinds has the commands of each data type, with the placeholders of model.expand. The first write creates a key.
// No result depends on chance or on the moment of execution.
var valueKinds = map[string]struct{ writes, reads []string }{
	"string": {
		[]string{"APPEND KEY WORD", "SET KEY NUM", "SET KEY WORD PXAT LATER", "INCRBY KEY NUM", "SETBIT KEY NUM 1", "MSET KEY WORD OTHER NUM", "BITOP OR KEY KEY OTHER"},
		[]string{"GET KEY"},
	},
	"blob": { // makes a move take several batches
		[]string{"SETRANGE KEY 17000 WORD", "SETRANGE KEY NUM WORD"},
		[]string{"DEBUG DIGEST-VALUE KEY"},
	},
	"hash": {
		[]string{"HSET KEY color WORD n NUM fNUM 1", "HSET KEY text WORD extra WORD", "HSET KEY fNUM LONG", "HINCRBY KEY n NUM", "HDEL KEY color text", "HPEXPIREAT KEY LATER FIELDS 1 n"},
		[]string{"HGETALL KEY", "HPEXPIRETIME KEY FIELDS 1 n"},
	},
	"list": {
		[]string{"RPUSH KEY WORD NUM", "LPUSH KEY LONG", "LPOP KEY", "LMOVE KEY OTHER LEFT RIGHT", "LREM KEY 1 WORD", "LTRIM KEY 1 -1"},
		[]string{"LRANGE KEY 0 -1"},
	},
	"set": {
		[]string{"SADD KEY NUM", "SADD KEY WORD LONG", "SREM KEY WORD", "SMOVE KEY OTHER WORD", "SUNIONSTORE KEY KEY OTHER"},
		[]string{"SMEMBERS KEY"},
	},
	"zset": {
		[]string{"ZADD KEY NUM mNUM", "ZINCRBY KEY 0.NUM WORD", "ZADD KEY NUM LONG", "ZPOPMIN KEY", "ZUNIONSTORE KEY 2 KEY OTHER", "GEOADD KEY NUM 52.5 place"},
		[]string{"ZRANGE KEY 0 -1 WITHSCORES"},
	},
	"hll": {
		[]string{"PFADD KEY NUM WORD", "PFMERGE KEY OTHER"},
		[]string{"GETRANGE KEY 16 -1"}, // after the cached count
	},
	"stream": {
		[]string{"XADD KEY 1-* f WORD", "XGROUP CREATE KEY g 0 MKSTREAM", "XREADGROUP GROUP g WORD COUNT 1 STREAMS KEY >", "XACK KEY g 1-0", "XDEL KEY 1-1", "XTRIM KEY MAXLEN 2"},
		[]string{"XRANGE KEY - +", "XINFO STREAM KEY", "XINFO GROUPS KEY", "XPENDING KEY g"},
	},
	"json": {
		[]string{`JSON.MERGE KEY $ {"color":"WORD","n":NUM,"v":[NUM],"list":[],"fNUM":null}`, `JSON.SET KEY $ {"text":"WORD","n":NUM,"list":[1.5,{"n":1}]}`, `JSON.SET KEY $.text "WORD"`,
			"JSON.NUMINCRBY KEY $..n NUM", `JSON.ARRAPPEND KEY $.list "LONG"`, "JSON.ARRPOP KEY $.list", "JSON.DEL KEY $.color"},
		[]string{"JSON.GET KEY"},
	},
}

var (
	kindNames     = slices.Sorted(maps.Keys(valueKinds))
	genericWrites = []string{"DEL KEY", "PEXPIREAT KEY LATER", "PERSIST KEY", "RENAME KEY OTHER", "COPY KEY OTHER REPLACE", "MOVE KEY 3", "COPY KEY OTHER DB 0"}
)

// modelIndexes has the arguments of FT.CREATE, and the field that FT.ALTER adds.
var modelIndexes = map[string]struct{ create, extra string }{
	"hashes":    {"PREFIX 1 hash: FILTER !(@n>80) SCHEMA color TAG n NUMERIC text TEXT", "extra TAG"},
	"documents": {"ON JSON PREFIX 1 json: SCHEMA $.color AS color TAG $.n AS n NUMERIC $.text AS text TEXT $.v AS v VECTOR FLAT 6 TYPE BFLOAT16 DIM 1 DISTANCE_METRIC L2", "$.extra AS extra TAG"},
}

const modelAlias = "alias"

// Common scripts and libraries are sent to all shards, and local ones only to the shard that serves their hash tag.
// Each runs the command in its arguments.
const commonScript = "return redis.pcall(unpack(ARGV))"

func localScript(tag string) string  { return commonScript + " -- " + tag }
func localLibrary(tag string) string { return "local_" + strings.Trim(tag, "{}") }

func libraryCode(name string, version int) string {
	return fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function(_, args) return {%d, redis.pcall(unpack(args))} end)", name, version)
}

func oneOf[T any](m *model, choices ...T) T { return choices[m.rand.IntN(len(choices))] }

func (m *model) expand(template, kind, tag string) []string {
	n := m.rand.IntN(4) / 3
	return strings.Fields(strings.NewReplacer(
		"KEY", fmt.Sprint(kind, ":", tag, n), "OTHER", fmt.Sprint(kind, ":", tag, 1-n),
		"NUMINCRBY", "NUMINCRBY", "NUM", strconv.Itoa(m.rand.IntN(100)),
		"WORD", oneOf(m, "red", "green", "blue"), "LONG", strings.Repeat("x", 60+m.rand.IntN(600)),
		"LATER", strconv.FormatInt(time.Now().Add(24*time.Hour).UnixMilli(), 10),
	).Replace(template))
}

// both runs a command or transaction on the cluster and on the oracle, and compares the replies.
func (m *model) both(tag string, db int, commands ...[]string) {
	m.note("  db %d: %.60q", db, commands)
	if got, want := replyText(m.client.do(tag, db, commands...)), replyText(m.oracle.do(tag, db, commands...)); got != want {
		m.t.Fatalf("%q in database %d: got %.300q, want %.300q", commands, db, got, want)
	}
}

// broadcast is modelClient.broadcast on the cluster and on the oracle.
func (m *model) broadcast(slots slot.Set, db int, command ...string) (rounds int) {
	m.note("  db %d, slots %v: %.60q", db, slots, command)
	m.oracle.broadcast(slots, db, command...)
	return m.client.broadcast(slots, db, command...)
}

func (m *model) everywhere(command ...string) { m.broadcast(slot.All(), 0, command...) }

func slotOfTag(tag string) (s slot.Set) {
	s.Add(slot.Of([]byte(tag)))
	return s
}

// populate writes a key of each kind with each hash tag.
func (m *model) populate() {
	for _, tag := range modelTags {
		var writes [][]string
		for _, kind := range kindNames {
			writes = append(writes, m.expand(valueKinds[kind].writes[0], kind, tag))
		}
		m.both(tag, 0, writes...)
	}
}

func (m *model) randomWrite(tag string) []string {
	kind := oneOf(m, kindNames...)
	if m.rand.IntN(6) == 0 {
		return m.expand(oneOf(m, genericWrites...), kind, tag)
	}
	return m.expand(oneOf(m, valueKinds[kind].writes...), kind, tag)
}

func (m *model) write() { m.writeEvery(0) }

// writeEvery sends random writes: plain, and in transactions, scripts and functions, some of which are aborted.
func (m *model) writeEvery(pause time.Duration) {
	for range 30 {
		time.Sleep(pause)
		tag, db := oneOf(m, modelTags...), modelDBs[m.rand.IntN(4)/3]
		write := m.randomWrite(tag)
		call := func(command, name string) []string { return append([]string{command, name, "1", tag}, write...) }
		switch m.rand.IntN(10) {
		case 0:
			m.both(tag, db, call("EVAL", localScript(tag)))
		case 1:
			m.both(tag, db, call("EVALSHA", scriptset.Sum([]byte(oneOf(m, commonScript, localScript(tag))))))
		case 2:
			m.both(tag, db, call("FCALL", oneOf(m, "common1", "common2", localLibrary(tag))))
		case 3, 4, 5:
			m.both(tag, db, write, m.randomWrite(tag), m.randomWrite(tag), m.randomWrite(tag))
		case 6:
			m.abort(tag, db, write)
		default:
			m.both(tag, db, write)
		}
	}
}

// abort sends a unit that exceeds the memory limit of scripts after some writes. The oracle never sees it.
func (m *model) abort(tag string, db int, write []string) {
	const script = "redis.call('SET', KEYS[1], 1) redis.pcall(unpack(ARGV)) string.rep('x', 1e9)"
	commands := [][]string{append([]string{"EVAL", script, "1", tag}, write...)}
	if m.rand.IntN(3) > 0 {
		global := oneOf(m, "FLUSHALL", "FLUSHDB", "FUNCTION FLUSH", "SCRIPT FLUSH", "CONFIG SET notify-keyspace-events Kg", "FT.DROPINDEX hashes DD")
		commands = [][]string{m.randomWrite(tag), m.randomWrite(tag), strings.Fields(global), commands[0]}
	}
	m.note("  db %d, aborted: %.60q", db, commands)
	if got := replyText(m.client.do(tag, db, commands...)); !strings.Contains(got, "rolled back") {
		m.t.Fatalf("%q in database %d: got %.300q", commands, db, got)
	}
}

// expire lets a key and a hash field expire.
func (m *model) expire() {
	tag, at := oneOf(m, modelTags...), time.Now().Add(200*time.Millisecond)
	commands := [][]string{
		m.expand(fmt.Sprint("PEXPIREAT KEY ", at.UnixMilli()), oneOf(m, kindNames...), tag),
		m.expand(fmt.Sprint("HPEXPIREAT KEY ", at.UnixMilli(), " FIELDS 1 color"), "hash", tag),
	}
	m.note("  %q", commands)
	for _, c := range []*modelClient{m.client, m.oracle} { // the replies depend on whether a request was held
		m.ok(c.do(tag, 0, commands...).Err)
	}
	time.Sleep(time.Until(at) + time.Millisecond)
}

func (m *model) define(command string) { m.both(oneOf(m, modelTags...), 0, strings.Fields(command)) }

func (m *model) changeIndexes() {
	for _, name := range slices.Sorted(maps.Keys(modelIndexes)) {
		m.define("FT.CREATE " + name + " " + modelIndexes[name].create)
		m.define(oneOf(m, "FT.ALTER "+name+" SCHEMA ADD "+modelIndexes[name].extra, "FT.ALIASADD alias "+name, "FT.ALIASUPDATE alias "+name,
			"FT.ALIASDEL alias", "FT.DROPINDEX "+name+oneOf(m, "", " DD")))
	}
}

func (m *model) loadLocalLibrary(tag string) {
	m.broadcast(slotOfTag(tag), 0, "FUNCTION", "LOAD", "REPLACE", libraryCode(localLibrary(tag), 0))
}

func (m *model) changeLibraries() {
	switch common := oneOf(m, "common1", "common2"); m.rand.IntN(5) {
	case 0:
		m.everywhere("FUNCTION", "FLUSH")
	case 1:
		m.everywhere("FUNCTION", "DELETE", common)
	default:
		m.everywhere("FUNCTION", "LOAD", "REPLACE", libraryCode(common, m.rand.IntN(100)))
	}
	m.loadLocalLibrary(oneOf(m, modelTags...))
}

func (m *model) changeScripts() {
	m.everywhere(oneOf(m, []string{"SCRIPT", "LOAD", commonScript}, []string{"SCRIPT", "FLUSH"})...)
}

func (m *model) changeNotifications() {
	events := oneOf(m, "", "Ex", "KA")
	m.configureNodes(events)
	m.everywhere("CONFIG", "SET", "notify-keyspace-events", events)
}

// defineAll creates every kind of state outside keys that a client can.
func (m *model) defineAll() {
	for _, name := range slices.Sorted(maps.Keys(modelIndexes)) {
		m.define("FT.CREATE " + name + " " + modelIndexes[name].create)
	}
	m.define("FT.ALIASUPDATE alias hashes")
	m.everywhere("FUNCTION", "LOAD", "REPLACE", libraryCode("common1", 0))
	m.everywhere("SCRIPT", "LOAD", commonScript)
	m.everywhere("CONFIG", "SET", "notify-keyspace-events", "Ex")
	for _, tag := range modelTags {
		m.loadLocalLibrary(tag)
		m.both(tag, 0, []string{"EVAL", localScript(tag), "1", tag, "PING"})
	}
}

// flush empties one database or all, and then writes the same keys again.
func (m *model) flush() {
	m.flushShards(oneOf(m, modelDBs...), oneOf(m, "FLUSHALL", "FLUSHALL", "FLUSHDB"))
	m.compare()
	m.populate()
}

func (m *model) flushShards(db int, command string) (rounds int) {
	defer func() { m.flushed = time.Now() }()
	return m.broadcast(slot.All(), db, command)
}
