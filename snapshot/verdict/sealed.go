package verdict

import (
	"context"
	"encoding/json"

	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// Sealed is JSON that reveals something about the data: names, or checksums that would confirm a guess.
// At most one of its fields is set.
type Sealed struct {
	Plain     json.RawMessage `json:"plain,omitempty"`
	Encrypted []byte          `json:"encrypted,omitempty"`
}

const purpose = "verification of memory"

// Seal encodes a value, and encrypts it if the shard has a data key.
func Seal(ring *keyring.Ring, value any) (s Sealed, err error) {
	text, err := json.Marshal(value)
	if err != nil || ring.Held().Generation == 0 {
		return Sealed{Plain: text}, err
	}
	s.Encrypted, err = ring.Encrypt(purpose, text)
	return s, err
}

// Open undoes Seal.
func (s Sealed) Open(ctx context.Context, ring *keyring.Ring, into any) (err error) {
	text := []byte(s.Plain)
	if s.Encrypted != nil {
		if text, err = ring.Decrypt(ctx, purpose, s.Encrypted); err != nil {
			return err
		}
	}
	return json.Unmarshal(text, into)
}
