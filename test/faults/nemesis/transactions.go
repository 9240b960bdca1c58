package nemesis

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/faults/workload"
)

// slowTransaction requests planned failovers, each just after a slow transaction has begun.
func slowTransaction(ctx context.Context, e *Env) error {
	for range 2 {
		named, lead := e.coin(), e.between(20*time.Millisecond, 200*time.Millisecond)
		e.transfer(ctx, workload.Slow, recoverWithin)
		if err := backoff.Sleep(ctx, lead); err != nil {
			return err
		}
		if err := e.handOver(ctx, named); err != nil {
			return err
		}
	}
	return nil
}

// largeTransactions takes S3 away while one large transaction is in flight, and requests more of them
// than the head has room for.
func largeTransactions(ctx context.Context, e *Env) (err error) {
	const count, interval = 5, 500 * time.Millisecond
	how, lead := e.Rand.IntN(3), e.between(0, 200*time.Millisecond)
	e.transfer(ctx, workload.Large, recoverWithin)
	if err := backoff.Sleep(ctx, lead); err != nil {
		return err
	}
	back := e.takeS3Away(how)
	defer func() { err = errors.Join(err, back()) }()
	e.record.hit("")
	for range count {
		next := time.Now().Add(interval)
		e.transfer(ctx, workload.Large, interval) // all clients may be waiting for S3
		if err := backoff.Sleep(ctx, time.Until(next)); err != nil {
			return err
		}
	}
	return nil
}

// transfer requests a transaction, and waits for a client to take the request.
func (e *Env) transfer(ctx context.Context, w workload.Weight, within time.Duration) {
	if e.Transfer == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	e.Transfer(ctx, w)
}
