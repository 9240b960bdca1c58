package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

var errInterrupted = errors.New("interrupted")

// counterTable is a sink that works as the PostgreSQL sink does. It takes changes of counters, each of which must
// raise its key by exactly one, so a change that is missing, repeated or out of order fails the test.
type counterTable struct {
	t *testing.T

	mu       sync.Mutex
	position string
	last     [2]uint64 // seq and index
	counters map[string]int
	batches  int
	// Every so many batches, a run takes only the first change and ends. 0: never.
	interruptEvery int
}

func newCounterTable(t *testing.T, interruptEvery int) *counterTable {
	return &counterTable{t: t, counters: map[string]int{}, interruptEvery: interruptEvery}
}

func (s *counterTable) Position(context.Context) (*changes.Position, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.position == "" {
		return nil, nil
	}
	p, err := changes.ParsePosition(s.position)
	return &p, err
}

func (s *counterTable) Begin(_ context.Context, p changes.Position) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.position != "" {
		return changes.ErrMoved
	}
	s.position = p.String()
	return nil
}

func (s *counterTable) Deliver(_ context.Context, b changes.Batch) (result error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(b.Changes) > 0 && s.interruptEvery > 0 {
		if s.batches++; s.batches%s.interruptEvery == 0 {
			b.Changes, b.To, result = b.Changes[:1], b.Changes[0].Position, errInterrupted
		}
	}
	stored, err := changes.ParsePosition(s.position)
	if err == nil {
		b, err = b.Rest(stored)
	}
	if err != nil {
		return err
	}
	for _, c := range b.Changes {
		number := [2]uint64{c.Seq, uint64(c.Index)}
		if slices.Compare(number[:], s.last[:]) <= 0 {
			s.t.Errorf("row %v follows row %v", number, s.last)
		}
		s.last = number
		s.apply(c)
	}
	s.position = b.To.String()
	return result
}

func (s *counterTable) apply(c changes.Change) {
	f := c.Effects[0]
	key := string(f.Keys[0])
	n, _ := strconv.Atoi(string(f.Command[len(f.Command)-1]))
	if had, known := s.counters[key]; string(f.Command[0]) != "SET" || c.Cause == changes.CauseSnapshot && known || c.Cause != changes.CauseSnapshot && n != had+1 {
		s.t.Errorf("%s follows %d", c.AppendJSON(nil), had)
	}
	if want := fmt.Sprintf(`"%d"`, n); len(f.Deltas) > 0 && string(f.Deltas[0].Value) != want || len(c.Values) > 0 && string(c.Values[0].Value) != want {
		s.t.Errorf("wrong value in %s", c.AppendJSON(nil))
	}
	s.counters[key] = n
}

// pump feeds the table, and starts again after each interruption.
func (s *counterTable) pump(ctx context.Context, source *changes.Source, o changes.Options) error {
	for {
		if err := source.Pump(ctx, o, s); !errors.Is(err, errInterrupted) {
			return err
		}
	}
}

func (s *counterTable) has(want map[string]int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !maps.Equal(s.counters, want) {
		return fmt.Errorf("the counters are %v, want %v", s.counters, want)
	}
	return nil
}

// count raises counters in all slots, several in each entry, until stop is called. stop returns their values.
func (c *moveTest) count() (stop func() map[string]int) {
	client, counters, done := c.Client(), map[string]int{}, make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for round := 1; ; round++ {
			_, err := client.Pipelined(c.ctx, func(p redis.Pipeliner) error {
				for i := range 12 {
					key := fmt.Sprint("k", i)
					counters[key] = round
					p.Set(c.ctx, key, round, 0)
				}
				return nil
			})
			if err != nil {
				c.t.Errorf("write: %v", err)
				return
			}
			select {
			case <-done:
				return
			case <-time.After(250 * time.Millisecond):
			}
		}
	})
	stop = sync.OnceValue(func() map[string]int { close(done); running.Wait(); return counters })
	c.t.Cleanup(func() { stop() })
	return stop
}

func (c *moveTest) from(text string) changes.Start {
	c.t.Helper()
	start, err := changes.ParseStart(text, time.Now())
	c.ok(err)
	return start
}

