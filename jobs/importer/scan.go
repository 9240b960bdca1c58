package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/replica"
	"github.com/redoubtdb/redoubt/jobs/importer/sink"
	"github.com/redoubtdb/redoubt/jobs/importer/values"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// A copy by SCAN is made of passes. Each reads every key from the source and from the cluster and writes what
// differs, so it remembers nothing about keys, and any pass can follow one that broke off.

const (
	scanCount = 500
	pingEvery = 500 * time.Millisecond
	// repeatEvery is how often a finished copy repeats its position, which is as often as a source pings its replicas.
	repeatEvery = 10 * time.Second
	// Keys are fetched in groups of about fetchBytes; one that is larger goes piecewise. unknownBytes
	// is taken for a key whose size the source does not tell.
	fetchBytes   = 16 << 20
	unknownBytes = 256 << 10
	// maxNamed is how many changed keys are named.
	maxNamed = 100
)

// scannedBefore tells whether the positions are those of a copy by SCAN from these sources.
func scannedBefore(sources []*source, positions map[string]position) bool {
	for name, p := range positions {
		if !p.Scanned || !slices.ContainsFunc(sources, func(s *source) bool { return s.name == name }) {
			return false
		}
	}
	return true
}

// scan copies, checks, and switches if it is asked to.
func (a *attempt) scan(ctx context.Context) (Result, error) {
	began, asked := time.Now(), a.switchAsked()
	if _, err := a.pass(ctx, PhaseCopying); err != nil {
		return Result{}, err
	}
	p, err := a.pass(ctx, PhaseChecking)
	if err != nil {
		return Result{}, err
	}
	if a.Switch == nil {
		return Result{Keys: p.keys, Notes: []string{p.changes()}}, nil
	}
	if !asked {
		a.Logger.Info(p.changes())
		a.meter.setPhase(PhaseCopied)
		if err := p.awaitSwitch(ctx); err != nil {
			return Result{}, err
		}
		return Result{}, errAgain
	}
	if p.changed > 0 {
		return Result{}, fmt.Errorf("%w: a client is still writing to the source: %s", ErrSwitch, p.changes())
	}
	if err := a.end(ctx); err != nil {
		return Result{}, err
	}
	var names []string
	for _, s := range a.sources {
		names = append(names, s.String())
	}
	return Result{Switched: true, Keys: p.keys, Compared: int(p.keys), Waited: time.Since(began), Notes: []string{retired{}.describe(names)}}, nil
}

