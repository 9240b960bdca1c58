package changes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// primary executes commands, and passes their effects to a differ with its own copy of the data.
type primary struct {
	t      *testing.T
	data   *keyspace.Keyspace
	differ differ
	now    int64
}

func newPrimary(t *testing.T, o Options) *primary {
	data, copied := keyspace.New(keyspace.Config{Databases: 2}), keyspace.New(keyspace.Config{Databases: 2})
	t.Cleanup(func() { data.Close(); copied.Close() })
	return &primary{t: t, data: data, differ: differ{copied, command.NewReplayer(table(), copied, nil), newFilter(o)}, now: 1}
}

func (p *primary) run(db int, line string) (deltas []Delta) {
	p.t.Helper()
	args := bytes.Split([]byte(line), []byte(" "))
	cmd, err := table().Lookup(args)
	must(p.t, err)
	var u wal.Unit
	p.now++
	cmd.Handler(&command.Ctx{Args: args, Cmd: cmd, KS: p.data, DB: db, Now: p.now, Mode: command.Primary, Level: level.JSON, Out: &resp.Writer{Proto: 2}, Unit: &u})
	if u.Empty() {
		return nil
	}
	must(p.t, eachUnit(&wal.Entry{Kind: wal.KindEffects, Payload: u.AppendTo(nil)}, func(u unit) error {
		c, err := p.differ.change(u)
		for _, f := range c.Effects {
			deltas = append(deltas, f.Deltas...)
		}
		return err
	}))
	return deltas
}

// mirrored is a key as a consumer stores it, without knowledge of commands.
type mirrored struct {
	Type      string
	Text      string
	List      []string
	Elements  map[string]string
	Expiries  map[string]int64
	ExpiresAt int64
}

type jsonBytes string

func (j *jsonBytes) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		return json.Unmarshal(b, (*string)(j))
	}
	var binary struct{ Base64 []byte }
	err := json.Unmarshal(b, &binary)
	*j = jsonBytes(binary.Base64)
	return err
}

func decode[T any](t *testing.T, text []byte) (v T) {
	t.Helper()
	if len(text) > 0 {
		must(t, json.Unmarshal(text, &v))
	}
	return v
}

// mirror is a consumer's copy of the data, by database and key.
type mirror map[string]mirrored

// apply follows the documented rules, given the JSON of a Delta or a Value.
func (m mirror) apply(t *testing.T, text []byte) {
	type name struct {
		DB  int
		Key string
	}
	d := decode[struct {
		name
		Type           string
		Length         int
		Value, Upserts json.RawMessage
		CopyOf         *name `json:"copy_of"`
		Deletes        []string
		Splices        []struct {
			At, Delete int
			Insert     []string
		}
		Patches []struct {
			At    int
			Bytes jsonBytes
		}
		Expiries  map[string]int64 `json:"fields_expire_at"`
		ExpiresAt int64            `json:"expires_at"`
	}](t, text)
	key := fmt.Sprint(d.name)
	k, exists := m[key]
	switch {
	case d.Type == "none":
		delete(m, key)
		return
	case d.CopyOf != nil:
		k = m[fmt.Sprint(*d.CopyOf)]
		k.List, k.Elements, k.Expiries = slices.Clone(k.List), maps.Clone(k.Elements), maps.Clone(k.Expiries)
	case d.Value != nil || !exists:
		k, d.Upserts = mirrored{Type: d.Type, Elements: map[string]string{}, Expiries: map[string]int64{}}, d.Value
	}
	switch d.Type {
	case "string":
		if d.Value != nil {
			k.Text = string(decode[jsonBytes](t, d.Value))
			break
		}
		b := make([]byte, d.Length)
		copy(b, k.Text)
		for _, p := range d.Patches {
			copy(b[p.At:], p.Bytes)
		}
		k.Text = string(b)
	case "list":
		k.List = append(k.List, decode[[]string](t, d.Value)...)
		for _, s := range d.Splices {
			k.List = slices.Replace(k.List, s.At, s.At+s.Delete, s.Insert...)
		}
	case "hash":
		for field, value := range decode[map[string]string](t, d.Upserts) {
			k.Elements[field] = value
			delete(k.Expiries, field)
		}
		maps.Copy(k.Expiries, d.Expiries)
	case "set":
		for _, member := range decode[[]string](t, d.Upserts) {
			k.Elements[member] = ""
		}
	default:
		for _, pair := range decode[[][2]json.RawMessage](t, d.Upserts) {
			k.Elements[decode[string](t, pair[0])] = string(pair[1])
		}
	}
	for _, name := range d.Deletes {
		delete(k.Elements, name)
		delete(k.Expiries, name)
	}
	k.ExpiresAt = d.ExpiresAt
	m[key] = k
}

