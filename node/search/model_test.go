package search_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// model is the documents, with queries evaluated by brute force.
type model struct {
	*rand.Rand
	json bool
	keys int
	now  int64
	docs map[string]*document
}

type document struct {
	fields  map[string]string
	expires map[string]int64 // by field; "" is the key
}

func newModel(seed uint64, json bool, keys int) *model {
	return &model{Rand: rand.New(rand.NewPCG(seed, 0)), json: json, keys: keys, now: time.Now().UnixMilli(), docs: map[string]*document{}}
}

var (
	vocabulary = strings.Fields("run runs running cat cats catalog dog dogs the")
	stems      = map[string]string{"runs": "run", "running": "run", "cats": "cat", "dogs": "dog"}
	fieldNames = strings.Fields("t n m a b v extra")
)

func (m *model) pick(list ...string) string { return list[m.IntN(len(list))] }

func (m *model) definition() []string {
	text := "FT.CREATE i PREFIX 1 d: SCHEMA #t TAG SEPARATOR , INDEXMISSING #n NUMERIC SORTABLE INDEXMISSING #m NUMERIC #a TEXT #b TEXT NOSTEM SORTABLE " +
		"#v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
	for _, name := range fieldNames {
		if m.json {
			text = strings.Replace(text, "#"+name, "$."+name+" AS "+name, 1)
		}
	}
	if m.json {
		text = strings.Replace(text, "PREFIX", "ON JSON PREFIX", 1)
	}
	return words(strings.ReplaceAll(text, "#", ""))
}

func (m *model) value(field string) string {
	switch field {
	case "t":
		return fmt.Sprintf("t%d,t%d", m.IntN(6), m.IntN(40))
	case "n", "m":
		return strconv.Itoa(m.IntN(100) - 10)
	case "v":
		return strconv.Itoa(m.IntN(1000))
	}
	var text []string
	for range 1 + m.IntN(5) {
		text = append(text, m.pick(vocabulary...))
	}
	return strings.Join(text, " ")
}

// set is the command that stores a field.
func (m *model) set(key, field, value string) []string {
	n, err := strconv.Atoi(value)
	switch {
	case !m.json && field == "v":
		return []string{"HSET", key, field, blob(float64(n), 0)}
	case !m.json:
		return []string{"HSET", key, field, value}
	case field == "v":
		value = "[" + value + ",0]"
	case err != nil:
		value = strconv.Quote(value)
	}
	return []string{"JSON.SET", key, "$." + field, value}
}

// visible returns the fields that have not expired, or nil if the document has.
func (m *model) visible(d *document) map[string]string {
	expired := func(name, _ string) bool { return d.expires[name] != 0 && d.expires[name] < m.now }
	fields := maps.Clone(d.fields)
	if maps.DeleteFunc(fields, expired); expired("", "") || len(fields) == 0 && !m.json {
		return nil
	}
	return fields
}

// write changes the model, and returns commands that do the same.
func (m *model) write() (commands [][]string) {
	name := func() string { return fmt.Sprint(m.pick("d:", "d:", "d:", "d:", "d:", "x:"), m.IntN(m.keys)) }
	key, field := name(), m.pick(fieldNames...)
	d := m.docs[key]
	if d == nil || m.visible(d) == nil || len(m.visible(d)) < len(d.fields) {
		d = &document{map[string]string{}, map[string]int64{}}
		if m.docs[key], commands = d, [][]string{{"DEL", key}}; m.json {
			commands = append(commands, []string{"JSON.SET", key, "$", "{}"})
		}
		for _, f := range fieldNames {
			if f == field || m.IntN(8) > 0 {
				d.fields[f] = m.value(f)
				commands = append(commands, m.set(key, f, d.fields[f]))
			}
		}
		return commands
	}
	at := m.now + 1 + m.Int64N(50)
	switch kind := m.IntN(12); {
	case kind == 0:
		delete(m.docs, key)
		return [][]string{{"DEL", key}}
	case kind == 1:
		to := name()
		delete(m.docs, key)
		m.docs[to] = d
		return [][]string{{"RENAME", key, to}}
	case kind == 2:
		delete(m.docs, key)
		return [][]string{{"SET", key, "no document"}}
	case kind == 3:
		d.expires[""] = at
		return [][]string{{"PEXPIREAT", key, fmt.Sprint(at)}}
	case kind == 4 && !m.json && d.fields[field] != "":
		d.expires[field] = at
		return [][]string{{"HPEXPIREAT", key, fmt.Sprint(at), "FIELDS", "1", field}}
	case kind == 5:
		delete(d.fields, field)
		if delete(d.expires, field); m.json {
			return [][]string{{"JSON.DEL", key, "$." + field}}
		}
		return [][]string{{"HDEL", key, field}}
	case kind == 6 && field == "m": // a document with such a value is not indexed
		d.fields[field] = "bad"
	default:
		d.fields[field] = m.value(field)
	}
	delete(d.expires, field)
	return [][]string{m.set(key, field, d.fields[field])}
}

