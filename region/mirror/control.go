package mirror

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

const (
	// ControlFolder is where a control plane saves its state, alongside the clusters (package controlstate).
	ControlFolder = bucketkeys.ControlFolder
	// MirroredControl is the copy of that folder within a mirrored cluster's.
	MirroredControl = bucketkeys.MirrorControl
	statePrefix     = bucketkeys.ControlState
)

// controlCopier copies the newest generation of the control plane's state. Each is complete and encrypted, and only the
// newest is ever restored. So a removed user or token does not return.
type controlCopier struct {
	*destination
	copied    atomic.Uint64
	records   sync.Map // by prefix, the last key that copyServer has copied
	forbidden sync.Once
	toStandby atomic.Bool
}

func (c *controlCopier) copy(ctx context.Context) error {
	return inTurn(ctx, c.copyState, c.copyServer)
}

func (c *controlCopier) copyState(ctx context.Context) error {
	if c.Control == nil {
		return nil
	}
	all, err := listNumbers(ctx, c.Control, statePrefix)
	newest := last(all)
	if err != nil || newest == 0 || newest == c.copied.Load() {
		return err
	}
	o, err := readObject(ctx, c.Control, numbered(statePrefix, newest))
	if err != nil {
		return err
	}
	if err := c.checkFence(ctx); err != nil {
		return err
	}
	to := c.To.Folder(MirroredControl)
	if err := o.store(ctx, to); err != nil {
		return err
	}
	c.copied.Store(newest)
	all, err = listNumbers(ctx, to, statePrefix)
	prune(ctx, to, statePrefix, all)
	return err
}