// mirrorOf reads the whole values of the wanted keys.
func mirrorOf(t *testing.T, ks *keyspace.Keyspace, f filter) mirror {
	m := mirror{}
	for db := range ks.NumDBs() {
		ks.DB(db).Each(func(key []byte, ref keyspace.Ref) bool {
			if v := (Value{DB: db, Key: clone(key)}); f.wantsDB(db) && f.wantsKey(v.Key) {
				v.describe(ref, 1<<30)
				m.apply(t, JSON(v))
			}
			return true
		})
	}
	return m
}

// inPlace are commands whose deltas must not repeat the value of an existing key. The keys are named after their
// type. # stands for a digit, % for an element, ~ for an index, and (a|b) for a choice.
var inPlace = []string{
	"APPEND s? %", "SETRANGE s? # %", "SETBIT s? 1## (0|1)", "BITFIELD s? GET u4 0 (SET|INCRBY) (u7|i13) (1#|@#) # OVERFLOW FAIL INCRBY u2 2## 5",
	"PFADD p? %# %#", "PFCOUNT p?", "(PEXPIRE|PEXPIREAT) (s|l|h|e|z|x)? 1###", "PERSIST (s|l|h|e|z|x)?",
	"(LPUSH|RPUSH) l? % % %", "(LPUSH|RPUSH) l? % %", "(LPUSHX|RPUSHX) l? %", "(LPOP|RPOP) l?", "(LPOP|RPOP) l? 2", "LSET l? ~ %", "LINSERT l? (BEFORE|after) % %",
	"LREM l? (0|1|2|-1|-2) %", "LTRIM l? (0|1|-9|-99) (-1|-2|9|99)", "LMOVE l? l? (LEFT|RIGHT) (LEFT|RIGHT)", "RPOPLPUSH l? l?", "LMPOP 1 l? LEFT COUNT 2",
	"HSET h? % % % %", "HSETNX h? % %", "HDEL h? % %", "(HINCRBY|HINCRBYFLOAT) h? n #", "HPEXPIRE h? 1## FIELDS 2 % %", "HPERSIST h? FIELDS 1 %",
	"HSETEX h? (PX 1##|KEEPTTL) FIELDS 1 % %", "HGETDEL h? FIELDS 1 %",
	"SADD e? % % % #", "SREM e? % %", "SMOVE e? e? %", "SPOP e?",
	"ZADD z? # % # % (#|inf) %", "ZADD z? GT # %", "ZINCRBY z? # %", "ZREM z? %", "(ZPOPMIN|ZPOPMAX) z?", "ZREMRANGEBYRANK z? ~ ~", "ZREMRANGEBYSCORE z? # #",
	"ZADD y? 0 % 0 % 0 %", "ZREMRANGEBYLEX y? [% [%", "GEOADD z? # # %",
	"XADD x? * f %", "XADD x? * MAXLEN = f #", "XADD x? MAXLEN # * f %", "XADD x? ACKED MAXLEN # * f %", "XTRIM x? MAXLEN #", "XTRIM x? MAXLEN # ACKED",
	"XDEL x? ID ID", "XGROUP CREATE x? g 0", "XREADGROUP GROUP g c STREAMS x? >", "XACK x? g ID ID ID ID ID ID ID ID", "XACKDEL x? g IDS 1 ID",
	"XADD x? IDMP p %# MAXLEN # * f %", "XCFGSET x? IDMP-MAXSIZE 1#", "XNACK x? g FAIL IDS 2 ID ID", "XREADGROUP GROUP g c CLAIM 0 STREAMS x? >",
}

// replacing are commands whose deltas may have whole values.
var replacing = []string{
	"SET s? %", "INCR n", "MSET s? 1 s? 2", "DEL (s|l|h|e|z|x)?", "BITOP OR s? s? s?", "PFMERGE p? p?", "(SINTERSTORE|SUNIONSTORE) e? e? e?", "ZUNIONSTORE z? 2 z? z?",
	"SORT l? ALPHA STORE l?", "RENAME l? l?", "RENAME h? h?", "COPY z? z? DB (0|1) REPLACE", "COPY x? x? REPLACE", "MOVE (s|l|h|e|z|x)? (0|1)",
}

var placeholder = regexp.MustCompile(`\([^)]*\)|[#%~?@]|\bID\b`)

