package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/jobs/importer/replica"
	"github.com/redoubtdb/redoubt/jobs/importer/sink"
	"github.com/redoubtdb/redoubt/jobs/importer/spool"
)

// attempt is the import from one look at the committed positions until something breaks for good.
type attempt struct {
	*importer
	sources    []*source
	out        []*sink.Session // one for each shard
	from       stored          // nil: the copy begins anew
	underWay   bool            // when the attempt began
	ownIndexes string          // the cluster's catalog from before the import
	// switching is set during a try at the switch.
	switching atomic.Bool
}

func (im *importer) attempt(ctx context.Context) (Result, error) {
	ctx, cancel := context.WithCancel(ctx) // which closes all connections and spools
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	a := &attempt{importer: im}
	if err := a.open(ctx); err != nil {
		if a.underWay && errors.Is(err, errSlotsMove) { // a restarted importer waits too
			im.meter.begun.Store(true)
		}
		return Result{}, err
	}
	im.Replace, im.anew = false, false
	if err := a.readCatalogs(); err != nil {
		return Result{}, err
	}
	onDialect := a.adviseOnDialect()
	im.meter.start(a.sources)
	for i := range a.out {
		g.Go(func() error { return a.deliver(ctx, i) })
	}
	work := a.scan
	if !a.Scan {
		work = a.switchOver
		if a.discovered != nil {
			g.Go(func() error { return a.watchPrimaries(ctx) })
		}
		for _, shard := range a.target.shards {
			g.Go(func() error { return a.announceLostSources(ctx, shard) })
		}
		for _, s := range a.sources {
			problem := func(err error) {
				s.lost.Store(err != nil)
				a.meter.problem(s.name, atSource(s.Server, err))
			}
			g.Go(func() error { return atSource(s.Server, s.link.Run(ctx, s.connect, problem)) })
			g.Go(func() error { return atSource(s.Server, s.watch(ctx, &bystander{a: a, s: s})) })
			g.Go(func() error { return atSource(s.Server, a.follow(ctx, s)) })
		}
	}
	result, err := work(ctx)
	cut := ctx.Err() != nil
	cancel()
	first := g.Wait()
	if _, refused := errors.AsType[refusal](err); err != nil && cut && !refused && first != nil {
		err = first
	}
	if errors.Is(err, ErrNoImport) && a.target.sharded() {
		err = errAgain // the next attempt opens the other shards
	}
	for _, s := range a.sources {
		result.Notes = append(result.Notes, s.leftOut()...)
	}
	result.Notes = append(result.Notes, a.indexNotes()...)
	result.Notes = append(result.Notes, onDialect...)
	return result, err
}

// deliver runs the session of a shard.
func (a *attempt) deliver(ctx context.Context, shard int) error {
	part := fmt.Sprint("target ", shard)
	err := a.out[shard].Run(ctx, func(err error) { a.meter.problem(part, a.target.at(shard, err)) })
	if len(a.sources) > 1 && respreply.Code(err) == "DIVERGED" && respreply.DivergedOnBusy.In(err) {
		return refusef("a key exists in two sources; delete it from the shard that does not own its slot: %w", err)
	}
	return a.target.at(shard, err)
}

