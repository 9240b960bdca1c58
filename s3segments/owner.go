package s3segments

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrNotOwner: the shard's folder belongs to another etcd. A *NotOwnerError says
// to which.
var ErrNotOwner = errors.New("s3segments: the shard's objects belong to another etcd")

// ownerFormat is the version of an owner's layout.
const ownerFormat = 1

// Owner says which etcd a shard's folder belongs to: that of the highest
// generation. See the package comment.
type Owner struct {
	Format     int       `json:"format"`
	ID         string    `json:"id"` // by chance, made once for a shard in an etcd
	Generation uint64    `json:"generation"`
	Cluster    string    `json:"cluster"`
	Shard      int       `json:"shard"`
	Etcd       []string  `json:"etcd,omitempty"` // where the one who wrote this reached it
	By         string    `json:"by"`             // the one who wrote this, for people
	Time       time.Time `json:"time"`
	// EtcdName is the name under which an additional etcd was registered. It is empty for the main one.
	EtcdName string `json:"etcd_name,omitempty"`
}

// Number is the shard's.
func (s *Shard) Number() int { return s.n }

// NewOwner is the shard's owner of a generation, as of now.
func (s *Shard) NewOwner(id string, generation uint64) Owner {
	return Owner{
		Format: ownerFormat, ID: id, Generation: generation, Cluster: s.store.cluster, Shard: s.n,
		Time: time.Now().UTC().Truncate(time.Second),
	}
}

// Encode is the owner as it is stored; DecodeOwner reads it.
func (o Owner) Encode() []byte {
	b, err := json.Marshal(o)
	if err != nil {
		panic(fmt.Sprintf("s3segments: encode an owner: %v", err)) // its types cannot fail
	}
	return append(b, '\n')
}

// DecodeOwner reads what Encode writes. Errors: wal.ErrCorrupt, wal.ErrNewerFormat.
func DecodeOwner(b []byte) (*Owner, error) {
	o := &Owner{}
	if err := json.Unmarshal(b, o); err != nil {
		return nil, fmt.Errorf("%w: owner: %v", wal.ErrCorrupt, err)
	}
	switch {
	case o.Format > ownerFormat:
		return nil, fmt.Errorf("%w: owner record has format %d, this redoubt reads up to %d", wal.ErrNewerFormat, o.Format, ownerFormat)
	case o.ID == "" || o.Generation == 0:
		return nil, fmt.Errorf("%w: owner record lacks an id or a generation", wal.ErrCorrupt)
	}
	return o, nil
}

// String names the owner for people.
func (o Owner) String() string {
	at := "an embedded etcd"
	if len(o.Etcd) > 0 {
		at = "the etcd at " + strings.Join(o.Etcd, ", ")
	}
	return fmt.Sprintf("%s, by %s, since %s", at, o.By, o.Time.UTC().Format(time.RFC3339))
}

// NotOwnerError names who a shard's folder belongs to. It is an ErrNotOwner.
type NotOwnerError struct {
	Owner Owner
	URL   string // of the object that says so
}

func (e *NotOwnerError) Error() string {
	return fmt.Sprintf("%v: to %v (%s)", ErrNotOwner, e.Owner, e.URL)
}

// Is makes errors.Is(e, ErrNotOwner) true.
func (e *NotOwnerError) Is(target error) bool { return target == ErrNotOwner }

// NotOwner is the error that the folder belongs to o.
func (s *Shard) NotOwner(o Owner) error {
	return &NotOwnerError{Owner: o, URL: s.store.URL(ownerKey(s.n, o.Generation))}
}

func ownerKey(shard int, generation uint64) string {
	return fmt.Sprintf("%s%020d%s", bucketkeys.Owners(shard), generation, ownerSuffix)
}

const ownerSuffix = ".json"