type predicate func(fields map[string]string) bool

func (m *model) condition(depth int) (string, predicate) {
	word := m.pick(vocabulary[:len(vocabulary)-1]...)
	scope, inFields := "", []string{"a", "b"}
	if m.IntN(2) == 0 {
		inFields = []string{m.pick("a", "b")}
		scope = "@" + inFields[0] + ":"
	}
	anyWord := func(match func(field, word string) bool) predicate {
		return func(d map[string]string) bool {
			return slices.ContainsFunc(inFields, func(f string) bool {
				return slices.ContainsFunc(strings.Fields(d[f]), func(w string) bool { return w != "the" && match(f, w) })
			})
		}
	}
	switch kind := m.IntN(8 + min(depth, 1)*6); kind {
	case 0:
		stem := func(w string) string { return cmp.Or(stems[w], w) }
		return scope + word, anyWord(func(f, w string) bool { return w == word || f == "a" && stem(w) == stem(word) })
	case 1:
		return scope + word[:3] + "*", anyWord(func(_, w string) bool { return strings.HasPrefix(w, word[:3]) })
	case 2:
		return scope + "*" + word[1:] + "*", anyWord(func(_, w string) bool { return strings.Contains(w, word[1:]) })
	case 3:
		phrase := word + " " + m.pick("cat", "run")
		return scope + `"` + phrase + `"`, func(d map[string]string) bool {
			return slices.ContainsFunc(inFields, func(f string) bool {
				return strings.Contains(" "+strings.ReplaceAll(d[f]+" ", "the ", ""), " "+phrase+" ")
			})
		}
	case 4:
		a, b := fmt.Sprint("t", m.IntN(6)), fmt.Sprint("t", m.IntN(40))
		return fmt.Sprintf("@t:{%s | %s}", a, b), func(d map[string]string) bool {
			return slices.ContainsFunc(strings.Split(d["t"], ","), func(t string) bool { return t == a || t == b })
		}
	case 5, 6:
		field, low := m.pick("n", "m"), m.IntN(60)-25
		high := low + m.IntN(140)
		return fmt.Sprintf("@%s:[(%d %d]", field, low, high), func(d map[string]string) bool {
			n, err := strconv.Atoi(d[field])
			return err == nil && low < n && n <= high
		}
	case 7:
		field := m.pick("t", "n")
		return "ismissing(@" + field + ")", func(d map[string]string) bool { return d[field] == "" }
	case 8:
		text, p := m.condition(depth - 1)
		return "-(" + text + ")", func(d map[string]string) bool { return !p(d) }
	case 9:
		return "@v:[VECTOR_RANGE 90000 $q]", func(d map[string]string) bool { n, err := strconv.Atoi(d["v"]); return err == nil && n <= 300 }
	default:
		left, p := m.condition(depth - 1)
		right, q := m.condition(depth - 1)
		if kind < 12 {
			return "(" + left + " | " + right + ")", func(d map[string]string) bool { return p(d) || q(d) }
		}
		return "(" + left + " " + right + ")", func(d map[string]string) bool { return p(d) && q(d) }
	}
}

// check is a request and what its reply must be. Where the order has ties, any of them is right.
type check struct {
	request []string
	matches map[string]map[string]string
	total   int
	sortBy  string
	page    []string // the values of sortBy
}

