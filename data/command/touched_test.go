package command_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// TestHandlersTouchOnlyTheirKeys runs every row on requests that repeat options, and use their names as values and
// as keys. ACLs, routing, tracking and the importer rely on AppendKeys, so a handler must not:
//
//   - look up or change a key that AppendKeys has not returned, even if it then answers an error;
//   - change a key that has no write flag;
//   - return or copy the content of a key that lacks KeyAccess.
func TestHandlersTouchOnlyTheirKeys(t *testing.T) {
	seed, table := testenv.Seed(t, 0), newTable()
	for _, top := range table.All() {
		for _, row := range append([]*command.Command{top}, top.Sub...) {
			// TestCommandsWithoutKeysDeclareAnAccessRule in package node covers the rows without keys.
			if len(row.KeySpecs) == 0 {
				continue
			}
			t.Run(row.FullName(), func(t *testing.T) { probeRow(t, table, row, seed) })
		}
	}
}

func probeRow(t *testing.T, table *command.Table, row *command.Command, seed uint64) {
	p := newProbe(t, table, seed, keyspace.Config{LFU: row.FullName() == "object|freq"})
	m := newMutator(p, row, seed)
	if len(m.samples) == 0 {
		t.Fatal("there are no requests: add a generator to probeRequests, or an example to probeExamples")
	}

	rounds := 100
	if row.Flags&command.MovableKeys != 0 {
		rounds = 1500
	}
	successes := 0
	for i := 0; i < rounds && !t.Failed(); i++ {
		if p.check(row, m.request()) {
			successes++
		}
	}
	if successes == 0 && !t.Failed() {
		t.Error("no request succeeded")
	}
}

var probeRequests = slices.Concat(allRequests(), fieldRequests(), redis8StringRequests, valkeyStringRequests,
	redis8StreamRequests, deliveryRequests, redis8Combinations, []request{polygonStore})

// probeExamples are for the rows that have no generator, or one that seldom succeeds on the probe's data.
const probeExamples = `JSON.SET k $.n 1 XX; JSON.SET k $.a[?(@>1)] 1; JSON.MERGE k $.n 1; JSON.MSET k $.n 1 l $.n 2; JSON.MGET k l $;
	JSON.GET k INDENT i NEWLINE n SPACE s $; JSON.RESP k; JSON.TYPE k; JSON.DEL k $.n; JSON.FORGET k; JSON.CLEAR k; JSON.TOGGLE k $.b;
	JSON.NUMINCRBY k $.n 1; JSON.NUMMULTBY k $.n 2; JSON.NUMPOWBY k $.n 2; JSON.STRAPPEND k $.s "x"; JSON.STRLEN k $.s;
	JSON.ARRAPPEND k $.a 1; JSON.ARRINSERT k $.a 0 1; JSON.ARRPOP k $.a; JSON.ARRTRIM k $.a 1 1; JSON.ARRINDEX k $.a 1;
	JSON.ARRLEN k $.a; JSON.OBJKEYS k; JSON.OBJLEN k; JSON.DEBUG MEMORY k $.a; JSON.DEBUG FIELDS k; JSON.DEBUG DEPTH k;
	OBJECT FREQ k; XSETID k 5-0 ENTRIESADDED 3 MAXDELETEDID 1-0; XIDMPRECORD k p i 1-1; XREADGROUP GROUP g c COUNT 1 NOACK STREAMS k l > 0`

// mutator makes requests of one row from well-formed samples.
type mutator struct {
	*generator
	samples [][]string
	first   int        // the first argument after the row's name
	options [][]string // for each use of an option in the samples, the arguments from there on
}

func newMutator(p *probe, row *command.Command, seed uint64) *mutator {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 2)), now: testNow, dumps: []string{p.dump()}}
	m := &mutator{generator: g, first: 1 + strings.Count(row.FullName(), "|")}
	add := func(sample []string) {
		// Each argument becomes a key, which makes large requests slow.
		small := len(sample) <= 16 && len(strings.Join(sample, "")) <= 256
		if cmd, _ := p.table.Lookup(raw(sample...)); cmd == row && small {
			m.samples = append(m.samples, sample)
		}
	}

	name, _, _ := strings.Cut(row.FullName(), "|")
	for _, r := range probeRequests {
		for i := 0; r.name == name && i < 40; i++ {
			add(with(args(name), r.make(g)))
		}
	}
	for example := range strings.SplitSeq(probeExamples, ";") {
		add(strings.Fields(example))
	}

	for _, sample := range m.samples {
		for i := m.first; i < len(sample); i++ {
			if isOptionName(sample[i]) {
				m.options = append(m.options, sample[i:])
			}
		}
	}
	return m
}

