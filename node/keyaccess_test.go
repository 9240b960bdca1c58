package node_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

// Key patterns protect only the keys that a request names. Every command that names none, or uses others too,
// is declared in accessRules or in checkedByHandler.

// accessRules are the reasons why a command needs no check of key patterns, each with what its row must say.
var accessRules = map[string]struct {
	holds    func(*command.Command) bool
	commands string
}{
	"it uses no keys": {func(c *command.Command) bool { return !c.Keyspace && c.Flags&command.Write == 0 }, `
		acl|cat acl|genpass acl|whoami asking auth client|id client|getname client|setname client|setinfo client|capa client|getredir
		client|caching client|trackinginfo client|info client|no-touch client|fresh client|reply cluster|info cluster|keyslot
		cluster|links cluster|myid cluster|myshardid cluster|nodes cluster|shards cluster|slots command command|count command|info
		command|docs command|list command|getkeys command|getkeysandflags discard echo hello lolwut memory|purge memory|malloc-stats
		multi ping punsubscribe quit readonly readwrite reset select sunsubscribe time unsubscribe unwatch wait waitaof`},
	"it shows names and sizes but no values, as in Redis": {func(c *command.Command) bool { return c.Flags&command.Write == 0 }, `
		cluster|countkeysinslot cluster|getkeysinslot cluster|slot-stats clusterscan dbsize ft._list ft.explain keys memory|stats
		memory|doctor pubsub|channels pubsub|numsub pubsub|numpat pubsub|shardchannels pubsub|shardnumsub randomkey scan`},
	"its messages name only keys that the user has read or may read": {func(c *command.Command) bool { return !c.Keyspace }, `
		client|tracking`},
	"channel patterns apply": {func(c *command.Command) bool { return c.Channels != nil }, `
		psubscribe publish spublish ssubscribe subscribe`},
	"each command that it runs is checked": {func(c *command.Command) bool { return c.Flags&(command.RunScript|command.RunQueue) != 0 }, `
		eval eval_ro evalsha evalsha_ro exec fcall fcall_ro`},
	"all users of @scripting share the code, as in Redis": {func(c *command.Command) bool { return c.Categories&command.CatScripting != 0 }, `
		function|dump function|list function|stats function|kill function|load function|delete function|flush function|restore
		script|debug script|exists script|flush script|kill script|load script|show`},
	"it is for administrators, and -@dangerous denies it": {func(c *command.Command) bool { return c.Categories&command.CatDangerous != 0 }, `
		acl|deluser acl|dryrun acl|getuser acl|list acl|load acl|log acl|save acl|setuser acl|users bgrewriteaof bgsave client|list
		client|kill client|no-evict client|unblock client|pause client|unpause cluster|addslots cluster|addslotsrange cluster|bumpepoch
		cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget
		cluster|meet cluster|replicas cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot
		cluster|slaves config|get config|set config|resetstat config|rewrite debug failover flushall flushdb import|begin import|resume
		import|apply import|end import|read import|status info lastsave latency|doctor latency|graph latency|histogram latency|history
		latency|latest latency|reset liverestore|status liverestore|begin liverestore|watch liverestore|stage liverestore|apply
		liverestore|cancel module|list module|load module|loadex module|unload monitor pfselftest psync replconf replicaof role save
		shutdown slaveof slowlog|get slowlog|len slowlog|reset snapshot|begin snapshot|read snapshot|end swapdb sync
		export|stop export|commit export|resume export|status`},
}

// checkedByHandler has a request for another user's data, and how its reply begins, for each command that applies
// key patterns itself.
var checkedByHandler = map[string]struct{ request, reply string }{
	"ft.create":      {"FT.CREATE new PREFIX 1 hr: SCHEMA name TAG", "-NOPERM"},
	"ft.alter":       {"FT.ALTER hr SCHEMA ADD name AS n NUMERIC", "-NOPERM"},
	"ft.dropindex":   {"FT.DROPINDEX hr", "-NOPERM"},
	"ft.aliasadd":    {"FT.ALIASADD new hr", "-NOPERM"},
	"ft.aliasupdate": {"FT.ALIASUPDATE new hr", "-NOPERM"},
	"ft.aliasdel":    {"FT.ALIASDEL staff", "-NOPERM"},
	"ft.info":        {"FT.INFO hr", "-NOPERM"},
	"ft.search":      {"FT.SEARCH hr *", "*1 :0"},
	"ft.aggregate":   {"FT.AGGREGATE hr * LOAD *", "*1 :0"},
	"ft.hybrid":      {"FT.HYBRID hr SEARCH * VSIM @v $q PARAMS 2 q aaaa", "*8 +total_results :0"},
	"ft.tagvals":     {"FT.TAGVALS hr name", "*0"},
	"ft.cursor|read": {"FT.CURSOR READ hr <cursor>", "-Cursor not found"},
	"ft.cursor|del":  {"FT.CURSOR DEL hr <cursor>", "-Cursor does not exist"},
	"sort":           {"SORT shop:ids GET hr:*->name", "-ERR GET option of SORT denied"},
	"sort_ro":        {"SORT_RO shop:ids BY hr:*->name ALPHA", "-ERR BY option of SORT denied"},
}

func namesAllItsKeys(c *command.Command) bool {
	return !c.Keyspace && c.Flags&command.NoMandatoryKeys == 0 &&
		slices.ContainsFunc(c.KeySpecs, func(s command.KeySpec) bool { return s.Flags&command.KeyNot == 0 })
}

