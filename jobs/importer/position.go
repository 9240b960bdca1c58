package importer

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/replica"
)

// position is how far a shard has a source. It is stored, so a field keeps its name and meaning.
type position struct {
	replica.Point
	DB      int    `json:"db"` // that the stream has selected
	Address string `json:"address"`
	Keys    int64  `json:"keys"`            // that the source had lately
	Slots   string `json:"slots,omitempty"` // a digest of those of a shard
	Sources int    `json:"sources"`         // of the whole import
	// Whole is false in the middle of the first copy, and of a transaction that goes in pieces.
	Whole bool `json:"whole"`
	// Scanned copies are those of no one offset.
	Scanned bool `json:"scanned,omitempty"`
	// Skipped says that something was left out, which only the process knows that did it.
	Skipped bool `json:"skipped,omitempty"`
}

func (p position) String() string {
	b, _ := json.Marshal(p) // strings and numbers
	return string(b)
}

// readPositions takes one that cannot be read for that of a copy that is not whole.
func readPositions(stored map[string]string) map[string]position {
	all := map[string]position{}
	for name, text := range stored {
		var p position
		if json.Unmarshal([]byte(text), &p) != nil {
			p = position{}
		}
		all[name] = p
	}
	return all
}

// stored is the positions of each shard, by source.
type stored []map[string]position

// all reports whether every shard's positions pass a test.
func (st stored) all(sources []*source, test func([]*source, map[string]position) bool) bool {
	return !slices.ContainsFunc(st, func(positions map[string]position) bool { return !test(sources, positions) })
}

// earliest returns the position of the shard that is furthest behind a source.
func (st stored) earliest(source string) (p position) {
	for i, positions := range st {
		if i == 0 || positions[source].Offset < p.Offset {
			p = positions[source]
		}
	}
	return p
}

// whole tells whether a shard has a complete copy of every source.
func whole(positions map[string]position) bool {
	for _, p := range positions {
		if !p.Whole || p.Sources != len(positions) {
			return false
		}
	}
	return len(positions) > 0
}

// mayGoOn tells whether every source's stream can be taken up at its position.
func mayGoOn(sources []*source, positions map[string]position) bool {
	for _, s := range sources {
		if p := positions[s.name]; p.Scanned || p.Skipped || p.Slots != s.slots || !p.KeptBy(s.info) {
			return false
		}
	}
	return whole(positions) && len(positions) == len(sources)
}

// mayDrop refuses to give up a copy of so many keys for sources that may have lost their data, or be others.
func mayDrop(sources []*source, positions map[string]position, copied int64) error {
	choices := fmt.Errorf("the copy is kept: open the cluster with it using %w, or start over with %w", advice.EndImport, advice.Replace)
	var total int64
	for _, s := range sources {
		total += s.info.Keys()
	}
	for _, s := range sources {
		switch p := positions[s.name]; {
		case copied == 0 || p.PassedBy(s.info):
		case p.Address != "" && p.Address != s.Address && p.History != s.info["master_replid2"]: // a promoted replica may have been behind the copy
			return refusef("the cluster has a copy of %q, but %v has different data; %w", p.Address, s.Server, choices)
		case 2*total < copied || 2*s.info.Keys() < p.Keys:
			return refusef("source %v came back with %d keys, less than half of what it had; %w", s.Server, s.info.Keys(), choices)
		}
	}
	return nil
}