func isOptionName(word string) bool {
	return word != "" && strings.Trim(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

func (m *mutator) request() []string {
	r := slices.Clone(m.samples[m.IntN(len(m.samples))])
	for n := m.IntN(4); n > 0 && len(r) > m.first; n-- {
		at := m.first + m.IntN(len(r)-m.first)
		switch m.IntN(8) {
		case 0:
			r = slices.Delete(r, at, at+1)
		case 1, 2:
			r[at] = m.name()
		case 3, 4:
			r = append(r, m.option()...)
		default:
			// An option is valid before another one, and at the end.
			for at < len(r) && !isOptionName(strings.ToUpper(r[at])) {
				at++
			}
			r = slices.Insert(r, at, m.option()...)
		}
	}
	return r
}

// name is the name of an option, or a word that no sample has.
func (m *mutator) name() string {
	if len(m.options) == 0 || m.chance(20) {
		return m.pick("other", "1", "2")
	}
	return m.anyCase(m.options[m.IntN(len(m.options))][0])
}

// option is an option with its values, some of which are replaced by names.
func (m *mutator) option() []string {
	if len(m.options) == 0 {
		return args(m.name())
	}
	from := m.options[m.IntN(len(m.options))]
	option := args(from[0])
	for _, value := range from[1:] {
		if isOptionName(value) || m.chance(10) {
			break
		}
		if m.chance(40) {
			value = m.name()
		}
		option = append(option, value)
	}
	return option
}

// probe runs a request on data that shows which keys the handler has touched. Each argument is a key with a secret
// of its own. Those that AppendKeys does not return have expired, so that even a lookup reaches the listener.
type probe struct {
	t     *testing.T
	rand  *rand.Rand
	table *command.Table
	ctx   command.Ctx

	seen    map[string]bool // the keys that the listener has heard of
	changed map[string]bool // those that were reported as changed
}

func newProbe(t *testing.T, table *command.Table, seed uint64, cfg keyspace.Config) *probe {
	p := &probe{t: t, rand: rand.New(rand.NewPCG(seed, 3)), table: table, seen: map[string]bool{}, changed: map[string]bool{}}
	p.ctx = command.Ctx{
		KS: keyspace.New(cfg), StringLimit: 1 << 16,
		Out: &resp.Writer{}, Unit: &wal.Unit{}, Listener: p, Session: p, Rand: p.rand,
	}
	return p
}

func (p *probe) Touched(_ int, key []byte) { p.seen[string(key)], p.changed[string(key)] = true, true }
func (p *probe) TouchedDB(int)             {}

func (p *probe) Event(_ command.EventClass, _ string, _ int, key []byte) { p.seen[string(key)] = true }

// MayReadAnyKey implements command.KeyGuard, for a user with key patterns.
func (p *probe) MayReadAnyKey(*command.Ctx) bool { return false }

func (p *probe) do(request ...string) string {
	c := &p.ctx
	*c.Out = resp.Writer{B: c.Out.B[:0], Limit: 1 << 20}
	c.Unit.Reset()
	c.Args = raw(request...)
	c.Cmd, _ = p.table.Lookup(c.Args)
	c.Cmd.Handler(c)
	c.KS.Reclaim()
	return string(c.Out.B)
}

// dump is a payload for RESTORE.
func (p *probe) dump() string {
	p.do("SET", "k", "v")
	_, payload, _ := strings.Cut(p.do("DUMP", "k"), "\r\n")
	return strings.TrimSuffix(payload, "\r\n")
}

// create makes a key of the type that a group of commands works on. Its members or consumer groups are words.
func (p *probe) create(group, key, secret string, words []string) {
	if group == "generic" || group == "server" {
		group, words = []string{"list", "set", "sorted-set"}[p.rand.IntN(3)], nil
	}
	each := func(do func(member string)) {
		do(secret)
		for _, word := range words {
			do(word)
		}
	}
	switch group {
	case "string", "bitmap":
		p.do("SET", key, secret)
	case "hyperloglog":
		p.do("PFADD", key, secret)
	case "list":
		each(func(member string) { p.do("RPUSH", key, member) })
	case "set":
		each(func(member string) { p.do("SADD", key, member) })
	case "hash":
		each(func(member string) { p.do("HSET", key, member, secret) })
	case "sorted-set":
		each(func(member string) { p.do("ZADD", key, "1", member) })
	case "geo":
		each(func(member string) { p.do("GEOADD", key, "13", "38", member) })
	case "stream":
		p.do("XADD", key, "1-1", "f", secret)
		each(func(name string) { p.do("XGROUP", "CREATE", key, name, "0") })
	case "json":
		p.do("JSON.SET", key, "$", `{"n":2,"b":true,"s":"`+secret+`","a":[`+secret+`]}`)
	default:
		p.t.Fatalf("the probe has no data for the group %s", group)
	}
}

// content is what a key holds, of whichever type.
func (p *probe) content(key string) string {
	return p.do("GET", key) + p.do("LRANGE", key, "0", "-1") + p.do("SMEMBERS", key) + p.do("HGETALL", key) +
		p.do("ZRANGE", key, "0", "-1") + p.do("XRANGE", key, "-", "+") + p.do("JSON.GET", key)
}

// changeOnlyTheEncoding are the rows that may rewrite a value without changing what it means, as in Redis.
var changeOnlyTheEncoding = []string{"pfcount", "pfdebug"}

// check runs a request of a row, and reports whether it has succeeded.
func (p *probe) check(row *command.Command, request []string) bool {
	if !row.ArityOK(len(request)) {
		return false
	}
	// After an error there are no keys, and an ACL checks none.
	keys, _ := row.AppendKeys(nil, raw(request...))
	flags := map[string]command.KeyFlags{}
	for _, k := range keys {
		flags[request[k.Index]] |= k.Flags
	}

	words := slices.Compact(slices.Sorted(slices.Values(request[1:])))
	secrets := p.populate(row.Group, words, flags)
	before := p.digests(words)
	clear(p.seen)
	clear(p.changed)
	reply := p.do(request...)

	// Reading the contents below is heard by the listener, too.
	seen, changed := maps.Clone(p.seen), maps.Clone(p.changed)
	for i, digest := range p.digests(words) {
		if digest != before[i] {
			seen[words[i]], changed[words[i]] = true, true
		}
	}
	for key := range seen {
		const writes = command.KeyInsert | command.KeyUpdate | command.KeyDelete
		f, named := flags[key]
		switch {
		case !named:
			p.t.Errorf("%.60q touches %q, which is none of its keys", request, key)
		case changed[key] && f&writes == 0 && !slices.Contains(changeOnlyTheEncoding, row.Name):
			p.t.Errorf("%.60q changes %q, which has the flags %s", request, key, f.Names())
		}
	}

	outputs := map[string]string{}
	for key := range changed {
		outputs[key] = p.content(key)
	}
	for key, secret := range secrets {
		if flags[key]&command.KeyAccess != 0 {
			continue
		}
		if strings.Contains(reply, secret) {
			p.t.Errorf("%.60q returns the content of %q, which has the flags %s", request, key, flags[key].Names())
		}
		for to, content := range outputs {
			if to != key && strings.Contains(content, secret) {
				p.t.Errorf("%.60q copies the content of %q, which has the flags %s", request, key, flags[key].Names())
			}
		}
	}
	return !strings.HasPrefix(reply, "-")
}

// populate replaces the data by a key for each word, and returns their secrets.
func (p *probe) populate(group string, words []string, named map[string]command.KeyFlags) map[string]string {
	p.do("FLUSHALL")
	p.ctx.Now = testNow - 10
	secrets := map[string]string{}
	for _, word := range words {
		secrets[word] = fmt.Sprint(1e17 + p.rand.Int64N(1e17)) // a number, which SORT and INCR accept
		_, isKey := named[word]
		switch {
		case !isKey:
			p.create(group, word, secrets[word], nil)
			p.do("PEXPIRE", word, "1")
		case p.rand.IntN(5) > 0:
			p.create(group, word, secrets[word], words)
		}
	}
	p.ctx.Now = testNow
	return secrets
}

func (p *probe) digests(keys []string) []keyspace.Digest {
	digests := make([]keyspace.Digest, len(keys))
	for i, key := range keys {
		digests[i], _ = p.ctx.KS.DB(0).KeyDigest([]byte(key))
	}
	return digests
}
