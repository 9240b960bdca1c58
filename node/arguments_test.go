package node

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// examples returns forms of an argument, or of all arguments of a command. The first is the shortest, and each
// other one differs from it in one optional or alternative part. Keys are k, and other values 1.
func (d document) examples() (forms [][]string) {
	switch d["type"].Text {
	case "key":
		forms = [][]string{{"k"}}
	case "string", "integer", "double", "unix-time", "pattern":
		forms = [][]string{{"1"}}
	case "oneof":
		for _, a := range d["arguments"].Elems {
			forms = append(forms, documentOf(a).examples()...)
		}
	default:
		forms = sequenceExamples(d["arguments"].Elems)
	}

	for i := range forms {
		forms[i] = append(strings.Fields(d["token"].Text), forms[i]...)
	}
	return forms
}

func sequenceExamples(arguments []commandtest.Value) [][]string {
	choices := make([][][]string, len(arguments))
	shortest := make([][]string, len(arguments))
	for i, v := range arguments {
		a := documentOf(v)
		if slices.ContainsFunc(a["flags"].Elems, func(f commandtest.Value) bool { return f.Text == "optional" }) {
			choices[i] = [][]string{nil}
		}
		choices[i] = append(choices[i], a.examples()...)
		shortest[i] = choices[i][0]
	}

	forms := [][]string{slices.Concat(shortest...)}
	for i := range arguments {
		parts := slices.Clone(shortest)
		for _, choice := range choices[i][1:] {
			parts[i] = choice
			forms = append(forms, slices.Concat(parts...))
		}
	}
	return forms
}

// validValues corrects the examples that a server would refuse before it has read their options.
var validValues = strings.NewReplacer(
	"HELLO 1", "HELLO 2", "USER 1", "USER default", "FLAGS 1", "FLAGS N", " CAPA 1", " CAPA r", "-CAPA 1", "-CAPA r",
	"IFDEQ 1", "IFDEQ 0123456789abcdef", "IFDNE 1", "IFDNE 0123456789abcdef",
	"k GET 1 1", "k GET u8 1", "SET 1 1 1", "SET u8 1 1", "INCRBY 1 1 1", "INCRBY u8 1 1",
	"EVALSHA 1 1", "EVALSHA "+strings.Repeat("a", 40)+" 0", "EVALSHA_RO 1 1", "EVALSHA_RO "+strings.Repeat("a", 40)+" 0",
	"BYPOLYGON 1 1 1", "BYPOLYGON 3 0 0 3 0 0 3",
	// Valkey documents the center as optional, but only a polygon needs none.
	"k BYRADIUS", "k FROMMEMBER 1 BYRADIUS", "k BYBOX", "k FROMMEMBER 1 BYBOX",
)

// keyOfGroup makes the key of examples, so that commands get as far as their options.
var keyOfGroup = map[string]string{
	"string": "SET k 1", "bitmap": "SET k 1", "hash": "HSET k 1 1", "list": "RPUSH k 1", "generic": "RPUSH k 1", "set": "SADD k 1",
	"sorted-set": "ZADD k 1 1", "geo": "GEOADD k 1 1 1", "stream": "XGROUP CREATE k 1 0 MKSTREAM",
}

// notTried are commands whose options no example shows, each with its reason.
var notTried = map[string]string{
	"client|reply":       "it is not answered",
	"clusterscan":        "it needs cluster mode, in which the engine's tests compare its options with Valkey's",
	"cluster|slot-stats": "as CLUSTERSCAN",
}

// examplesOf returns an example of each optional or alternative argument that a server documents for a command.
func examplesOf(name string, d document) (requests []string) {
	forms := d.examples()
	if len(forms) == 1 {
		return nil
	}

	for _, form := range forms {
		if len(form) > 0 {
			request := strings.ToUpper(strings.ReplaceAll(name, "|", " ")) + " " + strings.Join(form, " ")
			requests = append(requests, validValues.Replace(request))
		}
	}
	return requests
}

