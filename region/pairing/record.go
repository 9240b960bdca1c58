package pairing

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/wal"
)

// format is the version of a record's layout.
const format = 1

// Phase is a region's state. The package comment describes the transitions.
type Phase string

// The phases of a region that owns the log.
const (
	Primary   Phase = "primary"
	Requested Phase = "requested"
	Switching Phase = "switching"
	Promoted  Phase = "promoted"
	Detached  Phase = "detached" // the pair is dissolved
)

// The phases of a standby.
const (
	Following  Phase = "following"
	Ready      Phase = "ready"
	Released   Phase = "released"
	Promoting  Phase = "promoting"
	TakingOver Phase = "taking-over"
	Rejoining  Phase = "rejoining"
	Left       Phase = "left" // the pair is dissolved, and the region stays read-only
)

// Role summarizes a phase.
type Role string

// The roles. A standby becomes the primary only when its takeover is complete.
const (
	RoleNone    Role = "none"
	RolePrimary Role = "primary"
	RoleStandby Role = "standby"
)

// Point is a position in one shard's log.
type Point struct {
	Shard int    `json:"shard"`
	Seq   uint64 `json:"seq"`
	Epoch int64  `json:"epoch"`
	Chain uint64 `json:"chain,string"`
}

// Position omits the shard.
func (p Point) Position() wal.Position {
	return wal.Position{Seq: p.Seq, Epoch: p.Epoch, Chain: p.Chain}
}

// Record is one state of a region. The nil Record is that of a region that was never paired.
type Record struct {
	Format     int       `json:"format"`
	Number     uint64    `json:"number"`
	Generation uint64    `json:"generation"`
	Phase      Phase     `json:"phase"`
	Time       time.Time `json:"time"`
	Region     string    `json:"region"` // a random ID
	Peer       string    `json:"peer"`   // the other region's ID
	PeerStore  string    `json:"peer_store"`
	// PairedIn is the pair's first generation. It is 0 if an earlier release has created the pair or continued its records.
	PairedIn uint64 `json:"paired_in,omitempty"`
	// Seen is the number of the other region's last record that this region has acted on.
	Seen uint64 `json:"seen,omitempty"`

	// Deadline is when an undecided switchover is cancelled. Cancelled says why one was.
	Deadline  time.Time `json:"deadline,omitzero"`
	Cancelled string    `json:"cancelled,omitempty"`
	// MayBeStopped marks a cancellation that the standby has recorded, after the logs may have been ended.
	MayBeStopped bool `json:"may_be_stopped,omitempty"`
	// Declined says why a standby is not fit for the switchover of the record that it has Seen.
	Declined string `json:"declined,omitempty"`
	// Retries counts how often a promotion has frozen its shards too early.
	Retries int `json:"retries,omitempty"`

	// Points are where the next primary continues, or what the standby must reach to be ready.
	Points []Point `json:"points,omitempty"`
	// Forced says that Points are those of a promotion. What lies after them, with an epoch up to EpochBase, is lost.
	Forced    bool  `json:"forced,omitempty"`
	EpochBase int64 `json:"epoch_base,omitempty"`
	// Contested says that the promotion began during a switchover. The other region may still override it, and then
	// needs the late segments. So they are ignored but kept until that region has rejoined.
	Contested bool `json:"contested,omitempty"`
	// Removed are the shards that had left the cluster before the promotion.
	Removed []int `json:"removed,omitempty"`
}

// In reports whether there is a record, and it has one of the phases.
func (r *Record) In(phases ...Phase) bool { return r != nil && slices.Contains(phases, r.Phase) }

// Role returns the region's role.
func (r *Record) Role() Role {
	switch {
	case r.In(Primary, Requested, Switching, Promoted):
		return RolePrimary
	case r.In(Following, Ready, Released, Promoting, TakingOver, Rejoining, Left):
		return RoleStandby
	}
	return RoleNone
}

