package backup

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spread"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal/level"
)

// NewPool returns the Config.Pool of the control plane with an ID. cfg needs no Fence.
func NewPool(id string, cfg Config) *spread.Pool {
	return newPool(id, cfg, func() spread.Room { return freeRoom(cfg.tempDir()) })
}

func newPool(id string, cfg Config, free func() spread.Room) *spread.Pool {
	return spread.New(spread.Config{
		ID: id, Version: fmt.Sprint(buildinfo.Version(), "/", level.Newest), Etcd: cfg.Etcd, Logger: New(cfg).log, Free: free,
		Execute: func(ctx context.Context, f reconcile.Fence, t spread.Task) ([]byte, error) {
			// A helper knows neither of a halt nor of a pending restore, so it must not clean up.
			if !onlyCreates(t.Args) {
				return nil, fmt.Errorf("%q does more than create a snapshot", t.Args)
			}
			fenced := cfg
			fenced.Fence = f
			return New(fenced).encrypted(reconcile.Encryption{Keys: t.Keys}).forTask(t).child(ctx, t.Cluster, t.Args...)
		},
	})
}

func onlyCreates(args []string) bool {
	return len(args) > 2 && args[0] == "snapshot" && (args[1] == "create" || args[1] == "automatic" && args[2] == noCleanUp)
}

func freeRoom(tempDir string) spread.Room {
	free := spread.Room{Memory: memlimit.Free(), Disk: diskspace.Free(tempDir)}
	if diskspace.InMemory(tempDir) {
		free.Memory /= 2
		free.Disk = min(free.Disk, free.Memory)
	}
	return free
}

// needsOf estimates what the snapshot of a shard takes.
func needsOf(d snapshot.Distance) spread.Room {
	const expansion = 3 // of data in memory, over its files
	size := d.Data + d.Log
	return spread.Room{Memory: autosnap.Need(expansion*size, false), Disk: 2 * size}
}

// runner runs this program for a cluster, and returns what it prints.
type runner func(ctx context.Context, cluster string, args ...string) ([]byte, error)

// anywhere runs a snapshot on a machine that has room for it. The runner completes the task.
func (w *Worker) anywhere(t spread.Task) runner {
	if w.cfg.Pool == nil {
		return w.forTask(t).child
	}
	return func(ctx context.Context, cluster string, args ...string) ([]byte, error) {
		t.Cluster, t.Args, t.Keys = cluster, args, w.encryption.Keys
		return w.cfg.Pool.Run(ctx, w.cfg.Fence, t)
	}
}

// forTask is the worker whose children report to the task.
func (w *Worker) forTask(t spread.Task) *Worker {
	if t.Progress == nil {
		return w
	}
	return w.reporting(newGauge(t.Progress))
}

// needsOfCluster is needsOf for all shards, which are built one at a time. The child reports what cannot be read here.
func (w *Worker) needsOfCluster(ctx context.Context, repo *snapshot.Repo, cluster string) spread.Room {
	var largest snapshot.Distance
	t, _ := w.cluster(cluster).Topology(ctx)
	distances, _ := repo.Distances(ctx, t.Members())
	for _, d := range distances {
		if d.Data+d.Log > largest.Data+largest.Log {
			largest = d
		}
	}
	return needsOf(largest)
}