// askAlone sends a request on a connection of its own, because examples change connections and close them.
func askAlone(t *testing.T, addr, setup, request string) commandtest.Value {
	c := commandtest.Dial(t, addr)
	defer c.Close()
	if setup != "" {
		c.Do("EVAL", "redis.call('FLUSHALL') redis.call('"+strings.ReplaceAll(setup, " ", "','")+"')", "0")
	}
	return replyOf(t, c, strings.Fields(request)...)
}

// unsupportedOptions returns what the manual lists as such, each as a command followed by an option.
func unsupportedOptions(t *testing.T) (listed []string) {
	page, err := os.ReadFile("../docs/reference/compatibility.md")
	if err != nil {
		t.Fatal(err)
	}

	item := regexp.MustCompile(`\*\*Unsupported later options:\*\*[^.]*`).Find(page)
	for _, match := range regexp.MustCompile("`([^`]+)`").FindAllSubmatch(item, -1) {
		listed = append(listed, string(match[1]))
	}
	return listed
}

// hasOption reports whether a request has the command and the option of an entry of unsupportedOptions.
func hasOption(request, entry string) bool {
	space := strings.LastIndexByte(entry, ' ') + 1
	arguments, ok := strings.CutPrefix(request, entry[:space])
	return ok && slices.Contains(strings.Fields(arguments), entry[space:])
}

// TestDocumentedArgumentsAreAccepted: each argument in the COMMAND DOCS of Redis and Valkey is accepted, or is
// refused in the same words as there, or is listed in the manual. What is refused as a whole has its reason in refusal.
func TestDocumentedArgumentsAreAccepted(t *testing.T) {
	t.Parallel()
	snapshots, _ := snapshotProgram(t, "") // for BGSAVE
	ours := startNode(t, func(cfg *Config) { cfg.Snapshots = snapshots }).Addr()
	unsupported := unsupportedOptions(t)

	// Where the servers differ, Redoubt follows the first that documents a request.
	tried := map[string]bool{}
	for _, build := range []testenv.RedisBuild{testenv.Redis74, testenv.Redis8, testenv.Valkey9} {
		theirs := build.Start(t).Addr
		documents := documentsOf(t, theirs)
		before := len(tried)
		for _, name := range slices.Sorted(maps.Keys(documents)) {
			if Table().Find([]byte(name)) == nil || refusal(name) != "" || notTried[name] != "" {
				continue
			}
			for _, request := range examplesOf(name, documents[name]) {
				if tried[request] {
					continue
				}
				tried[request] = true

				setup := keyOfGroup[documents[name]["group"].Text]
				listed := slices.ContainsFunc(unsupported, func(entry string) bool { return hasOption(request, entry) })
				err := checkAcceptance(askAlone(t, ours, setup, request), askAlone(t, theirs, setup, request), listed)
				if err != nil {
					t.Errorf("%s of %s: %v", request, build, err)
				}
			}
		}
		if len(tried)-before < 50 {
			t.Errorf("only %d requests of %s were tried", len(tried)-before, build)
		}
	}
}

// checkAcceptance compares the replies to an example, whose option the manual may list as unsupported.
func checkAcceptance(got, want commandtest.Value, listed bool) error {
	same := got.Type == want.Type && (want.Type != '-' || got.Text == want.Text)
	switch {
	case want.Text == "ERR syntax error", strings.HasPrefix(want.Text, "ERR wrong number of arguments"):
		return fmt.Errorf("the example needs an entry in validValues: %s", want.Text)
	case listed && (same || got.Type != '-'):
		return fmt.Errorf("the manual lists it as unsupported, but the reply is %c%s", got.Type, got.Text)
	case !listed && !same:
		return fmt.Errorf("\n got %c%s\nwant %c%s", got.Type, got.Text, want.Type, want.Text)
	}
	return nil
}
