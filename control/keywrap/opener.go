package keywrap

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// ErrNotYet: a key is being unwrapped for the first time.
var ErrNotYet = errors.New("its private key is being unwrapped")

// Lookup returns a certificate with its plain key, or why that is not at hand. It does not wait. nil
// and what is not wrapped come back as they are.
type Lookup func(cluster string, t *fleet.TLS) (*fleet.TLS, error)

// Opener unwraps the keys of certificates beside whoever needs them, each once.
type Opener struct {
	keys *Keys
	log  *slog.Logger
	wake chan struct{} // capacity 1

	mu    sync.Mutex
	use   func(Lookup)
	known map[request]outcome // what use asked for last
}

type request struct {
	cluster string
	wrapped fleet.WrappedKey
}

type outcome struct {
	private string
	err     error
}

// NewOpener makes an Opener; Run does its work.
func NewOpener(keys *Keys, log *slog.Logger) *Opener {
	return &Opener{keys: keys, log: log, wake: make(chan struct{}, 1), known: map[request]outcome{}}
}

// Know tells of what a Lookup returned in an earlier process.
func (o *Opener) Know(cluster string, t *fleet.TLS) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if t != nil && t.Key != "" {
		o.known[request{cluster, t.Wrapped}] = outcome{private: t.Key}
	}
}

// Use calls use now, and again whenever there is news of a key that it looked up, until the next Use.
// No two calls are at the same time.
func (o *Opener) Use(use func(Lookup)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.use = use
	o.call()
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// call is called with mu held.
func (o *Opener) call() {
	asked := map[request]outcome{}
	o.use(func(cluster string, t *fleet.TLS) (*fleet.TLS, error) {
		if t == nil || t.Wrapped.By == "" {
			return t, nil
		}
		r := request{cluster, t.Wrapped}
		got, ok := o.known[r]
		if !ok {
			got.err = ErrNotYet
		}
		asked[r] = got
		plain := *t
		plain.Key = got.private
		return &plain, got.err
	})
	o.known = asked
}

// Run unwraps what is looked up, and tries again what fails, until ctx ends.
func (o *Opener) Run(ctx context.Context) {
	b := backoff.Backoff{Most: rest}
	for {
		var again <-chan time.Time
		for _, r := range o.missing() {
			private, err := o.keys.Unwrap(ctx, r.cluster, Certificate, r.wrapped)
			if ctx.Err() != nil {
				return
			}
			o.learn(r, outcome{private, err})
			if err != nil && again == nil {
				again = time.After(b.Next())
			}
		}
		if again == nil {
			b.Reset()
		}
		select {
		case <-o.wake:
		case <-again:
		case <-ctx.Done():
			return
		}
	}
}

func (o *Opener) missing() (all []request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for r, got := range o.known {
		if got.err != nil {
			all = append(all, r)
		}
	}
	return all
}

func (o *Opener) learn(r request, got outcome) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if got.err != nil {
		if !errors.Is(o.known[r].err, ErrNotYet) {
			return // it was told
		}
		o.log.Error("cannot use a certificate yet; running processes keep their current one", "cluster", r.cluster, "err", got.err)
	}
	o.known[r] = got
	o.call()
}
