package snapshot

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Copy copies snapshots to the same cluster's folder in another bucket, byte for byte. It needs no encryption key.
type Copy struct {
	From *Repo
	To   *s3segments.Store
	// Name is the copy's. Empty: that of the original.
	Name string
	// Recheck also reads the files of a finished copy, and stores those that are missing. Otherwise its manifest suffices.
	Recheck bool
	// TempDir holds one file at a time. Empty: the system's temporary directory.
	TempDir string
	// Publish stores the manifest, unless its key exists.
	Publish func(ctx context.Context, key string, manifest []byte, metadata map[string]string) error
	// Progress may be nil.
	Progress func(Progress)
}

// Run copies a snapshot's files, verified against their SHA-256, and then its manifest. It can be repeated after an
// interruption. Errors: those of Repo.Show, and ErrNameTaken if the destination has another snapshot of that name.
func (c Copy) Run(ctx context.Context, m *Manifest) error {
	if err := c.run(ctx, m); err != nil {
		return fmt.Errorf("copy snapshot %s: %w", m.Name, err)
	}
	return nil
}

func (c Copy) run(ctx context.Context, m *Manifest) error {
	body, metadata, err := c.readManifest(ctx, m)
	if err != nil {
		return err
	}
	original := m
	if c.Name != "" {
		if m, body, err = renamed(*m, c.Name); err != nil {
			return err
		}
		metadata = c.metadata(metadata)
		metadata["checksum"] = fmt.Sprintf("sha256:%x", sha256.Sum256(body))
	}
	key, to, p := manifestKey(m.Name), Open(c.To, c.From.cluster, Options{}), newMeter(c.Progress)
	stored, err := to.objects(ctx, prefix+m.Name+"/")
	if err != nil {
		return err
	}
	exists := map[string]bool{}
	for _, o := range stored {
		exists[o.Key] = true
	}
	if exists[key] {
		if err := c.compareManifest(ctx, key, body); err != nil || !c.Recheck {
			return err
		}
	}
	for i, s := range m.Shards {
		if err = s3segments.ErrExists; !exists[s.RDB.Key] {
			err = c.file(ctx, original.Shards[i], s.RDB.Key, p)
		}
		if errors.Is(err, s3segments.ErrExists) {
			p.phase(Progress{Phase: PhaseReadBack, Shard: s.Shard, TotalBytes: s.RDB.Size})
			if err = to.compareStored(ctx, s.RDB, p); errors.Is(err, errMismatch) {
				return fmt.Errorf("%w: %s has other content", ErrNameTaken, c.To.URL(s.RDB.Key))
			}
		}
		if err != nil {
			return err
		}
	}
	p.end()
	if err := c.Publish(ctx, key, body, metadata); err != nil {
		return err
	}
	return c.compareManifest(ctx, key, body)
}

// renamed returns a manifest with another name, and its stored form.
func renamed(m Manifest, name string) (*Manifest, []byte, error) {
	m.Name, m.Shards = name, slices.Clone(m.Shards)
	for i := range m.Shards {
		m.Shards[i].RDB.Key = rdbKey(name, m.Shards[i].Shard)
	}
	body, err := m.encode()
	return &m, body, errors.Join(err, CheckName(name))
}

// metadata returns the user metadata for the copy of an object. The result is not nil.
func (c Copy) metadata(original map[string]string) map[string]string {
	metadata := map[string]string{}
	if maps.Copy(metadata, original); c.Name != "" {
		metadata["snapshot"] = c.Name
	}
	return metadata
}

// readManifest returns m as it is stored, with any fields of later versions.
func (c Copy) readManifest(ctx context.Context, m *Manifest) (body []byte, metadata map[string]string, err error) {
	info, err := c.From.store.Head(ctx, manifestKey(m.Name))
	if err == nil {
		body, err = c.From.store.Get(ctx, info.Key)
	}
	if errors.Is(err, s3segments.ErrNotFound) {
		return nil, nil, ErrNotFound
	} else if err != nil {
		return nil, nil, err
	}
	now, err := parseManifest(m.Name, body)
	if err == nil && !now.CreatedAt.Equal(m.CreatedAt) {
		err = fmt.Errorf("%w: it was replaced", ErrNotFound)
	}
	return body, info.Metadata, err
}

func (c Copy) compareManifest(ctx context.Context, key string, want []byte) error {
	got, err := c.To.Get(ctx, key)
	if err == nil && !bytes.Equal(got, want) {
		return fmt.Errorf("%w: %s describes another snapshot", ErrNameTaken, c.To.URL(key))
	}
	return err
}

// file uploads nothing before the whole file has been verified. Error: s3segments.ErrExists.
func (c Copy) file(ctx context.Context, s Shard, key string, p *meter) (err error) {
	dir, done, err := tempDir(c.TempDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	if err := diskspace.Check(dir, s.RDB.Size); err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(dir, "copy"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	p.phase(Progress{Phase: PhaseCheck, Shard: s.Shard, TotalBytes: s.RDB.Size})
	info, err := c.From.store.Head(ctx, s.RDB.Key)
	if err == nil {
		err = c.download(ctx, s.RDB, diskspace.Writer(f), p)
	}
	if isDamage(err) {
		return fmt.Errorf("%w: %s: %w", ErrDamaged, c.From.store.URL(s.RDB.Key), err)
	} else if err != nil {
		return err
	}
	p.phase(Progress{Phase: PhaseUpload, Shard: s.Shard, TotalBytes: s.RDB.Size})
	return c.To.PutFile(ctx, key, f, s.RDB.Size, s3segments.PutOptions{IfNoneMatch: true, Metadata: c.metadata(info.Metadata)})
}

func (c Copy) download(ctx context.Context, f File, w io.Writer, p *meter) error {
	body, err := c.From.download(ctx, f, p)
	if err != nil {
		return err
	}
	defer body.Close()
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(w, sum), body); err != nil {
		return err
	}
	return checkSum(sum, f.SHA256)
}

// Bases returns the snapshots from which a shard's log continues, up to an entry, the furthest first. Error: ErrNewerFormat.
func Bases(ctx context.Context, r *Repo, shard int, upTo uint64) (bases []*Manifest, err error) {
	all, err := r.loadable(ctx, shard, upTo)
	for _, c := range all {
		bases = append(bases, c.manifest)
	}
	return bases, err
}
