// Package ledger writes to a cluster throughout a test, and checks that no acknowledged write is lost.
package ledger

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

const patience = 5 * time.Minute

// Ledger adds numbers to one set until the test ends, and remembers which were acknowledged. Its
// commands are idempotent, because a cluster client repeats them.
type Ledger struct {
	name, key string

	mu           sync.Mutex
	client       redis.UniversalClient
	acknowledged []int
	failures     int
	lastError    error
	longestPause time.Duration // since the last Verify
	pauseEnded   time.Time
}

// Start writes to key at an interval. cluster is a name for messages.
func Start(t *testing.T, cluster, key string, client redis.UniversalClient, every time.Duration) *Ledger {
	l := &Ledger{name: cluster + "/" + key, key: key, client: client}
	var writing sync.WaitGroup
	t.Cleanup(writing.Wait)
	writing.Go(func() {
		pace, waitingSince := time.Tick(every), time.Now()
		for n := 0; t.Context().Err() == nil; n++ {
			err := l.currentClient().SAdd(t.Context(), key, n).Err()
			l.mu.Lock()
			if l.lastError = err; err == nil {
				l.acknowledged = append(l.acknowledged, n)
				now := time.Now()
				if pause := now.Sub(waitingSince); pause > l.longestPause {
					l.longestPause, l.pauseEnded = pause, now
				}
			} else {
				l.failures++
			}
			l.mu.Unlock()
			if <-pace; err == nil {
				waitingSince = time.Now()
			}
		}
	})
	return l
}

// Use sends all further commands through another client.
func (l *Ledger) Use(client redis.UniversalClient) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.client = client
}

func (l *Ledger) currentClient() redis.UniversalClient {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.client
}

// Count returns the number of acknowledged writes.
func (l *Ledger) Count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acknowledged)
}

// TakeFailures returns the number of writes that have failed since the previous call.
func (l *Ledger) TakeFailures() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, l.failures = l.failures, 0
	return n
}

// KeepFirst allows the loss of all but the first n writes that were acknowledged so far.
func (l *Ledger) KeepFirst(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged = l.acknowledged[:n]
}

// AwaitWrites waits until new writes are acknowledged.
func (l *Ledger) AwaitWrites(t *testing.T) {
	t.Helper()
	target := l.Count() + 2 // the first may be in flight already
	testenv.Eventually(t, patience, "writes to "+l.name, func(context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.acknowledged) < target {
			return fmt.Errorf("the last one returned %v", l.lastError)
		}
		return nil
	})
}

// Verify waits for new writes, and then checks that the set has every acknowledged one. It returns the longest time
// that the writer has waited for an acknowledgement since the previous call.
func (l *Ledger) Verify(t *testing.T) time.Duration {
	t.Helper()
	l.AwaitWrites(t)
	l.mu.Lock()
	want, pause, ended := slices.Clone(l.acknowledged), l.longestPause, l.pauseEnded
	l.longestPause = 0
	l.mu.Unlock()
	var stored map[string]struct{}
	testenv.Eventually(t, patience, "a read of "+l.name, func(ctx context.Context) (err error) {
		stored, err = l.currentClient().SMembersMap(ctx, l.key).Result()
		return err
	})
	total := len(want)
	if lost := slices.DeleteFunc(want, func(n int) bool { _, ok := stored[strconv.Itoa(n)]; return ok }); len(lost) > 0 {
		t.Fatalf("%s has lost %d of %d acknowledged writes, from %d to %d", l.name, len(lost), total, lost[0], lost[len(lost)-1])
	}
	t.Logf("%s has all %d acknowledged writes; the longest pause was %.1f s, until %s", l.name, total, pause.Seconds(), ended.Format(time.TimeOnly))
	return pause
}
