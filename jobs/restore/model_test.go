package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/histories"
	"github.com/redoubtdb/redoubt/test/sim"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// Clients write at random all the time, while restores of random keys to random moments run in all modes, through
// crashes, planned failovers and interruptions. The model replays the whole log on the whole data set.
func TestRestoreEqualsModel(t *testing.T) {
	testenv.Extended(t)
	runModel(t, 0, 3)
}

func TestRestoreEqualsModelAtLength(t *testing.T) {
	testenv.Exhaustive(t)
	runModel(t, 3, 11)
}

func runModel(t *testing.T, from, to uint64) {
	seen := map[string]int{}
	for seed := from; seed < to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { modelRound(t, seed, seen) })
		})
	}
	wantAllSeen(t, seen)
}

func countOutcomes(seen map[string]int, s Status) {
	seen["created"] += s.Created
	seen["overwritten"] += s.Overwritten
	seen["deleted"] += s.Deleted
	seen["skipped"] += s.Skipped
}

func wantAllSeen(t *testing.T, seen map[string]int) {
	t.Log(seen)
	for _, what := range []string{"created", "overwritten", "deleted", "skipped", "crash", "failover", "interruption"} {
		if seen[what] == 0 && !t.Failed() {
			t.Errorf("no round had any: %s", what)
		}
	}
}

// write sends random commands until ctx ends, and ignores their errors. It pauses for up to pace between them.
func (s *shard) write(ctx context.Context, g histories.Generator, pace *atomic.Int64) {
	l := s.client()
	defer l.close()
	for backoff.Sleep(ctx, time.Duration(g.Rand.Int64N(pace.Load()))) == nil {
		var commands [][]string
		for range 1 + g.Rand.IntN(2) {
			db, args := g.Next()
			commands = append(commands, []string{"SELECT", strconv.Itoa(db)}, args)
		}
		if g.Rand.IntN(4) == 0 {
			commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
		}
		if l.conn == nil && l.connect(ctx) != nil {
			l.close()
			_ = backoff.Sleep(ctx, 50*time.Millisecond)
		} else if replies, err := l.conn.Pipe(commands...); err != nil || strings.Contains(fmt.Sprint(replies), "READONLY") {
			l.close()
		}
	}
}

// attempt is a restore that has run to its end.
type attempt struct {
	request Request
	summary Summary
	result  Status
}

func modelRound(t *testing.T, seed uint64, seen map[string]int) {
	s, r := startShard(t, seed, seed%2 == 1), rand.New(rand.NewPCG(seed, 0))
	s.batchKeys = 3
	if seed%3 != 0 {
		s.budget = tinyBudget
	}
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	var pace atomic.Int64
	pace.Store(int64(time.Millisecond))
	for i := range uint64(3) {
		g := histories.Generator{Rand: rand.New(rand.NewPCG(seed, 1+i)), Keys: 5, OneIn: 1500}
		writers.Go(func() { s.write(ctx, g, &pace) })
	}
	began := time.Now()
	var attempts []attempt
	for i := range 9 {
		pace.Store(int64(4 * time.Millisecond))
		time.Sleep(300 * time.Millisecond)
		pace.Store(int64([]time.Duration{20, 60, 200}[r.IntN(3)] * time.Millisecond)) // so that many keys are not skipped
		if r.IntN(3) == 0 {
			s.snapshot()
		}
		req := Request{Mode: []Mode{Missing, Overwrite, Exact}[i%3]}
		switch r.IntN(4) {
		case 0:
			req.AtSeq = 1 + r.Uint64N(s.tail())
		case 1:
			s.do([]string{"FLUSHALL", "FLUSHDB"}[r.IntN(2)])
			req.BeforeFlush = true
		default:
			req.At = began.Add(time.Millisecond + time.Duration(r.Int64N(int64(time.Since(began)-time.Millisecond))))
		}
		for range r.IntN(3) {
			req.Match = append(req.Match, []string{"[SLH]:*", "[EZXP]:*", "*:[0-2]", "L:1", "?:4"}[r.IntN(5)])
		}
		if r.IntN(3) == 0 {
			req.DBs = []int{0, r.IntN(histories.DBs)}
		}
		fault := []string{"crash", "failover", "interruption"}[(i/3+i+int(seed))%3]
		attempts = append(attempts, s.restoreThrough(req, fault, r, seen))
	}
	stop()
	writers.Wait()
	time.Sleep(5 * time.Second) // all short TTLs run out
	entries := s.entries()
	for _, a := range attempts {
		checkAttempt(t, entries, a)
		countOutcomes(seen, a.result)
	}
	ks := replay(t, entries, func(uint64, int) bool { return true })
	for _, n := range s.Nodes {
		if got, err := n.Do(t.Context(), "DEBUG", "DIGEST"); got != fmt.Sprintf("%x", ks.RedisDigest()) {
			t.Errorf("the data of %s is not that of the log: %v, %v", n.ID, got, err)
		}
	}
}

