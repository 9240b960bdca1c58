package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// seed is the data of new shards. It has run import that data, and may first fetch it. The nil seed is empty.
type seed func(ctx context.Context, g gauge, run importer) error

// importer has a child import what the arguments name. The child has the files from child.FirstExtraFile on.
type importer func(g gauge, files []*os.File, args []string) error

// downloadShare is the part of a seeding from files that their download is taken to be.
const downloadShare = 0.1

// seedOf is the data of RDB files in object storage.
func (w *Worker) seedOf(uris []string) seed {
	if len(uris) == 0 {
		return nil
	}
	return func(ctx context.Context, g gauge, run importer) error {
		flags, err := w.completenessFlags(ctx, uris)
		if err != nil {
			return err
		}
		var files []*os.File
		var paths []string
		each := downloadShare / float64(len(uris))
		for i, uri := range uris {
			f, err := w.scratch()
			if err != nil {
				return err
			}
			defer f.Close() // it has no name
			if err := w.fetch(ctx, uri, f, g.between(each*float64(i), each*float64(i+1))); err != nil {
				return err
			}
			files = append(files, f)
			paths = append(paths, "/dev/fd/"+strconv.Itoa(child.FirstExtraFile+i))
		}
		err = run(g.between(downloadShare, 1), files, append(flags, paths...))
		return nameFiles(err, paths, uris)
	}
}

// completenessFlags refuses an incomplete set of files, and returns the flags for the child that imports any other.
func (w *Worker) completenessFlags(ctx context.Context, uris []string) ([]string, error) {
	if w.incomplete {
		return []string{allowIncomplete}, nil
	}
	listed, err := w.checkSet(ctx, uris)
	if err != nil {
		return nil, err
	}
	if listed {
		// The child sees no manifest, and must not take an unused range of slots for a missing file.
		return []string{allowIncomplete}, nil
	}
	return nil, nil
}

// nameFiles replaces the paths in a child's error, which are only its file descriptors, with the files' URIs.
func nameFiles(err error, paths, uris []string) error {
	if err == nil {
		return nil
	}
	var pairs []string
	for i, path := range slices.Backward(paths) { // /dev/fd/30 must be tried before /dev/fd/3
		pairs = append(pairs, path, uris[i])
	}
	return rewordedError{err, strings.NewReplacer(pairs...).Replace(err.Error())}
}

type rewordedError struct {
	cause error
	text  string
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }

// Initialize begins a shard. With files, they are fetched and imported; RDB that cannot
// be read is reconcile.ErrPermanent.
func (w *Worker) Initialize(ctx context.Context, cluster string, shard int, files []string, progress func(string)) error {
	return w.initialize(ctx, cluster, []int{shard}, w.seedOf(files), progress)
}

// InitializeCluster implements reconcile.ShardedSnapshotter.
func (w *Worker) InitializeCluster(ctx context.Context, cluster string, shards int, files []string, progress func(string)) error {
	return w.initializeCluster(ctx, cluster, shards, w.seedOf(files), progress)
}

func (w *Worker) initializeCluster(ctx context.Context, cluster string, count int, data seed, progress func(string)) error {
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return err
	}
	defer store.Close()
	c := recovery.Cluster{Cluster: clusterlog.Open(w.cfg.Etcd, store, nil, cluster, nil), Repo: repo}
	if in, err := c.FinishImport(ctx); err != nil || in != nil {
		return err
	}
	t, err := w.cluster(cluster).Topology(ctx)
	if err != nil {
		return err
	}
	if t != nil { // begin refuses a shard that should have had imported data
		return w.initializeEach(ctx, cluster, t.Members(), progress)
	}
	shards := make([]int, max(count, 1))
	for n := range shards {
		shards[n] = n
	}
	return w.initialize(ctx, cluster, shards, data, progress)
}

// initializeEach begins those of some shards that do not exist yet, without data.
func (w *Worker) initializeEach(ctx context.Context, cluster string, shards []int, progress func(string)) error {
	for i, n := range shards {
		progress(fmt.Sprintf("creating shard %d of %d", i+1, len(shards)))
		if err := w.Initialize(ctx, cluster, n, nil, progress); err != nil {
			return err
		}
	}
	return nil
}

// initialize begins one shard, or all shards of a new sharded cluster. It does nothing if the first of them exists.
func (w *Worker) initialize(ctx context.Context, cluster string, shards []int, data seed, progress func(string)) error {
	st, err := w.shard(cluster, shards[0]).State(ctx)
	if err != nil || st.Initialized {
		return err
	}
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return err
	}
	defer store.Close()
	if data != nil {
		return w.restore(ctx, store, repo, cluster, shards, data, progress)
	}
	if err := w.begin(ctx, store, repo, cluster, shards); err != nil {
		return err
	}
	first := w.shard(cluster, shards[0])
	if len(shards) > 1 {
		if _, err := first.SeedTopology(ctx, len(shards)); err != nil {
			return err
		}
		return w.initializeEach(ctx, cluster, shards, progress)
	}
	if err := first.Initialize(ctx, etcdfence.Sealed{}); !errors.Is(err, etcdfence.ErrInitialized) {
		return err
	}
	return nil
}

// restore has a child import the data of new shards.
func (w *Worker) restore(ctx context.Context, store *s3segments.Store, repo *snapshot.Repo, cluster string, shards []int, data seed, progress func(string)) error {
	if e := w.encryption; len(e.Source) > 0 && len(e.Keys) == 0 {
		return fmt.Errorf("%w: the snapshot is encrypted: give the new cluster a kms_key_arn, which need not be the same key", reconcile.ErrPermanent)
	}
	if err := w.cluster(cluster).RefuseSharded(ctx, "importing into one shard"); err != nil {
		return err
	}
	// The snapshot under that name may be all that is left of a cluster whose etcd was lost.
	own, err := w.interruptedCreation(ctx, store, cluster, shards[0])
	if err == nil && !own {
		err = w.begin(ctx, store, repo, cluster, shards) // refuses a published snapshot
	}
	if err != nil {
		return err
	}
	if err := w.removeAttempt(ctx, store, cluster, restored); err != nil {
		return fmt.Errorf("initialize %s from a snapshot: %w", cluster, err)
	}
	if own {
		if err := w.begin(ctx, store, repo, cluster, shards); err != nil {
			return err
		}
	}
	args, err := w.importArgs(ctx, cluster, shards)
	if err != nil {
		return err
	}
	return data(ctx, newGauge(progress), func(g gauge, files []*os.File, source []string) error {
		g(0, "importing")
		out, err := w.reporting(g).childWith(ctx, cluster, files, append(args, source...))
		if notes := notesOf(out); w.skipped != nil && len(notes) > 0 {
			w.skipped(notes)
		}
		if err != nil && strings.Contains(err.Error(), "unknown flag: ") {
			// This is no permanent failure: once this process has restarted, parent and child match again.
			return errors.New("the program's file was replaced by an earlier release: restart the control plane")
		}
		return err
	})
}

// importArgs are the arguments of the child that imports, except for the source.
func (w *Worker) importArgs(ctx context.Context, cluster string, shards []int) ([]string, error) {
	into := "--shard=" + strconv.Itoa(shards[0])
	if len(shards) > 1 {
		into = "--shards=" + strconv.Itoa(len(shards))
	}
	args := w.withKeys("snapshot", "import", "--name", restored, into)
	databases, err := w.cluster(cluster).Parameter(ctx, "databases")
	if databases.Value != "" {
		args = append(args, "--databases", databases.Value)
	}
	if w.skipped != nil {
		args = append(args, w.skipFlag)
	}
	return args, errors.Join(err, databases.Err)
}
