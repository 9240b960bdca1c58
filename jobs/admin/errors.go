package admin

import (
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/internal/crypto/cryptfile"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrNotFound means that a shard, node or entry named by the caller does not exist.
var ErrNotFound = errors.New("not found")

// IsMisconfigured reports whether err comes from a wrong setting, name or key.
func IsMisconfigured(err error) bool {
	return isAny(err, s3segments.ErrConfig, snapshot.ErrBadName, masterkey.ErrConfig, masterkey.ErrMissing, masterkey.ErrRefused, etcdset.ErrInvalid)
}

// IsMissingOrDamaged reports whether err means that stored data is absent or corrupt, so that a
// retry cannot help. Data that is unreadable because of a wrong setting or of the store does not count.
func IsMissingOrDamaged(err error) bool {
	switch {
	case IsMisconfigured(err), errors.Is(err, s3segments.ErrUnreadable):
		return false
	case errors.Is(err, snapshot.ErrOutOfReach) && !errors.Is(err, snapshot.ErrBeyondLog): // the log may still grow that far
		return true
	}
	return isAny(err, ErrNotFound, etcdset.ErrNotFound,
		snapshot.ErrNotFound, snapshot.ErrDamaged, snapshot.ErrOtherHistory, snapshot.ErrNotRestorable,
		s3segments.ErrNotFound, s3segments.ErrMissing,
		wal.ErrCorrupt, wal.ErrChain, wal.ErrGap, wal.ErrEpoch, keyring.ErrLost, cryptfile.ErrDamaged)
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
