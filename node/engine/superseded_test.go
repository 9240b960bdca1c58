package engine_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/node/engine"
)

var dataReads = []string{"GET k", "DBSIZE", "SCAN 0", "WATCH k", "EVAL return(1) 0", "FUNCTION LIST", "FT._LIST"}

func TestCommittedExportRefusesCurrentReads(t *testing.T) {
	e, log, c := primary()
	expect(t, c, "SET k v", "+OK")
	cache, queued := &listener{}, client(e)
	batch(t, e, e.NewSession(2, engine.Peer{}, cache), "HELLO 3", "CLIENT TRACKING ON", "GET k")
	stopWrites(t, c, "a")
	expect(t, c, "GET k", "$1 v")
	expect(t, queued, "MULTI", "+OK", "GET k", "+QUEUED")

	expect(t, c, "EXPORT COMMIT a host:1 history", "+OK", "PING", "+PONG")
	refusedWith(t, c, "EXPORTING", dataReads...)
	refusedWith(t, queued, "EXPORTING", "EXEC")
	if got := invalidations(cache); got != "_" {
		t.Errorf("invalidated %q, want the whole cache", got)
	}
	tool := client(e)
	if err := tool.Trust("export"); err != nil {
		t.Fatal(err)
	}
	expect(t, tool, "GET k", "$1 v")

	replica := engine.New(engine.Config{})
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	replica.Ready()
	for _, node := range []*engine.Engine{e, replica} {
		reader := client(node)
		expect(t, reader, "READONLY", "+OK", "GET k", "$1 v", "CLIENT FRESH ON", "+OK")
		refusedWith(t, reader, "EXPORTING", "GET k")
		expect(t, reader, "CLIENT FRESH OFF", "+OK", "GET k", "$1 v")
	}

	expect(t, c, "EXPORT RESUME FORCE", ":1", "GET k", "$1 v")
}

// standbyRegion is a region that follows another.
type standbyRegion struct{ wasPrimary bool }

func (standbyRegion) Follows() bool      { return true }
func (r standbyRegion) WasPrimary() bool { return r.wasPrimary }

type validLease struct{}

func (validLease) Valid() bool { return true }

func TestStandbyRefusesCurrentReads(t *testing.T) {
	const answered, former, notFresh = "$1 v", "-READONLY You can't read against a standby", "-MASTERDOWN No fresh read: this cluster is a standby"
	for _, c := range []struct {
		wasPrimary, leads, freshByDefault bool
		affinity                          engine.Affinity
		first, want                       string
	}{
		{wasPrimary: true, leads: true, affinity: engine.ThePrimary, first: "PING", want: former},
		{wasPrimary: true, leads: true, affinity: engine.ThisNode, first: "CLIENT FRESH OFF", want: former},
		{wasPrimary: true, leads: true, affinity: engine.SentinelPrimary, first: "PING", want: former},
		{wasPrimary: true, leads: true, affinity: engine.ThePrimary, first: "CLIENT FRESH ON", want: notFresh},
		{wasPrimary: true, leads: true, affinity: engine.ThePrimary, first: "READONLY", want: answered},
		{wasPrimary: true, leads: true, affinity: engine.AnyReplica, first: "PING", want: answered},
		{wasPrimary: true, affinity: engine.SentinelReplica, first: "PING", want: former}, // it may have just stepped down
		{wasPrimary: true, affinity: engine.AnyReplica, first: "PING", want: answered},
		{wasPrimary: true, affinity: engine.AnyReplica, first: "CLIENT FRESH ON", want: notFresh},
		{leads: true, affinity: engine.ThePrimary, first: "PING", want: answered},
		{leads: true, affinity: engine.ThePrimary, first: "CLIENT FRESH ON", want: notFresh},
		{leads: true, freshByDefault: true, affinity: engine.ThePrimary, first: "PING", want: answered},
		{freshByDefault: true, affinity: engine.AnyReplica, first: "PING", want: notFresh},
		{freshByDefault: true, affinity: engine.AnyReplica, first: "CLIENT FRESH OFF", want: answered},
	} {
		_, log, writer := primary()
		expect(t, writer, "SET k v", "+OK")
		e := engine.New(engine.Config{})
		e.Region = standbyRegion{c.wasPrimary}
		if err := log.Follow(e); err != nil {
			t.Fatal(err)
		}
		e.Ready()
		e.Lock()
		*e.FreshByDefault() = c.freshByDefault
		if c.leads {
			e.Lead(&engine.Standby{AppliedSeq: e.AppliedSeq, Lease: validLease{}})
		}
		e.Unlock()
		s := client(e)
		s.SetAffinity(c.affinity)
		do(t, s, c.first)
		if got := do(t, s, "GET k"); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
		if c.want != answered {
			refusedWith(t, s, c.want, dataReads...)
		}
	}
}