// injector returns a function that causes a fault after a delay, once.
func injector(faults *sync.WaitGroup, delay time.Duration, fault string, primary *sim.Node, interrupt func()) func() {
	return sync.OnceFunc(func() {
		faults.Go(func() {
			time.Sleep(delay)
			map[string]func(){"crash": primary.Kill, "failover": primary.Stop, "interruption": interrupt}[fault]()
		})
	})
}

// injectAt calls inject from a step on, and retried for each retry.
func injectAt(step int64, inject, retried func()) Progress {
	return func(doing string, done, _ int64) {
		if doing == "restoring keys" && done >= step {
			inject()
		} else if strings.HasPrefix(doing, "retrying") {
			retried()
		}
	}
}

// restoreThrough runs a restore with a fault at a random moment of it.
func (s *shard) restoreThrough(req Request, fault string, r *rand.Rand, seen map[string]int) attempt {
	before := s.tail()
	p := s.plan(req)
	if at := p.Summary.Basis.Position; at < before || at > s.tail() {
		s.t.Errorf("the plan's position is %d, the log ended at %d before", at, before)
	}
	ctx, interrupt := context.WithCancel(s.t.Context())
	defer interrupt()
	var faults sync.WaitGroup
	primary, delay, step := s.leader(), time.Duration(r.IntN(10_000))*time.Microsecond, r.Int64N(int64(p.Summary.Steps()/2+1))
	result, err := p.Apply(ctx, injectAt(step, injector(&faults, delay, fault, primary, interrupt), func() { seen[fault]++ }))
	faults.Wait()
	s.StartAll()
	s.must(s.AwaitHealthy(s.t.Context()))
	if errors.Is(err, context.Canceled) {
		time.Sleep(30 * time.Millisecond)
		s.snapshot()
		var resumed *Plan
		if resumed, err = s.Resume(s.t.Context(), nil); err == nil {
			defer resumed.Close()
			seen[fault]++
			result, err = resumed.Apply(s.t.Context(), nil)
		} else if errors.Is(err, ErrNone) { // only the last reply was lost
			result, err = p.Apply(s.t.Context(), nil)
		}
	}
	s.must(err)
	if stored, err := s.Status(s.t.Context()); result.Steps > 0 && (err != nil || fmt.Sprint(*stored) != fmt.Sprint(result.Status)) {
		s.t.Errorf("the shard has stored %+v, %v; Apply returned %+v", stored, err, result.Status)
	}
	return attempt{req, p.Summary, result.Status}
}

var modelTable = sync.OnceValue(func() *command.Table { return command.NewTable(command.Data()) })

type unit struct {
	entry   *wal.Entry
	index   int
	by      wal.Origin
	effects []wal.Effect
}

