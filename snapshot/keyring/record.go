package keyring

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	recordFormat = 1
	keySize      = 32
	saltSize     = 16
	// maxGeneration keeps a record well within a request to etcd: one a day for 27 years.
	maxGeneration = 10_000
)

// zeroNonce is for keys that encrypt one text.
var zeroNonce = make([]byte, 12)

// owner is whose a data key is.
type owner struct {
	Cluster string `json:"cluster"`
	Shard   int    `json:"shard"`
}

// draw makes the key for one use of a data key.
func (o owner) draw(dataKey, salt []byte, purpose string) cipher.AEAD {
	return must(cipher.NewGCM(must(aes.NewCipher(o.derive(dataKey, salt, purpose)))))
}

func (o owner) derive(dataKey, salt []byte, purpose string) []byte {
	return must(hkdf.Key(sha256.New, dataKey, salt, fmt.Sprintf("redoubt\x00%s\x00%s\x00%d", purpose, o.Cluster, o.Shard), keySize))
}

// Ephemeral is a key for a temporary file, which ends with the process.
func Ephemeral() cipher.AEAD { return owner{}.draw(random(keySize), nil, "temporary") }

// must is for calls that fail by the size or type of their arguments alone.
func must[T any](v T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("keyring: %v", err))
	}
	return v
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// Record is a generation as it is stored. It has no secret in plain text.
type Record struct {
	Format int `json:"format"`
	owner
	Generation uint32            `json:"generation"`
	Created    time.Time         `json:"created"`
	Wrapped    masterkey.Wrapped `json:"wrapped"`
	Earlier    []byte            `json:"earlier,omitempty"`
}

// Encode is what ParseRecord reads.
func (r Record) Encode() []byte { return append(must(json.Marshal(r)), '\n') }

// ParseRecord reads a stored record. Errors: wal.ErrCorrupt, wal.ErrNewerFormat.
func ParseRecord(b []byte) (r Record, err error) {
	if err := json.Unmarshal(b, &r); err != nil {
		return r, fmt.Errorf("%w: data key: %v", wal.ErrCorrupt, err)
	}
	return r, r.check()
}

func (r Record) check() error {
	switch {
	case r.Format > recordFormat:
		return fmt.Errorf("%w: data key of format %d, this version reads up to %d", wal.ErrNewerFormat, r.Format, recordFormat)
	case r.Format < 1 || r.Generation == 0 || r.Generation > maxGeneration:
		return fmt.Errorf("%w: data key %d of format %d", wal.ErrCorrupt, r.Generation, r.Format)
	}
	return nil
}

func (r Record) String() string {
	return fmt.Sprintf("data key %d of cluster %q, shard %d", r.Generation, r.Cluster, r.Shard)
}

// bound is KMS's encryption context, which policies can ask for.
func (r Record) bound() map[string]string {
	return map[string]string{
		"redoubt:cluster": r.Cluster, "redoubt:shard": strconv.Itoa(r.Shard), "redoubt:generation": strconv.Itoa(int(r.Generation)),
	}
}

// held is a record and the keys in it, the first generation's first. It is not changed.
type held struct {
	Record
	keys   [][]byte
	logins [][]byte // see Ring.LoginSecrets
}

// next makes the generation after h.
func (h *held) next(ctx context.Context, master *masterkey.Keys) (n *held, err error) {
	if h.Generation == maxGeneration {
		return nil, fmt.Errorf("a shard can have at most %d data keys: restore a snapshot into a new cluster", maxGeneration)
	}
	key := random(keySize)
	n = &held{keys: append(slices.Clone(h.keys), key), Record: Record{
		Format: recordFormat, owner: h.owner, Generation: h.Generation + 1, Created: time.Now().UTC().Truncate(time.Second),
		Earlier: h.draw(key, nil, "earlier keys").Seal(nil, zeroNonce, slices.Concat(h.keys...), nil),
	}}
	if n.Wrapped, err = master.Wrap(ctx, key, n.bound()); err != nil {
		return nil, fmt.Errorf("make %v: %w", n.Record, err)
	}
	// One who may encrypt and not decrypt would write what it cannot read after a restart.
	return n.open(ctx, master)
}

// unwrap returns the generation's own key.
func (r Record) unwrap(ctx context.Context, master *masterkey.Keys) ([]byte, error) {
	key, err := master.Unwrap(ctx, r.Wrapped, r.bound())
	if err != nil {
		return nil, fmt.Errorf("%v: %w", r, err)
	}
	if len(key) != keySize {
		return nil, fmt.Errorf("%w: %v has %d bytes", wal.ErrCorrupt, r, len(key))
	}
	return key, nil
}

// open returns its key and all before it.
func (r Record) open(ctx context.Context, master *masterkey.Keys) (*held, error) {
	key, err := r.unwrap(ctx, master)
	if err != nil {
		return nil, err
	}
	earlier, err := r.draw(key, nil, "earlier keys").Open(nil, zeroNonce, r.Earlier, nil)
	if err != nil || len(earlier) != int(r.Generation-1)*keySize {
		return nil, fmt.Errorf("%w: %v: cannot decrypt the earlier keys", wal.ErrCorrupt, r)
	}

	h := &held{Record: r, keys: append(slices.Collect(slices.Chunk(earlier, keySize)), key)}
	// Each new connection needs these several times, so they are derived once.
	for _, k := range h.keys[max(0, len(h.keys)-2):] {
		h.logins = slices.Insert(h.logins, 0, r.derive(k, nil, "login proofs"))
	}
	return h, nil
}
