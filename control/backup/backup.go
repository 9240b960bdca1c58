// Package backup does the long work on clusters' data, away from the nodes that serve
// it: it begins shards, makes and removes snapshots, and deletes what a cluster leaves
// behind.
//
// What needs memory for data runs as a child process of the same program (`redoubt
// snapshot ...`), at a lower priority; it ends with its context. Everything may be
// repeated: what an earlier try has finished is found and counts.
//
// A cluster begins with the past of another by way of a snapshot of that moment, which is made
// among the source's objects and under its keys, fetched, removed and imported.
//
// # Snapshots of deleted clusters
//
// A new cluster of the same name must find nothing of the old one, so the snapshots that
// are to be kept move, when a cluster is deleted, from
//
//	s3://<bucket>/<prefix>/<cluster>/snapshots/<name>/
//
// to _deleted/<cluster>/snapshots/<name>/ below the same prefix, where no cluster's data
// can be. Only the files that say so in their names and manifests are moved.
package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
	"github.com/redoubtdb/redoubt/internal/base/child"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
	"github.com/redoubtdb/redoubt/wal"
)

// Config is what a Worker works with.
type Config struct {
	// Program is this program, and Args the flags with which it reaches etcd and the
	// object storage: --etcd, --store and the like. What is secret is in Env.
	Program string
	Args    []string
	Env     []string
	// Store is the object storage of all clusters; its Cluster is not used.
	Store s3segments.Config
	// Alone: no control plane with another etcd uses that storage. An owner without data is
	// then one whose etcd is lost.
	Alone bool
	Etcd  *clientv3.Client
	Fence reconcile.Fence
	// TempDir is where files are while they are worked on; "" is the system's.
	TempDir string
	Logger  *slog.Logger
	// RetainedBytes bounds what each cluster keeps for its log-retention; 0: nothing does.
	RetainedBytes int64
}

// Worker is a reconcile.Snapshotter.
type Worker struct {
	cfg     Config
	log     *slog.Logger
	elected time.Time // or later

	encryption reconcile.Encryption
	skipped    func(notes []string) // nil: nothing is left out
}

var _ reconcile.Snapshotter = (*Worker)(nil)

// New makes a worker for a control plane that has just been elected: each elected time
// takes a worker of its own. The etcd client stays the caller's.
func New(cfg Config) *Worker {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Worker{cfg: cfg, log: cfg.Logger, elected: time.Now()}
}

// deleted is the folder for snapshots of clusters that are no more. It is no name of a
// cluster.
const deleted = "_deleted"

// restored is the snapshot that a cluster begins with that was made from another one's.
const restored = "restored"

// on opens a cluster's objects, those that it left behind if gone.
func (w *Worker) on(ctx context.Context, cluster string, gone bool) (*s3segments.Store, *snapshot.Repo, error) {
	cfg := w.cfg.Store
	cfg.Cluster, cfg.BeforeDelete = cluster, w.holds
	if gone {
		cfg.URL = strings.TrimRight(cfg.URL, "/") + "/" + deleted
	}
	store, err := s3segments.OpenStore(ctx, cfg)
	if err != nil {
		return nil, nil, err
	}
	return store, snapshot.Open(store, cluster, snapshot.Options{Logger: w.cfg.Logger}), nil
}

func (w *Worker) cluster(name string) *etcdfence.Cluster {
	return etcdfence.OpenCluster(w.cfg.Etcd, name, etcdfence.Options{})
}

func (w *Worker) shard(cluster string, shard int) *etcdfence.Shard {
	return etcdfence.Open(w.cfg.Etcd, cluster, shard, etcdfence.Options{})
}

// Initialize begins a shard. With files, they are fetched and imported; RDB that cannot
// be read is reconcile.ErrPermanent.
func (w *Worker) Initialize(ctx context.Context, cluster string, shard int, files []string, progress func(string)) error {
	var fetchers []func(*os.File) error
	for _, uri := range files {
		fetchers = append(fetchers, func(f *os.File) error {
			progress("downloading " + uri)
			return w.fetch(ctx, uri, f)
		})
	}
	return w.initialize(ctx, cluster, shard, fetchers, progress)
}