// parseOwner reads a generation from an object's key.
func parseOwner(shard int, key string) (uint64, bool) {
	digits, ok := strings.CutPrefix(key, bucketkeys.Owners(shard))
	digits, isOwner := strings.CutSuffix(digits, ownerSuffix)
	if !ok || !isOwner || len(digits) != seqDigits {
		return 0, false
	}
	generation, err := strconv.ParseUint(digits, 10, 64)
	return generation, err == nil && generation > 0
}

// Owner is whom the shard's folder belongs to, nil when nobody has said.
func (s *Shard) Owner(ctx context.Context) (*Owner, error) {
	_, generation, err := s.newestOwner(ctx)
	if err != nil || generation == 0 {
		return nil, err
	}
	return s.readOwner(ctx, generation)
}

// newestOwner finds the record of the highest generation, which is 0 if there is none.
func (s *Shard) newestOwner(ctx context.Context) (object ObjectInfo, newest uint64, err error) {
	err = s.store.List(ctx, bucketkeys.Owners(s.n), func(o ObjectInfo) error {
		if generation, ok := parseOwner(s.n, o.Key); ok && generation > newest {
			object, newest = o, generation
		}
		return nil
	})
	return object, newest, err
}

func (s *Shard) readOwner(ctx context.Context, generation uint64) (*Owner, error) {
	b, err := s.store.Get(ctx, ownerKey(s.n, generation))
	if err != nil {
		return nil, err
	}
	o, err := DecodeOwner(b)
	if err == nil && o.Generation != generation {
		err = fmt.Errorf("%w: owner record has unexpected generation %d", wal.ErrCorrupt, o.Generation)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.store.URL(ownerKey(s.n, generation)), err)
	}
	return o, nil
}

// PutOwner makes o the owner unless its generation is taken: ErrExists. To put
// the same one twice is harmless.
func (s *Shard) PutOwner(ctx context.Context, o Owner) error {
	key := ownerKey(s.n, o.Generation)
	err := s.store.Put(ctx, key, o.Encode(), s.ownerOptions(o))
	if !errors.Is(err, ErrExists) {
		return err
	}
	there, gerr := s.store.Get(ctx, key)
	if gerr != nil {
		return gerr
	}
	if was, derr := DecodeOwner(there); derr != nil || was.ID != o.ID {
		return errors.Join(err, derr)
	}
	return nil
}

func (s *Shard) ownerOptions(o Owner) PutOptions {
	return PutOptions{IfNoneMatch: true, Metadata: map[string]string{
		"kind": "owner", "engine": engine, "format": strconv.Itoa(ownerFormat),
		"cluster": s.store.cluster, "shard": strconv.Itoa(s.n), "id": o.ID,
	}}
}

// CheckConditions makes sure that the service does not write over an object when it is told
// not to. It is asked to store an owner that is there, as it is, so that nothing is lost if
// it does. Errors: ErrNoConditions.
func (s *Shard) CheckConditions(ctx context.Context, o Owner) error {
	if s.store.conditions.Load() {
		return nil
	}
	key, body := ownerKey(s.n, o.Generation), o.Encode()
	p, err := newPayload(s.store.backend.newHash(), bytes.NewReader(body), 0, int64(len(body)))
	if err != nil {
		return err
	}
	err = s.store.do(ctx, "PutObject", key, int64(len(body)), func(ctx context.Context, _ *attempt) error {
		return s.store.backend.put(ctx, s.store.prefix+key, p, s.ownerOptions(o))
	})
	if errors.Is(err, ErrExists) {
		s.store.conditions.Store(true)
		return nil
	}
	if err == nil {
		err = fmt.Errorf("%w: %s was written over", ErrNoConditions, s.store.URL(key))
	}
	return err
}

// StillOwner makes sure that the shard's folder has not become another's than o.
// Errors: ErrNotOwner.
func (s *Shard) StillOwner(ctx context.Context, o Owner) error {
	newest, err := s.Owner(ctx)
	if err == nil && newest != nil && newest.ID != o.ID {
		err = s.NotOwner(*newest)
	}
	return err
}
