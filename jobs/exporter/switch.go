package exporter

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/exporter/translate"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

const (
	// prepareTimeout bounds the checks, and then the catching up, before writes stop.
	prepareTimeout = 5 * time.Minute
	// closeBehind is the lag at which writes are stopped. A longer timeout than the default allows more, in proportion.
	closeBehind = 4 * markEvery
	// compareTime is how long samples are compared while writes are stopped.
	compareTime = 100 * time.Millisecond
)

// Switch makes the replicas of an export the primaries. It can be run again after any failure.
type Switch struct {
	Cluster
	Shards  []clusterlog.Shard
	Targets []importer.Server // one for each shard
	// Timeout is how long writes may be stopped before the promotion.
	Timeout time.Duration
	// SkipIndexes allows targets that lack search indexes of the cluster.
	SkipIndexes bool
	// Progress, if set, is told what the switch waits for. It must be safe for concurrent use.
	Progress func(string)
}

func (s Switch) report(text string) {
	if s.Progress != nil {
		s.Progress(text)
	}
}

// Result describes a finished switch.
type Result struct {
	Keys    int64
	Stopped time.Duration // from the stop of writes until the last promotion
	Notes   []string
}

// pair is a shard and its target during a switch.
type pair struct {
	Switch
	id     string
	shard  clusterlog.Shard
	target importer.Server

	conn    *wire.Conn // lasts for the whole switch, so a restart of the target fails it
	marks   marks
	samples importer.Samples
	at      mark
	keys    int64
	notes   []string
	release []string    // the command that lets the target accept writes; nil: it needs none
	decided bool        // an earlier switch has committed
	state   targetState // since that switch
	record  promotedTarget
}

// Run performs the switch. Its error says whether writes are still stopped.
func (s Switch) Run(ctx context.Context) (r Result, _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	id := rand.Text()
	var all []*pair
	for i, shard := range s.Shards {
		all = append(all, &pair{Switch: s, id: id, shard: shard, target: s.Targets[i]})
	}
	within := func(limit time.Duration, steps ...step) error {
		late := fmt.Errorf("timed out after %v", limit)
		timer := time.AfterFunc(limit, func() { cancel(late) })
		err := runSteps(ctx, all, steps...)
		if !timer.Stop() {
			return late
		}
		return err
	}
	err := within(prepareTimeout, (*pair).prepare)
	if err == nil {
		s.report("Waiting until the target is close behind; writes stop only then. Interrupt this command to cancel.")
		err = within(prepareTimeout, (*pair).closeIn)
	}
	if err != nil {
		return r, fmt.Errorf("%w. Nothing was changed", err)
	}
	began := time.Now()
	if err := within(s.Timeout, (*pair).stop, (*pair).compare, (*pair).commit, (*pair).catchUp); err != nil {
		return r, fmt.Errorf("not switched: %w. %s", err, giveUp(context.WithoutCancel(ctx), all))
	}
	if err := s.protect(ctx, all, false); err != nil {
		return r, fmt.Errorf("not switched: %w. %s", err, giveUp(context.WithoutCancel(ctx), all))
	}
	if err := runStep(ctx, all, (*pair).promote); err != nil {
		return r, fmt.Errorf("the promotion is not confirmed: %w. %s", err, committedAdvice)
	}
	r.Stopped = time.Since(began)
	if err := s.protect(ctx, all, true); err != nil {
		return r, fmt.Errorf("the promotion is not confirmed: %w. %s", err, committedAdvice)
	}
	for _, p := range all {
		r.Keys, r.Notes = r.Keys+p.keys, append(r.Notes, p.notes...)
	}
	slices.Sort(r.Notes)
	r.Notes = slices.Compact(r.Notes)
	return r, nil
}

