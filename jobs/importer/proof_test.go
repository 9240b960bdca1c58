package importer

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var proofKeys = flag.Int("keys", 20000, "how many keys TestProof imports")

// application writes without a stop, and knows which of its rounds were acknowledged.
type application struct {
	next  int
	acked []int
	count atomic.Int64
}

// writeTo writes to whichever server is found, until stop is called.
func (a *application) writeTo(t *testing.T, find func() *peer) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for backoff.Sleep(ctx, 10*time.Millisecond) == nil {
			p := find()
			if p == nil {
				continue
			}
			conn, err := p.connect(ctx)
			if err != nil {
				continue
			}
			for err == nil {
				a.next++
				if _, err = conn.All(append(writes(a.next), []string{"RPUSH", "ledger", fmt.Sprint(a.next)})...); err == nil {
					a.acked = append(a.acked, a.next)
					a.count.Add(1)
					err = backoff.Sleep(ctx, 10*time.Millisecond)
				}
			}
			conn.Close()
		}
	})
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

// TestProof imports under writes while importer, source and the cluster's primary are killed in
// random order, each once a round. Then it switches, and the application turns when it is told.
func TestProof(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	s := newSite(t)
	seed := testenv.Seed(t, 1)
	t.Log("seed", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	c := cluster.New(t, "proof", s.etcd, s.s3, cluster.Plain, cluster.NoMaxMemory)
	nodes := []*peer{peerOf(t, c.StartNode(cluster.NodeOptions{})), peerOf(t, c.StartNode(cluster.NodeOptions{}))}
	primary := func() *peer {
		for _, n := range nodes {
			if n.info()["role"] == "master" {
				return n
			}
		}
		return nil
	}
	// Only with "always" is a write in the file before its reply, however slow the disk.
	from := startSource(t, testenv.RedisDebian, "--appendonly", "yes", "--appendfsync", "always", "--repl-backlog-size", "64mb")
	from.fill(*proofKeys)
	questions := from.fillOdd()
	app := new(application)
	stopWriting := app.writeTo(t, func() *peer { return from })

	args := []string{"import", "--from", "redis://" + from.Address, "--to", "proof", "--etcd", s.etcd.Endpoints()[0]}
	mover := testenv.Start(t, testenv.Command{Name: "import", Path: testenv.Redoubt(t), Args: args, Forbid: testenv.RedoubtForbid})
	long := patience + time.Duration(*proofKeys)*200*time.Microsecond
	// until waits for something about the primary, and returns that.
	until := func(what string, holds func(*peer) bool) (p *peer) {
		t.Helper()
		testenv.Eventually(t, long, what, func(context.Context) error {
			if !mover.Running() && !strings.Contains(mover.Log(), "Point your applications") {
				t.Fatalf("the importer has given up:\n%s", mover.Log())
			}
			if p = primary(); p == nil || !holds(p) {
				return errors.New("not so")
			}
			return nil
		})
		return p
	}
	following := func() *peer {
		mark := from.do("INCR mark")
		return until("the import to follow", func(p *peer) bool {
			got, _ := p.try([]string{"GET", "mark"})
			status, _ := p.try([]string{"IMPORT", "STATUS"})
			return got == mark && strings.Contains(status, `"whole":true`)
		})
	}
	began := time.Now()
	for range testenv.Rounds(t, 1) {
		for _, victim := range rng.Perm(3) {
			// Within a copy, if one is being made, or else in the stream; and not before the last kill has had its effect.
			keys, moved, was := rng.Int64N(int64(*proofKeys)/2), 0, ""
			p := until("the import to move", func(p *peer) bool {
				if status, err := p.try([]string{"IMPORT", "STATUS"}); err == nil && status != was {
					moved, was = moved+1, status
				}
				return moved > 2 && p.info().Keys() > keys
			})
			if rng.IntN(3) == 0 {
				p = following()
			}
			t.Logf("%v: killing the %s at %d keys", time.Since(began).Round(time.Millisecond), []string{"importer", "source", "primary"}[victim], p.info().Keys())
			proc := []*testenv.Process{mover, from.proc, p.proc}[victim]
			proc.Kill()
			if proc == p.proc {
				c.EndTerm(c.Nodes[slices.Index(nodes, p)])
			}
			proc.Restart()
			from.await("PING", "PONG")
		}
	}
	following()
	mover.Kill()
	mover.RestartWith(append(args, "--switch"))
	if code := mover.Wait(long); code != 0 || !strings.Contains(mover.Log(), "Point your applications") {
		t.Fatalf("exit %d:\n%s", code, mover.Log())
	}
	t.Logf("%v:\n%s", time.Since(began).Round(time.Millisecond), mover.Log())

	// The application is still at the source, where nothing must get through.
	for _, q := range questions {
		want, err := slowly(from, q, long)
		if err != nil {
			t.Fatal(err)
		}
		var got string
		until("an answer", func(p *peer) bool { got, err = slowly(p, q, long); return err == nil })
		if got != want {
			t.Errorf("%s: %s, at the source %s", q, got, want)
		}
	}
	stopWriting()
	before := app.count.Load()
	stopWriting = app.writeTo(t, primary)
	until("writes in the cluster", func(*peer) bool { return app.count.Load() > before+5 })
	stopWriting()
	times := map[string]int{}
	until("the ledger", func(p *peer) bool {
		ledger, err := p.try([]string{"LRANGE", "ledger", "0", "-1"})
		for n := range strings.FieldsSeq(ledger) {
			times[n]++
		}
		return err == nil
	})
	for _, n := range app.acked {
		if got := times[fmt.Sprint(n)]; got != 1 {
			t.Fatalf("acknowledged write %d is there %d times", n, got)
		}
	}
	if t.Logf("%d rounds of writes were acknowledged by the source", before); before == 0 {
		t.Error("the application never wrote to the source")
	}
}

// slowly asks what may take minutes.
func slowly(p *peer, question string, timeout time.Duration) (string, error) {
	db := redis.NewClient(&redis.Options{Addr: p.Address, ReadTimeout: timeout, Protocol: 2, DisableIdentity: true})
	defer db.Close()
	var args []any
	for word := range strings.FieldsSeq(question) {
		args = append(args, word)
	}
	reply, err := db.Do(p.t.Context(), args...).Result()
	return fmt.Sprint(reply), err
}