// HasStandby reports whether one region of the pair follows the other, and no change of roles is decided.
func (r *Record) HasStandby() bool { return r.In(Primary, Requested, Switching, Following, Ready) }

// OwnsLog reports whether the region may write the log, as far as its own records show.
func (r *Record) OwnsLog() bool { return r.Role() != RoleStandby || r.In(TakingOver) }

// FormerPrimary reports whether the region has been its pair's primary, and the other region's takeover is decided.
func (r *Record) FormerPrimary() bool {
	return r.In(Released, Rejoining) || r.In(Following, Ready, Left) && r.Generation > max(r.PairedIn, 1)
}

// MinEpochBase is above the epochs of every history that a promotion has discarded.
func (r *Record) MinEpochBase() int64 {
	return max(r.EpochBase, int64(r.Generation)*epochsPerGeneration)
}

// PairedWith reports whether two records name each other's regions.
func (r *Record) PairedWith(peer *Record) bool {
	return r != nil && peer != nil && r.Peer == peer.Region && peer.Peer == r.Region
}

// A region that is promoted after it has left its pair adds independentSuffix to its ID, and has noPeer. It is then a
// stranger to the other region, which ignores the promotion whatever its version.
const (
	independentSuffix = "-independent"
	noPeer            = "none"
)

// Dissolved reports whether the region has left its pair, even if it is being promoted since.
func (r *Record) Dissolved() bool { return r.In(Detached, Left) || r != nil && r.Peer == noPeer }

// CheckWritable returns ErrRefused in a standby and during a switchover, where no job may change the cluster.
func (r *Record) CheckWritable() error {
	switch {
	case r.Role() == RoleStandby:
		return Refuse("the cluster is a standby in this region; run this in the primary region")
	case r.In(Requested, Switching):
		return Refuse("a switchover is in progress; wait for it, or run `redoubt switchover --cancel`")
	}
	return nil
}

// point returns a shard's point, or the start of its log if the record has none.
func (r *Record) point(shard int) Point {
	if i := slices.IndexFunc(r.Points, func(p Point) bool { return p.Shard == shard }); i >= 0 {
		return r.Points[i]
	}
	return Point{Shard: shard}
}

// next returns the following record, without the details of this one's phase.
func (r *Record) next(phase Phase, now time.Time) *Record {
	return &Record{
		Format: format, Number: r.Number + 1, Generation: r.Generation, Phase: phase, Time: now.UTC(),
		Region: r.Region, Peer: r.Peer, PeerStore: r.PeerStore, Seen: r.Seen, PairedIn: r.PairedIn,
	}
}

// withPointsOf copies a handover's details into a new record.
func (r *Record) withPointsOf(from *Record) *Record {
	r.Generation, r.Points = from.Generation, slices.Clone(from.Points)
	r.Forced, r.EpochBase, r.Contested, r.Removed = from.Forced, from.EpochBase, from.Contested, from.Removed
	return r
}

// Encode returns the stored form.
func (r *Record) Encode() ([]byte, error) {
	b, err := json.Marshal(r)
	return append(b, '\n'), err
}

// Decode reads the stored form. Errors: wal.ErrCorrupt, wal.ErrNewerFormat.
func Decode(b []byte) (*Record, error) {
	r := new(Record)
	switch err := json.Unmarshal(b, r); {
	case r.Format > format:
		return nil, fmt.Errorf("%w: the pair's record has format %d, this redoubt reads up to %d", wal.ErrNewerFormat, r.Format, format)
	case err != nil:
		return nil, fmt.Errorf("%w: the pair's record: %v", wal.ErrCorrupt, err)
	case r.Format < 1 || r.Number == 0 || r.Generation == 0 || r.Region == "" || r.Peer == "":
		return nil, fmt.Errorf("%w: the pair's record is incomplete", wal.ErrCorrupt)
	case r.Role() == RoleNone && r.Phase != Detached:
		return nil, fmt.Errorf("%w: the pair's record has the unknown phase %q", wal.ErrCorrupt, r.Phase)
	}
	return r, nil
}
