package regions

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// lists include one in each of up to four shards.
var lists = []string{"a", "b", "c", "d"}

// burst is how long the load runs after each step of a test. It then pauses, so that a starved mirror can catch up.
const burst = 15 * time.Second

// write is an acknowledged RPUSH.
type write struct {
	region         *region
	list, value    string
	index          int
	sent, answered time.Time
}

// load appends unique values to the same lists in both regions, whatever their roles. A reply has the value's index,
// so the final lists show whether all writes were of one history.
type load struct {
	t    *testing.T
	step atomic.Pointer[time.Time] // when the last one began

	mu      sync.Mutex
	writes  []write
	refused map[string]bool // values that got READONLY
	lastErr map[*region]error
}

func startLoad(t *testing.T, regions ...*region) *load {
	l := &load{t: t, refused: map[string]bool{}, lastErr: map[*region]error{}}
	l.resume()
	var writers sync.WaitGroup
	t.Cleanup(func() {
		for _, r := range regions {
			_ = r.client.Close() // interrupts commands
		}
		writers.Wait()
	})
	for _, r := range regions {
		for _, list := range lists {
			writers.Go(func() {
				for n, pace := 0, time.Tick(50*time.Millisecond); t.Context().Err() == nil; n++ {
					if time.Since(*l.step.Load()) < burst {
						l.push(write{region: r, list: list, value: fmt.Sprint(r.name, "-", list, "-", n), sent: time.Now()})
					}
					<-pace
				}
			})
		}
	}
	return l
}

func (l *load) resume() { l.step.Store(new(time.Now())) }

func (l *load) push(w write) {
	length, err := w.region.do("RPUSH", w.list, w.value)
	w.answered = time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.lastErr[w.region], l.refused[w.value] = err, redis.HasErrorPrefix(err, "READONLY")
		return
	}
	w.index = int(length.(int64)) - 1
	l.writes = append(l.writes, w)
}

// since returns the writes that were sent after a time.
func (l *load) since(t time.Time) []write {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.writes), func(w write) bool { return w.sent.Before(t) })
}

// awaitWrites waits until a region has acknowledged a new write to each list.
func (l *load) awaitWrites(r *region) {
	l.t.Helper()
	now := time.Now()
	for _, list := range lists {
		testenv.Eventually(l.t, patience, r.name+" accepts writes to "+list, func(context.Context) error {
			l.resume()
			if slices.ContainsFunc(l.since(now), func(w write) bool { return w.region == r && w.list == list }) {
				return nil
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			return fmt.Errorf("the last error was %v", l.lastErr[r])
		})
	}
}

// handOver calls change, after which next must be the primary. It checks that no shard of the other region accepts a
// write once any shard of next has.
func (l *load) handOver(next *region, change func()) {
	l.t.Helper()
	began := time.Now()
	l.resume()
	change()
	l.awaitWrites(next)
	writes := l.since(began)
	first := writes[slices.IndexFunc(writes, func(w write) bool { return w.region == next })]
	last := began
	for _, w := range writes {
		if w.region == next {
			continue
		}
		if last = w.answered; w.sent.After(first.answered) {
			l.t.Fatalf("two writers: %s was sent after %s had been acknowledged", w.value, first.value)
		}
	}
	l.t.Logf("%s took over within %v; no region accepted writes for %v", next.name, time.Since(began).Round(time.Millisecond), first.answered.Sub(last).Round(time.Millisecond))
}

// verify waits until a region has each acknowledged write at its index, except for the lost ones, which it must not have.
func (l *load) verify(r *region, lost map[string]bool) {
	l.t.Helper()
	writes := l.since(time.Time{})
	for _, list := range lists {
		testenv.Eventually(l.t, patience, r.name+" has all writes to "+list, func(context.Context) error {
			reply, err := r.do("LRANGE", list, 0, -1)
			if err != nil {
				return err
			}
			values := reply.([]any)
			for _, w := range writes {
				if w.list == list && !lost[w.value] && (w.index >= len(values) || values[w.index] != w.value) {
					return fmt.Errorf("%s is not at index %d of %d", w.value, w.index, len(values))
				}
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			if i := slices.IndexFunc(values, func(v any) bool { return lost[v.(string)] || l.refused[v.(string)] }); i >= 0 {
				return fmt.Errorf("it has %s, which was refused or is listed as lost", values[i])
			}
			return nil
		})
	}
	l.t.Logf("%s: checked %d acknowledged writes, with %d listed as lost", r.name, len(writes), len(lost))
}

// lostWrites returns the values that `redoubt changes --lost` lists. All must be the user's.
func (r *region) lostWrites(user string) map[string]bool {
	r.t.Helper()
	lost := map[string]bool{}
	for line := range strings.Lines(r.run("changes", "--lost", "--json", "--match", "?")) {
		if !strings.HasPrefix(line, "{") {
			continue
		}
		var c struct {
			User    string
			Effects []struct{ Keys, Command []string }
		}
		must(r.t, json.Unmarshal([]byte(line), &c))
		if c.User != user || len(c.Effects) != 1 || !slices.Contains(lists, c.Effects[0].Keys[0]) {
			r.t.Fatalf("not a write of %s: %s", user, line)
		}
		lost[c.Effects[0].Command[2]] = true
	}
	if len(lost) == 0 {
		r.t.Fatal("no write is listed as lost")
	}
	return lost
}