// initialize is Initialize with what writes each of the files.
func (w *Worker) initialize(ctx context.Context, cluster string, shard int, files []func(*os.File) error, progress func(string)) error {
	fence := w.shard(cluster, shard)
	st, err := fence.State(ctx)
	if err != nil || st.Initialized {
		return err
	}
	store, repo, err := w.on(ctx, cluster, false)
	if err != nil {
		return err
	}
	defer store.Close()
	if len(files) > 0 {
		return w.restore(ctx, store, repo, cluster, shard, files, progress)
	}
	if err := w.begin(ctx, store, repo, cluster, shard); err != nil {
		return err
	}
	err = fence.Initialize(ctx, etcdfence.Sealed{})
	if errors.Is(err, etcdfence.ErrInitialized) {
		return nil
	}
	return err
}

func (w *Worker) restore(ctx context.Context, store *s3segments.Store, repo *snapshot.Repo, cluster string, shard int, files []func(*os.File) error, progress func(string)) (err error) {
	if e := w.encryption; len(e.Source) > 0 && len(e.Keys) == 0 {
		return fmt.Errorf("%w: the snapshot is encrypted: give the new cluster a kms_key_arn, which need not be the same key", reconcile.ErrPermanent)
	}
	if err := w.settled(ctx, notes(cluster, snapshotNote(restored))); err != nil {
		return fmt.Errorf("initialize %s from a snapshot: %w", cluster, err)
	}
	if err := w.removeRestored(ctx, store, repo, cluster); err != nil {
		return err
	}
	if err := w.begin(ctx, store, repo, cluster, shard); err != nil {
		return err
	}
	args := w.withKeys("snapshot", "import")
	var open []*os.File
	for i, fetch := range files {
		f, err := w.scratch()
		if err != nil {
			return err
		}
		defer f.Close()
		if err := fetch(f); err != nil {
			return err
		}
		open, args = append(open, f), append(args, "/dev/fd/"+strconv.Itoa(firstExtraFile+i))
	}
	progress("imports")
	args = append(args, "--name", restored, "--shard", strconv.Itoa(shard))
	databases, err := w.cluster(cluster).Parameter(ctx, "databases")
	if err = errors.Join(err, databases.Err); err != nil {
		return err
	}
	if databases.Value != "" {
		args = append(args, "--databases", databases.Value)
	}
	if w.skipped != nil {
		args = append(args, "--skip-unsupported")
	}
	out, err := w.childWith(ctx, cluster, open, args)
	if notes := notesOf(out); w.skipped != nil && len(notes) > 0 {
		w.skipped(notes)
	}
	return err
}

// removeRestored removes what a try before has left, which got as far as its snapshot and
// not to telling etcd.
func (w *Worker) removeRestored(ctx context.Context, store *s3segments.Store, repo *snapshot.Repo, cluster string) error {
	left := 0
	err := store.List(ctx, snapshotPrefix(restored), func(s3segments.ObjectInfo) error { left++; return nil })
	if err != nil || left == 0 {
		return err
	}
	if err := w.note(ctx, cluster, snapshotNote(restored)); err != nil {
		return err
	}
	if err := repo.Remove(ctx, restored); err != nil && !errors.Is(err, snapshot.ErrNotFound) {
		return err
	}
	return w.finish(ctx, cluster, snapshotNote(restored))
}

// Create makes a snapshot, unless it is there.
func (w *Worker) Create(ctx context.Context, cluster, name string, progress func(string)) (st spec.SnapshotStatus, err error) {
	store, repo, err := w.on(ctx, cluster, false)
	if err != nil {
		return st, err
	}
	defer store.Close()
	m, err := repo.Show(ctx, name)
	if errors.Is(err, snapshot.ErrNotFound) {
		if err := w.settled(ctx, notes(cluster, snapshotNote(name))); err != nil {
			return st, fmt.Errorf("create snapshot %s: %w", name, err)
		}
		progress("in progress")
		out, err := w.child(ctx, cluster, w.withKeys("snapshot", "create", "--name", name, "--json")...)
		if err != nil {
			return st, err
		}
		m = &snapshot.Manifest{}
		if err := json.Unmarshal(out, m); err != nil {
			return st, fmt.Errorf("redoubt snapshot create printed no manifest: %w", err)
		}
	} else if err != nil {
		return st, err
	}
	st = spec.SnapshotStatus{ClusterName: cluster, CreatedAt: m.CreatedAt}
	for _, sh := range m.Shards {
		st.URIs = append(st.URIs, store.URL(sh.RDB.Key))
		st.Size += bytesize.Size(sh.RDB.Size)
		st.Keys += sh.Keys
	}
	return st, nil
}