// open connects to all, and decides between going on and beginning anew. Nothing is dropped before
// every source has agreed to send its data.
func (a *attempt) open(ctx context.Context) error {
	copied, err := a.check(ctx)
	if err != nil {
		return err
	}
	if a.Replace {
		if err := a.openLinks(ctx); err != nil {
			return err
		}
	}
	positions, err := a.begin(ctx)
	if err != nil {
		return err
	}
	a.meter.begun.Store(true)
	switch {
	case a.Replace && a.target.sharded():
		return a.wipe()
	case a.Replace:
		return nil
	case !a.Scan && !a.anew && positions.all(a.sources, mayGoOn):
		a.from = positions
		a.Logger.Info("resuming the import from its last position")
		return a.openLinks(ctx)
	}
	for _, of := range positions {
		if err := mayDrop(a.sources, of, copied); err != nil {
			return err
		}
	}
	if a.Scan && positions.all(a.sources, scannedBefore) {
		a.from = positions
		return nil
	}
	if err := a.openLinks(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(positions, func(of map[string]position) bool { return len(of) > 0 }) {
		a.Logger.Warn(fmt.Sprintf("the import cannot resume from its last position: dropping %d keys and copying again", copied))
	} else if !a.underWay || !a.target.sharded() { // otherwise data may be left that was to be replaced
		return nil
	}
	return a.wipe()
}

func (a *attempt) openLinks(ctx context.Context) error {
	if a.Scan {
		return nil
	}
	var g errgroup.Group // a source may wait for other replicas before it answers
	for _, s := range a.sources {
		g.Go(func() (err error) {
			s.link, err = replica.Open(ctx, s.conn, a.from.earliest(s.name).Point, a.TempDir)
			return atSource(s.Server, err)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for _, s := range a.sources { // a snapshot from during a migration must not replace the copy
		g.Go(func() error { return atSource(s.Server, s.recheckSlots(ctx)) })
	}
	return g.Wait()
}

// check opens the sources and refuses what is bound to fail later. It returns how many keys the cluster has.
func (a *attempt) check(ctx context.Context) (copied int64, err error) {
	brief, cancel := context.WithCancel(ctx)
	defer cancel()
	v, err := a.checkTarget(brief)
	if err != nil {
		return 0, err
	}
	if err := a.openSources(ctx); err != nil {
		return 0, err
	}
	for _, s := range a.sources {
		if a.switchAsked() {
			if _, err := a.chooseBrake(s.conn, s.info); err != nil {
				return 0, atSource(s.Server, err)
			}
		}
	}
	if err := a.checkRoom(v); err != nil {
		return 0, err
	}
	if !a.Scan {
		trial := spool.New(a.TempDir)
		defer trial.Close()
		_, err = trial.Write([]byte{0})
	}
	return v.keys(), err
}

// checkTarget surveys the cluster. Once the import has begun, its shards cannot change.
func (a *attempt) checkTarget(ctx context.Context) (v *survey, err error) {
	if a.sinks == nil {
		if a.target, err = locate(ctx, a.Target); err != nil {
			return nil, atTarget(err)
		}
	}
	if v, err = a.target.survey(ctx); err != nil {
		return nil, err
	}
	switch a.underWay = v.underWay; {
	case v.underWay:
	case v.openedCopy() && !a.Replace:
		err = errOpenedRest
	case a.Resume || a.sinks != nil:
		if v.sharded() { // the status of a single shard may be a replica's
			err = ErrNoImport
		}
	case v.exporting():
		err = sink.ErrExporting
	case v.sharded() && v.keys() > 0 && !a.Replace: // an empty shard would reject writes for a moment
		err = ErrNotEmpty
	default:
		err = a.Target.Cluster.checkNoResharding(ctx)
	}
	return v, atTarget(err)
}

// checkRoom compares the sources' databases and memory with those of all shards.
func (a *attempt) checkRoom(v *survey) error {
	var size, limit int64
	highest, limited := 0, true
	for _, s := range a.sources {
		size += s.info.Int("used_memory_dataset")
		for db := range s.info.Databases() {
			highest = max(highest, db)
		}
	}
	for _, s := range v.states {
		if err := s.conn.Select(highest); respreply.Code(err) == "ERR" {
			return refusef("the source has keys in database %d: %w %d or more", highest, advice.RaiseDatabases, highest+1)
		}
		limit, limited = limit+s.info.Int("maxmemory"), limited && s.info.Int("maxmemory") > 0
	}
	if limited && size > limit {
		text := fmt.Sprintf("the source's data uses %s, and the cluster's maxmemory is %s", bytesize.Size(size).Human(), bytesize.Size(limit).Human())
		// The same data may take much less room here.
		if size > 2*limit && !a.SkipUnsupported {
			return refusef("%s: raise maxmemory", text)
		}
		a.Logger.Warn(text + ": the data may not fit")
	}
	return nil
}

// send hands a source's batch to a shard, with the position that it leads to.
func (a *attempt) send(ctx context.Context, s *source, shard int, b *sink.Batch, p position, committed func()) error {
	p.Address, p.Keys, p.Slots, p.Sources, p.Skipped = s.Address, s.keys.Load(), s.slots, len(a.sources), s.left.Count() > 0
	a.meter.bytes.Add(int64(b.Size()))
	return a.out[shard].Send(ctx, s.name, p.String(), b, committed)
}