func TestChangesFollowKeysThroughResharding(t *testing.T) {
	withMoves(t, ShardedOptions{Nodes: 1}, func(c *moveTest) {
		ctx, cancel := context.WithCancel(c.ctx)
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		tables := map[string]*counterTable{}
		follow := func(name string, runners, interruptEvery int, o changes.Options) {
			table := newCounterTable(c.t, interruptEvery)
			tables[name] = table
			for range runners {
				running.Go(func() {
					if err := table.pump(ctx, c.changeSource(), o); ctx.Err() == nil {
						c.t.Errorf("%s: %v", name, err)
					}
				})
			}
		}
		oldest := changes.Options{From: c.from("oldest")}
		follow("uninterrupted", 1, 0, changes.Options{From: oldest.From, Values: true})
		follow("two runners", 2, 7, oldest)
		stop := c.count()
		time.Sleep(time.Second) // virtual, as below
		// This one stops within its snapshot, and resumes when all is over.
		early := newCounterTable(c.t, 1)
		if err := c.changeSource().Pump(ctx, changes.Options{Snapshot: true}, early); !errors.Is(err, errInterrupted) {
			c.t.Fatal(err)
		}
		for _, shard := range []int{1, 2} {
			_, err := c.StartShard(c.ctx, shard)
			c.ok(err)
		}
		c.reshardTo(3)
		follow("snapshot", 2, 3, changes.Options{Snapshot: true})
		time.Sleep(time.Second)
		spread := time.Now().Format(time.RFC3339Nano)
		follow("deltas", 1, 11, changes.Options{Snapshot: true, Deltas: true})
		c.reshardTo(1)
		time.Sleep(time.Second)
		want := stop()
		for name, table := range tables {
			c.ok(await(c.ctx, name+" has all changes", func(context.Context) error { return table.has(want) }))
		}

		// Readers that are far behind could read a target's log before its source's.
		early.interruptEvery = 0
		for table, o := range map[*counterTable]changes.Options{
			early: {}, newCounterTable(c.t, 0): oldest, newCounterTable(c.t, 0): {From: c.from(spread), Snapshot: true},
			newCounterTable(c.t, 0): {Snapshot: true},
		} {
			o.Once = true
			c.ok(table.pump(ctx, c.changeSource(), o))
			c.ok(table.has(want))
		}
		if _, err := c.changeSource().Open(ctx, changes.Options{From: c.from("3")}); !errors.Is(err, changes.ErrOptions) {
			c.t.Errorf("a start at an entry number: %v", err)
		}
	})
}

// A snapshot in each phase of a move has every key once, although both shards store it.
func TestChangesStartInTheMiddleOfAMove(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.run(0, 0, "SET b 1\nSET c 1")
		var running sync.WaitGroup
		var tables []*counterTable
		c.mu.Lock()
		c.onPhase = func(int, migration.Phase) {
			table := newCounterTable(c.t, 0)
			c.mu.Lock()
			defer c.mu.Unlock()
			tables = append(tables, table)
			running.Go(func() {
				if err := table.pump(c.ctx, c.changeSource(), changes.Options{Snapshot: true, Once: true}); err != nil {
					c.t.Error(err)
				}
			})
		}
		c.mu.Unlock()
		c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
		c.run(1, 0, "SET b 2")
		c.when(0, "") // replaces onPhase
		running.Wait()
		if len(tables) < 8 {
			c.t.Fatalf("only %d phases were seen", len(tables))
		}
		for _, table := range tables {
			c.ok(table.pump(c.ctx, c.changeSource(), changes.Options{Once: true}))
			c.ok(table.has(map[string]int{"b": 2, "c": 1}))
		}
	})
}

func TestChangesLimitAFlushToItsSlots(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.run(0, 0, "SET b 1\nFUNCTION FLUSH")
		c.run(1, 0, "SET a 1")
		stream, err := c.changeSource().Open(c.ctx, changes.Options{})
		c.ok(err)
		stream.Close()
		c.run(0, 0, "FLUSHALL\nSET b 2")
		c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
		c.run(1, 0, "FLUSHALL")

		stream, err = c.changeSource().Open(c.ctx, changes.Options{From: changes.After(stream.Position()), Once: true})
		c.ok(err)
		defer stream.Close()
		var got []string
		c.ok(stream.Run(c.ctx, func(b changes.Batch) error {
			for _, change := range b.Changes {
				got = append(got, fmt.Sprint(*change.Shard, " ", string(change.Effects[0].Command[0]), " ", change.Effects[0].Slots))
			}
			return nil
		}))
		after := slot.SetOf(slot.Split(2)[1], slot.Range{First: movingSlot, Last: movingSlot})
		if want := []string{"0 FLUSHALL 0-8191", "0 SET <nil>", "1 FLUSHALL " + after.String()}; !slices.Equal(got, want) {
			c.t.Errorf("got %q, want %q", got, want)
		}
	})
}
