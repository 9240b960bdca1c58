package engine

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"
)

// Sidecar is the carrier of connections whose relay has no channel key. No key has this form.
//
// Such a relay has no identity, and its address changes with each link. So its tokens and sealed states are bearer
// secrets. A login proof alone is not enough, because readers of the log can see those.
const Sidecar = "sidecar"

// sealedState is a State that a sidecar carries through a planned failover, and cannot change. Nodes of different
// versions must agree on it.
type sealedState struct {
	State  json.RawMessage `json:"sealed"`
	Issued int64           `json:"issued"` // Unix seconds
	MAC    []byte          `json:"mac"`
}

func (s sealedState) text() []byte {
	return fmt.Appendf(nil, "sealed state 1 %d %s", s.Issued, []byte(s.State))
}

// SealState protects a State, as encoded by json.Marshal, for a sidecar.
func (k *LoginKey) SealState(state json.RawMessage, now time.Time) (json.RawMessage, error) {
	s := sealedState{State: state, Issued: now.Unix()}
	s.MAC = k.sign(s.text())
	return json.Marshal(s)
}

// UnsealState is the inverse of SealState. Its errors wrap ErrLoginRefused.
func (k *LoginKey) UnsealState(sealed json.RawMessage, now time.Time) (json.RawMessage, error) {
	var s sealedState
	if json.Unmarshal(sealed, &s) != nil || !k.signed(s.text(), s.MAC) {
		return nil, fmt.Errorf("%w: no node of this shard has issued its state", ErrLoginRefused)
	}
	if err := checkAge(s.Issued, now); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLoginRefused, err)
	}
	return s.State, nil
}

// Fingerprint tells the shard from others of the same name, and is not secret. It is "" while there is no key.
func (k *LoginKey) Fingerprint() string {
	if !k.usable() {
		return ""
	}
	return hex.EncodeToString(macOf(*k.seed.Load(), []byte("fingerprint 1")))
}
