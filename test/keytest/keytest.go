// Package keytest has master keys for tests, and a place in memory for their data keys.
package keytest

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// File makes a key file and names it as --encryption-key does.
func File(t testenv.TB) string {
	t.Helper()
	var key [32]byte
	rand.Read(key[:])
	path := filepath.Join(t.TempDir(), "master.key")
	if err := os.WriteFile(path, hex.AppendEncode(nil, key[:]), 0o600); err != nil {
		t.Fatalf("%v", err)
	}
	return "file:" + path
}

// Open is masterkey.Open of keys that are good.
func Open(t testenv.TB, specs ...string) *masterkey.Keys {
	t.Helper()
	keys, err := masterkey.Open(specs)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return keys
}

// Store is a keyring.Store in memory, of []byte by string.
type Store struct{ sync.Map }

// List implements keyring.Store.
func (s *Store) List(_ context.Context, prefix string, fn func(s3segments.ObjectInfo) error) (err error) {
	for key := range s.Range {
		if err == nil && strings.HasPrefix(key.(string), prefix) {
			err = fn(s3segments.ObjectInfo{Key: key.(string)})
		}
	}
	return err
}

// Get implements keyring.Store.
func (s *Store) Get(_ context.Context, key string) ([]byte, error) {
	if b, ok := s.Load(key); ok {
		return b.([]byte), nil
	}
	return nil, s3segments.ErrNotFound
}

// Put implements keyring.Store.
func (s *Store) Put(_ context.Context, key string, body []byte, o s3segments.PutOptions) error {
	if _, was := s.LoadOrStore(key, body); was && o.IfNoneMatch {
		return s3segments.ErrExists
	}
	s.Store(key, body)
	return nil
}

// URL implements keyring.Store.
func (s *Store) URL(key string) string { return "s3://test/" + key }
