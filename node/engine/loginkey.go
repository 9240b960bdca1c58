package engine

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// LoginKey signs and verifies login proofs, resume tokens and sidecars' states. It is safe for concurrent use.
//
// Its seed comes from a secret that etcd stores in plaintext. An encrypted shard combines the seed with its
// newest data key, and never accepts the seed alone.
type LoginKey struct {
	seed    atomic.Pointer[[]byte] // empty: the shard has no secret yet
	secrets atomic.Pointer[func(since time.Time) [][]byte]
	known   chan struct{}
}

func newLoginKey() *LoginKey { return &LoginKey{known: make(chan struct{})} }

// Derive sets the seed from a secret that the shard's nodes share and relays cannot read. With an empty secret,
// no proof is issued or accepted.
func (k *LoginKey) Derive(secret, cluster string, shard int) {
	var seed []byte
	if secret != "" {
		seed = macOf([]byte(secret), fmt.Appendf(nil, "redoubt login proof 1 %x %d", cluster, shard))
	}
	if k.seed.Swap(&seed) == nil {
		close(k.known)
	}
}

// Bind takes the shard's keyring.Ring.LoginSecrets.
func (k *LoginKey) Bind(secrets func(since time.Time) [][]byte) { k.secrets.Store(&secrets) }

// Known is closed by the first call of Derive.
func (k *LoginKey) Known() <-chan struct{} { return k.known }

// usable reports whether the shard has a secret.
func (k *LoginKey) usable() bool {
	seed := k.seed.Load()
	return seed != nil && len(*seed) > 0
}

// keys returns the keys that are accepted. The first one signs.
func (k *LoginKey) keys() (keys [][]byte) {
	if !k.usable() {
		return nil
	}
	seed, now := *k.seed.Load(), time.Now()
	if secrets := k.secrets.Load(); secrets != nil {
		for _, secret := range (*secrets)(now.Add(-proofLifetime)) {
			keys = append(keys, macOf(secret, seed))
		}
	}
	if len(keys) == 0 { // the shard is not encrypted
		return [][]byte{seed}
	}
	return keys
}

// sign returns the MAC of a text, or nil if there is no key.
func (k *LoginKey) sign(text []byte) []byte {
	if keys := k.keys(); len(keys) > 0 {
		return macOf(keys[0], text)
	}
	return nil
}

func (k *LoginKey) signed(text, mac []byte) bool {
	return slices.ContainsFunc(k.keys(), func(key []byte) bool { return hmac.Equal(mac, macOf(key, text)) })
}

func macOf(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}
