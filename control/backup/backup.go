// Package backup runs the control plane's long jobs on cluster data, outside the nodes: it initializes
// shards, creates and removes snapshots, and deletes the data of deleted clusters.
//
// A job that loads data into memory runs as a child process of the same program (`redoubt snapshot ...`) at a
// lower priority, and ends with its context. Every job can be retried, and reuses what an earlier attempt has
// finished. A snapshot's child may run under another control plane (package control/spread).
//
// A child seeds a new cluster in bounded memory (snapshot.Repo.Import). For a point-in-time recovery, it reads the source
// cluster's snapshots and log with the source's encryption keys, and writes nothing there. RDB files are downloaded first.
//
// # Fenced deletions
//
// Object storage cannot compare the election key, so deletions are fenced in three steps (deletions.go).
// First the deletion is recorded in etcd and the objects are listed. Then each delete request is signed, and
// etcd is asked which control plane is elected. Only then is the request sent. If it is delayed after that,
// S3 rejects it once its signature is 15 minutes old. So a cluster or snapshot name can be reused only when
// no earlier control plane's record is left, or 31 minutes after the present one was elected. This wait is
// rare: it needs a control plane that was replaced during that very deletion, and the status shows when it
// ends. The only unrecorded deletion is that of a snapshot by the process that failed to create it.
//
// # Sharded clusters
//
// A snapshot resource is a cut with one file per shard, from which no node can start. So Maintain takes
// snapshots of single shards as well, which are not resources. Only the leader cleans up after them.
//
// # Snapshots of deleted clusters
//
// A new cluster of the same name must find nothing of the old one, so the snapshots that
// are to be kept move, when a cluster is deleted, from
//
//	s3://<bucket>/<prefix>/<cluster>/snapshots/<name>/
//
// to _deleted/<cluster>/snapshots/<name>/ below the same prefix, where no cluster's data
// can be. That includes snapshots without a resource, unless they are known to be automatic.
// A resource adopts or removes a snapshot only if the manifest proves that it is its own. If the
// manifest is unreadable, a removal instead requires the locations and size that the resource lists.
package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/spread"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/internal/sys/priority"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/jobs/childexit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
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
	// SaveState, if set, must succeed before objects are deleted. So a recovery never restores a resource without its data.
	SaveState func(context.Context) error
	// Pool spreads snapshots over the control planes. Nil: they run on this machine.
	Pool *spread.Pool
}

// Worker is a reconcile.Snapshotter.
type Worker struct {
	cfg     Config
	log     *slog.Logger
	elected time.Time     // or later
	grace   time.Duration // snapshot.GCOptions.Grace; only tests set it

	encryption reconcile.Encryption
	skipped    func(notes []string)          // nil: nothing is left out
	resources  map[string]reconcile.Snapshot // see For
	skipFlag   string                        // of the import, if skipped is set
	incomplete bool                          // see AllowingIncomplete
	mayCleanUp func(context.Context) bool    // see Guarded; nil: always
	gauge      gauge                         // follows the children; may be nil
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

// restored is the snapshot that a cluster begins with that was made from another one's.
const restored = "restored"

// on opens a cluster's objects in a folder: live, or one of archives.
func (w *Worker) on(ctx context.Context, cluster, folder string) (*s3segments.Store, *snapshot.Repo, error) {
	cfg := w.cfg.Store
	cfg.Cluster, cfg.BeforeDelete = cluster, w.holds
	cfg.URL = strings.TrimRight(cfg.URL, "/") + folder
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

// Create makes a snapshot, unless an earlier attempt for the same resource has.
// That of a sharded cluster has all shards at one cut.
func (w *Worker) Create(ctx context.Context, cluster, name string, progress func(string)) (st spec.SnapshotStatus, err error) {
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return st, err
	}
	defer store.Close()
	resource := w.resource(cluster, name)
	m, err := repo.Show(ctx, name)
	if errors.Is(err, snapshot.ErrDamaged) || err == nil && !Owns(resource, m) {
		return st, fmt.Errorf("%w: %s", reconcile.ErrPermanent, nameTaken(store, name))
	}
	if errors.Is(err, snapshot.ErrNotFound) {
		if err := w.beginAttempt(ctx, store, cluster, name); err != nil {
			return st, fmt.Errorf("create snapshot %s: %w", name, err)
		}
		var creator *Worker
		creator, err = w.followingLog(ctx, store, cluster)
		if err != nil {
			return st, fmt.Errorf("create snapshot %s: %w", name, err)
		}
		progress("starting")
		task := spread.Task{Needs: w.needsOfCluster(ctx, repo, cluster), Progress: progress}
		m, err = creator.create(ctx, w.anywhere(task), cluster, name, "--resource", resourceID(resource))
	}
	if err != nil {
		return st, err
	}
	st = spec.SnapshotStatus{ClusterName: cluster, CreatedAt: m.CreatedAt}
	for _, sh := range m.Shards {
		st.URIs = append(st.URIs, store.URL(sh.RDB.Key))
		st.Size += bytesize.Size(sh.RDB.Size)
		st.Keys += sh.Keys
	}
	return st, w.endAttempts(ctx, cluster, name)
}

// create has a child make a snapshot.
func (w *Worker) create(ctx context.Context, run runner, cluster, name string, args ...string) (*snapshot.Manifest, error) {
	if err := w.checkEtcds(ctx, cluster); err != nil {
		return nil, err
	}
	out, err := run(ctx, cluster, append(w.withKeys("snapshot", "create", "--name", name, "--json"), args...)...)
	if err != nil {
		return nil, err
	}
	m := &snapshot.Manifest{}
	if err := json.Unmarshal(out, m); err != nil {
		return nil, fmt.Errorf("redoubt snapshot create printed no manifest: %w", err)
	}
	return m, nil
}

// Remove deletes a snapshot, and then the segments of the log that neither another one nor the
// retention needs. Another snapshot with the same name stays.
func (w *Worker) Remove(ctx context.Context, cluster, name string) error {
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return err
	}
	defer store.Close()
	if err := w.note(ctx, cluster, snapshotNote(name)); err != nil {
		return err
	}
	resource := w.resource(cluster, name)
	if err := w.removeLive(ctx, store, repo, resource); err != nil {
		return err
	}
	for _, folder := range archives(resource.Status.CreatedAt) {
		if err := w.removeArchived(ctx, folder, resource); err != nil {
			return err
		}
	}
	return errors.Join(w.endAttempts(ctx, cluster, name), w.finish(ctx, cluster, snapshotNote(name)))
}

