package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// followedName is an empty file that says that an import from running servers was begun in the
// directory. With it none is begun again, so a cluster that went live stays open even when it is empty.
const followedName = "followed"

// Following says which running servers to follow.
type Following struct {
	Sources        []importer.Server
	Switch         bool // as soon as the copy is whole
	WritersStopped bool // see importer.Config
}

// Follow has the first cluster copy and follow running servers until ctx ends, or until
// it is switched. It goes on with an import of an earlier run, and returns importer.ErrNoImport if
// that has ended. It replaces no data: importer.ErrNotEmpty. It must have returned before Close.
func (d *Dev) Follow(ctx context.Context, f Following, tell func(importer.Progress)) (importer.Result, error) {
	marker, asked := filepath.Join(d.cfg.Dir, followedName), make(chan struct{})
	nodes := observer.New(d.shard(Shard))
	defer nodes.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	begun := sync.OnceFunc(func() {
		if err := writeFile(marker, nil); err != nil {
			cancel(fmt.Errorf("dev: %w", err))
		} else if f.Switch {
			close(asked)
		}
	})
	copied := sync.OnceFunc(func() {
		if err := d.unmark(); err != nil {
			cancel(err)
		}
	})
	progress := func(p importer.Progress) {
		begun()
		if p.Phase == importer.PhaseFollowing || p.Phase == importer.PhaseCopied {
			copied()
		}
		tell(p)
	}
	target := &importer.Cluster{Fence: d.cluster(), Dial: func(ctx context.Context, shard int) (net.Conn, error) {
		return nodes.DialShard(ctx, d.shard(shard), "")
	}}
	cfg := importer.Config{
		Sources: f.Sources, WritersStopped: f.WritersStopped, Target: importer.Server{Cluster: target}, Switch: asked,
		SkipUnsupported: d.cfg.SkipUnsupported, SkipUnsupportedIndexes: d.cfg.SkipUnsupportedIndexes, TempDir: d.cfg.Dir, Logger: d.cfg.Logger,
		Progress: progress,
	}
	for {
		_, err := os.Stat(marker)
		cfg.Resume = !errors.Is(err, fs.ErrNotExist)
		r, err := runImport(ctx, cfg)
		switch {
		case err == nil, errors.Is(err, importer.ErrNoImport), errors.Is(err, importer.ErrNotEmpty):
			// Nothing is left to copy, so later starts need no source.
			return r, errors.Join(err, d.unmark())
		case ctx.Err() != nil:
			return r, context.Cause(ctx)
		case cfg.Resume && errors.Is(err, importer.ErrResharding): // the shards answer once the move is decided
		case !cfg.Resume || importer.Permanent(err):
			return r, err
		}
		tell(importer.Progress{Phase: importer.PhaseConnecting, Problem: err.Error()})
		_ = backoff.Sleep(ctx, time.Second)
	}
}

// runImport asks the cluster before the sources, which are soon gone once it is live.
func runImport(ctx context.Context, cfg importer.Config) (importer.Result, error) {
	if cfg.Resume {
		if underWay, err := importer.TakeOver(ctx, cfg.Target); !underWay {
			return importer.Result{}, cmp.Or(err, importer.ErrNoImport)
		}
	}
	return importer.Run(ctx, cfg)
}
