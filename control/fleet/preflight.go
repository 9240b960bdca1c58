package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

var (
	// ErrNoPreflights reports a host whose agent runs no preflights: it is down, or has only just started.
	ErrNoPreflights = errors.New("its agent cannot run the check")
	// ErrNoAnswer reports an agent that has not finished a preflight in time.
	ErrNoAnswer = errors.New("its agent has not answered")
)

const (
	// preflightOffer is the key among a host's requests that says that its agent answers them. It has the host's lease.
	preflightOffer = "offer"
	// preflightTransit is the time for a request and its answer to pass through etcd.
	preflightTransit = 2 * time.Second
	preflightPoll    = 50 * time.Millisecond
)

// Preflight asks an agent to try what a node needs in order to start on its host. It changes nothing.
type Preflight struct {
	Cluster string `json:"cluster"`
	// Shards are those whose objects are read, and whose data keys are unwrapped.
	Shards []int `json:"shards,omitempty"`
	// Keys are the master keys as --encryption-key takes them. With NewKey, the first must also wrap a data key.
	Keys    []string      `json:"keys,omitempty"`
	NewKey  bool          `json:"new_key,omitempty"`
	Timeout time.Duration `json:"timeout_ns"`
	// Sealed is, by shard, the entry up to which the bucket must have the log. That check follows the others, and has
	// its own time limit, because it takes longer with every snapshot.
	Sealed     map[int]uint64 `json:"sealed,omitempty"`
	LogTimeout time.Duration  `json:"log_timeout_ns,omitempty"`
}

// PreflightResult has at most one of its three problems.
type PreflightResult struct {
	// KeyID identifies the first key, if that works.
	KeyID string `json:"key_id,omitempty"`
	// KeyError says which key is missing, unreadable or refused. That lasts until an operator acts.
	KeyError string `json:"key_error,omitempty"`
	// Outage says why the bucket or KMS could not be asked.
	Outage string `json:"outage,omitempty"`
	// Loss says which log entries a starting node would not find in the bucket.
	Loss string `json:"loss,omitempty"`
	// LogChecked is set if Preflight.Sealed was checked. An agent of 880de4ed ignores that field.
	LogChecked bool `json:"log_checked,omitempty"`
}

// preflightRecord is a request in etcd. It has the caller's lease, so an abandoned one expires.
type preflightRecord struct {
	Request *Preflight       `json:"request,omitempty"`
	Result  *PreflightResult `json:"result,omitempty"`
}

// Preflight runs p on a host, and waits for the result. Errors: ErrNoPreflights, ErrNoAnswer.
func (f *Fleet) Preflight(ctx context.Context, host string, p Preflight) (result PreflightResult, _ error) {
	limit := p.Timeout + p.LogTimeout + preflightTransit
	ctx, cancel := context.WithTimeoutCause(ctx, limit, ErrNoAnswer)
	defer cancel()
	var lease *clientv3.LeaseGrantResponse
	if err := f.retry(ctx, "grant a lease", func() (err error) {
		attempt, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		lease, err = f.cli.Grant(attempt, int64(limit/time.Second)+1)
		return err
	}); err != nil {
		return result, err
	}
	defer func() { _ = f.revoke(ctx, lease.ID) }() // otherwise it expires

	key := fmt.Sprintf("%s%x", preflightsOf(host), lease.ID)
	offered := clientv3.Compare(clientv3.Version(preflightsOf(host)+preflightOffer), ">", 0)
	put := clientv3.OpPut(key, encode(preflightRecord{Request: &p}), clientv3.WithLease(lease.ID))
	once := clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.Version(key), "=", 0)}, []clientv3.Op{put}, nil)
	if resp, err := f.txn(ctx, "request a preflight", []clientv3.Cmp{offered}, []clientv3.Op{once}, nil); err != nil {
		return result, err
	} else if !resp.Succeeded {
		return result, ErrNoPreflights
	}
	return f.awaitPreflight(ctx, key)
}

func (f *Fleet) awaitPreflight(ctx context.Context, key string) (none PreflightResult, _ error) {
	for backoff.Sleep(ctx, preflightPoll) == nil {
		resp, err := f.do(ctx, nil, []clientv3.Op{clientv3.OpGet(key)}, nil)
		if err != nil {
			continue
		}
		for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
			var record preflightRecord
			if err := json.Unmarshal(kv.Value, &record); err != nil {
				return none, fmt.Errorf("%w: etcd key %s: %v", ErrCorrupt, key, err)
			} else if record.Result != nil {
				return *record.Result, nil
			}
		}
	}
	return none, context.Cause(ctx)
}

// ServePreflights answers the host's preflights with concurrent calls of run, until ctx ends. It also retries if etcd
// denies access, because a host that an older version has admitted gets its rights from the next control plane.
func (r *Registration) ServePreflights(ctx context.Context, run func(context.Context, Preflight) PreflightResult) {
	for {
		err := r.servePreflights(ctx, run)
		if backoff.Sleep(ctx, requestTimeout) != nil {
			return
		}
		r.f.log.Debug("cannot serve preflights, retrying", "err", err)
	}
}

func (r *Registration) servePreflights(ctx context.Context, run func(context.Context, Preflight) PreflightResult) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	prefix, err := r.offerPreflights(ctx)
	if err != nil {
		return err
	}
	t := newTable[preflightRecord](r.f, prefix, nil)
	var seen map[string]preflightRecord
	t.tell = func() {
		if _, offered := t.values[preflightOffer]; !offered {
			stop(errors.New("the host's lease was lost"))
			return
		}
		for id, record := range t.values {
			if _, begun := seen[id]; !begun && record.Request != nil {
				running.Go(func() { r.f.answerPreflight(ctx, prefix+id, run(ctx, *record.Request)) })
			}
		}
		seen = maps.Clone(t.values)
	}
	return t.keep(ctx)
}

// offerPreflights returns the prefix of the host's requests.
func (r *Registration) offerPreflights(ctx context.Context) (prefix string, err error) {
	r.mu.Lock()
	prefix, lease := preflightsOf(r.host.ID), r.lease
	r.mu.Unlock()
	if lease == 0 {
		return "", errors.New("the host is not registered")
	}
	_, err = r.f.do(ctx, nil, []clientv3.Op{clientv3.OpPut(prefix+preflightOffer, encode(preflightRecord{}), clientv3.WithLease(lease))}, nil)
	return prefix, err
}

func (f *Fleet) answerPreflight(ctx context.Context, key string, result PreflightResult) {
	open := clientv3.Compare(clientv3.Version(key), "=", 1)
	put := clientv3.OpPut(key, encode(preflightRecord{Result: &result}), clientv3.WithIgnoreLease())
	if _, err := f.txn(ctx, "answer a preflight", []clientv3.Cmp{open}, []clientv3.Op{put}, nil); err != nil && ctx.Err() == nil {
		f.log.Warn("cannot answer a preflight", "err", err)
	}
}
