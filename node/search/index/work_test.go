package index

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// corpus is an index that tests write to directly.
type corpus struct {
	*Index
	*rand.Rand
	t  *testing.T
	ks *keyspace.Keyspace
}

func newCorpus(t *testing.T, definition string) *corpus {
	s, err := schema.Parse(strings.Fields(definition))
	if err != nil {
		t.Fatal(err)
	}
	x, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	return &corpus{x, rand.New(rand.NewPCG(1, 2)), t, keyspace.New(keyspace.Config{})}
}

func (c *corpus) set(id int, pairs ...string) {
	key := fmt.Append(nil, "d:", id)
	hash, _ := c.ks.DB(0).HashForWrite(key)
	for pair := range slices.Chunk(pairs, 2) {
		hash.Set([]byte(pair[0]), []byte(pair[1]))
	}
	ref, _ := c.ks.DB(0).Lookup(key)
	c.Update(string(key), ref)
}

// prose returns words whose frequencies follow Zipf's law.
func (c *corpus) prose(words int) (prose string) {
	for range words {
		if n := int(math.Pow(5000, c.Float64())); n >= 4 && n < 7 {
			prose += []string{" run", " runs", " running"}[n-4]
		} else {
			prose += fmt.Sprint(" w", n)
		}
	}
	return prose
}

const origin = "\x00\x00\x00\x00"

func (c *corpus) criteria(q string, scorer Scorer) Criteria {
	parsed, err := query.Parse(q, map[string]string{"origin": origin}, 2)
	if err != nil {
		c.t.Fatal(err)
	}
	return Criteria{Query: parsed, Scored: true, Scorer: scorer}
}