func eachUnit(t *testing.T, entries []*wal.Entry, fn func(unit)) {
	for _, e := range entries {
		if index := 0; e.Kind == wal.KindEffects {
			if err := wal.EachUnitBy(e.Payload, func(by wal.Origin, effects []wal.Effect) error {
				fn(unit{e, index, by, effects})
				index++
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// replay returns all data after the units that are included.
func replay(t *testing.T, entries []*wal.Entry, included func(seq uint64, unit int) bool) *keyspace.Keyspace {
	ks := keyspace.New(keyspace.Config{})
	t.Cleanup(ks.Close)
	r := command.NewReplayer(modelTable(), ks, nil)
	eachUnit(t, entries, func(u unit) {
		if included(u.entry.Seq, u.index) {
			if err := r.Apply(u.effects); err != nil {
				t.Fatal(err)
			}
		}
	})
	return ks
}

type keyName struct {
	db   int
	name string
}

// visible removes what has expired at a time, and returns the digests of the rest.
func visible(ks *keyspace.Keyspace, at time.Time) map[keyName]keyspace.Digest {
	keys, now := map[keyName]keyspace.Digest{}, at.UnixMilli()
	for db := range histories.DBs {
		ks.DB(db).Each(func(key []byte, ref keyspace.Ref) bool {
			if until := ref.LivesUntil(); until == keyspace.NoExpire || until >= now {
				for i := range 6 {
					if field := fmt.Append(nil, "v", i); ref.Hash().At(now).IsDue(field) {
						ref.Hash().Del(field)
					}
				}
				keys[keyName{db, string(key)}], _ = ks.DB(db).KeyDigest(key)
			}
			return true
		})
	}
	return keys
}

// touches collects what a replay changes.
type touches struct {
	keys map[keyName]bool
	dbs  map[int]bool
}

func (l *touches) Touched(db int, key []byte)                    { l.keys[keyName{db, string(key)}] = true }
func (l *touches) TouchedDB(db int)                              { l.dbs[db] = true }
func (l *touches) Event(command.EventClass, string, int, []byte) {}

// modelPlan returns what each key is to become; the zero digest means deleted.
func modelPlan(t *testing.T, entries []*wal.Entry, a attempt) (want map[keyName]keyspace.Digest, livesUntil map[keyName]int64) {
	req, b := a.request, a.summary.Basis
	seq, units, at := req.AtSeq, 0, req.At
	eachUnit(t, entries[:b.Position], func(u unit) {
		for _, f := range u.effects {
			name := strings.ToUpper(string(f.Args[0]))
			if req.BeforeFlush && (name == "FLUSHALL" || name == "FLUSHDB" && (req.DBs == nil || slices.Contains(req.DBs, f.DB))) {
				seq, units, at = u.entry.Seq-1, u.index, time.UnixMilli(u.entry.Time)
			}
		}
	})
	for _, e := range entries[:b.Position] {
		if time.UnixMilli(e.Time).Before(req.At) {
			seq = e.Seq
		}
		if req.AtSeq != 0 && e.Seq == seq+1 {
			at = time.UnixMilli(e.Time)
		}
	}
	past := replay(t, entries, func(s uint64, u int) bool { return s <= seq || s == seq+1 && u < units })
	existed, then := visible(past, at), visible(past, b.Planned)
	now := visible(replay(t, entries, func(s uint64, _ int) bool { return s <= b.Position }), b.Planned)
	selected := func(k keyName) bool {
		matches := func(pattern string) bool { ok, _ := path.Match(pattern, k.name); return ok }
		return (req.DBs == nil || slices.Contains(req.DBs, k.db)) && (req.Match == nil || slices.ContainsFunc(req.Match, matches))
	}
	want, livesUntil = map[keyName]keyspace.Digest{}, map[keyName]int64{}
	for k, digest := range then {
		if is, exists := now[k]; selected(k) && (!exists || is != digest && req.Mode != Missing) {
			ref, _ := past.DB(k.db).Lookup([]byte(k.name))
			want[k], livesUntil[k] = digest, ref.LivesUntil()
		}
	}
	for k := range now {
		if _, was := existed[k]; selected(k) && !was && req.Mode == Exact {
			want[k], livesUntil[k] = keyspace.Digest{}, keyspace.NoExpire
		}
	}
	return want, livesUntil
}

// checkAttempt goes through the log after a plan's position. Each of the restore's units must finish the next
// steps: give each key its planned state, or leave it because a client has written it or it has expired.
func checkAttempt(t *testing.T, entries []*wal.Entry, a attempt) {
	want, livesUntil := modelPlan(t, entries, a)
	if a.summary.Steps() != len(want) || a.result.Done() != len(want) || a.result.State != Finished {
		t.Fatalf("%+v: planned %+v, ended with %+v; the model has %d steps", a.request, a.summary, a.result, len(want))
	}
	var order []keyName
	for k := range want {
		order = append(order, k)
	}
	slices.SortFunc(order, func(a, b keyName) int {
		text := func(k keyName) string { return fmt.Sprint(want[k] != keyspace.Digest{}, k.db, k.name) }
		return strings.Compare(text(a), text(b))
	})
	position := a.summary.Basis.Position
	ks := replay(t, entries, func(s uint64, _ int) bool { return s <= position })
	written, now := touches{map[keyName]bool{}, map[int]bool{}}, &touches{}
	// An SMOVE to a set that has the member is a write in the log, but not for a primary that watches the set.
	movedTo, maybeSkipped := map[keyName]bool{}, 0
	replayer, done, skipped := command.NewReplayer(modelTable(), ks, now), 0, 0
	eachUnit(t, entries[position:], func(u unit) {
		if done == len(order) {
			return
		}
		own := touches{map[keyName]bool{}, map[int]bool{}}
		for _, f := range u.effects {
			switch *now = written; {
			case f.Expired:
				*now = touches{map[keyName]bool{}, map[int]bool{}}
			case u.by.Client == "redoubt-restore":
				*now = own
			case bytes.Equal(f.Args[0], []byte("XCLAIM")): // its replay may only note that a consumer was seen
				now.Touched(f.DB, f.Args[1])
			case command.EqualFold(f.Args[0], "SMOVE"):
				movedTo[keyName{f.DB, string(f.Args[2])}] = true
			}
			if err := replayer.Apply([]wal.Effect{f}); err != nil {
				t.Fatal(err)
			}
		}
		if u.by.Client != "redoubt-restore" {
			return
		}
		for _, k := range order[done:ks.Restore().Done()] {
			got, _ := ks.DB(k.db).KeyDigest([]byte(k.name))
			switch until := livesUntil[k]; {
			case written.keys[k] || written.dbs[k.db]:
				skipped++
				continue
			case movedTo[k] && !own.keys[k]:
				maybeSkipped++
			case got == want[k]:
				delete(own.keys, k)
			case until == keyspace.NoExpire || until > u.entry.Time:
				t.Errorf("%+v: after entry %d, %v is %v, want %v", a.request, u.entry.Seq, k, got, want[k])
			}
		}
		if done = ks.Restore().Done(); len(own.keys)+len(own.dbs) > 0 {
			t.Errorf("%+v: entry %d must not change %v", a.request, u.entry.Seq, own)
		}
	})
	if done != len(order) || a.result.Skipped < skipped || a.result.Skipped > skipped+maybeSkipped {
		t.Errorf("%+v: the log has %d steps of which %d were to be skipped; the result is %+v", a.request, done, skipped, a.result)
	}
}

// The log does not say whether the destination of SMOVE had the member, so the restore leaves that set alone.
func TestUnchangedDestinationOfAMoveIsSkipped(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("SET first 1")
		req := Request{AtSeq: s.tail(), Mode: Exact}
		time.Sleep(time.Second)
		s.do("SADD from a b", "SADD to a")
		p := s.plan(req)
		s.do("SMOVE from to a")
		result, err := p.Apply(t.Context(), nil)
		s.must(err)
		s.expect("SISMEMBER to a", "1")
		checkAttempt(t, s.entries(), attempt{req, p.Summary, result.Status})
	})
}
