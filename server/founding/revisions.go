package founding

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

const revisions = bucketkeys.ServerFolder + "/" + bucketkeys.ServerRevisions

// Revision records the installation's CAs and home.Amendments for a rebuild, and gives them their number. It has
// neither an access key nor a master key: those pass only between machines.
type Revision struct {
	Format   int       `json:"format"`
	Number   int       `json:"number"`
	Author   string    `json:"author"` // the ID of the machine that adopts it first
	Time     time.Time `json:"time"`
	PeerCA   string    `json:"peer_ca"`             // the certificate that signs
	HeldKeys []string  `json:"held_keys,omitempty"` // for the other region of a pair

	Key    masterkey.Wrapped `json:"key"`
	Sealed []byte            `json:"sealed"` // home.Secrets under Key, which KMS could not wrap at that size
}

func revisionKey(number int) string { return fmt.Sprintf("%s%010d.json", revisions, number) }

func newCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// Seal returns the revision of this record's installation that has the secrets.
func (r *Record) Seal(ctx context.Context, keys *masterkey.Keys, author string, s home.Secrets) (Revision, error) {
	v := Revision{Format: format, Number: s.Revision, Author: author, Time: time.Now().UTC(), PeerCA: s.Authorities.Peer.Cert, HeldKeys: s.HeldKeys}
	s.MasterKey, s.Env, s.AccessKey = nil, nil, nil
	text, err := json.Marshal(s)
	if err != nil {
		return v, err
	}
	key := make([]byte, 32)
	rand.Read(key)
	aead, err := newCipher(key)
	if err != nil {
		return v, err
	}
	v.Sealed = aead.Seal(nil, nil, text, []byte(revisionKey(v.Number)))
	v.Key, err = keys.Wrap(ctx, key, r.context())
	return v, err
}

// Unseal is the inverse of Seal.
func (r *Record) Unseal(ctx context.Context, keys *masterkey.Keys, v Revision) (s home.Secrets, _ error) {
	key, err := keys.Unwrap(ctx, v.Key, r.context())
	if errors.Is(err, masterkey.ErrMissing) {
		return s, wrongKey(keys, v.Key)
	} else if err != nil {
		return s, err
	}
	aead, err := newCipher(key)
	if err != nil {
		return s, err
	}
	text, err := aead.Open(nil, nil, v.Sealed, []byte(revisionKey(v.Number)))
	if err != nil {
		return s, fmt.Errorf("%s is damaged: %w", revisionKey(v.Number), err)
	}
	err = json.Unmarshal(text, &s)
	return s, err
}

// LatestRevision returns the zero Revision if there is none.
func (b Bucket) LatestRevision(ctx context.Context) (v Revision, err error) {
	var key string
	if err := b.List(ctx, revisions, func(o s3segments.ObjectInfo) error { key = max(key, o.Key); return nil }); err != nil || key == "" {
		return v, err
	}
	if err = b.read(ctx, key, &v); err == nil && v.Format > format {
		err = roster.Refusef("%s was written by a newer version of Redoubt", b.URL(key))
	}
	return v, err
}

// ErrConcurrent means that another command has made a revision meanwhile.
var ErrConcurrent = errors.New("another command has just changed the installation's settings: repeat this one")

// Revise writes a revision, unless its number is taken.
func (b Bucket) Revise(ctx context.Context, v Revision) error {
	err := b.write(ctx, revisionKey(v.Number), v, s3segments.PutOptions{IfNoneMatch: true})
	if errors.Is(err, s3segments.ErrExists) {
		return ErrConcurrent
	}
	return err
}
