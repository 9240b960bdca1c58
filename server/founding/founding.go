// Package founding records in the bucket that an installation exists, so that no second one starts on the same
// prefix, and so that the bucket and the master key are enough to rebuild it.
//
//	_server/generations/<n>.json  a Record for each etcd that the installation has had; written once
//	_server/revisions/<n>.json    a Revision for each change of the shared settings or secrets; written once
//	_server/machines.json         the machines, as a hint for finding them; overwritten
//	_server/heartbeats/<n>.json   a generation's last Heartbeat; overwritten
//	_server/addresses/<id>.json   where a machine has last moved to; overwritten
//
// The overwritten ones continue under numbered keys (package rolling).
package founding

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

const (
	format      = 1
	generations = bucketkeys.ServerFolder + "/" + bucketkeys.ServerGenerations
	heartbeats  = bucketkeys.ServerFolder + "/heartbeats/"
	addresses   = bucketkeys.ServerFolder + "/addresses/"
	machinesKey = bucketkeys.ServerFolder + "/machines.json"
)

// Record says which machine has founded an etcd.
type Record struct {
	Format          int               `json:"format"`
	Generation      int               `json:"generation"`
	Founder         roster.Machine    `json:"founder"`
	Founded         time.Time         `json:"founded"`
	Key             string            `json:"key"` // as in home.Shared
	EndpointAddress string            `json:"endpoint_address,omitempty"`
	Defaults        int               `json:"defaults,omitempty"`        // as in home.Shared
	FinalSnapshots  bool              `json:"final_snapshots,omitempty"` // as in home.Shared
	MemoryReserve   int64             `json:"memory_reserve,omitempty"`  // as in home.Shared
	Authorities     masterkey.Wrapped `json:"authorities"`
}

// context binds the CAs to the key's path, to which a rebuild writes the master key.
func (r *Record) context() map[string]string {
	c := r.bareContext()
	if strings.HasPrefix(r.Key, "awskms:") {
		c["redoubt:cluster"] = bucketkeys.ServerFolder // policies may require it in every request
	}
	return c
}

// bareContext is the context for key files, and the one that earlier versions have also sent to KMS.
func (r *Record) bareContext() map[string]string {
	return map[string]string{"redoubt:purpose": "server", "redoubt:key": r.Key}
}

// Wrap stores the CAs in the record, encrypted. Key must be set.
func (r *Record) Wrap(ctx context.Context, keys *masterkey.Keys, a home.Authorities) error {
	b, err := json.Marshal(a)
	if err == nil {
		r.Authorities, err = keys.Wrap(ctx, b, r.context())
	}
	return err
}

// Unwrap returns the CAs.
func (r *Record) Unwrap(ctx context.Context, keys *masterkey.Keys) (a home.Authorities, err error) {
	b, err := keys.Unwrap(ctx, r.Authorities, r.context())
	if err != nil && !maps.Equal(r.context(), r.bareContext()) {
		if earlier, refused := keys.Unwrap(ctx, r.Authorities, r.bareContext()); refused == nil {
			b, err = earlier, nil
		}
	}
	if errors.Is(err, masterkey.ErrMissing) {
		return a, wrongKey(keys, r.Authorities)
	}
	if err == nil {
		err = json.Unmarshal(b, &a)
	}
	return a, err
}

func wrongKey(given *masterkey.Keys, w masterkey.Wrapped) error {
	return roster.Refusef("--encryption-key is not this installation's master key: it is %s, and the bucket needs %s", given.ID(), w.Key)
}

// Bucket is the prefix of an installation.
type Bucket struct{ *s3segments.Store }

// Open sends no request. The caller closes the bucket.
func Open(ctx context.Context, cfg s3segments.Config) (Bucket, error) {
	s, err := s3segments.OpenStore(ctx, cfg)
	return Bucket{s}, err
}

// Latest returns the newest record, or nil if the prefix has no installation.
func (b Bucket) Latest(ctx context.Context) (*Record, error) {
	var key string
	if err := b.List(ctx, generations, func(o s3segments.ObjectInfo) error { key = max(key, o.Key); return nil }); err != nil || key == "" {
		return nil, err
	}
	var r Record
	if err := b.read(ctx, key, &r); err != nil {
		return nil, err
	}
	if r.Format > format {
		return nil, roster.Refusef("%s was written by a newer version of Redoubt", b.URL(key))
	}
	return &r, nil
}

func recordKey(generation int) string { return fmt.Sprintf("%s%010d.json", generations, generation) }

// Probe checks that the bucket can be read, with one request of the cheapest kind.
func (b Bucket) Probe(ctx context.Context, generation int) error {
	if _, err := b.Get(ctx, recordKey(generation)); !errors.Is(err, s3segments.ErrNotFound) {
		return err
	}
	return nil
}

// Claim writes the record that follows r, with a new founder. Of several machines that try, one succeeds.
func (b Bucket) Claim(ctx context.Context, r Record, founder roster.Machine) (*Record, error) {
	r.Format, r.Generation, r.Founder, r.Founded = format, r.Generation+1, founder, time.Now().UTC()
	err := b.write(ctx, recordKey(r.Generation), r, s3segments.PutOptions{IfNoneMatch: true})
	if errors.Is(err, s3segments.ErrExists) {
		return nil, roster.Refusef("another machine has just started an etcd for %s: only one machine may do that, and the others join it", b.URL(""))
	}
	return &r, err
}

type machineList struct {
	Format   int              `json:"format"`
	Machines []roster.Machine `json:"machines"`
}

// Machines returns what SaveMachines has last written, if anything.
func (b Bucket) Machines(ctx context.Context) ([]roster.Machine, error) {
	l, err := rolling.List(ctx, b.Store, strings.TrimSuffix(machinesKey, ".json"))
	if err != nil {
		return nil, err
	}
	return b.machinesIn(ctx, l)
}

func (b Bucket) machinesIn(ctx context.Context, l rolling.Listing) ([]roster.Machine, error) {
	found, err := readAll[machineList](ctx, b, l, machinesKey)
	if len(found) == 0 {
		return nil, err
	}
	return found[0].Machines, nil
}

// SaveMachines replaces the list of machines.
func (b Bucket) SaveMachines(ctx context.Context, all []roster.Machine) error {
	return overwrite(ctx, b.writer(machinesKey), machineList{format, all})
}

func (b Bucket) read(ctx context.Context, key string, v any) error {
	body, err := b.Get(ctx, key)
	if err != nil {
		return err
	}
	return b.decode(key, body, v)
}

func (b Bucket) decode(key string, body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("%s is damaged: %w", b.URL(key), err)
	}
	return nil
}

func (b Bucket) write(ctx context.Context, key string, v any, o s3segments.PutOptions) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return b.Put(ctx, key, body, o)
}

func (b Bucket) writer(name string) *rolling.Writer {
	return rolling.NewWriter(b.Store, name, rolling.Options{})
}

func overwrite(ctx context.Context, w *rolling.Writer, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.Write(ctx, body)
}
