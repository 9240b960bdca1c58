package verdict

import (
	"context"
	"encoding/json"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// Record is the value of a shard's verify/record. The zero Record is that of a shard without the key.
type Record struct {
	// Last is the result of the last round that was not void; nil: none.
	Last *Verdict `json:"last,omitempty"`
	// Verified is when a round last found all parties equal.
	Verified    time.Time `json:"verified,omitzero"`
	VerifiedSeq uint64    `json:"verified_seq,omitempty"`
	// VerifiedSnapshot is Storage.Snapshot of that round.
	VerifiedSnapshot string `json:"verified_snapshot,omitempty"`
	// Served is the newest request (etcdfence.Shard.RequestVerification) that was made before the last finished round began.
	Served int64 `json:"served,omitempty"`
	// Void is why that round gave no verdict; "": it gave Last.
	Void string `json:"void,omitempty"`
	// Agreed are the nodes with equal data, the primary first, if that round is void only because another party took no part.
	Agreed []Node `json:"agreed,omitempty"`

	// Pass is the comparison in progress; nil: none.
	Pass *Pass `json:"pass,omitempty"`

	Since    time.Time     `json:"since,omitzero"` // when the record was created
	Began    time.Time     `json:"began,omitzero"` // when the last finished round began
	Ended    time.Time     `json:"ended,omitzero"`
	Interval time.Duration `json:"interval,omitempty"` // the primary's verify-interval
	Failures int           `json:"failures,omitempty"` // consecutive void rounds

	Rounds      uint64 `json:"rounds,omitempty"`      // that gave a verdict
	Differences uint64 `json:"differences,omitempty"` // those of them that found a difference
	// Unconfirmed counts the differences that were gone in the next comparison, for example because the key was overwritten.
	Unconfirmed uint64 `json:"unconfirmed,omitempty"`
}

// Parse decodes a record. A damaged one counts as absent, so the next round replaces it.
func Parse(value []byte) (r Record) {
	if json.Unmarshal(value, &r) != nil {
		return Record{}
	}
	if v := r.Last; v != nil && v.Outcome == StorageDiffers && !v.Storage.suspect() { // an earlier release has decided it
		v.Outcome = Undecided
		for i := range v.Nodes {
			v.Nodes[i].Differs = true
		}
	}
	return r
}

// Trusts reports whether a snapshot cannot be why storage differs from a primary's data. Either a round has confirmed it, or
// that data already differed from the log. A snapshot that is taken meanwhile must not make the operator's decision.
func (r Record) Trusts(snapshot string, primary Node) bool {
	v := r.Last
	return snapshot == r.VerifiedSnapshot || v.NeedsOperator() && v.Storage.Compared && !v.Storage.suspect() && v.Blames(primary.ID, primary.Data)
}

// Read returns a shard's record.
func Read(ctx context.Context, s *etcdfence.Shard) (Record, error) {
	v, err := s.Verification(ctx)
	return Parse(v.Record), err
}

// Watch calls fn with a shard's record, now and after each change, until ctx ends. It survives etcd outages.
func Watch(ctx context.Context, s *etcdfence.Shard, fn func(Record)) error {
	told := int64(-1)
	return s.WatchVerification(ctx, func(v etcdfence.Verification) {
		if v.Revision != told {
			told = v.Revision
			fn(Parse(v.Record))
		}
	})
}
