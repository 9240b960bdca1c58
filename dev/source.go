package dev

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// RetainedBytes is the snapshot.Retention.MaxBytes of a dev, unless it is told another.
const RetainedBytes = 1 << 30

// From is another dev's directory, whose first cluster a new one begins with. That dev may run or
// not, and nothing in its directory is written.
type From struct {
	Dir string // "": none
	// At and UpTo are as in snapshot.CreateOptions.
	At   time.Time
	UpTo uint64
}

// checkFrom is check for Config.From.
func (c *Config) checkFrom() error {
	if c.From.Dir == "" {
		if c.From != (From{}) {
			return errors.New("--at and --at-seq need --from-dir, the directory to begin with")
		}
		return nil
	}
	if c.Recover || len(c.Import) > 0 {
		return errors.New("--from-dir, --recover and --import: data comes from one of them")
	}
	from, err := os.Stat(c.From.Dir)
	if err == nil {
		_, err = os.Stat(filepath.Join(c.From.Dir, "etcd", "member"))
	}
	if err != nil {
		return fmt.Errorf("--from-dir must be the directory of a redoubt dev: %w", err)
	}
	dir, err := filepath.Abs(c.Dir)
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && os.SameFile(info, from) {
			return fmt.Errorf("%s stays as it is: name a new directory outside of it with --dir", c.From.Dir)
		}
	}
	return err
}

// source is the etcd and the objects of Config.From, while they are read.
type source struct {
	etcd    *clientv3.Client
	objects s3segments.Config
	closers []func() error
}

func (s *source) close() (err error) {
	for _, end := range slices.Backward(s.closers) {
		err = errors.Join(err, end())
	}
	return err
}

// withOrigin calls fn while Config.From can be read. The logs of its shards are nil unless it is sharded.
func (d *Dev) withOrigin(ctx context.Context, fn func(context.Context, *snapshot.Origin, *snapshot.Cluster) error) (err error) {
	from, s := d.cfg.From, &source{}
	defer func() { err = errors.Join(err, s.close()) }()
	e, err := ReadEndpoints(from.Dir)
	if err == nil {
		var cancel context.CancelFunc
		ctx, cancel = WhileRunning(ctx, from.Dir, e.PID)
		defer cancel()
		err = s.connect(e)
	} else if errors.Is(err, ErrNotRunning) {
		err = d.serveCopy(ctx, s)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", from.Dir, err)
	}
	store, err := s3segments.OpenStore(ctx, s.objects)
	if err != nil {
		return err
	}
	defer store.Close()
	cluster := clusterlog.Open(s.etcd, store, keyring.New(d.keys.master, store, Cluster), Cluster, d.cfg.Logger)
	layout, err := cluster.Layout(ctx)
	if err != nil {
		return fmt.Errorf("read %s: %w", from.Dir, err)
	}
	var shards *snapshot.Cluster
	if layout.Sharded() {
		shards = new(cluster.Logs())
	}
	return fn(ctx, &snapshot.Origin{Repo: cluster.Snapshots, Head: cluster.Shard(Shard).Fence, At: from.At, UpTo: from.UpTo}, shards)
}

// connect reads a dev that runs.
func (s *source) connect(e Endpoints) (err error) {
	if s.etcd, err = e.dialEtcd(); err != nil {
		return err
	}
	s.objects = e.StoreConfig()
	s.closers = append(s.closers, func() error {
		_ = s.etcd.Close() // only read from
		return nil
	})
	return nil
}

// serveCopy reads a dev that does not run. etcd and the S3 endpoint write when they start, so they
// get a copy. It is in this run's folder, which the next run clears if this one is killed.
func (d *Dev) serveCopy(ctx context.Context, s *source) error {
	dir := filepath.Join(d.private.dir, "source")
	s.closers = append(s.closers, func() error { return os.RemoveAll(dir) })
	if err := copyStopped(ctx, d.cfg.From.Dir, dir); err != nil {
		return err
	}
	secret := rand.Text()
	objects, err := objectserver.Start(ctx, objectserver.Config{
		Dir: filepath.Join(dir, "s3"), Bucket: Bucket, Addr: "127.0.0.1:0", AccessKey: accessKey, SecretKey: secret, Logger: d.cfg.Logger,
	})
	if err != nil {
		return err
	}
	s.closers = append(s.closers, objects.Close)
	s.objects = Endpoints{Cluster: Cluster, S3: S3{Endpoint: objects.URL(), Bucket: Bucket, Region: Region, AccessKey: accessKey, SecretKey: secret}}.StoreConfig()
	socket, err := socketIn(filepath.Dir(d.private.socket))
	if err != nil {
		return err
	}
	member, err := startEtcd(ctx, dir, socket, d.cfg.Logger)
	if err != nil {
		return err
	}
	s.etcd, s.closers = member.client, append(s.closers, member.close)
	return nil
}

// copyStopped copies the first cluster's data, and keeps a dev from starting on it meanwhile.
func copyStopped(ctx context.Context, from, to string) error {
	held, err := os.Open(filepath.Join(from, lockName))
	if err == nil {
		defer held.Close()
		err = syscall.Flock(int(held.Fd()), syscall.LOCK_SH|syscall.LOCK_NB)
	}
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return fmt.Errorf("%w, which is starting or stopping: try again when it has", &LockedError{Dir: from, PID: lockPID(held)})
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, folder := range objectserver.Folders(Bucket, Cluster) {
		if err := copyTree(ctx, from, to, filepath.Join("s3", folder), linkFile); err != nil {
			return err
		}
	}
	return copyTree(ctx, from, to, "etcd", copyFile)
}

// copyTree copies a folder of one directory, if it has it, into another.
func copyTree(ctx context.Context, from, to, folder string, file func(from, to string) error) error {
	return fs.WalkDir(os.DirFS(from), folder, func(path string, e fs.DirEntry, err error) error {
		switch {
		case path == folder && errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil || ctx.Err() != nil:
			return errors.Join(err, context.Cause(ctx))
		case e.IsDir():
			return os.MkdirAll(filepath.Join(to, path), 0o700)
		}
		return file(filepath.Join(from, path), filepath.Join(to, path))
	})
}

// linkFile is copyFile for what is never changed in place, and takes no room where it can.
func linkFile(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	return copyFile(from, to)
}

// copyFile keeps the time of modification, by which the S3 endpoint knows an object.
func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close() // only read from
	info, err := in.Stat()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close(), os.Chtimes(to, time.Time{}, info.ModTime()))
}