// top returns the ten best documents, and the work of finding them.
func (c *corpus) top(v *View, criteria Criteria) (m *Matches, hits []Hit, work int) {
	const credit = 1 << 30 // so that the runner never pauses and resets its count
	r := InPlace(c.t.Context())
	r.work = -credit
	m, err := v.Match(r, criteria)
	if err == nil {
		hits, err = m.Top(Order{}, 10)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return m, hits, r.work + credit
}

// exhaustive scores every match.
func exhaustive(m *Matches) (hits []Hit, work int) {
	before := m.runner.work
	for d := range m.Docs() {
		hits = append(hits, Hit{d, numberKey(m.Score(d), true)})
	}
	return bestTen(hits), m.runner.work - before + len(hits)
}

func bestTen(hits []Hit) []Hit {
	slices.SortFunc(hits, func(a, b Hit) int { return cmp.Or(a.SortKey.Compare(b.SortKey, true), CompareKeys(a.Key, b.Key)) })
	return hits[:min(len(hits), 10)]
}

func showHits(hits []Hit) (shown string) {
	for _, h := range hits {
		shown += fmt.Sprintf(" %s=%v", h.Key, h.SortKey.Number)
	}
	return shown
}

var rankedQueries = []string{
	"w1", "w3", "@title:w2", "running", "w1 w2", "w2|w3|w40|w900", "w1 ~w7", "(w1 w3)|w8", `"w1 w2"`, "w1 -w2", "w10*", "@tag:{t1} w2",
	"(w3)=>{$weight: 5}|w1", "(w1 w2)=>{$slop: 1}", "*",
}

const rankedSchema = "SCORE_FIELD score SCHEMA title TEXT WEIGHT 2.5 body TEXT tag TAG"

func (c *corpus) document() []string {
	return []string{"title", c.prose(c.IntN(4)), "body", c.prose(c.IntN(20)), "tag", fmt.Sprint("t", c.IntN(3)), "score", fmt.Sprint(2 + c.Float64()/50)}
}

func TestSkippingBlocksChangesNoResult(t *testing.T) {
	const docs = 6000
	c := newCorpus(t, rankedSchema)
	for id := range docs {
		c.set(id, c.document()...)
	}
	views := []*View{c.View(0)}
	for range 3 {
		for range 200 {
			c.Update(fmt.Sprint("d:", c.IntN(docs)), keyspace.Ref{})
			c.set(c.IntN(docs), "body", "") // raises the scores of the title's words
			c.set(c.IntN(docs), c.document()...)
		}
		c.set(c.IntN(docs), "body", strings.Repeat("w3 ", 256))
		views = append(views, c.View(0))
	}
	for i, v := range views {
		for _, q := range rankedQueries {
			m, got, _ := c.top(v, c.criteria(q, []Scorer{BM25Std, BM25StdNorm, BM25StdTanh}[i%3]))
			if want, _ := exhaustive(m); !slices.Equal(got, want) {
				t.Errorf("view %d, %s:\n got%s\nwant%s", i, q, showHits(got), showHits(want))
			}
			bounds := map[uint32]float64{}
			for _, b := range m.blockBounds(10) {
				bounds[b.block] = b.score
			}
			for d := range m.Docs() {
				if bound := bounds[d.id/blockDocs]; len(bounds) > 0 && m.Score(d) > bound {
					t.Fatalf("view %d, %s: %s scores %v, above its block's %v", i, q, d.Key, m.Score(d), bound)
				}
			}
		}
	}
}

func TestWorkOfQueries(t *testing.T) {
	const docs = 40_000
	c := newCorpus(t, "SCHEMA body TEXT user TAG at GEO v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
	var tenth *View
	for id := range docs {
		if id == docs/10 {
			tenth = c.View(0)
		}
		c.set(id, "body", "dear friend"+c.prose(8), "user", fmt.Sprint(id/20), "at", "1,1", "v", origin)
	}
	all := c.View(0)
	for _, q := range []string{`"dear friend"`, "(friend dear)=>{$slop: 0}", "@v:[VECTOR_RANGE 1 $origin]", "@at:[1 1 1 km]", `-"friend dear"`} {
		criteria := c.criteria(q+" @user:{7}", "")
		_, _, small := c.top(tenth, criteria)
		if m, _, large := c.top(all, criteria); m.Total() != 20 || large >= 2*small {
			t.Errorf("%s: %d documents of one user take %d units of work, and %d in a tenth of the index", q, m.Total(), large, small)
		}
	}
	// Every block with a tie for the tenth place is read. Their share falls as an index grows.
	for q, share := range map[string]float64{"w3": 0.35, "w1|w2|w3|w10|w100|w1000": 1.05} {
		m, _, work := c.top(all, c.criteria(q, ""))
		if _, full := exhaustive(m); float64(work) > share*float64(full) {
			t.Errorf("%s takes %d units of work, and scoring every match %d", q, work, full)
		}
	}
}

// The second shard also has documents of the first, as during a move.
func TestShardsRankAsOneIndex(t *testing.T) {
	whole, shards := newCorpus(t, rankedSchema), []*corpus{newCorpus(t, rankedSchema), newCorpus(t, rankedSchema)}
	low := slot.SetOf(slot.Range{First: 0, Last: 3000})
	served := []slot.Set{low, slot.All().Minus(low)}
	for id := range 400 {
		d, isLow := whole.document(), low.Has(slot.Of(fmt.Append(nil, "d:", id)))
		if whole.set(id, d...); isLow {
			shards[0].set(id, d...)
		}
		if !isLow || id%2 == 0 {
			shards[1].set(id, d...)
		}
	}
	onShards := func(c Criteria, fn func(*View, Criteria)) {
		for i, shard := range shards {
			v := shard.View(0)
			v.CountOnly(served[i])
			c.Allow = func(key string) bool { return served[i].Has(slot.Of([]byte(key))) }
			fn(v, c)
		}
	}
	for _, scorer := range []Scorer{BM25Std, BM25StdNorm, BM25, TFIDF, TFIDFDocNorm, DisMax} {
		for _, q := range rankedQueries {
			c := whole.criteria(q, scorer)
			_, want, _ := whole.top(whole.View(0), c)
			var sum Statistics
			for range 2 {
				onShards(c, func(v *View, c Criteria) {
					part, err := v.Statistics(InPlace(t.Context()), c)
					if err != nil {
						t.Fatal(err)
					}
					sum.Add(part)
				})
				c.Statistics = new(sum)
			}
			var got []Hit
			onShards(c, func(v *View, c Criteria) {
				_, hits, _ := whole.top(v, c)
				got = bestTen(append(got, hits...))
			})
			if showHits(got) != showHits(want) {
				t.Errorf("%s, %s:\n got%s\nwant%s", scorer, q, showHits(got), showHits(want))
			}
		}
	}
}

func TestProximityEqualsAllChoicesOfPositions(t *testing.T) {
	c := newCorpus(t, "SCHEMA body TEXT")
	texts := make([][]string, 300)
	for id := range texts {
		for range 9 {
			texts[id] = append(texts[id], []string{"x", "y", "z", "other", "other"}[c.IntN(5)])
		}
		c.set(id, "body", strings.Join(texts[id], " "))
	}
	for n := range 8 {
		slop, inOrder := n/2, n%2 == 0
		m, _, _ := c.top(c.View(0), c.criteria(fmt.Sprintf("(x y z)=>{$slop: %d; $inorder: %t}", slop, inOrder), ""))
		for id, words := range texts {
			want := false
			for choice := range 9 * 9 * 9 {
				x, y, z := choice%9, choice/9%9, choice/81
				want = want || words[x] == "x" && words[y] == "y" && words[z] == "z" && max(x, y, z)-min(x, y, z)-2 <= slop && (!inOrder || x < y && y < z)
			}
			if m.set().Contains(uint32(id)) != want {
				t.Fatalf("slop %d, in order %t, %v: want %t", slop, inOrder, words, want)
			}
		}
	}
}

// What a write changes is copied while a view is open, so a structure that is still shared was not indexed again.
func TestAppendingIndexesOnlyWhatIsNew(t *testing.T) {
	c := newCorpus(t, "ON JSON SCHEMA $.title TEXT $.lines TEXT $.lines[*] TAG $.numbers NUMERIC")
	set := func(lines, numbers string) *View {
		root, err := jsondoc.Parse(fmt.Appendf(nil, `{"title":"first","lines":[%s],"numbers":[%s]}`, lines, numbers))
		if err != nil {
			t.Fatal(err)
		}
		c.ks.DB(0).SetObject([]byte("k"), c.ks.NewJSON(root))
		ref, _ := c.ks.DB(0).Lookup([]byte("k"))
		c.Update("k", ref)
		return c.View(0)
	}
	numbers := "0"
	for n := range 2 * maxRun {
		numbers += fmt.Sprint(",", n+1)
	}
	before, after := set(`"first","second"`, numbers), set(`"first","second","third"`, numbers+",9999")
	for i := range 3 {
		if before.fields[i].terms.find("first") != after.fields[i].terms.find("first") {
			t.Errorf("%s was indexed again", after.fields[i].Name)
		}
	}
	if before.fields[3].ordered.runs[0].born != after.fields[3].ordered.runs[0].born {
		t.Error("the numbers were indexed again")
	}
	for q, want := range map[string]int{"second third": 1, `"second third"`: 0, `@\$\.numbers:[9999]`: 1} {
		if m, _, _ := c.top(after, c.criteria(q, "")); m.Total() != want {
			t.Errorf("%s: %d matches", q, m.Total())
		}
	}
	if c.Update("k", keyspace.Ref{}); c.Stats().Records != 0 || c.length != 0 {
		t.Errorf("%d records and %d words are left", c.Stats().Records, c.length)
	}
}

func TestAppendingReadsNoOtherLargeField(t *testing.T) {
	c := newCorpus(t, "ON JSON SCHEMA $.body TEXT $.log TEXT $.in.parts[*].text TEXT $.v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC L2")
	root, err := jsondoc.Parse(fmt.Appendf(nil, `{"body":%q,"log":[],"in":{"parts":[%s{}]},"v":[%s0.5]}`,
		strings.Repeat("word ", 1000), strings.Repeat(`{"text":"part"},`, 1000), strings.Repeat("0.5,", 767)))
	if err != nil {
		t.Fatal(err)
	}
	c.ks.DB(0).SetObject([]byte("k"), c.ks.NewJSON(root))
	ref, _ := c.ks.DB(0).Lookup([]byte("k"))
	whole := c.Update("k", ref)
	appendToLog := func(at int, line string) int {
		ref.JSON().Change(func(e jsondoc.Editor) {
			e.Splice(jsondoc.Pointer{jsondoc.Name("log")}, at, at, jsondoc.NewString(line))
		})
		return c.Update("k", ref)
	}
	for i := range 3 {
		if read := appendToLog(i, "line"); read != (i+1)*(valueBytes+len("line")) || c.length != int64(2001+i) {
			t.Errorf("append %d has read %d of %d bytes, and left %d words", i, read, whole, c.length)
		}
	}
	if appendToLog(3, strings.Repeat(" ", MaxDocumentBytes-whole)); c.Has([]byte("k")) {
		t.Error("unchanged fields do not count toward the limit")
	}
}
