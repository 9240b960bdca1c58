package importer

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/sample"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

const (
	// Of each source about sampleGroups times sampleGroup keys are compared, as far as there is time.
	sampleGroup  = 32
	sampleGroups = 32
)

// sampled is keys that are compared together.
type sampled struct {
	db   int
	keys []string
}

// recentKeys are the keys that were written last, where a lost write would show.
type recentKeys struct {
	mu   sync.Mutex
	n    int
	ring [sampleGroup]struct {
		db  int
		key []byte
	}
}

func (r *recentKeys) note(db int, key []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := &r.ring[r.n%len(r.ring)]
	at.db, at.key = db, key
	r.n++
}

func (r *recentKeys) groups() (groups []sampled) {
	r.mu.Lock()
	defer r.mu.Unlock()
	byDB := map[int][]string{}
	for _, at := range r.ring[:min(r.n, len(r.ring))] {
		byDB[at.db] = append(byDB[at.db], string(at.key))
	}
	for db, keys := range byDB {
		groups = append(groups, sampled{db, keys})
	}
	return groups
}

// pickSamples scans from random places. RANDOMKEY may never return in a paused server whose keys have all expired.
func pickSamples(conn *wire.Conn, in wire.Info) (groups []sampled, err error) {
	total := max(in.Keys(), 1)
	for db, count := range in.Databases() {
		if err := conn.Select(db); err != nil {
			return nil, err
		}
		cursor := "0"
		for range 1 + min(sampleGroups*count.Keys/total, count.Keys/sampleGroup) {
			var keys []string
			if cursor, keys, err = conn.Scan(cursor, sampleGroup); err != nil {
				return nil, err
			}
			if count.Keys > sampleGroup*sampleGroups {
				cursor = strconv.Itoa(int(rand.Int32()))
			}
			groups = append(groups, sampled{db, keys})
		}
	}
	rand.Shuffle(len(groups), func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
	return groups, nil
}

func differs(what error) error {
	return fmt.Errorf("%w: the copy differs from the source: %w; copy again with %w", ErrSwitch, what, advice.Replace)
}

// compare holds the cluster against the stopped sources: counts, libraries, and samples until the
// deadline, but some in any case.
func (t *target) compare(all []*stopped, conns []*wire.Conn, deadline time.Time) (keys int64, compared int, err error) {
	infos, loaded := make([]wire.Info, len(conns)), make([]map[string]string, len(conns))
	err = t.each(func(i int, _ *targetShard) (err error) {
		if infos[i], err = conns[i].Info(); err != nil {
			return err
		}
		if infos[i]["role"] != "master" {
			return errors.New("it is failing over")
		}
		loaded[i], err = libraries(conns[i])
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	counts := map[int]wire.Count{}
	for _, in := range infos {
		keys += in.Keys()
		addCounts(counts, in)
	}
	if err := compareCounts(all, counts); err != nil {
		return 0, 0, differs(err)
	}
	rounds := 0
	for _, s := range all {
		if err := cmp.Or(s.compareLibraries(loaded), s.compareIndexes()); err != nil {
			return 0, 0, err
		}
		s.samples = slices.Insert(s.samples, min(1, len(s.samples)), s.recent.groups()...)
		rounds = max(rounds, len(s.samples))
	}
	done := map[keyOf]bool{}
	for i := 0; i < rounds && (i < 2 || time.Now().Before(deadline)); i++ {
		for _, s := range all {
			if i >= len(s.samples) {
				continue
			}
			for shard, group := range t.group(s.samples[i].keys) {
				if err := s.compareGroup(conns[shard], sampled{s.samples[i].db, group}, done); err != nil {
					return 0, 0, err
				}
			}
		}
	}
	return keys, int(min(int64(len(done)), keys)), nil
}

// compareLibraries requires the source's libraries on every shard.
func (s *stopped) compareLibraries(shards []map[string]string) error {
	want, err := libraries(s.control)
	if err != nil && !wire.Refused(err) {
		return atSource(s.Server, err)
	}
	for _, have := range shards {
		for name, code := range want {
			if got, ok := have[name]; got != code && (ok || s.left.Count() == 0) {
				return differs(fmt.Errorf("the function library %q of %v differs", name, s.Server))
			}
		}
	}
	return nil
}

func addCounts(sum map[int]wire.Count, in wire.Info) {
	for db, c := range in.Databases() {
		sum[db] = wire.Count{Keys: sum[db].Keys + c.Keys, Expiring: sum[db].Expiring + c.Expiring}
	}
}

type keyOf struct {
	db  int
	key string
}

func (s *stopped) compareGroup(target *wire.Conn, g sampled, done map[keyOf]bool) error {
	keys := slices.DeleteFunc(g.keys, func(key string) bool {
		skip := done[keyOf{g.db, key}] || s.left.Has(g.db, key)
		done[keyOf{g.db, key}] = true
		return skip
	})
	if err := errors.Join(atSource(s.Server, s.control.Select(g.db)), atTarget(target.Select(g.db))); err != nil {
		return err
	}
	err := sample.Compare(s.control, target, keys, sample.Options{FieldsExpire: s.final.Databases()[g.db].FieldsExpire, LateExpiry: s.final.Before(7, 0)})
	if _, ok := errors.AsType[*sample.Difference](err); ok {
		return differs(fmt.Errorf("in database %d %w", g.db, err))
	}
	return err
}

// compareCounts holds each database's numbers of keys against the sources'. Those that expire
// count only if expiry has stopped.
func compareCounts(all []*stopped, got map[int]wire.Count) error {
	want, skipped := map[int]wire.Count{}, map[int]int64{}
	for db := range got {
		want[db] = wire.Count{}
	}
	frozen := true
	for _, s := range all {
		frozen = frozen && s.brake.kind == byPause
		addCounts(want, s.final)
		for db := range s.final.Databases() {
			skipped[db] += int64(s.left.Keys(db))
		}
	}
	for db, w := range want {
		g := got[db]
		// A key that was left out may be gone by now, by a command that only its module understands.
		wrong := func(lacking int64) bool { return lacking < 0 || lacking > skipped[db] }
		if wrong((w.Keys-w.Expiring)-(g.Keys-g.Expiring)) || frozen && wrong(w.Keys-g.Keys) {
			return fmt.Errorf("database %d has %d keys at the source (%d with an expiry, %d skipped) and %d in the cluster (%d with an expiry)",
				db, w.Keys, w.Expiring, skipped[db], g.Keys, g.Expiring)
		}
	}
	return nil
}

// libraries is the code of a server's function libraries, by name.
func libraries(conn *wire.Conn) (map[string]string, error) {
	r, err := conn.Do("FUNCTION", "LIST", "WITHCODE")
	all := map[string]string{}
	for _, l := range r.List {
		all[l.Field("library_name").String()] = l.Field("library_code").String()
	}
	return all, err
}