func TestCommandsWithoutKeysDeclareAnAccessRule(t *testing.T) {
	declared := map[string]int{}
	for name := range checkedByHandler {
		declared[name]++
	}
	for reason, rule := range accessRules {
		for name := range strings.FieldsSeq(rule.commands) {
			declared[name]++
			if c := node.Table().Find([]byte(name)); c == nil || !rule.holds(c) {
				t.Errorf("%s does not exist, or its row contradicts %q", name, reason)
			}
		}
	}
	for _, top := range node.Table().All() {
		for _, c := range append([]*command.Command{top}, top.Sub...) {
			if c.Handler != nil && c.Name != "help" && !namesAllItsKeys(c) && declared[c.FullName()] != 1 {
				t.Errorf("key patterns do not restrict %s: declare it once, in accessRules or checkedByHandler", c.FullName())
			}
		}
	}
}

// newClient returns a function that runs a request on a new primary, and checks how the reply begins.
func newClient(t *testing.T) func(request, want string) (reply []string) {
	e := engine.New(engine.Config{})
	enginetest.Lead(e)
	s := e.NewSession(1, engine.Peer{}, nil)
	return func(request, want string) []string {
		t.Helper()
		raw, err := s.Do(t.Context(), strings.Fields(request)...)
		if err != nil {
			t.Fatal(err)
		}
		reply := strings.Fields(string(raw))
		if got := strings.Join(reply, " "); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %.200q, want %q", request, got, want)
		}
		return reply
	}
}

func TestHandlersApplyKeyPatterns(t *testing.T) {
	for _, c := range checkedByHandler {
		do := newClient(t)
		do("HSET hr:1 name ann v aaaa", ":2")
		do("HSET hr:2 name bob", ":1")
		do("RPUSH shop:ids 1 2", ":2")
		do("FT.CREATE hr PREFIX 1 hr: SCHEMA name TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2", "+OK")
		do("FT.ALIASADD staff hr", "+OK")
		page := do("FT.AGGREGATE hr * LOAD * WITHCURSOR COUNT 1", "*2")
		request := strings.ReplaceAll(c.request, "<cursor>", page[len(page)-1][1:])

		do("ACL SETUSER default resetkeys ~shop:*", "+OK")
		denied := do(request, c.reply)
		do("ACL SETUSER default allkeys", "+OK")
		if allowed := do(request, ""); allowed[0][0] == '-' || slices.Equal(allowed, denied) {
			t.Errorf("%s with all keys: %q", request, allowed)
		}
	}
}

func TestOptionsDoNotHideKeys(t *testing.T) {
	do := newClient(t)
	do("SET hr:pay 100", "+OK")
	do("GEOADD shop:places 8 47 zurich", ":1")
	do("RPUSH shop:list 1", ":1")
	for _, key := range []string{"hr:jobs", "news"} {
		do("XADD "+key+" 1 f v", "$3 1-0")
		do("XGROUP CREATE "+key+" streams 0", "+OK")
	}

	do("ACL SETUSER default resetkeys ~shop:* ~by ~STREAMS %R~news", "+OK")
	for _, request := range []string{
		"GEORADIUS shop:places 8 47 200 km STORE shop:near STORE hr:pay",
		"GEORADIUS shop:missing 8 47 200 km STORE shop:near STORE hr:pay",
		"GEORADIUSBYMEMBER shop:places zurich 200 km STOREDIST shop:near STOREDIST hr:pay",
		"SORT shop:list STORE by STORE hr:pay",
		"XREADGROUP COUNT 1 GROUP streams shop:me STREAMS hr:jobs >",
		"XREADGROUP GROUP streams c NOACK STREAMS news >",
	} {
		do(request, "-NOPERM")
		do("EVAL return(redis.call(unpack(ARGV))) 0 "+request, "-ERR ACL failure in script")
	}
	do("GEORADIUS shop:places 8 47 200 km STORE by STORE shop:near", ":1")
	do("XREAD STREAMS news 0", "*1")

	do("ACL SETUSER default allkeys", "+OK")
	do("GET hr:pay", "$3 100")
}

func TestJSONFiltersNeedReadAccess(t *testing.T) {
	do := newClient(t)
	for _, key := range []string{"hidden", "open"} {
		do("JSON.SET "+key+` $ {"staff":[{"pay":5,"x":0}]}`, "+OK")
	}
	do("ACL SETUSER default resetkeys %W~hidden ~open", "+OK")
	for _, path := range []string{"$.staff[?(@.pay>4)].x", "$.staff[?(@.pay>6)].x", "$..[?(@.pay==5)].x", ".staff[?(@.pay>4)].x"} {
		for _, request := range []string{"JSON.SET hidden @ 1 XX", "JSON.SET hidden @ 1", "JSON.MERGE hidden @ 1", "JSON.MSET open $.a 1 hidden @ 1", "JSON.DEBUG MEMORY hidden @"} {
			do(strings.Replace(request, "@", path, 1), "-NOPERM")
		}
	}
	do("JSON.MSET open $.staff[?(@.pay>4)].x 1 hidden $.staff[*].x 1", "+OK")
	do(`JSON.SET hidden $["[?(@.why)]"] "?"`, "+OK")
	do("JSON.DEBUG MEMORY hidden", ":")

	for _, top := range node.Table().All() {
		for _, c := range append([]*command.Command{top}, top.Sub...) {
			if top.Group == "json" && slices.ContainsFunc(c.KeySpecs, func(s command.KeySpec) bool { return s.Flags&command.KeyAccess == 0 }) {
				t.Errorf("%s evaluates filters without read access", c.FullName())
			}
		}
	}
}