// protect records the targets, so that no exporter syncs them again.
func (s Switch) protect(ctx context.Context, all []*pair, finished bool) error {
	return s.updatePromotions(ctx, func(ps *promotions) error {
		for _, p := range all {
			p.record.Finished = p.record.Finished || finished
			p.record.Keys = p.keys
			ps.protect(p.record)
		}
		return nil
	})
}

type step func(*pair, context.Context) error

// runSteps runs each step on the pairs that no earlier switch has promoted, until one fails.
func runSteps(ctx context.Context, all []*pair, steps ...step) error {
	for _, do := range steps {
		if err := runStep(ctx, slices.DeleteFunc(slices.Clone(all), (*pair).promoted), do); err != nil {
			return err
		}
	}
	return nil
}

// runStep runs a step on some pairs at once.
func runStep(ctx context.Context, pairs []*pair, do step) error {
	errs := make([]error, len(pairs))
	var running sync.WaitGroup
	for i, p := range pairs {
		running.Go(func() {
			if err := do(p, ctx); err != nil {
				errs[i] = fmt.Errorf("switch to %v: %w", p.target, err)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

// giveUp resumes writes if that is safe, and describes the outcome.
func giveUp(ctx context.Context, all []*pair) string {
	if slices.ContainsFunc(all, func(p *pair) bool { return p.decided }) {
		return committedAdvice
	}
	if err := runSteps(ctx, all, (*pair).resume); err != nil {
		return fmt.Sprintf("Writes may still be stopped (%v): see `redoubt export --status`", err)
	}
	return "No export stops the cluster's writes now"
}

// prepare does the checks that need no stop.
func (p *pair) prepare(ctx context.Context) error {
	if err := p.checkShard(ctx); err != nil {
		return err
	}
	stop, err := p.Stop(ctx, p.shard)
	if err != nil {
		return err
	}
	if p.decided = stop.Committed(); p.decided && stop.Target != p.target.Address {
		return fmt.Errorf("an earlier switch may have promoted %s", stop.Target)
	}
	if p.conn, err = p.target.Connect(ctx); err != nil {
		return err
	}
	in, err := p.conn.Info()
	if err != nil {
		return err
	}
	if p.decided {
		if err := p.takeOver(ctx, stop, in); err != nil || p.promoted() {
			return err
		}
	}
	if p.marks, err = p.subscribe(ctx, p.shard, p.target); err != nil {
		return err
	}
	// Queuing a command checks that it exists and is permitted.
	if _, err := p.conn.All([]string{"MULTI"}, promotion, []string{"DISCARD"}); err != nil {
		return fmt.Errorf("it would refuse the promotion: %w", err)
	}
	if p.samples, err = importer.PickSamples(p.conn, in); err != nil {
		return err
	}
	if err := p.checkIndexes(ctx); err != nil {
		return err
	}
	if err := p.prepareRelease(); err != nil {
		return err
	}
	return p.takeNotes(in)
}

// prepareRelease finds out whether the target was the source of an import, and so would refuse writes once promoted.
func (p *pair) prepareRelease() (err error) {
	p.release, err = importer.ReleaseCommand(p.conn)
	if err != nil {
		return err
	}
	if p.release == nil {
		return nil
	}
	command := strings.Join(p.release, " ")
	if _, err := p.conn.All([]string{"MULTI"}, p.release, []string{"DISCARD"}); err != nil {
		return fmt.Errorf("it refuses writes since the switch of an import: send it %s (%w)", command, err)
	}
	p.notes = append(p.notes, fmt.Sprintf("%v refused writes since the switch of an import, and was sent %s.", p.target, command))
	return nil
}

// checkShard finds a shard that would refuse the stop, before the writes of another are stopped.
func (p *pair) checkShard(ctx context.Context) error {
	state, err := p.shard.Fence.State(ctx)
	if err != nil {
		return err
	}
	if state.Sealed.Mode.Phase != etcdfence.Writing {
		return errors.New("the cluster is a standby in this region, or is changing roles: run the switch in the primary region")
	}
	return nil
}

func (p *pair) takeNotes(in wire.Info) error {
	if in["aof_enabled"] != "1" {
		p.notes = append(p.notes, fmt.Sprintf("%v has no append-only file, so a crash loses its writes.", p.target))
	}
	if in["valkey_version"] != "" {
		return nil
	}
	return p.noteValkeyLua()
}

// noteValkeyLua names the libraries that Redis has loaded, but whose functions may fail there.
func (p *pair) noteValkeyLua() error {
	reply, err := p.conn.Do("FUNCTION", "LIST", "WITHCODE")
	for _, library := range reply.List {
		name, code := library.Field("library_name").String(), library.Field("library_code").String()
		if strings.Contains(code, "server.call") || strings.Contains(code, "server.pcall") {
			p.notes = append(p.notes, fmt.Sprintf("Function library %q uses the name `server`, which Redis does not define: use `redis`.", name))
		}
	}
	return err
}

// closeIn waits until the target is close behind, so that the stop is short.
func (p *pair) closeIn(ctx context.Context) error {
	for {
		began := time.Now()
		if err := p.catchUp(ctx); err != nil {
			return err
		}
		if time.Since(began) < max(closeBehind, p.Timeout/30) {
			return p.at.checkRepair(ctx, p.shard)
		}
	}
}

func (p *pair) catchUp(ctx context.Context) (err error) {
	if p.at, err = p.marks.catchUp(ctx); err != nil {
		return err
	}
	in, err := p.conn.Info()
	if err != nil {
		return err
	}
	p.record = promotedTarget{Address: p.target.Address, History: p.at.History, Exporter: primaryOf(in)}
	return checkFitness(in, p.at)
}

func (p *pair) stop(ctx context.Context) error {
	reply, err := p.export(ctx, p.shard, "STOP", p.id, strconv.FormatInt(p.Timeout.Milliseconds(), 10))
	if err == nil {
		p.decided = keyspace.ParseExportStop(reply.String()).Committed()
	}
	return err
}

func (p *pair) compare(ctx context.Context) error {
	now, err := p.Cluster.Shards(ctx) // no slot can move any more
	if err != nil {
		return err
	}
	if !slices.EqualFunc(now, p.Shards, func(a, b clusterlog.Shard) bool { return a.Number == b.Number }) {
		return translate.ErrResharding
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	if err := p.checkIndexes(ctx); err != nil { // one may have been created since prepare
		return err
	}
	var lost error // a connection to the target is not worth a retry
	err = p.onPrimary(ctx, p.shard, func(conn *wire.Conn) (err error) {
		if _, lost = p.conn.Do("PING"); lost == nil {
			p.keys, err = p.samples.Compare(p.conn, conn, time.Now().Add(compareTime))
		}
		return err
	})
	return errors.Join(err, lost)
}

func (p *pair) commit(ctx context.Context) error {
	_, err := p.export(ctx, p.shard, "COMMIT", p.id, p.target.Address, p.at.History)
	return err
}

func (p *pair) resume(ctx context.Context) error {
	_, err := p.export(ctx, p.shard, "RESUME", "ID", p.id)
	return err
}

var promotion = []string{"REPLICAOF", "NO", "ONE"}

func (p *pair) promote(context.Context) error {
	if p.state == stillPromoted || p.state == restartedAsPrimary {
		return nil
	}
	if p.release != nil {
		if _, err := p.conn.Do(p.release...); err != nil {
			return err
		}
	}
	if _, err := p.conn.Do(promotion...); err != nil || p.state == restartedAsReplica {
		return err
	}
	in, err := p.conn.Info()
	if err == nil && !promotedFrom(in, p.at.History) {
		err = errors.New("it has left the export's history, so its data may be incomplete")
	}
	return err
}

func promotedFrom(in wire.Info, history string) bool {
	return in["role"] == "master" && in["master_replid2"] == history
}