// removeLive deletes the files that a resource has in its cluster's folder. The child refuses if the cluster needs them.
func (w *Worker) removeLive(ctx context.Context, store *s3segments.Store, repo *snapshot.Repo, s reconcile.Snapshot) error {
	cluster, own := s.Status.ClusterName, false
	m, err := repo.Show(ctx, s.Name)
	switch {
	case errors.Is(err, snapshot.ErrNotFound):
		return nil
	case errors.Is(err, s3segments.ErrUnreadable):
		own, err = ownsFolder(ctx, s, store)
	case errors.Is(err, snapshot.ErrDamaged):
		err = nil
	case err == nil && Owns(s, m):
		own, err = true, w.replaceBase(ctx, repo, m)
	}
	if err != nil {
		return err
	}
	if !own {
		w.log.Warn("keeping a snapshot whose manifest does not match the deleted resource", "cluster", cluster, "snapshot", s.Name)
		return nil
	}
	if _, err := w.child(ctx, cluster, "snapshot", "rm", s.Name); err != nil {
		return err
	}
	if err := w.collect(ctx, cluster); err != nil {
		w.log.Warn("cannot clean up segments", "cluster", cluster, "err", err)
	}
	return nil
}

// child runs this program for a cluster and returns what it prints. It ends with ctx.
func (w *Worker) child(ctx context.Context, cluster string, args ...string) ([]byte, error) {
	return w.childWith(ctx, cluster, nil, args)
}

func (c Config) tempDir() string { return cmp.Or(c.TempDir, os.TempDir()) }

// childWith is child with open files.
func (w *Worker) childWith(ctx context.Context, cluster string, files []*os.File, args []string) ([]byte, error) {
	args = append(append(args, "--cluster", cluster), w.cfg.Args...)
	program := w.cfg.Program
	if nice, err := exec.LookPath("nice"); err == nil {
		program, args = nice, append([]string{"-n", "10", program}, args...)
	}
	cmd := child.Command(ctx, program, args, append(environment(), w.cfg.Env...), w.cfg.Fence.String())
	cmd.Env = append(cmd.Env, childexit.Env, "TMPDIR="+w.cfg.tempDir())
	var out bytes.Buffer
	cmd.Stdout, cmd.ExtraFiles = &out, files
	if w.gauge != nil {
		stop, err := cmd.Follow(w.gauge)
		if err != nil {
			return nil, err
		}
		defer stop()
	}
	held, err := cmd.StdinPipe() // `snapshot automatic` exits when it is closed
	if err != nil {
		return nil, err
	}
	defer held.Close()
	if err = cmd.Start(); err == nil {
		priority.PreferForOOMKill(cmd.Process) // nodes run on the same machine, and are usually larger
		err = cmd.Wait()
	}
	if err == nil {
		return out.Bytes(), nil
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	text := apiWording.Text(cmd.Message())
	if text == "" {
		text = err.Error()
	}
	if childexit.IsPermanent(cmd.ProcessState.ExitCode(), text) {
		return nil, fmt.Errorf("%w: %s", reconcile.ErrPermanent, text)
	}
	return nil, errors.New(text)
}
