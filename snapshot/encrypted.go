package snapshot

import (
	"context"
	"encoding/json"

	"github.com/redoubtdb/redoubt/wal/level"
)

// hidden is what a manifest says of an encrypted file under the key only: checksums of plain text confirm guesses.
type hidden struct {
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
	Digest string `json:"digest"`
}

func (s *Shard) purpose() string { return "content of the snapshot at " + s.Position.String() }

// describeStored turns the description of a file's content into that of the object it is stored as.
func (r *Repo) describeStored(s *Shard, f *scratch) error {
	ring := r.o.Keys.Shard(s.Shard)
	if ring.Held().Generation > 0 {
		// An older version must not begin with it, and go on in plain text.
		s.Engine = max(s.Engine, level.Engine(level.Encryption))
	}
	if f.header == nil {
		return nil
	}
	b, err := json.Marshal(hidden{s.RDB.Size, s.RDB.SHA256, s.Digest})
	if err != nil {
		return err
	}
	s.RDB, s.Digest = f.whole, ""
	s.Encrypted, err = ring.Encrypt(s.purpose(), b)
	return err
}

// describeContent undoes describeStored.
func (r *Repo) describeContent(ctx context.Context, stored *Shard) (*Shard, error) {
	if stored.Encrypted == nil {
		return stored, nil
	}
	b, err := r.o.Keys.Shard(stored.Shard).Decrypt(ctx, stored.purpose(), stored.Encrypted)
	if err != nil {
		return nil, err
	}
	var h hidden
	if err := json.Unmarshal(b, &h); err != nil {
		return nil, err
	}
	s := *stored
	s.RDB.Size, s.RDB.SHA256, s.Digest, s.Encrypted = h.Size, h.SHA256, h.Digest, nil
	return &s, nil
}

// CheckKeys makes sure that a shard's data keys can be had, if it has any. The error names the key that it takes.
func (r *Repo) CheckKeys(ctx context.Context, shard int) error {
	return r.o.Keys.Shard(shard).Refresh(ctx)
}
