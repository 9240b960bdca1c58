package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	catalogFormat = 1
	catalogPrefix = bucketkeys.MirrorCatalogs
)

// Catalog is what a mirror has of a cluster besides its data. Its JSON form is stored.
type Catalog struct {
	Format int    `json:"format"`
	Number uint64 `json:"number"`
	// Source tells the cluster from others of its name. It is the ID of shard 0's first owner.
	Source string `json:"source"`
	Term   uint64 `json:"term"` // see Config.Term

	Filled  bool `json:"filled,omitempty"`  // the term's first copy is complete
	Closed  bool `json:"closed,omitempty"`  // the term is fenced
	Adopted bool `json:"adopted,omitempty"` // an etcd has taken the content over, and may have changed it since

	Topology *etcdfence.Topology `json:"topology,omitempty"`
	Level    int                 `json:"level,omitempty"` // the highest format level of a shard
	Content
	// Encrypted is stored in place of Content by a copier that has the master key, under shard 0's data key.
	Encrypted []byte `json:"encrypted,omitempty"`
	// PlainUpTo is the last catalog that had its Content in plain text, if this one has not.
	PlainUpTo uint64 `json:"plain_up_to,omitempty"`
	// UsersFrom identifies the etcd from which Content has users. Only that etcd can delete the last of them.
	UsersFrom string `json:"users_from,omitempty"`
	// UsersUnknown says that the source has had no users in this term, so a standby that has some keeps its settings.
	UsersUnknown bool `json:"users_unknown,omitempty"`
	// Copied has the creation times of the source's backups that must not be copied again.
	Copied  map[string]time.Time `json:"copied,omitempty"`
	Pending *object              `json:"pending,omitempty"`
	Staged  *staged              `json:"staged,omitempty"`
}

// Content is the confidential part of a Catalog.
type Content struct {
	// Settings are the users, ACLs and parameters, by their etcd keys within the cluster. Nil: not copied yet.
	Settings map[string]string `json:"settings,omitzero"`
	Extra    map[string]string `json:"extra,omitempty"` // see Config.Extra
}

// object is a small object that is written once.
type object struct {
	Key      string            `json:"key"`
	Body     []byte            `json:"body"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

func (o *object) store(ctx context.Context, to *s3segments.Store) error {
	err := to.Put(ctx, o.Key, o.Body, s3segments.PutOptions{IfNoneMatch: true, Metadata: o.Metadata})
	if errors.Is(err, s3segments.ErrExists) {
		return nil
	}
	return err
}

func parseCatalog(b []byte, number uint64) (c Catalog, _ error) {
	switch err := json.Unmarshal(b, &c); {
	case c.Format > catalogFormat:
		return c, fmt.Errorf("%w: the catalog has format %d, this version reads up to %d", wal.ErrNewerFormat, c.Format, catalogFormat)
	case err != nil, c.Number != number:
		return c, fmt.Errorf("%w: not a mirror's catalog", wal.ErrCorrupt)
	}
	return c, nil
}

// contentPurpose separates the key of Catalog.Encrypted from other uses of the data key.
const contentPurpose = "mirror catalog"

// decrypted returns the catalog with its Content.
func (c Catalog) decrypted(ctx context.Context, keys *keyring.Keys) (*Catalog, error) {
	if c.Encrypted == nil {
		return &c, nil
	}
	b, err := keys.Shard(0).Decrypt(ctx, contentPurpose, c.Encrypted)
	if err != nil {
		return nil, fmt.Errorf("decrypt the mirrored users and parameters: %w", err)
	}
	c.Content = Content{}
	return &c, json.Unmarshal(b, &c.Content)
}

// ReadCatalog returns the catalog in a cluster's own bucket, or nil if it has none.
func ReadCatalog(ctx context.Context, c *clusterlog.Cluster) (*Catalog, error) {
	newest, err := openJournal(c.Store).read(ctx, 0)
	if err != nil || newest.Number == 0 {
		return nil, err
	}
	return newest.decrypted(ctx, c.Keys)
}

// encode is for types that cannot fail to encode.
func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("mirror: encode %T: %v", v, err))
	}
	return b
}
