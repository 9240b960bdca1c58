package reconcile

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/sys/child"
)

// electionKey is what elected control planes have a key below.
const electionKey = etcdkeys.ControlElection

// restorers has a key, on the same lease, for each control plane in the election. Its value is a list of words.
const restorers = etcdkeys.ControlRestorers

// Words in the value of such a key.
const (
	// knowsBasics is what every supported release can do. Release 880de4ed refuses the requests that need one of these
	// words while a candidate lacks it, so they are still announced.
	knowsBasics = "imports live-restores shards mirrors defaults-2 drills deletion-protection default-user endpoint-ports " +
		"cluster-parameters token-logins"
	knowsRestoreNames = "encrypted-restores"
)

// TooOldToEncryptRestores names the control planes that may be elected and cannot read a restore's encrypted patterns.
func TooOldToEncryptRestores(ctx context.Context, cli *clientv3.Client) (ids []string, err error) {
	return candidatesWithout(ctx, cli, knowsRestoreNames)
}

// candidatesWithout names the control planes in the election that do not announce a word.
func candidatesWithout(ctx context.Context, cli *clientv3.Client, word string) (ids []string, err error) {
	resp, err := cli.Txn(ctx).Then(clientv3.OpGet(restorers, clientv3.WithPrefix()), clientv3.OpGet(etcdkeys.ControlCandidates, clientv3.WithPrefix())).Commit()
	if err != nil {
		return nil, fmt.Errorf("list leader candidates: %w", err)
	}
	knows := map[int64]bool{}
	for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
		knows[kv.Lease] = strings.Contains(string(kv.Value), word)
	}
	for _, kv := range resp.Responses[1].GetResponseRange().Kvs {
		if !knows[kv.Lease] {
			ids = append(ids, string(kv.Value))
		}
	}
	return ids, nil
}

// Fence is the key by which a control plane is the elected one. It is on the lease of
// its session, so that it goes when the process does.
type Fence struct {
	Key            string
	CreateRevision int64
}

// Holds is what writes of the elected control plane carry.
func (f Fence) Holds() clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(f.Key), "=", f.CreateRevision)
}

// Lost is the error of what was done under a fence that does not hold.
func (f Fence) Lost() error { return fmt.Errorf("%w (term %d)", ErrDeposed, f.CreateRevision) }

// Check asks etcd whether the fence holds. It held at some time after the call began.
func (f Fence) Check(ctx context.Context, cli *clientv3.Client) error {
	resp, err := cli.Get(ctx, f.Key, clientv3.WithKeysOnly()) // linearizable: no empty transaction would be
	if err != nil {
		return fmt.Errorf("look up the leader: %w", err)
	}
	if len(resp.Kvs) == 0 || resp.Kvs[0].CreateRevision != f.CreateRevision {
		return f.Lost()
	}
	return nil
}

// FenceEnv is the variable with which children of a control plane get its fence.
const FenceEnv = child.FenceEnv

// String is what ParseFence reads.
func (f Fence) String() string { return fmt.Sprintf("%s@%d", f.Key, f.CreateRevision) }

// ParseFence reads a fence from text.
func ParseFence(text string) (f Fence, err error) {
	key, revision, ok := strings.Cut(text, "@")
	if f.Key = key; ok {
		f.CreateRevision, err = strconv.ParseInt(revision, 10, 64)
	}
	if !ok || err != nil || key == "" {
		return f, fmt.Errorf("%q is not of the form key@revision", text)
	}
	return f, nil
}

// Lead campaigns until ctx ends, and calls lead for each time that this process is
// elected, with a context that ends when that time does. Each process gives an id of
// its own, which is for people. An error of lead gives the place to another one and
// begins anew, but for ctx's.
func Lead(ctx context.Context, cli *clientv3.Client, id string, ttl time.Duration, lead func(ctx context.Context, f Fence) error) error {
	return LeadIfFit(ctx, cli, id, ttl, func() bool { return true }, lead)
}

// LeadIfFit is Lead for a process that resigns while it is not fit, provided that another candidate is. An unfit
// leader is better than none.
func LeadIfFit(ctx context.Context, cli *clientv3.Client, id string, ttl time.Duration, fit func() bool, lead func(ctx context.Context, f Fence) error) error {
	var failed error
	for {
		err := leadOnce(ctx, cli, id, ttl, fit, lead)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			failed = err
		}
		select {
		case <-time.After(ttl / 4):
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), failed)
		}
	}
}

func leadOnce(ctx context.Context, cli *clientv3.Client, id string, ttl time.Duration, fit func() bool, lead func(ctx context.Context, f Fence) error) (err error) {
	session, err := concurrency.NewSession(cli, concurrency.WithTTL(int(ttl.Seconds())), concurrency.WithContext(ctx))
	if err != nil {
		return fmt.Errorf("start an etcd session: %w", err)
	}
	defer func() {
		// ctx may have ended; the place should be free at once all the same.
		session.Orphan()
		bye, cancel := context.WithTimeout(context.WithoutCancel(ctx), ttl)
		defer cancel()
		_, _ = cli.Revoke(bye, session.Lease())
	}()
	var watching sync.WaitGroup
	defer watching.Wait()
	term, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-session.Done():
			cancel(fmt.Errorf("%w, or etcd was unreachable for %v", ErrDeposed, ttl))
		case <-term.Done():
		}
	}()
	c := &candidacy{cli: cli, lease: session.Lease(), knows: knowsBasics + " " + knowsRestoreNames}
	if err := c.announce(term, fit()); err != nil {
		return fmt.Errorf("campaign: %w", err)
	}
	watching.Go(func() { cancel(c.watch(term, fit)) })
	e := concurrency.NewElection(session, electionKey)
	if err := e.Campaign(term, id); err != nil {
		return fmt.Errorf("campaign: %w", err)
	}
	c.elected.Store(true)
	return lead(term, Fence{Key: e.Key(), CreateRevision: e.Rev()})
}
