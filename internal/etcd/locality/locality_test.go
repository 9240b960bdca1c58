package locality

import (
	"testing"
	"time"
)

const us = time.Microsecond

func TestNearer(t *testing.T) {
	for name, c := range map[string]struct {
		a, b Distance
		want bool
	}{
		"another zone":          {Distance{1, 300 * us}, Distance{1, 900 * us}, true},
		"farther":               {Distance{1, 900 * us}, Distance{1, 300 * us}, false},
		"noise within a zone":   {Distance{1, 100 * us}, Distance{1, 450 * us}, false},
		"both far":              {Distance{1, 2000 * us}, Distance{1, 2600 * us}, false},
		"different members":     {Distance{1, 300 * us}, Distance{2, 2000 * us}, false},
		"unknown":               {Distance{}, Distance{1, 2000 * us}, false},
		"compared with unknown": {Distance{1, 300 * us}, Distance{}, false},
	} {
		if got := c.a.Nearer(c.b); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestMeter(t *testing.T) {
	var m Meter
	for _, step := range []struct {
		name     string
		probes   int
		leader   uint64
		one, two time.Duration
		want     Distance
	}{
		{"too few samples", MinSamples - 1, 1, 300 * us, 2000 * us, Distance{}},
		{"the minimum counts", 1, 1, 9000 * us, 9000 * us, Distance{1, 300 * us}},
		{"a small change is not reported", 1, 1, 250 * us, 2000 * us, Distance{1, 300 * us}},
		{"a new leader is known at once", 1, 2, 300 * us, 5000 * us, Distance{2, 2000 * us}},
		{"a short election changes nothing", maxMisses, 0, 300 * us, 5000 * us, Distance{2, 2000 * us}},
		{"the leader stays unreachable", 1, 0, 300 * us, 5000 * us, Distance{}},
		{"half an hour of load changes nothing", 900, 2, 300 * us, 5000 * us, Distance{2, 2000 * us}},
		{"old samples expire", window, 2, 300 * us, 5000 * us, Distance{2, 5000 * us}},
	} {
		var got Distance
		for range step.probes {
			got = m.Add(step.leader, map[uint64]time.Duration{1: step.one, 2: step.two})
		}
		if got != step.want {
			t.Errorf("%s: %v, want %v", step.name, got, step.want)
		}
	}
}

var start = time.Unix(1000, 0)

// shard is a node that is far from etcd's leader, and its peers: a near one, then a far one.
func shard() (self Node, peers []Node) {
	node := func(id string, rtt time.Duration) Node {
		return Node{ID: id, AZ: "zone of " + id, Version: "1", Started: start, Replica: true, Distance: Distance{1, rtt}}
	}
	return node("self", 2000*us), []Node{node("near", 200*us), node("far", 2100*us)}
}

func TestYields(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Election)
		want   bool
	}{
		"a nearer replica":           {func(*Election) {}, true},
		"no zone labels":             {func(e *Election) { e.Self.AZ, e.Peers[0].AZ = "", "" }, true},
		"named successor":            {func(e *Election) { e.Named = true }, false},
		"several shards":             {func(e *Election) { e.Sharded = true }, false},
		"the nearer one was primary": {func(e *Election) { e.Predecessor = "near" }, false},
		"the nearer one is loading":  {func(e *Election) { e.Peers[0].Replica = false }, false},
		"same zone":                  {func(e *Election) { e.Peers[0].AZ = e.Self.AZ }, false},
		"the nearer one is unfit":    {func(e *Election) { e.Peers[0].Unfit = true }, false},
		"unfit itself":               {func(e *Election) { e.Self.Unfit, e.Peers = true, e.Peers[1:] }, true},
		"all are unfit":              {func(e *Election) { e.Self.Unfit, e.Peers[0].Unfit, e.Peers[1].Unfit = true, true, true }, false},
		"an older version":           {func(e *Election) { e.Peers[0].Distance = Distance{} }, false},
		"own distance unknown":       {func(e *Election) { e.Self.Distance = Distance{} }, false},
	} {
		var e Election
		e.Self, e.Peers = shard()
		if c.change(&e); Yields(e) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

// Each case reviews for an hour, and expects the first move at some second, or else a final reason.
func TestReview(t *testing.T) {
	const never = -1
	vacate := func(f *Facts) { f.Origin, f.Predecessor = Requested, f.Peers[0] }
	for name, c := range map[string]struct {
		change func(second int, f *Facts)
		moves  int
		want   Decision
	}{
		"healthy":                 {func(int, *Facts) {}, 10, Decision{Moving, "near"}},
		"the nearest of two":      {func(_ int, f *Facts) { f.Peers[1].Distance.RTT = 100 * us }, 10, Decision{Moving, "far"}},
		"unmeasured":              {func(_ int, f *Facts) { f.Self.Distance = Distance{} }, never, Decision{}},
		"already nearest":         {func(_ int, f *Facts) { f.Self.Distance.RTT = 300 * us }, never, Decision{Nearest, ""}},
		"same zone":               {func(_ int, f *Facts) { f.Peers[0].AZ = f.Self.AZ }, never, Decision{Nearest, ""}},
		"off":                     {func(_ int, f *Facts) { f.Enabled = false }, never, Decision{Disabled, "near"}},
		"named":                   {func(_ int, f *Facts) { f.Origin = Named }, never, Decision{Pinned, "near"}},
		"several shards":          {func(_ int, f *Facts) { f.Sharded = true }, never, Decision{Sharded, "near"}},
		"drained":                 {func(_ int, f *Facts) { vacate(f) }, never, Decision{Vacated, "near"}},
		"unfit":                   {func(_ int, f *Facts) { f.Peers[0].Unfit = true }, never, Decision{Unfit, "near"}},
		"upgrade":                 {func(_ int, f *Facts) { f.Peers[1].Version = "2" }, never, Decision{Upgrading, "near"}},
		"a node loads":            {func(_ int, f *Facts) { f.Peers[1].Replica = false }, never, Decision{Loading, "near"}},
		"etcd is unhealthy":       {func(_ int, f *Facts) { f.EtcdHealthy = false }, never, Decision{EtcdUnhealthy, "near"}},
		"S3 outage":               {func(_ int, f *Facts) { f.StoreHealthy = false }, never, Decision{StoreUnhealthy, "near"}},
		"lagging":                 {func(s int, f *Facts) { f.Self.Applied, f.Peers[0].Applied = uint64(s+3), uint64(s) }, never, Decision{Lagging, "near"}},
		"keeping up":              {func(s int, f *Facts) { f.Self.Applied, f.Peers[0].Applied = uint64(s+2), uint64(s) }, 10, Decision{Moving, "near"}},
		"etcd keeps electing":     {func(s int, f *Facts) { f.EtcdTerm = uint64(s / 9) }, never, Decision{Settling, "near"}},
		"a node keeps restarting": {func(s int, f *Facts) { f.Peers[1].Started = start.Add(time.Duration(s / 9)) }, never, Decision{Settling, "near"}},
		"a short outage":          {func(s int, f *Facts) { f.EtcdHealthy = s != 9 }, 20, Decision{Moving, "near"}},
		"moved, same etcd leader": {func(_ int, f *Facts) { f.Origin = Moved }, 610, Decision{Moving, "near"}},
		"moved, new etcd leader":  {func(_ int, f *Facts) { f.Origin, f.EtcdTerm = Moved, 2 }, 70, Decision{Moving, "near"}},
		"drained and restarted": {func(s int, f *Facts) {
			if vacate(f); s >= 100 {
				f.Peers[0].Started = start.Add(time.Minute)
			}
		}, 110, Decision{Moving, "near"}},
		"drained, with another near node": {func(_ int, f *Facts) {
			vacate(f)
			f.Peers[1].Distance.RTT = 300 * us
		}, 10, Decision{Moving, "far"}},
	} {
		term, moved := NewTerm(start, 1), never
		var got Decision
		for second := 0; second < 3600 && moved == never; second++ {
			f := Facts{Enabled: true, EtcdTerm: 1, EtcdHealthy: true, StoreHealthy: true}
			f.Self, f.Peers = shard()
			c.change(second, &f)
			if got = term.Review(start.Add(time.Duration(second)*ReviewEvery), f); got.Reason == Moving {
				moved = second
			}
		}
		if moved != c.moves || got != c.want {
			t.Errorf("%s: %v at second %d, want %v at %d", name, got, moved, c.want, c.moves)
		}
		if got.Nearer != "" && explanations[got.Reason] == "" {
			t.Errorf("%s has no explanation", got.Reason)
		}
	}
}

func TestExplain(t *testing.T) {
	for d, want := range map[Decision]string{
		{Nearest, ""}:     "2.1 ms from etcd's leader; no node in another zone is clearly nearer",
		{Disabled, "n2"}:  "2.1 ms from etcd's leader; n2 is nearer (0.3 ms), but follow-etcd-leader is off",
		{"weekend", "n2"}: "2.1 ms from etcd's leader; n2 is nearer (0.3 ms), but the primary stays (weekend)",
	} {
		if got := d.Explain(2100*us, 300*us); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
