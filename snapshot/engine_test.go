package snapshot

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/merge"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Versions without function libraries read snapshots without any, and refuse those that have some.
func TestOlderVersionsReadWhatTheyKnow(t *testing.T) {
	t.Parallel()
	bare, full := keyspace.New(keyspace.Config{}), keyspace.New(keyspace.Config{})
	full.Libraries().Put("a", "#!lua name=a\n")
	timed := keyspace.New(keyspace.Config{})
	h, _ := timed.DB(1).HashForWrite([]byte("h"))
	h.SetWithExpiry([]byte("f"), nil, 1)
	idempotent, limits := keyspace.New(keyspace.Config{}), keyspace.DefaultProducerLimits()
	limits.Seconds++
	s, _ := idempotent.DB(0).StreamForWrite([]byte("s"))
	s.SetProducerLimits(limits)
	indexed := func(definition string) *keyspace.Keyspace {
		ks := keyspace.New(keyspace.Config{})
		ks.Indexes().Put(&keyspace.IndexDefinition{Name: "i", Args: strings.Fields(definition)})
		return ks
	}
	failed := keyspace.New(keyspace.Config{})
	failed.Indexes().Put(&keyspace.IndexDefinition{Name: "i", Args: strings.Fields("SCHEMA t TAG"), Build: keyspace.IndexBuild{State: keyspace.IndexFailed}})
	for _, c := range []struct {
		ks       *keyspace.Keyspace
		at, want int
	}{
		{bare, level.First, level.First}, {bare, level.Functions, level.First}, {bare, level.Regions + 1, level.Regions + 1},
		{full, level.Functions, level.Functions}, {full, level.First, level.Functions}, {full, level.Regions + 1, level.Regions + 1},
		{indexed("SCHEMA FILTER TAG BFLOAT16 TAG"), level.IndexOptions, level.Indexes}, {indexed("FILTER @t SCHEMA t TAG"), level.First, level.IndexOptions},
		{indexed("SCHEMA v VECTOR FLAT 6 TYPE bfloat16 DIM 1 DISTANCE_METRIC L2"), level.IndexOptions, level.IndexOptions},
		{indexed("NOOFFSETS SCHEMA t TEXT"), level.First, level.ValkeyIndexes}, {indexed("NOOFFSETS SCHEMA t TEXT"), level.References, level.ValkeyIndexes},
		{failed, level.Regions, level.IndexFailures},
		{bare, level.Restores, level.First}, {idempotent, level.StreamDelivery, level.StreamDelivery},
		{bare, level.Scripts, level.First}, {timed, level.Scripts, level.Imports},
		{bare, level.Encryption, level.First}, {full, level.Encryption, level.Functions},
		{bare, level.Imports, level.First}, {timed, level.First, level.Imports}, {timed, level.Imports, level.Imports},
	} {
		if got := level.OfEngine(engineOf(c.ks, merge.Count{}, c.at)); got != c.want {
			t.Errorf("%d libraries, from a log of level %d: a snapshot of level %d, want %d", c.ks.Libraries().Len(), c.at, got, c.want)
		}
	}
}