func (p *primary) expand(rng *rand.Rand, template string) string {
	return placeholder.ReplaceAllStringFunc(template, func(s string) string {
		switch s {
		case "#":
			return fmt.Sprint(rng.IntN(10))
		case "@":
			return "#"
		case "?":
			return fmt.Sprint(rng.IntN(2))
		case "%":
			return string(rune('a' + rng.IntN(8)))
		case "~":
			return fmt.Sprint(rng.IntN(9) - 4)
		case "ID":
			return fmt.Sprint(p.now-rng.Int64N(min(p.now, 60)), "-0")
		}
		choices := strings.Split(s[1:len(s)-1], "|")
		return p.expand(rng, choices[rng.IntN(len(choices))])
	})
}

func TestDeltasReproduceTheData(t *testing.T) {
	t.Parallel()
	for _, o := range []Options{{}, {Match: []string{"*0"}, DBs: []int{0}}} {
		p, m, rng := newPrimary(t, o), mirror{}, rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
		templates := slices.Concat(inPlace, inPlace, inPlace, replacing)
		for step := range 6000 {
			template := templates[rng.IntN(len(templates))]
			line := p.expand(rng, template)
			for _, d := range p.run(rng.IntN(10)/9, line) {
				if _, existed := m[fmt.Sprintf("{%d %s}", d.DB, d.Key)]; existed && d.Value != nil && slices.Contains(inPlace, template) && d.Key[0] != 'p' {
					t.Fatalf("%s repeats the value: %s", line, JSON(d))
				}
				m.apply(t, JSON(d))
			}
			if step%10 != 0 {
				continue
			}
			if want := mirrorOf(t, p.data, p.differ.filter); !reflect.DeepEqual(m, want) {
				t.Fatalf("step %d, %s:\n got %+v\nwant %+v", step, line, m, want)
			}
		}
	}
}

func TestDeltaSizeIsIndependentOfKeySize(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, Options{})
	for i := range 2000 {
		for _, line := range []string{
			"RPUSH l N", "LPUSH l N", "LREM l 1 N", "HSET h N v", "SADD s N", "ZADD z N N", "ZADD z -1 x", "ZREMRANGEBYSCORE z -inf (0", "APPEND t N", "SETBIT b N000 1", "PFADD p N",
			"XADD x * f N", "XADD c MAXLEN 1000 * f N", "PEXPIRE h 100000", "RENAME s s2", "RENAME s2 s",
		} {
			line = strings.ReplaceAll(line, " N", fmt.Sprint(" ", i+1))
			// A sparse HyperLogLog shifts its bytes, but is at most 3000 long.
			if text := JSON(p.run(0, line)); len(text) > 250 && !strings.HasPrefix(line, "PFADD") || len(text) > 20_000 {
				t.Fatalf("%s: %d bytes: %.300s", line, len(text), text)
			}
		}
	}
}

func TestDeltaStream(t *testing.T) {
	w, s := start(t)
	members := make([]string, 3*datatype.ArgsPerCommand)
	for i := range members {
		members[i] = fmt.Sprint(i)
	}
	w.Level = level.Imports
	w.Write("0 RPUSH l "+strings.Join(members, " "), "0 HSET h "+strings.Join(members, " ")+"; 0 HPEXPIREAT h 9 FIELDS 1 0", "1 XADD x 1-1 f v; 1 PEXPIREAT x 7", "0 SET s v")
	w.Write("0 RPUSH l a; 0 HDEL h 2; 0 RENAME s t")
	expect(t, s, "2", Options{Deltas: true, Match: []string{"[lt]"}},
		`0 RPUSH l a; 0 l~{"length":3073,"splices":[{"at":3072,"insert":["a"]}]}; 0 RENAME  t; 0 t~{"length":1,"value":"v"}`)
	fromDeltas, fromValues := mirror{}, mirror{}
	all, err := read(t, s, "2", Options{Deltas: true, Snapshot: true})
	must(t, err)
	for _, c := range all {
		for _, f := range c.Effects {
			for _, d := range f.Deltas {
				fromDeltas.apply(t, JSON(d))
			}
		}
	}
	all, err = read(t, s, "now", Options{Values: true, Snapshot: true})
	must(t, err)
	for _, c := range all {
		fromValues.apply(t, JSON(c.Values[0]))
	}
	if len(fromValues) != 4 || !reflect.DeepEqual(fromDeltas, fromValues) {
		t.Errorf("got %.40v\nwant %.40v", fromDeltas, fromValues)
	}
	if s.Describe(Options{Deltas: true}) == s.Describe(Options{}) {
		t.Error("a sink cannot tell a stream with deltas from one without")
	}
}
