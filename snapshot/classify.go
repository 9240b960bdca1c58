package snapshot

import (
	"errors"
	"io"
	"slices"

	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/crypto/cryptfile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/wal"
)

// badContent are the errors that only the decoding of a snapshot can give.
var badContent = []error{ErrDamaged, ErrNotFound, errMismatch, merge.ErrMismatch, cryptfile.ErrDamaged, rdb.ErrCorrupt, io.ErrUnexpectedEOF}

// Classify is s3segments.Classify for errors that may also come from decoding a snapshot.
func Classify(err error) s3segments.Fault {
	is := func(target error) bool { return errors.Is(err, target) }
	fault := s3segments.Classify(err)
	if fault == s3segments.FaultOutage && !is(wal.ErrNewerFormat) && slices.ContainsFunc(badContent, is) {
		return s3segments.FaultDamaged
	}
	return fault
}

func isDamage(err error) bool { return Classify(err) == s3segments.FaultDamaged }

func isUnreadable(err error) bool { return Classify(err) == s3segments.FaultUnreadable }
