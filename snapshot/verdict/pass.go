package verdict

import (
	"encoding/json"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// Pass asks the parties for their Sums after one entry. A round has one, and more if that shows a difference.
type Pass struct {
	Number   int      `json:"number"`   // within the round, from 1
	Checksum int      `json:"checksum"` // the version of the sums
	Seq      uint64   `json:"seq"`
	Scope    Scope    `json:"scope,omitzero"`
	Nodes    []string `json:"nodes"`   // the primary first
	Witness  string   `json:"witness"` // the one of them that also reads storage
	// Percent is the least share of its time that a node gives to the pass.
	Percent int `json:"percent,omitempty"`
}

// StorageParty stands for storage among the IDs of nodes, which have no parentheses.
const StorageParty = "(storage)"

// Stage is how far a party has come in a Pass.
type Stage string

// The stages. A party without a report has not reached the entry.
const (
	Running Stage = "running"
	Done    Stage = "done"
	Missed  Stage = "missed" // it was past the entry when it learned of the pass
	Failed  Stage = "failed"
)

// Report is a party's answer to a Pass.
type Report struct {
	Stage Stage  `json:"stage"`
	Error string `json:"error,omitempty"`
	Beat  int    `json:"beat,omitempty"` // grows while the party is running
	// Percent is the progress. For storage, earlier versions report that within the Phase.
	Percent int    `json:"percent,omitempty"`
	Phase   string `json:"phase,omitempty"`

	Epoch    int64  `json:"epoch,omitempty"` // of the entry
	Data     uint64 `json:"data,omitempty,string"`
	LedUpTo  uint64 `json:"led_up_to,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	Sums     Sealed `json:"sums,omitzero"`
	// Inconsistent is set if the node's audit has failed, see Verdict.
	Inconsistent bool `json:"inconsistent,omitempty"`
	// Unreplayable replaces the result of storage, see Storage.
	Unreplayable bool `json:"unreplayable,omitempty"`
	// Outage is set if the party has failed while object storage was unavailable.
	Outage bool `json:"outage,omitempty"`
}

// Reports decodes the answers to the present Pass, by party.
func Reports(v etcdfence.Verification) map[string]Report {
	all := make(map[string]Report, len(v.Reports))
	for party, value := range v.Reports {
		var r Report
		if err := json.Unmarshal(value, &r); err != nil {
			r = Report{Stage: Failed, Error: err.Error()}
		}
		all[party] = r
	}
	return all
}
