package switchover

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
)

// FinishMirror copies the last writes and snapshots of a cluster whose nodes have stopped for good. It does nothing if
// the other bucket is not this cluster's mirror. Errors: mirror.ErrTaken and mirror.ErrFenced, if it no longer is.
func (r *Region) FinishMirror(ctx context.Context) error {
	own, err := r.refresh(ctx)
	if err != nil {
		return err
	}
	peer, err := r.readPeer(ctx)
	if pairing.MirrorTaken(own, peer) {
		return mirror.ErrTaken
	}
	if err != nil || !pairing.Copies(own, peer) {
		return err
	}
	if err = r.newCopier(generation(own)).Finish(ctx); errors.Is(err, mirror.ErrOtherHistory) {
		return nil
	}
	return err
}