// Remove deletes a snapshot, and then the segments of the log that neither another one nor the
// retention needs.
func (w *Worker) Remove(ctx context.Context, cluster, name string) error {
	store, repo, err := w.on(ctx, cluster, false)
	if err != nil {
		return err
	}
	defer store.Close()
	if err := w.note(ctx, cluster, snapshotNote(name)); err != nil {
		return err
	}
	_, err = repo.Show(ctx, name)
	switch {
	case err == nil:
		if _, err := w.child(ctx, cluster, "snapshot", "rm", name); err != nil {
			return err
		}
		if err := w.collect(ctx, cluster); err != nil {
			w.log.Warn("cannot clean up segments", "cluster", cluster, "err", err)
		}
	case !errors.Is(err, snapshot.ErrNotFound):
		return err
	}
	old, _, err := w.on(ctx, cluster, true)
	if err != nil {
		return err
	}
	defer old.Close()
	if err := deleteAll(ctx, old, snapshotPrefix(name)); err != nil {
		return err
	}
	return w.finish(ctx, cluster, snapshotNote(name))
}

// child runs this program for a cluster and returns what it prints. It ends with ctx.
func (w *Worker) child(ctx context.Context, cluster string, args ...string) ([]byte, error) {
	return w.childWith(ctx, cluster, nil, args)
}

// firstExtraFile is the descriptor under which a child has the first file that it is given.
const firstExtraFile = 3

// childWith is child with open files.
func (w *Worker) childWith(ctx context.Context, cluster string, files []*os.File, args []string) ([]byte, error) {
	args = append(append(args, "--cluster", cluster), w.cfg.Args...)
	program := w.cfg.Program
	if nice, err := exec.LookPath("nice"); err == nil {
		program, args = nice, append([]string{"-n", "10", program}, args...)
	}
	cmd := child.Command(ctx, program, args, append(environment(), w.cfg.Env...), w.cfg.Fence.String())
	var out bytes.Buffer
	cmd.Stdout, cmd.ExtraFiles = &out, files
	err := cmd.Run()
	if err == nil {
		return out.Bytes(), nil
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	text := strings.ReplaceAll(cmd.Message(), "--skip-unsupported", "the cluster's skip_unsupported")
	if text == "" {
		text = err.Error()
	}
	if neverWorks(text, cmd.ProcessState.ExitCode()) {
		return nil, fmt.Errorf("%w: %s", reconcile.ErrPermanent, text)
	}
	return nil, errors.New(text)
}

// neverWorks reports whether a child will fail the same way again until somebody does
// something about it: it was called wrongly, a part of the data is missing or damaged, or what
// it reads is not what it can work with. It is told by exit codes and texts, since it was
// another process.
func neverWorks(text string, code int) bool {
	const usage, notThereOrDamaged = 2, 3
	if code == usage || code == notThereOrDamaged {
		return true
	}
	for _, e := range []error{
		rdb.ErrCorrupt, rdb.ErrNewerVersion, rdb.ErrUnsupported, rdb.ErrTooLarge, rdb.ErrDuplicate,
		command.ErrBadEffect, wal.ErrNewerFormat, snapshot.ErrNewerFormat, snapshot.ErrNameTaken,
		snapshot.ErrEtcdBehind, snapshot.ErrForked, snapshot.ErrDataLeft, s3segments.ErrNotOwner, snapshot.ErrOutOfReach,
	} {
		if strings.Contains(text, e.Error()) {
			return true
		}
	}
	return false
}
