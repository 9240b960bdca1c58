package plane

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

// recordFinding stores a finding for package health, or deletes it if the value is empty. It retries until ctx ends.
func (p *Plane) recordFinding(ctx context.Context, f reconcile.Fence, key, value string) {
	op := clientv3.OpPut(key, value)
	if value == "" {
		op = clientv3.OpDelete(key)
	}
	p.until(ctx, "cannot record a health finding", func(ctx context.Context) error {
		_, err := p.cfg.Etcd.Txn(ctx).If(f.Holds()).Then(op).Commit()
		return err
	})
}

// reportHalts records whether the leader is halted, until ctx ends.
func (p *Plane) reportHalts(ctx context.Context, f reconcile.Fence) {
	if p.cfg.State == nil {
		p.recordFinding(ctx, f, health.HaltedKey, "")
		return
	}
	for recorded := "unknown"; ctx.Err() == nil; _ = cadence.Sleep(ctx, time.Second) {
		if recorded == "" && !p.cfg.State.Halted() {
			continue // unlessHalted keeps checking
		}
		why := recorded
		if err := p.cfg.State.Check(ctx); err == nil {
			why = ""
		} else if errors.Is(err, controlstate.ErrHalted) {
			why = err.Error()
		}
		if why != recorded {
			p.recordFinding(ctx, f, health.HaltedKey, why)
			recorded = why
		}
	}
}