// awaitSwitch repeats the pass's position until the switch is asked for. A session notices a failover only when it
// sends, and a primary without an importer reports the import as stalled.
func (p *pass) awaitSwitch(ctx context.Context) error {
	tick := time.NewTicker(repeatEvery)
	defer tick.Stop()
	for {
		select {
		case <-p.a.Switch:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
		if err := p.commit(ctx, p.a.sources[0], true); err != nil {
			return err
		}
	}
}

// pass makes the cluster like the sources, key by key.
type pass struct {
	a        *attempt
	conns    []*wire.Conn // these three have an element for each shard
	fetchers []values.Fetcher
	batches  []sink.Batch
	db       int
	pinged   time.Time

	keys    int64 // that the cluster has afterwards
	changed int
	named   []string
}

func (a *attempt) pass(ctx context.Context, phase Phase) (*pass, error) {
	a.meter.setPhase(phase)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, err := a.target.connect(ctx)
	if err != nil {
		return nil, err
	}
	p := &pass{a: a, conns: conns, batches: make([]sink.Batch, len(conns))}
	for _, conn := range conns {
		p.fetchers = append(p.fetchers, values.Fetcher{Conn: conn})
	}
	for _, s := range a.sources {
		s.copied.Store(0)
	}
	// What is gone goes first, to make room.
	for shard := range conns {
		if err := p.dropDeleted(ctx, shard); err != nil {
			return nil, err
		}
	}
	for _, s := range a.sources {
		if err := p.copySource(ctx, s); err != nil {
			return nil, fmt.Errorf("copying %v: %w", s.Server, err)
		}
	}
	if err := p.copyLibraries(); err != nil {
		return nil, err
	}
	for _, s := range a.sources {
		if err := cmp.Or(s.checkSlots(s.conn), a.nameIndexes(s)); err != nil {
			return nil, atSource(s.Server, err)
		}
		if err := p.commit(ctx, s, true); err != nil {
			return nil, err
		}
	}
	for shard, conn := range conns {
		in, err := conn.Info()
		if err != nil {
			return nil, a.target.at(shard, err)
		}
		p.keys += in.Keys()
	}
	return p, nil
}

func (p *pass) flush(ctx context.Context, s *source, shard int, whole bool) error {
	at := position{Point: replica.Point{History: s.info["master_replid"]}, Scanned: true, Whole: whole}
	return p.a.send(ctx, s, shard, &p.batches[shard], at, func() {})
}

// commit flushes all batches and waits for them.
func (p *pass) commit(ctx context.Context, s *source, whole bool) error {
	return p.a.target.each(func(shard int, _ *targetShard) error {
		return cmp.Or(p.flush(ctx, s, shard, whole), p.a.out[shard].Drain(ctx))
	})
}

func (p *pass) emit(ctx context.Context, s *source, shard int, args ...[]byte) error {
	if p.batches[shard].Add(p.db, args...); p.batches[shard].Full() {
		return p.flush(ctx, s, shard, false)
	}
	return nil
}

// keepAlive pings all servers. One with a timeout would close a connection that waits for its turn.
func (p *pass) keepAlive() error {
	if time.Since(p.pinged) < pingEvery {
		return nil
	}
	p.pinged = time.Now()
	for _, s := range p.a.sources {
		if _, err := s.conn.Pipe([]string{"PING"}); err != nil {
			return atSource(s.Server, err)
		}
	}
	return p.a.target.each(func(shard int, _ *targetShard) error {
		_, err := p.conns[shard].Pipe([]string{"PING"})
		return err
	})
}

func (p *pass) note(format string, args ...any) {
	if p.changed++; len(p.named) < maxNamed {
		p.named = append(p.named, fmt.Sprintf(format, args...))
	}
}

// noteKey counts a key as changed, unless time alone may have done it.
func (p *pass) noteKey(key string, versions ...values.Fetched) {
	soon := time.Now().UnixMilli() + values.ExpirySlack
	lasts := func(at int64) bool { return at == keyspace.NoExpire || at > soon }
	matters := false
	for _, db := range versions {
		v, ok := db.Lookup([]byte(key))
		matters = matters || ok && lasts(v.ExpireAt())
	}
	if matters {
		p.note("%.200q in database %d", key, p.db)
	}
}

// changes names what the pass found changed.
func (p *pass) changes() string {
	if p.changed == 0 {
		return "No key changed between the two passes."
	}
	text := fmt.Sprintf("%d changed between the two passes and were copied again:\n  %s", p.changed, strings.Join(p.named, "\n  "))
	if more := p.changed - len(p.named); more > 0 {
		text += fmt.Sprintf("\n  and %d more", more)
	}
	return text
}

// walk hands over the keys of a server's databases in groups, with the database selected there and at others.
func (p *pass) walk(conn *wire.Conn, others []*wire.Conn, do func(keys []string) error) error {
	in, err := conn.Info()
	if err != nil {
		return err
	}
	dbs := in.Databases()
	dbs[0] = wire.Count{} // some services leave the databases out of INFO
	for _, p.db = range slices.Sorted(maps.Keys(dbs)) {
		for _, c := range append(others, conn) {
			if err := c.Select(p.db); err != nil && (p.db != 0 || !wire.Refused(err)) {
				return err
			}
		}
		for cursor := ""; cursor != "0"; {
			var keys []string
			if cursor, keys, err = conn.Scan(cmp.Or(cursor, "0"), scanCount); err != nil {
				return err
			}
			if err := p.keepAlive(); err != nil {
				return err
			}
			slices.Sort(keys)
			if err := do(slices.Compact(keys)); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropDeleted deletes the keys of a shard that no source has.
func (p *pass) dropDeleted(ctx context.Context, shard int) error {
	var conns []*wire.Conn
	for _, s := range p.a.sources {
		conns = append(conns, s.conn)
		if s.slots != "" && s.info["role"] == "slave" {
			if _, err := s.conn.Do("READONLY"); err != nil {
				return atSource(s.Server, err)
			}
		}
	}
	return p.walk(p.conns[shard], conns, func(keys []string) error {
		for _, s := range p.a.sources {
			replies, err := s.conn.Pipe(wire.ForKeys(keys, "EXISTS")...)
			var absent []string
			for i, r := range replies {
				if respreply.Code(r.Err) != "MOVED" {
					err = cmp.Or(err, r.Err)
				}
				if r.Int() == 0 {
					absent = append(absent, keys[i])
				}
			}
			if keys = absent; err != nil {
				return atSource(s.Server, err)
			}
		}
		ttls, err := p.conns[shard].All(wire.ForKeys(keys, "PTTL")...)
		for i := 0; i < len(keys) && err == nil; i++ {
			if ttl := ttls[i].Int(); ttl == keyspace.NoExpire || ttl > values.ExpirySlack {
				p.note("%.200q in database %d (deleted)", keys[i], p.db)
			}
			err = p.emit(ctx, p.a.sources[0], shard, []byte("DEL"), []byte(keys[i]))
		}
		return atTarget(err)
	})
}

func (p *pass) copySource(ctx context.Context, s *source) error {
	// What is read from the cluster must have the deletions.
	if err := p.commit(ctx, s, false); err != nil {
		return err
	}
	from := &values.Fetcher{Conn: s.conn}
	return p.walk(s.conn, p.conns, func(keys []string) error {
		sizes, err := s.conn.Pipe(wire.ForKeys(keys, "MEMORY", "USAGE")...)
		var group []string
		var total int64
		for i := 0; i < len(keys) && err == nil; i++ {
			size := cmp.Or(sizes[i].Int(), unknownBytes)
			if size > fetchBytes {
				err = p.copyKeys(ctx, s, from, keys[i:i+1], true)
			} else if group, total = append(group, keys[i]), total+size; total > fetchBytes {
				err = p.copyKeys(ctx, s, from, group, false)
				group, total = nil, 0
			}
		}
		if err != nil {
			return err
		}
		return p.copyKeys(ctx, s, from, group, false)
	})
}

func (p *pass) copyKeys(ctx context.Context, s *source, from *values.Fetcher, keys []string, piecewise bool) error {
	ks := keyspace.New(keyspace.Config{Databases: 1})
	defer ks.Close()
	want, err := from.Fetch(ks, keys, piecewise)
	if err != nil {
		return err
	}
	for _, what := range want.Unsupported {
		what.DB = p.db
		if err := s.left.Add(what); err != nil {
			return err
		}
	}
	for shard, group := range p.a.target.group(keys) {
		got, err := p.fetchers[shard].Fetch(ks, group, piecewise)
		if err != nil {
			return p.a.target.at(shard, err)
		}
		w := &datatype.Writer{Emit: func(args ...[]byte) error { return p.emit(ctx, s, shard, args...) }}
		if err := p.rewrite(w, ks, group, want, got); err != nil {
			return err
		}
	}
	s.copied.Add(int64(len(keys)))
	return nil
}

// rewrite writes the keys that differ.
func (p *pass) rewrite(w *datatype.Writer, ks *keyspace.Keyspace, keys []string, want, got values.Fetched) error {
	for _, key := range keys {
		name := []byte(key)
		if values.Same(ks, want, got, name, time.Now().UnixMilli()) {
			continue
		}
		p.noteKey(key, want, got)
		err := w.Emit([]byte("DEL"), name)
		if v, ok := want.Lookup(name); ok && err == nil {
			err = w.Write(name, v, v.ExpireAt())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) copyLibraries() error {
	want := map[string]string{}
	for _, s := range p.a.sources {
		all, err := libraries(s.conn)
		switch {
		case wire.Refused(err) && !s.info.Before(7, 0):
			p.a.Logger.Warn(fmt.Sprintf("source %v refused FUNCTION LIST: if it has function libraries, load them after the switch", s.Server))
		case err != nil && !wire.Refused(err):
			return atSource(s.Server, err)
		}
		for name, code := range all {
			if other, ok := want[name]; ok && other != code {
				return refusef("the shards have different versions of the function library %q: load the same version into all of them", name)
			}
			want[name] = code
		}
	}
	changed := false
	for shard, conn := range p.conns {
		got, err := libraries(conn)
		if err != nil {
			return p.a.target.at(shard, err)
		}
		if !maps.Equal(want, got) {
			changed = true
			p.batches[shard].Add(0, []byte("FUNCTION"), []byte("FLUSH"))
			for _, code := range want {
				p.batches[shard].Add(0, loadLibrary([]byte(code))...)
			}
		}
	}
	if changed {
		p.note("the function libraries")
	}
	return nil
}

// errAgain ends an attempt that has waited for the switch, has aborted a failover or has found a shard open:
// its connections and its copy are stale by now.
var errAgain = errors.New("the switch was requested")
