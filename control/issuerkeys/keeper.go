package issuerkeys

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken/fetch"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// auditEvery bounds the harm of a watch that has gone deaf.
	auditEvery = time.Minute
	// passPause lets changes gather between two passes.
	passPause   = 100 * time.Millisecond
	passTimeout = 30 * time.Second
	// etcdRetry is the pause after a pass has failed.
	etcdRetry = 2 * time.Second
)

// Keeper keeps the keys current during one term of a control plane.
type Keeper struct {
	Etcd   *clientv3.Client
	Store  *store.Store
	Leader clientv3.Cmp     // holds while this control plane is elected
	Now    func() time.Time // dates the records
	Logger *slog.Logger

	// Only Run's goroutine uses these.
	attempts map[string]*attempts // by ID
	fetching sync.WaitGroup
	fetched  chan fetched
}

// attempts is this process's history with one issuer.
type attempts struct {
	began     time.Time // the last one
	series    int       // see nextFetch
	running   bool
	requested bool     // by a node, since the last one began
	unsaved   *outcome // of the last one
}

type fetched struct {
	id string
	outcome
}

// Run works until ctx ends. Each fetch has its own goroutine, so an issuer that hangs delays no other.
func (k *Keeper) Run(ctx context.Context) {
	k.attempts, k.fetched = map[string]*attempts{}, make(chan fetched)
	defer k.fetching.Wait()

	failing := false
	for pause := passPause; ctx.Err() == nil; _ = backoff.Sleep(ctx, pause) {
		err := k.pass(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			k.Logger.Warn("cannot keep the keys of token issuers current", "err", err)
		}
		failing = err != nil
		pause = passPause
		if failing {
			pause = etcdRetry
		}
	}
}

// pass stores what has been fetched, starts the fetches that are due, and waits for a reason to look again.
func (k *Keeper) pass(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	f, revision, err := readFacts(bounded, k.Etcd, k.Store)
	if err != nil {
		return err
	}
	issuers := f.wanted()
	k.track(f, issuers)

	records := k.recordsAfterAttempts(f, issuers)
	for _, w := range f.writes(records) {
		if err := commit(bounded, k.Etcd, k.Leader, w); err != nil {
			return err
		}
	}
	for _, a := range k.attempts {
		a.unsaved = nil
	}

	next := k.startFetches(ctx, issuers, records)
	changed, stop := watchFacts(ctx, k.Etcd, f, revision)
	defer stop()
	select {
	case <-changed:
	case <-time.After(next):
	case result := <-k.fetched:
		a := k.attempts[result.id]
		a.running, a.unsaved = false, &result.outcome
	}
	return nil
}

// track keeps attempts for exactly the wanted issuers and the running fetches, and notes the nodes' requests.
func (k *Keeper) track(f facts, issuers map[string]idtoken.Issuer) {
	maps.DeleteFunc(k.attempts, func(id string, a *attempts) bool {
		_, isWanted := issuers[id]
		return !isWanted && !a.running
	})
	for id := range issuers {
		if k.attempts[id] == nil {
			k.attempts[id] = &attempts{}
		}
	}
	for _, c := range f.clusters {
		for _, id := range c.requests {
			if a := k.attempts[id]; a != nil {
				a.requested = true
			}
		}
	}
}

// recordsAfterAttempts returns the records that etcd should have.
func (k *Keeper) recordsAfterAttempts(f facts, issuers map[string]idtoken.Issuer) map[string]idtoken.Record {
	records := map[string]idtoken.Record{}
	for id, issuer := range issuers {
		stored, known := f.records[id]
		before := idtoken.DecodeRecord([]byte(stored))
		if known {
			records[id] = before
		}
		unsaved := k.attempts[id].unsaved
		if unsaved == nil {
			continue
		}

		after := unsaved.applied(before, issuer)
		records[id] = after
		if before.Error == "" && after.Error != "" {
			k.Logger.Warn("cannot fetch the keys of a token issuer", "issuer", issuer.URL, "err", after.Error)
		}
	}
	return records
}

// startFetches starts those that are due, and returns the time until the next is.
func (k *Keeper) startFetches(ctx context.Context, issuers map[string]idtoken.Issuer, records map[string]idtoken.Record) time.Duration {
	next := auditEvery
	for id, issuer := range issuers {
		a, now := k.attempts[id], k.Now().UTC()
		if a.running {
			continue
		}
		if wait := nextFetch(records[id], time.Since(a.began), a.series, a.requested, now); wait > 0 {
			next = min(next, wait)
			continue
		}

		if time.Since(a.began) >= seriesGap {
			a.series = 0
		}
		a.series++
		a.began, a.running, a.requested = time.Now(), true, false
		k.fetching.Go(func() {
			keys, err := fetch.Keys(ctx, issuer)
			select {
			case k.fetched <- fetched{id, outcome{began: now, keys: keys, err: err}}:
			case <-ctx.Done():
			}
		})
	}
	return next
}
