package importer

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/importer/sample"
	"github.com/redoubtdb/redoubt/internal/app/importer/wire"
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
	return fmt.Errorf("%w: the copy differs from the source: %w; copy again with --replace", ErrSwitch, what)
}

// compare holds the cluster against the stopped sources: counts, libraries, and samples until the
// deadline, but some in any case.
func compare(all []*stopped, target *wire.Conn, deadline time.Time) (keys int64, compared int, err error) {
	in, err := target.Info()
	if err != nil {
		return 0, 0, atTarget(err)
	}
	if in["role"] != "master" {
		return 0, 0, atTarget(errors.New("it is failing over"))
	}
	if err := compareCounts(all, in); err != nil {
		return 0, 0, differs(err)
	}
	have, err := libraries(target)
	if err != nil {
		return 0, 0, atTarget(err)
	}
	rounds := 0
	for _, s := range all {
		want, err := libraries(s.control)
		if err != nil && !wire.Refused(err) {
			return 0, 0, atSource(s.Server, err)
		}
		for name, code := range want {
			if got, ok := have[name]; got != code && (ok || s.left.Count() == 0) {
				return 0, 0, differs(fmt.Errorf("the function library %q of %v differs", name, s.Server))
			}
		}
		s.samples = slices.Insert(s.samples, min(1, len(s.samples)), s.recent.groups()...)
		rounds = max(rounds, len(s.samples))
	}
	done := map[keyOf]bool{}
	for i := 0; i < rounds && (i < 2 || time.Now().Before(deadline)); i++ {
		for _, s := range all {
			if i < len(s.samples) {
				if err := s.compareGroup(target, s.samples[i], done); err != nil {
					return 0, 0, err
				}
			}
		}
	}
	return in.Keys(), int(min(int64(len(done)), in.Keys())), nil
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
func compareCounts(all []*stopped, target wire.Info) error {
	got, want, skipped := target.Databases(), map[int]wire.Count{}, map[int]int64{}
	for db := range got {
		want[db] = wire.Count{}
	}
	frozen := true
	for _, s := range all {
		frozen = frozen && s.brake.kind == byPause
		for db, c := range s.final.Databases() {
			want[db] = wire.Count{Keys: want[db].Keys + c.Keys, Expiring: want[db].Expiring + c.Expiring}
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
