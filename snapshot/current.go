package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// Built is a shard's data, with its keys in encrypted temporary files.
type Built struct {
	Position wal.Position
	State    *keyspace.Keyspace // libraries and shard state
	// Walk decodes one key at a time, grouped by database, and then verifies their digest. It includes expired and hidden keys.
	Walk func(fn func(db int, ref keyspace.Ref) error) error
}

// BuildCurrent builds the data at the end of the log as Repo.Create does, in bounded memory, and stores nothing.
// check must call Walk and return its error, because that verifies the data. It runs again if a snapshot turns out to be
// damaged. use runs once, on the data that check has accepted.
func (r Reader) BuildCurrent(ctx context.Context, temp string, check, use func(Built) error) (err error) {
	dir, done, err := tempDir(temp)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	end, err := r.Repo.locate(ctx, r.Source, point{}, nil)
	if err != nil {
		return err
	}
	built := func(st *replay) Built { return Built{st.pos, st.ks, st.keys.Walk} }
	b := builder{repo: r.Repo, dir: dir}
	st, err := b.build(ctx, order{Source: r.Source, target: end, onDisk: true}, func(st *replay) error { return check(built(st)) })
	if err != nil {
		return err
	}
	defer st.close()
	return use(built(st))
}

// LastRepair names the newest snapshot by which a repair has replaced the shard's data, or returns "". Names sort by time.
func (r Reader) LastRepair(ctx context.Context) (name string, _ error) {
	repairs, err := r.Repo.repairs(ctx, r.Source.Shard)
	for _, c := range partsOf(repairs, r.Source.Shard) {
		if c.manifest.Supersedes {
			name = max(name, c.manifest.Name)
		}
	}
	return name, err
}

// Replacement is a repair that has replaced a shard's data, as it was after entry Seq.
type Replacement struct {
	Shard int
	Seq   uint64
	Time  time.Time // in whole milliseconds
}

// Replacements lists those of all shards whose snapshot is still kept. Without any, it makes one request.
func (r *Repo) Replacements(ctx context.Context) (found []Replacement, _ error) {
	all, err := r.listIn(ctx, prefix+repairPrefix, func(string) bool { return true })
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		var shard int
		if _, err := fmt.Sscanf(s.Name, repairPrefix+"%d-", &shard); err != nil {
			continue
		}
		created, isRepair := repairTime(s.Name, shard)
		if !isRepair {
			continue
		}
		if errors.Is(s.Err, ErrNewerFormat) {
			return nil, s.Err
		}
		m := s.Manifest
		if s.Err != nil {
			if m, err = StandIn(ctx, r, all, s, shard); err != nil {
				return nil, err
			}
		}
		if m != nil && m.Supersedes {
			found = append(found, Replacement{Shard: shard, Seq: m.Shards[0].Position.Seq, Time: created})
		}
	}
	return found, nil
}
