// Package restorewire converts between the types of package restore and their form in the control plane's API.
// The API has types of its own, so that its clients do not import the engine and its format does not change by accident.
package restorewire

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

func convert[From, To any](all []From, one func(From) To) (converted []To) {
	for _, v := range all {
		converted = append(converted, one(v))
	}
	return converted
}

func encodePoint(p restore.Point) wire.RestorePoint { return wire.RestorePoint(p) }
func decodePoint(p wire.RestorePoint) restore.Point { return restore.Point(p) }

// EncodeRequest is the inverse of DecodeRequest.
func EncodeRequest(r restore.Request) wire.RestoreRequest {
	w := wire.RestoreRequest{AtSeq: r.AtSeq, AtUnits: r.AtUnits, BeforeFlush: r.BeforeFlush, DBs: r.DBs, Mode: string(r.Mode)}
	w.AtShards = convert(r.AtShards, encodePoint)
	if w.SetPatterns(r.Match); !r.At.IsZero() {
		w.At = r.At.UTC().Format(time.RFC3339Nano)
	}
	return w
}

// DecodeRequest resolves a relative time against now. Error: restore.ErrRequest.
func DecodeRequest(w wire.RestoreRequest, now time.Time) (r restore.Request, err error) {
	r = restore.Request{AtSeq: w.AtSeq, AtUnits: w.AtUnits, BeforeFlush: w.BeforeFlush, DBs: w.DBs, Mode: restore.Mode(w.Mode)}
	r.AtShards = convert(w.AtShards, decodePoint)
	if r.Match, err = w.Patterns(); err == nil && w.At != "" {
		r.At, err = moment.Parse(w.At, now)
	}
	if err != nil {
		return r, fmt.Errorf("%w: %w", restore.ErrRequest, err)
	}
	return r, nil
}

// EncodeBasis is the inverse of DecodeBasis.
func EncodeBasis(b restore.Basis) wire.RestoreBasis {
	return wire.RestoreBasis{
		ID: b.ID, Request: EncodeRequest(b.Request), Seq: b.Seq, Units: b.Units, Time: b.Time, Position: b.Position, Planned: b.Planned, Checksum: b.Checksum,
		Cut: convert(b.Cut, encodePoint), Shards: convert(b.Shards, func(s restore.ShardPlan) wire.RestoreShard { return wire.RestoreShard(s) }),
	}
}

// DecodeBasis fails with restore.ErrRequest.
func DecodeBasis(w wire.RestoreBasis) (restore.Basis, error) {
	r, err := DecodeRequest(w.Request, w.Planned)
	return restore.Basis{
		ID: w.ID, Request: r, Seq: w.Seq, Units: w.Units, Time: w.Time, Position: w.Position, Planned: w.Planned, Checksum: w.Checksum,
		Cut: convert(w.Cut, decodePoint), Shards: convert(w.Shards, func(s wire.RestoreShard) restore.ShardPlan { return restore.ShardPlan(s) }),
	}, err
}

// EncodeKeys is the inverse of DecodeKeys.
func EncodeKeys(k restore.Keys) wire.RestoreKeys {
	w := wire.RestoreKeys{Count: k.Count}
	for _, key := range k.Examples {
		w.Examples = append(w.Examples, wire.RestoreKey(key))
	}
	return w
}

// DecodeKeys converts a count with examples.
func DecodeKeys(w wire.RestoreKeys) restore.Keys {
	k := restore.Keys{Count: w.Count}
	for _, key := range w.Examples {
		k.Examples = append(k.Examples, restore.Key(key))
	}
	return k
}

// EncodePlan is the inverse of DecodePlan.
func EncodePlan(s restore.Summary) wire.RestorePlan {
	return wire.RestorePlan{
		Basis: EncodeBasis(s.Basis), Create: EncodeKeys(s.Create), Overwrite: EncodeKeys(s.Overwrite), Delete: EncodeKeys(s.Delete), Indexes: s.Indexes,
		Changed: EncodeKeys(s.Changed), Added: EncodeKeys(s.Added), Expired: EncodeKeys(s.Expired), Bytes: s.Bytes, Notes: s.Notes,
		ExpiredEarly: EncodeKeys(s.ExpiredEarly),
	}
}

// DecodePlan fails with restore.ErrRequest.
func DecodePlan(w wire.RestorePlan) (restore.Summary, error) {
	b, err := DecodeBasis(w.Basis)
	return restore.Summary{
		Basis: b, Create: DecodeKeys(w.Create), Overwrite: DecodeKeys(w.Overwrite), Delete: DecodeKeys(w.Delete), Indexes: w.Indexes,
		Changed: DecodeKeys(w.Changed), Added: DecodeKeys(w.Added), Expired: DecodeKeys(w.Expired), Bytes: w.Bytes, Notes: w.Notes,
		ExpiredEarly: DecodeKeys(w.ExpiredEarly),
	}, err
}

// EncodeStatus is the inverse of DecodeStatus. It reports an unfinished restore as stopped.
func EncodeStatus(s restore.Status) wire.Restore {
	w := wire.Restore{
		Basis: EncodeBasis(s.Basis), State: wire.RestoreStopped, User: s.User, Steps: s.Steps,
		Created: s.Created, Overwritten: s.Overwritten, Deleted: s.Deleted, Skipped: s.Skipped, Expired: s.Expired, Denied: s.Denied, Unrecorded: s.Unrecorded,
	}
	switch s.State {
	case restore.Finished:
		w.State = wire.RestoreFinished
	case restore.Cancelled:
		w.State = wire.RestoreCanceled
	}
	return w
}

// DecodeStatus fails with restore.ErrRequest.
func DecodeStatus(w wire.Restore) (restore.Status, error) {
	b, err := DecodeBasis(w.Basis)
	s := restore.Status{
		Basis: b, State: restore.Unfinished, User: w.User, Steps: w.Steps,
		Created: w.Created, Overwritten: w.Overwritten, Deleted: w.Deleted, Skipped: w.Skipped, Expired: w.Expired, Denied: w.Denied, Unrecorded: w.Unrecorded,
	}
	switch w.State {
	case wire.RestoreFinished:
		s.State = restore.Finished
	case wire.RestoreCanceled:
		s.State = restore.Cancelled
	}
	return s, err
}