func (m *model) query() check {
	text, matches := m.condition(m.IntN(4))
	c := check{matches: map[string]map[string]string{}, sortBy: m.pick("", "n", "m", "a", "b", "v")}
	var values []string
	for key, d := range m.docs {
		fields := m.visible(d)
		if strings.HasPrefix(key, "d:") && fields != nil && d.fields["m"] != "bad" && matches(fields) && (c.sortBy != "v" || fields["v"] != "") {
			c.matches[key], values = fields, append(values, fields[c.sortBy])
		}
	}
	offset, limit, direction := m.IntN(3)*m.IntN(20), m.IntN(40), 1
	extra := "extra"
	if m.json {
		extra = "$.extra"
	}
	c.request = words(fmt.Sprintf("FT.SEARCH i - RETURN 8 t n m a b %s AS extra LIMIT %d %d DIALECT 2 PARAMS 2 q <0,0>", extra, offset, limit))
	if c.total = len(values); c.sortBy == "v" {
		text, c.total = "("+text+")=>[KNN 25 @v $q]", min(c.total, 25)
	} else if c.sortBy != "" {
		direction = 1 - 2*m.IntN(2)
		c.request = append(c.request, "SORTBY", c.sortBy, map[int]string{1: "ASC", -1: "DESC"}[direction])
	}
	slices.SortFunc(values, func(a, b string) int {
		if a == "" || b == "" {
			return len(b) - len(a)
		}
		x, _ := strconv.Atoi(a)
		y, _ := strconv.Atoi(b)
		return direction * cmp.Or(x-y, strings.Compare(a, b))
	})
	c.request[2], c.page = text, values[min(offset, c.total):min(offset+limit, c.total)]
	return c
}

func (c check) verify(t *testing.T, where string, reply commandtest.Value) {
	t.Helper()
	fail := func(why string) {
		t.Helper()
		t.Fatalf("%s: %q: %s; want %d documents and %q, got %.2000s", where, c.request, why, c.total, c.page, show(reply))
	}
	if len(reply.Elems) != 1+2*len(c.page) || reply.Elems[0].Text != strconv.Itoa(c.total) {
		fail("wrong count")
	}
	seen := map[string]bool{}
	for i, value := range c.page {
		key, got := reply.Elems[1+2*i].Text, map[string]string{}
		for pair := range slices.Chunk(reply.Elems[2+2*i].Elems, 2) {
			got[pair[0].Text] = pair[1].Text
		}
		want := maps.Clone(c.matches[key])
		if want == nil || seen[key] || want[c.sortBy] != value {
			fail(key + " is out of place")
		}
		if delete(want, "v"); !maps.Equal(got, want) {
			fail(fmt.Sprint(key, " is ", want))
		}
		seen[key] = true
	}
}

func TestNodesEqualModel(t *testing.T) {
	for seed, keys := range []int{20, 20, 200, 200, 2000} {
		json := seed%2 == 1
		t.Run(fmt.Sprintf("seed %d, %d keys, JSON %v", seed, keys, json), func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) { compareWithModel(t, newModel(uint64(seed), json, keys)) })
		})
	}
}

func compareWithModel(t *testing.T, m *model) {
	primary, log := newPrimary(t)
	replica := newReplica(t)
	write := func(n int) {
		for range n {
			for _, args := range m.write() {
				primary.must(args...)
			}
		}
	}
	write(2 * m.keys)
	primary.must(m.definition()...)
	for range min(6, 4000/m.keys) {
		write(200)
		time.Sleep(10 * time.Millisecond) // virtual time, by which keys and fields expire
		m.now = time.Now().UnixMilli()
		if err := log.Follow(replica.e); err != nil {
			t.Fatal(err)
		}
		nodes := map[string]*client{"the primary": primary, "the replica": replica, "after a restart": primary.restarted()}
		for range 40 {
			c := m.query()
			for where, node := range nodes {
				c.verify(t, where, node.value(c.request...))
			}
		}
	}
	for _, key := range primary.must("KEYS", "*").Elems {
		primary.must("DEL", key.Text)
	}
	for key := range m.docs {
		primary.must("DEL", key)
	}
	if n := primary.e.Keyspace().IndexMemory(); n != 0 {
		t.Errorf("an empty index takes %d bytes", n)
	}
}
