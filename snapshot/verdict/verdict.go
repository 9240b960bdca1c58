// Package verdict is what etcd records about the verification of a shard's memory, and the rules that decide it.
//
// In a round, the primary, the replicas and storage (the newest snapshot plus the log) each compute a checksum
// of the data after the same entry. Only the primary writes the Record, under its fence. A difference becomes a
// Verdict only if a second comparison shows the same parties differing. In any doubt the round is void, and the
// last Verdict stays. Nothing is written to the log or the bucket, so no format level is needed.
package verdict

import (
	"slices"
	"time"
)

// Outcome says which party is wrong.
type Outcome string

const (
	// Equal means that storage and all nodes that took part have the same data.
	Equal Outcome = "equal"
	// ReplicaDiffers means that the primary and storage agree, and one or more replicas do not.
	ReplicaDiffers Outcome = "replica-differs"
	// PrimaryDiffers means that storage and a replica agree, and no party agrees with the primary.
	PrimaryDiffers Outcome = "primary-differs"
	// StorageDiffers means that the primary and a replica agree, no node agrees with storage, and storage is suspect.
	StorageDiffers Outcome = "storage-differs"
	// Undecided is any other difference, such as between storage and a primary without replicas.
	Undecided Outcome = "undecided"
)

// Verdict is the result of a round.
type Verdict struct {
	Outcome Outcome   `json:"outcome"`
	Time    time.Time `json:"time"`
	Seq     uint64    `json:"seq"` // the entry after which the data was compared
	// Nodes are those that took part, the primary first.
	Nodes   []Node  `json:"nodes"`
	Storage Storage `json:"storage"`
	// Inconsistent has the IDs of the nodes in which a secondary structure, such as an index, contradicts the data.
	Inconsistent []string `json:"inconsistent,omitempty"`
	// Absent says for each party that took no part why it did not.
	Absent []string `json:"absent,omitempty"`
	// Keys names what differs. It is encrypted if the shard is.
	Keys Sealed `json:"keys,omitzero"`
}

// Node is a node's part in a Verdict.
type Node struct {
	ID string `json:"id"`
	// Data identifies the copy in the node's memory. It changes whenever the node loads.
	Data uint64 `json:"data,string"`
	// Led is set if that copy has been a primary's since it was last found equal. If an effect was logged wrongly, it is the
	// only true one.
	Led bool `json:"led,omitempty"`
	// Differs is set if the node disagrees with the parties that the Outcome takes as right. For Undecided that is
	// storage, or without it the primary.
	Differs bool `json:"differs,omitempty"`
}

// Storage is the part of storage in a Verdict.
type Storage struct {
	Compared bool   `json:"compared"`
	Snapshot string `json:"snapshot,omitempty"` // from which it was rebuilt; "": from the start of the log
	// Trusted is set if that snapshot is not the cause of a difference, see Record.Trusts.
	Trusted bool `json:"trusted,omitempty"`
	// Unreplayable is set if the log has an entry that cannot be applied. Storage then differs from every node.
	Unreplayable bool `json:"unreplayable,omitempty"`
}

// suspect reports whether storage's version rests on more than an intact log. Nodes run the same code, so their agreement
// is evidence against a snapshot, which was derived too, but not against the log of what was acknowledged.
func (s Storage) suspect() bool { return s.Unreplayable || s.Snapshot != "" && !s.Trusted }

// Differs reports whether the round found a difference. v may be nil.
func (v *Verdict) Differs() bool { return v != nil && v.Outcome != Equal }

// Blames reports whether a node's copy of the data was found to differ. v may be nil.
func (v *Verdict) Blames(id string, data uint64) bool {
	return v != nil && slices.ContainsFunc(v.Nodes, func(n Node) bool { return n.ID == id && n.Data == data && n.Differs })
}
