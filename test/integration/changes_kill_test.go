package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// countingHook is a webhook that fails now and then, and wants the values 1, 2, 3 and so on, repeated or not.
type countingHook struct {
	t       *testing.T
	mu      sync.Mutex
	rng     *rand.Rand
	reached atomic.Int64
}

func (h *countingHook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m struct {
		Data struct {
			Changes []struct {
				Values [1]struct {
					Value int64 `json:",string"`
				}
			}
		}
	}
	err := json.NewDecoder(r.Body).Decode(&m)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil || h.rng.IntN(10) == 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	for _, c := range m.Data.Changes {
		n, had := c.Values[0].Value, h.reached.Load()
		if n > had+1 {
			h.t.Errorf("the webhook gets %d after %d", n, had)
		}
		h.reached.Store(max(n, had))
	}
}

// countOn raises the keys a and b together, on whichever node takes it, and notes what was acknowledged.
func (c *testCluster) countOn(ctx context.Context, addrs []string, acked *atomic.Int64) {
	for i := 0; ctx.Err() == nil; i++ {
		db := c.Dial(addrs[i%len(addrs)])
		for backoff.Sleep(ctx, 5*time.Millisecond) == nil {
			replies, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
				for range 3 {
					p.Eval(ctx, "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])", []string{"a", "b"})
				}
				return nil
			})
			if err != nil {
				break
			}
			acked.Store(replies[2].(*redis.Cmd).Val().(int64))
		}
		db.Close()
	}
}

// Two runners feed one table and a third a webhook. A round is each fault once, in random order.
func TestChangesThroughKills(t *testing.T) {
	t.Parallel()
	c, pg, hook := startChanging(t, 2), testenv.StartPostgres(t), &countingHook{t: t, rng: seeded(t, 1)}
	srv, link := httptest.NewServer(hook), testenv.NewProxy(t, pg.Addr)
	t.Cleanup(srv.Close)
	var runners []*testenv.Process
	for i, to := range [][]string{{testenv.PostgresURL(link.Addr())}, {testenv.PostgresURL(pg.Addr)}, {srv.URL, "--position-file", filepath.Join(t.TempDir(), "position")}} {
		runner := c.Command(append([]string{"changes", "--from", "1", "--values", "--to"}, to...)...)
		runner.Name, runner.Env = fmt.Sprint("runner-", i), append(runner.Env, "REDOUBT_WEBHOOK_SECRET="+strings.Repeat("A", 32))
		runners = append(runners, testenv.Start(t, runner))
	}
	delivering := func(p *testenv.Process, logged int) {
		logtest.Must(t, p.Ready(testenv.Patience, func(context.Context) error {
			if !strings.Contains(p.Log()[logged:], "delivering changes") {
				return errors.New("it is starting")
			}
			return nil
		}))
	}
	query := func(sql string, into ...any) error {
		db, err := pgx.Connect(t.Context(), testenv.PostgresURL(pg.Addr))
		if err != nil {
			return err
		}
		defer db.Close(t.Context())
		if len(into) == 0 {
			_, err = db.Exec(t.Context(), sql)
			return err
		}
		return db.QueryRow(t.Context(), sql).Scan(into...)
	}
	// Row i of the table must have the value i/2: a missing row and a double one both shift the rest.
	arrived := func(n int64) {
		testenv.Eventually(t, testenv.Patience, fmt.Sprint(n, " changes to arrive"), func(context.Context) error {
			var rows, wrong int64
			err := query(`SELECT count(*), count(*) FILTER (WHERE n IS DISTINCT FROM (i+1)/2) FROM
				(SELECT (after->0->>'value')::bigint n, row_number() OVER (ORDER BY seq, index, effect) i FROM redoubt_changes) t`, &rows, &wrong)
			if ended := slices.IndexFunc(runners, func(p *testenv.Process) bool { return !p.Running() }); wrong > 0 || rows%2 != 0 || ended >= 0 {
				t.Fatalf("%d of %d rows are out of place; runner that has ended: %d", wrong, rows, ended)
			}
			if err == nil && min(rows/2, hook.reached.Load()) < n {
				err = fmt.Errorf("%d rows, the webhook has %d", rows, hook.reached.Load())
			}
			return err
		})
	}
	kill := func(some ...*testenv.Process) func() {
		return func() {
			for _, p := range some {
				p.Kill()
			}
			for _, p := range some {
				logged := len(p.Log())
				p.Restart()
				delivering(p, logged)
			}
		}
	}
	faults := []func(){kill(runners[1]), kill(runners...), pg.Crash, link.Reset, func() {
		primary := c.Primary()
		c.Crash(primary)
		primary.Restart()
		c.AwaitServing(primary)
	}, func() { // PostgreSQL loses commits, as in a failover to a standby that was behind
		var position string
		var last [2]int64
		logtest.Must(t, query(`SELECT position, c.seq, index FROM redoubt_changes_position, redoubt_changes c ORDER BY 2 DESC, 3 DESC LIMIT 1`, &position, &last[0], &last[1]))
		arrived(hook.reached.Load() + 30)
		logtest.Must(t, query(fmt.Sprintf(`UPDATE redoubt_changes_position SET position = '%s'; DELETE FROM redoubt_changes WHERE (seq, index) > (%d, %d)`, position, last[0], last[1])))
	}}

	for _, p := range runners {
		delivering(p, 0)
	}
	logtest.Must(t, query(`ALTER TABLE redoubt_changes DROP CONSTRAINT redoubt_changes_pkey`)) // so that a double would show
	var acked atomic.Int64
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	writing.Go(func() { c.countOn(ctx, c.Addrs(), &acked) })
	arrived(1)
	rng := seeded(t, 0)
	for range testenv.Rounds(t, 1) {
		for _, i := range rng.Perm(len(faults)) {
			faults[i]()
			arrived(acked.Load() + 1 + rng.Int64N(30))
		}
	}
	stop()
	writing.Wait()
	var final, rows int64
	testenv.Eventually(t, testenv.Patience, "the table to equal the node", func(ctx context.Context) (err error) {
		final, err = dialPatiently(t, c.Setup, c.Primary().Addr).Get(ctx, "a").Int64()
		if err = errors.Join(err, query(`SELECT count(*) FROM redoubt_changes`, &rows)); err == nil && (rows != 2*final || final < acked.Load()) {
			err = fmt.Errorf("%d rows of %d changes, %d acknowledged", rows, final, acked.Load())
		}
		return err
	})
	arrived(final)
	t.Logf("%d changes, %d rows", final, rows)
	for i, p := range runners {
		if code := p.Terminate(testenv.Patience); code != 0 {
			t.Errorf("runner %d ends with %d", i, code)
		}
	}
}
