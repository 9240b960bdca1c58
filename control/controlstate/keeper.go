package controlstate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

const (
	// pollEvery is how often etcd is read for changes.
	pollEvery = 2 * time.Second
	// compareEvery is how often the bucket is read while nothing changes.
	compareEvery = time.Minute
	// saveTimeout bounds one attempt of Run, and checkTimeout the wait of Check for object storage.
	saveTimeout  = 30 * time.Second
	checkTimeout = 5 * time.Second
)

// Keeper keeps the copy current for a running control plane, and tells it whether it may act. It is safe for concurrent use.
type Keeper struct {
	backup  *Backup
	leading atomic.Bool

	mu       sync.Mutex
	trusted  marker    // the latest one under which the control plane could act
	halted   error     // why it cannot now
	saved    header    // the result of the last successful Save
	compared time.Time // when that was; zero after a failure
}

// NewKeeper returns a Keeper for a Backup, which stays the caller's to close.
func NewKeeper(b *Backup) *Keeper { return &Keeper{backup: b} }

// Check returns nil if the control plane may act on what etcd has. It asks object storage only at first, and when
// the marker has moved backward. A process that starts during an outage of object storage trusts an etcd that has
// a marker, because revocations must work then. Error: ErrHalted.
func (k *Keeper) Check(ctx context.Context) error {
	k.mu.Lock()
	trusted, halted := k.trusted, k.halted
	k.mu.Unlock()
	m, err := readMarker(ctx, k.backup.etcd)
	switch {
	case err != nil:
		return err
	case m.Recovery != nil:
		return k.record(m, Recovering.Err())
	case halted == nil && trusted.exists() && m.Owner == trusted.Owner && m.revision >= trusted.revision:
		k.advance(m)
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	switch c, err := k.backup.Condition(bounded); {
	case err == nil:
		return k.record(m, c.Err())
	case halted != nil:
		return halted
	case ctx.Err() != nil:
		return err
	case m.exists() && !trusted.exists():
		k.advance(m)
		return nil
	default:
		k.backup.log.Warn("cannot compare etcd with the control plane's state in the bucket", "err", err)
		return k.record(m, fmt.Errorf("%w: etcd may have lost data, and the state in the bucket cannot be read; see the control plane's log", ErrHalted))
	}
}

// Halted reports whether the last Check or Save has found that the control plane may not act.
func (k *Keeper) Halted() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.halted != nil
}

// advance trusts a marker, unless a later one is trusted.
func (k *Keeper) advance(m marker) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if m.revision > k.trusted.revision {
		k.trusted = m
	}
}

// record notes the result of a comparison with the bucket, and returns it.
func (k *Keeper) record(m marker, halted error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.halted = halted; halted == nil {
		k.trusted = m
	}
	return halted
}

// Save is that of Backup.
func (k *Keeper) Save(ctx context.Context) error {
	h, err := k.backup.save(ctx)
	if err == nil {
		err = k.Check(ctx) // from now on, an earlier marker is a rollback
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.compared = (time.Time{}); err == nil {
		k.saved, k.compared = h, time.Now()
	} else if errors.Is(err, ErrHalted) {
		k.halted = err
	}
	return err
}

// SetLeading tells Run whether this control plane is the elected one.
func (k *Keeper) SetLeading(leading bool) { k.leading.Store(leading) }

// Run saves each change until ctx ends. Only the leader polls the whole state. The others read it when the
// control plane's own keys have changed, and at each audit of that watch.
func (k *Keeper) Run(ctx context.Context) {
	changes := etcdwatch.NewFlag(ctx, k.backup.etcd, controlPrefix)
	defer changes.Close()
	var logged time.Time
	for ; ctx.Err() == nil; _ = cadence.Sleep(ctx, pollEvery) {
		if !changes.Take() && !k.leading.Load() && logged.IsZero() && k.mayAct(ctx) {
			continue
		}
		switch err := k.saveIfDue(ctx); {
		case err == nil && !logged.IsZero():
			logged = time.Time{}
			k.backup.log.Info("the control plane's state in the bucket is current again")
		case err != nil && ctx.Err() == nil && time.Since(logged) > time.Minute:
			logged = time.Now()
			k.backup.log.Error("cannot save the control plane's state to the bucket", "err", err)
		}
	}
}

func (k *Keeper) mayAct(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	return k.Check(ctx) == nil
}

func (k *Keeper) saveIfDue(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	if err := k.Check(ctx); err != nil {
		return err
	}
	s, err := readState(ctx, k.backup.etcd)
	if err != nil {
		return err
	}
	k.mu.Lock()
	saved, compared := k.saved, k.compared
	k.mu.Unlock()
	if s.digest() == saved.Digest && time.Since(compared) < compareEvery {
		return nil
	}
	return k.Save(ctx)
}

// Collectors returns the Keeper's metrics.
func (k *Keeper) Collectors() []prometheus.Collector {
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			k.mu.Lock()
			defer k.mu.Unlock()
			return value()
		})
	}
	return []prometheus.Collector{
		gauge("redoubt_control_state_saved_seconds", "Unix time of the newest copy of the control plane's state in the bucket; 0 if none is known. Served by every control plane with --backup-state.",
			func() float64 { return float64(max(0, k.saved.Saved.Unix())) }),
		gauge("redoubt_control_state_halted", "1 while the control plane is halted because etcd does not match its state in the bucket. Served by every control plane with --backup-state.",
			func() float64 {
				if k.halted != nil {
					return 1
				}
				return 0
			}),
	}
}
