package changes

import (
	"bytes"
	"encoding/json"

	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Value is what a key holds after a change.
type Value struct {
	DB        int             `json:"db"`
	Key       Bytes           `json:"key"`
	Type      string          `json:"type"` // as TYPE says; "none": the key is gone
	Value     json.RawMessage `json:"value,omitempty"`
	TooLarge  bool            `json:"too_large,omitempty"`  // Value is left out
	ExpiresAt int64           `json:"expires_at,omitempty"` // Unix milliseconds
	// FieldsExpireAt has the fields of a hash that expire, like Value, with Unix milliseconds.
	FieldsExpireAt json.RawMessage `json:"fields_expire_at,omitempty"`
	// Effect is the number of the change's last effect on the key.
	Effect int `json:"-"`
}

// fill looks the key up. One whose time has come is there until the log deletes it.
func (v *Value) fill(ks *keyspace.Keyspace, most int64) {
	ref, ok := lookup(ks, KeyName{v.DB, v.Key})
	if !ok {
		v.Type = "none"
		return
	}
	v.describe(ref, most)
}

// describe sets what a key holds.
func (v *Value) describe(ref keyspace.Ref, most int64) {
	v.Type, v.ExpiresAt = ref.Type().String(), max(ref.ExpireAt(), 0)
	if v.TooLarge = ref.MemoryUsed() > most; !v.TooLarge {
		v.Value, v.FieldsExpireAt = datatype.JSON(ref), datatype.ExpiriesJSON(datatype.FieldExpiries(ref))
	}
}

// lookup finds a key, also of a database that the keyspace has not had yet.
func lookup(ks *keyspace.Keyspace, key KeyName) (keyspace.Ref, bool) {
	if !ks.Has(key.DB) {
		return keyspace.Ref{}, false
	}
	return ks.DB(key.DB).Lookup(key.Key)
}

func clone(b []byte) Bytes { return bytes.Clone(b) }
