package rescue

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	format = 1

	requestPrefix = "request-"
	reportSuffix  = ".json"
	entriesSuffix = ".entries"
)

// Report is what one process knows of the end of the log.
type Report struct {
	Format  int       `json:"format"`
	Node    string    `json:"node"`
	Started time.Time `json:"started"`
	Answers string    `json:"answers,omitempty"` // the ID of a Request
	Peers   []string  `json:"peers,omitempty"`   // the shard's other nodes when etcd was lost
	Led     int64     `json:"led,omitempty"`     // the last epoch in which this process was the primary
	// Seq, Epoch and Chain are the last position that it has seen committed; zero if it has only loaded.
	Seq   uint64 `json:"seq"`
	Epoch int64  `json:"epoch"`
	Chain uint64 `json:"chain,string"`

	Memory Memory `json:"memory,omitzero"`

	name string // its key without the suffix
}

// Memory is set by a node whose data no replay of the log would restore. It reports again once it has saved that data.
type Memory struct {
	Differs bool   `json:"differs"`
	Saved   string `json:"saved,omitempty"` // URL
	Error   string `json:"error,omitempty"` // why an attempt to save it has failed
}

// Position returns Seq, Epoch and Chain.
func (r Report) Position() wal.Position {
	return wal.Position{Seq: r.Seq, Epoch: r.Epoch, Chain: r.Chain}
}

// Prefix begins the keys of a shard's Folder.
func Prefix(shard int) string { return bucketkeys.Rescue(shard) }

// Obsolete reports whether an object of a Folder concerns only entries up to sealed.
func Obsolete(key string, sealed uint64) bool {
	digits, _, _ := strings.Cut(path.Base(key), "-")
	seq, err := strconv.ParseUint(digits, 10, 64)
	return err == nil && seq <= sealed
}

// Folder is where a shard's nodes and a recovery meet.
type Folder struct {
	store *s3segments.Store
	shard *s3segments.Shard
}

// Open does no I/O.
func Open(cluster *s3segments.Store, shard int) Folder {
	return Folder{cluster.Folder(path.Clean(Prefix(shard))), s3segments.NewShard(cluster, shard)}
}

// Publish stores a Tail, and a report with its positions.
func (f Folder) Publish(ctx context.Context, r Report, t *Tail) error {
	entries := t.export(&r)
	r.Format, r.name = format, fmt.Sprintf("%020d-%s", r.Seq, rand.Text())
	if err := f.store.Put(ctx, r.name+entriesSuffix, entries, s3segments.PutOptions{IfNoneMatch: true}); err != nil {
		return err
	}
	return f.put(ctx, r.name+reportSuffix, r)
}

// Reports returns all reports, by ascending Seq. Errors: wal.ErrCorrupt, wal.ErrNewerFormat.
func (f Folder) Reports(ctx context.Context) (all []Report, err error) {
	err = f.store.List(ctx, "", func(o s3segments.ObjectInfo) error {
		name, ok := strings.CutSuffix(o.Key, reportSuffix)
		if !ok {
			return nil
		}
		r := Report{name: name}
		err := f.get(ctx, o.Key, &r)
		if errors.Is(err, s3segments.ErrNotFound) { // cleaned up meanwhile
			return nil
		}
		all = append(all, r)
		return err
	})
	return all, err
}

func (f Folder) put(ctx context.Context, key string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return f.store.Put(ctx, key, append(b, '\n'), s3segments.PutOptions{IfNoneMatch: true})
}

func (f Folder) get(ctx context.Context, key string, v any) error {
	b, err := f.store.Get(ctx, key)
	if err != nil {
		return err
	}
	var version struct{ Format int }
	if json.Unmarshal(b, &version) == nil && version.Format > format {
		return fmt.Errorf("%w: %s has format %d, this redoubt reads up to %d", wal.ErrNewerFormat, f.store.URL(key), version.Format, format)
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%w: %s: %v", wal.ErrCorrupt, f.store.URL(key), err)
	}
	return nil
}
