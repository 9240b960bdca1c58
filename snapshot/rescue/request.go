package rescue

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// Lifetime is how long a request stops nodes after it was last stored, by the bucket's clock.
	Lifetime = time.Minute
	// RenewEvery is how often a recovery calls Renew.
	RenewEvery = 10 * time.Second
	// writeTimeout bounds the upload of a request. A renewal begins only if it would end before the expiry.
	writeTimeout = 10 * time.Second
	renewWithin  = Lifetime - writeTimeout - 5*time.Second
)

// ErrLapsed means that the answers to a request are no longer final.
var ErrLapsed = errors.New("the request to stop the shard's nodes has expired, or another recovery has ended it")

// Request asks a shard's nodes to stop and to publish what they hold.
type Request struct {
	Format int    `json:"format"`
	ID     string `json:"id"`
	// Generation is that of the shard's owner before the recovery. Nodes that have loaded under a later one ignore the request.
	Generation uint64 `json:"generation"`
	Owner      string `json:"owner,omitempty"` // that owner's ID; earlier versions do not store it

	number uint64
	age    time.Duration
	fenced bool // the shard has a later owner
}

// Expired reports whether the recovery was abandoned before it took the shard over.
func (r *Request) Expired() bool { return r.age > Lifetime && !r.fenced }

// Ask stores a new request to the nodes of an owner, which may be nil.
func (f Folder) Ask(ctx context.Context, o *s3segments.Owner) (*Request, error) {
	r := &Request{Format: format, ID: rand.Text()}
	if o != nil {
		r.Generation, r.Owner = o.Generation, o.ID
	}
	last, _, err := f.lastRequest(ctx)
	if err != nil {
		return nil, err
	}
	return r, f.putRequest(ctx, last+1, r)
}

// Renew starts a request's Lifetime again. Error: ErrLapsed.
func (f Folder) Renew(ctx context.Context, own *Request) error {
	return f.change(ctx, func(r *Request) (*Request, error) {
		switch {
		case r == nil || r.ID != own.ID || r.age > renewWithin && !r.fenced:
			return nil, ErrLapsed
		case r.fenced || r.age < RenewEvery/2:
			return nil, nil
		}
		return r, nil
	})
}

// Withdraw ends a request whose recovery has given up, unless the shard was taken over: its nodes would then drop their data.
func (f Folder) Withdraw(ctx context.Context, own *Request) error {
	return f.change(ctx, func(r *Request) (*Request, error) {
		if r == nil || r.ID != own.ID || r.fenced {
			return nil, nil
		}
		return &Request{Format: format}, nil
	})
}

// Release ends the pending request of a recovered shard, if there is one.
func (f Folder) Release(ctx context.Context) error {
	return f.change(ctx, func(r *Request) (*Request, error) {
		if r == nil {
			return nil, nil
		}
		return &Request{Format: format}, nil
	})
}

// change atomically replaces the pending request with the result of decide, unless that is nil.
func (f Folder) change(ctx context.Context, decide func(pending *Request) (*Request, error)) error {
	for {
		r, err := f.Request(ctx)
		if err != nil {
			return err
		}
		next, err := decide(r)
		if next == nil {
			return err
		}
		if err := f.putRequest(ctx, r.number+1, next); !errors.Is(err, s3segments.ErrExists) {
			return err
		}
	}
}

// Request returns the pending request, which may have expired, or nil.
func (f Folder) Request(ctx context.Context) (*Request, error) {
	n, stored, err := f.lastRequest(ctx)
	if err != nil || n == 0 {
		return nil, err
	}
	r := &Request{number: n}
	if err := f.get(ctx, requestKey(n), r); err != nil || r.ID == "" {
		return nil, err
	}
	if r.age, err = Age(ctx, f.store, stored); err != nil {
		return nil, err
	}
	o, err := f.shard.Owner(ctx)
	if err != nil {
		return nil, err
	}
	if r.fenced = o != nil && o.Generation > r.Generation; r.Expired() {
		// It may have been renewed while this process was paused.
		if last, _, err := f.lastRequest(ctx); err != nil {
			return nil, err
		} else if last != n {
			return f.Request(ctx)
		}
	}
	return r, nil
}

// Age is the time since an object was stored. It uses the local clock only if the bucket does not report its own.
func Age(ctx context.Context, store *s3segments.Store, stored time.Time) (time.Duration, error) {
	now, err := store.Clock(ctx)
	if now.IsZero() {
		now = time.Now()
	}
	return now.Sub(stored), err
}

func requestKey(n uint64) string { return fmt.Sprintf("%s%020d", requestPrefix, n) }

func (f Folder) lastRequest(ctx context.Context) (last uint64, stored time.Time, err error) {
	err = f.store.List(ctx, requestPrefix, func(o s3segments.ObjectInfo) error {
		if n, err := strconv.ParseUint(strings.TrimPrefix(o.Key, requestPrefix), 10, 64); err == nil && n > last {
			last, stored = n, o.LastModified
		}
		return nil
	})
	return last, stored, err
}

// putRequest ignores cancellation, because an abandoned upload could arrive after Withdraw has looked for it.
func (f Folder) putRequest(ctx context.Context, n uint64, r *Request) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	return f.put(ctx, requestKey(n), r)
}
