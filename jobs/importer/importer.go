// Package importer brings the data of running Redis or Valkey servers into a running cluster, keeps it
// current, and switches over.
//
// It follows a source as a replica does (follow.go), or copies by SCAN where that is barred (scan.go). All
// that it must remember is a position for each source, which the cluster commits together with the data. So
// an importer may be killed at any moment, and the next goes on from there or begins anew.
//
// A broken link to a source is mended by package replica and one to the cluster by package sink. Whatever
// they cannot mend ends the attempt, and the next begins as a new process would. Several sources are
// the shards of one Redis Cluster; when one has to begin anew all do, as the copy does not know whose key is whose.
//
// Each shard of the cluster has its own positions, and gets its part of each stream (lanes.go, package split). A stream
// resumes at the earliest position, and each shard skips what it has. lifecycle.go begins and ends the import on all shards.
//
// Only the switch (switch.go, retire.go) changes anything at a source, apart from aborting a FAILOVER that the importer
// would otherwise block (bystander.go).
//
// A write that computes a key from keys of other shards (importer/split) reads them from the cluster with
// IMPORT READ. No shard gets a later write until the result is committed, so a replay finds the same inputs.
// A shard with a move refuses to begin, and the importer then releases the others.
package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/sourceindex"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/replica"
	"github.com/redoubtdb/redoubt/jobs/importer/sink"
	"github.com/redoubtdb/redoubt/jobs/importer/spool"
)

// MinPause is the shortest Config.Pause other than 0.
const MinPause = time.Minute

// maxDiverged is how often a copy is made anew because a command failed in the cluster.
const maxDiverged = 2

// Config says what to import, where to, and how.
type Config struct {
	Sources []Server // a server, any node of a Redis Cluster, or one node of each of its shards
	Target  Server

	Replace         bool // drop what the cluster has
	Resume          bool // only go on with an import that is under way
	SkipUnsupported bool // leave out what has no equivalent, and list it
	Scan            bool // do not try PSYNC
	// SkipUnsupportedIndexes is SkipUnsupported for search indexes only. It leaves out no key.
	SkipUnsupportedIndexes bool

	// Switch is closed to ask for the switch. If it is nil, sources are followed until the context ends.
	Switch <-chan struct{}
	// Pause is how long sources stay paused after the switch; with 0, they never accept writes again.
	Pause time.Duration
	// WritersStopped is the caller's word that nobody writes at the switch, so nothing is paused.
	WritersStopped bool

	TempDir string // for what has arrived and is not applied; "" is the system's
	// Progress is called by one goroutine a few times a second, once the import has begun in the cluster.
	Progress func(Progress)
	Logger   *slog.Logger // hears what a person should know
}

// importer is what lasts from one attempt to the next.
type importer struct {
	Config
	target     *target
	sinks      []*sink.Sink // one for each shard; nil until the import begins
	discovered *directory   // of the source cluster; nil: Sources are all sources
	warned     sync.Map     // names of commands that have spanned shards
	meter      meter
	anew       bool // the committed positions lead nowhere
}

// Run imports until the switch is done or ctx ends. Without a Switch, a copy by SCAN also ends after its
// second pass. Once the import has begun in the cluster, Run waits out every error that is not Permanent.
func Run(ctx context.Context, c Config) (Result, error) {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if len(c.Sources) == 0 || (c.Pause != 0 && c.Pause < MinPause) {
		return Result{}, refusef("an import needs a source, and a pause of at least %v", MinPause)
	}
	im := &importer{Config: c}
	var reporting sync.WaitGroup
	defer reporting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.Progress != nil {
		reporting.Go(func() { im.meter.report(ctx, c.Progress) })
	}
	// Each new copy costs the source a fork, so they must not follow each other closely for long.
	wait := backoff.Backoff{Most: 30 * time.Second}
	for diverged := 0; ; {
		began := time.Now()
		result, err := im.attempt(ctx)
		_, refused := errors.AsType[refusal](err)
		switch {
		case err == nil || refused || errors.Is(err, ErrSwitch):
			return result, err
		case ctx.Err() != nil:
			return Result{}, context.Cause(ctx)
		case errors.Is(err, replica.ErrBarred):
			im.Scan = true
			c.Logger.Warn(fmt.Sprintf("%v; copying by SCAN, which does not follow writes", err))
			continue
		case errors.Is(err, errAgain):
			continue
		case errors.Is(err, errAnew):
			im.anew = true
			c.Logger.Warn(err.Error())
		case respreply.Code(err) == "DIVERGED" && diverged < maxDiverged:
			diverged++
			c.Logger.Warn(err.Error())
		default:
			if err = im.advise(err); Permanent(err) || !im.meter.begun.Load() {
				return Result{}, err
			}
		}
		im.meter.interrupted(err)
		if time.Since(began) > 10*time.Minute {
			wait.Reset()
		}
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return Result{}, err
		}
	}
}

// advise adds what to do to errors of other packages.
func (im *importer) advise(err error) error {
	_, unsupported := errors.AsType[*rdb.UnsupportedError](err)
	switch {
	case errors.Is(err, spool.ErrDisk):
		return refusef("%w; set %w to a directory with enough space for the source's RDB file", err, advice.TempDir)
	case errors.As(err, new(sourceindex.UnsupportedError)):
		return refusef("%w; use %w to import all keys and the other indexes", err, advice.SkipUnsupportedIndexes)
	case unsupported && !im.SkipUnsupported:
		return refusef("%w; use %w to skip it", err, advice.SkipUnsupported)
	case respreply.Code(err) == "UNSUPPORTED":
		return refusef("%w; if the application does not need it, copy again with %w", err, advice.Replace)
	case errors.Is(err, rdb.ErrUnsupported):
		return refusal{err}
	}
	return err
}

// switchAsked tells whether Switch is closed.
func (im *importer) switchAsked() bool {
	select {
	case <-im.Switch:
		return true
	default:
		return false
	}
}
