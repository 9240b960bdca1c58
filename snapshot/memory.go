package snapshot

import (
	"io"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/wal"
)

// saveOptions are what the file of a snapshot notes beside the data.
func (s *Shard) saveOptions(created time.Time) rdb.SaveOptions {
	return rdb.SaveOptions{
		CreatedAt: created.Unix(),
		Aux: []rdb.Aux{
			{Name: auxEngine, Value: strconv.Itoa(s.Engine)},
			{Name: auxPosition, Value: s.Position.String()},
		},
	}
}

// WriteMemory writes data that a node has in memory as the file of a snapshot, and
// describes it as a manifest does; the file itself is for CreateFromNode to describe.
// The data stands at a position, whose entry was written at a time, and was made from a
// log of a level, see package wal/level.
//
// goOn is asked all the while, between a few hundred KiB of work, and ends it when it
// answers false: then the description is of no use. In between others may read the data,
// and nobody may change it.
func WriteMemory(w io.Writer, ks *keyspace.Keyspace, at wal.Position, needs int, written, now time.Time, goOn func() bool) (Shard, error) {
	s := Shard{Position: Position(at), EntryTime: written.UTC(), Engine: engineOf(ks, merge.Count{}, needs)}
	if _, err := rdb.Save(w, ks, s.saveOptions(now)); err != nil {
		return s, err
	}
	s.describeSlots(ks, "")
	s.countKeys(ks)
	s.Digest = ks.DigestInSteps(goOn).String()
	return s, nil
}
