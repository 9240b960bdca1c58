package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// plainManifest is a Manifest without its JSON methods.
type plainManifest Manifest

// cutJSON is the stored form of a cut. It has no field "shards", so earlier versions, which would take its files
// for their shards' whole data, skip it as unusable. A higher format would keep their nodes from starting.
type cutJSON struct {
	*plainManifest
	Shards []Shard `json:"shards,omitempty"`
	Cut    []Shard `json:"cut,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (m *Manifest) MarshalJSON() ([]byte, error) {
	if !m.Cut {
		return json.Marshal((*plainManifest)(m))
	}
	return json.Marshal(cutJSON{plainManifest: (*plainManifest)(m), Cut: m.Shards})
}

// UnmarshalJSON implements json.Unmarshaler.
func (m *Manifest) UnmarshalJSON(b []byte) error {
	j := cutJSON{plainManifest: (*plainManifest)(m)}
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	if j.Cut != nil && j.Shards != nil {
		return errors.New(`it has both "shards" and "cut"`)
	}
	if m.Shards, m.Cut = j.Shards, j.Cut != nil; m.Cut {
		m.Shards = j.Cut
	}
	return nil
}

// checkCut requires that every slot is in exactly one file.
func (m *Manifest) checkCut() error {
	var seen slot.Set
	for i := range m.Shards {
		slots, err := slot.ParseSet(m.Shards[i].Slots)
		if err != nil {
			return fmt.Errorf("shard %d: %w", m.Shards[i].Shard, err)
		}
		if twice := seen.Intersect(slots); !twice.Empty() {
			return fmt.Errorf("slots %s are in two files", twice)
		}
		seen = seen.Union(slots)
	}
	if missing := slot.All().Minus(seen); !missing.Empty() {
		return fmt.Errorf("slots %s are in no file", missing)
	}
	return nil
}
