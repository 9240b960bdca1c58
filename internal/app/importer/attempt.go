package importer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/app/importer/replica"
	"github.com/redoubtdb/redoubt/internal/app/importer/sink"
	"github.com/redoubtdb/redoubt/internal/app/importer/spool"
	"github.com/redoubtdb/redoubt/internal/app/importer/wire"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
	"github.com/redoubtdb/redoubt/internal/storage/leftout"
)

// attempt is the import from one look at the committed positions until something breaks for good.
type attempt struct {
	*importer
	sources []*source
	out     *sink.Session
	from    map[string]position // nil: the copy begins anew
	// switching is set during a try at the switch.
	switching atomic.Bool
}

func (im *importer) attempt(ctx context.Context) (Result, error) {
	ctx, cancel := context.WithCancel(ctx) // which closes all connections and spools
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	a := &attempt{importer: im}
	if err := a.open(ctx); err != nil {
		return Result{}, err
	}
	im.Replace, im.anew = false, false
	im.meter.start(a.sources)
	g.Go(func() error {
		err := a.out.Run(ctx, func(err error) { a.meter.problem("target", atTarget(err)) })
		if len(a.sources) > 1 && wire.Code(err) == "DIVERGED" && strings.Contains(err.Error(), "BUSYKEY") {
			return refusef("a key exists in two sources; delete it from the shard that does not own its slot: %w", err)
		}
		return atTarget(err)
	})
	work := a.scan
	if !a.Scan {
		work = a.switchOver
		for _, s := range a.sources {
			problem := func(err error) { a.meter.problem(s.name, atSource(s.Server, err)) }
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
	for _, s := range a.sources {
		result.Notes = append(result.Notes, s.leftOut()...)
	}
	return result, err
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
		a.out, _, err = a.sink.Open(ctx, true)
		return atTarget(err)
	}
	var stored map[string]string
	if a.out, stored, err = a.sink.Open(ctx, false); err != nil {
		return atTarget(err)
	}
	a.meter.begun.Store(true)
	positions := readPositions(stored)
	if !a.Scan && !a.anew && mayGoOn(a.sources, positions) {
		a.from = positions
		a.Logger.Info("resuming the import from its last position")
		return a.openLinks(ctx)
	}
	if err := mayDrop(a.sources, positions, copied); err != nil {
		return err
	}
	if a.Scan && scannedBefore(a.sources, positions) {
		a.from = positions
		return nil
	}
	if err := a.openLinks(ctx); err != nil || len(stored) == 0 {
		return err
	}
	a.Logger.Warn(fmt.Sprintf("the import cannot resume from its last position: dropping %d keys and copying again", copied))
	return atTarget(a.out.Wipe())
}

func (a *attempt) openLinks(ctx context.Context) error {
	if a.Scan {
		return nil
	}
	var g errgroup.Group // a source may wait for other replicas before it answers
	for _, s := range a.sources {
		g.Go(func() (err error) {
			s.link, err = replica.Open(ctx, s.conn, a.from[s.name].Point, a.TempDir)
			return atSource(s.Server, err)
		})
	}
	return g.Wait()
}

// check opens the sources and refuses what is bound to fail later. It returns how many keys the cluster has.
func (a *attempt) check(ctx context.Context) (copied int64, err error) {
	target, in, err := a.Target.inspect(ctx)
	if err != nil {
		return 0, atTarget(err)
	}
	defer target.Close()
	if in["redoubt_version"] == "" {
		return 0, refusef("the target %v is not a Redoubt cluster: are --from and --to swapped?", a.Target)
	}
	if _, err := target.Do("IMPORT", "STATUS"); wire.Refused(err) {
		return 0, refusef("target: %w; an import needs nodes that support the IMPORT command, and a user that may run all commands", err)
	}
	var size int64
	highest := 0
	for _, server := range a.Sources {
		s, err := openSource(ctx, server)
		if err == nil && a.switchAsked() {
			_, err = a.chooseBrake(s.conn, s.info)
		}
		if err != nil {
			return 0, atSource(server, err)
		}
		if a.SkipUnsupported {
			s.left = new(leftout.List)
		}
		a.sources = append(a.sources, s)
		size += s.info.Int("used_memory_dataset")
		for db := range s.info.Databases() {
			highest = max(highest, db)
		}
	}
	if err := checkShards(a.sources); err != nil {
		return 0, err
	}
	if err := target.Select(highest); wire.Code(err) == "ERR" {
		return 0, refusef("the source has keys in database %d: start the cluster's nodes with --databases %d or more", highest, highest+1)
	}
	if limit := in.Int("maxmemory"); limit > 0 && size > limit {
		text := fmt.Sprintf("the source's data uses %s, and the cluster's maxmemory is %s", bytesize.Size(size).Human(), bytesize.Size(limit).Human())
		// The same data may take much less room here.
		if size > 2*limit && !a.SkipUnsupported {
			return 0, refusef("%s: raise maxmemory", text)
		}
		a.Logger.Warn(text + ": the data may not fit")
	}
	if !a.Scan {
		trial := spool.New(a.TempDir)
		defer trial.Close()
		_, err = trial.Write([]byte{0})
	}
	return in.Keys(), err
}

// send hands a source's batch to the cluster, with the position that it leads to.
func (a *attempt) send(ctx context.Context, s *source, b *sink.Batch, p position, committed func()) error {
	p.Address, p.Keys, p.Slots, p.Sources, p.Skipped = s.Address, s.keys.Load(), s.slots, len(a.sources), s.left.Count() > 0
	a.meter.bytes.Add(int64(b.Size()))
	return a.out.Send(ctx, s.name, p.String(), b, committed)
}
