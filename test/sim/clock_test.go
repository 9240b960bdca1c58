package sim

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// withSession runs a scenario on a shard with a key and a hash field that must outlive it.
func withSession(t *testing.T, nodes int, scenario func(*scene)) {
	bubble.Test(t, func(t *testing.T) {
		s := &scene{t: t, ctx: t.Context(), Shard: Start(t, Options{Nodes: nodes, Log: io.Discard})}
		s.awaitNextTerm()
		s.must("SET", "session", "1", "EX", 3600)
		s.must("HSETEX", "fields", "EX", 3600, "FIELDS", 1, "f", "1")
		scenario(s)
		s.countKeys(2, "session", "fields")
	})
}

// countKeys checks how many of some keys the current primary has.
func (s *scene) countKeys(want int64, keys ...any) {
	s.t.Helper()
	s.primary, s.epoch = primary(s.t, s.Shard, 0)
	if got, err := s.primary.Do(s.ctx, append([]any{"EXISTS"}, keys...)...); got != want {
		s.t.Errorf("%v of %v exist, want %d: %v", got, keys, want, err)
	}
}

// lockAround checks that locks of 30 s last that long, if they are taken just before and just after an event.
func (s *scene) lockAround(event func()) {
	s.t.Helper()
	s.must("SET", "before", "1", "EX", 30)
	event()
	s.must("SET", "after", "1", "EX", 30)
	time.Sleep(29800 * time.Millisecond)
	s.countKeys(2, "before", "after")
	time.Sleep(300 * time.Millisecond)
	s.countKeys(0, "before", "after")
}

func TestLocksOutlastAClockStep(t *testing.T) {
	for name, c := range map[string]struct {
		nodes           int
		by              time.Duration
		all, noS3, move bool
	}{
		"ahead":            {nodes: 2, by: 2 * time.Hour, move: true},
		"ahead without S3": {nodes: 3, by: 2 * time.Hour, noS3: true, move: true},
		"behind":           {nodes: 2, by: -2 * time.Hour},
		"small":            {nodes: 2, by: 20 * time.Second},
		"sole node":        {nodes: 1, by: 2 * time.Hour},
		"all nodes":        {nodes: 3, by: 2 * time.Hour, all: true},
	} {
		t.Run(name, func(t *testing.T) {
			withSession(t, c.nodes, func(s *scene) {
				first := s.primary
				if c.noS3 {
					defer s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Drop})()
				}
				for _, by := range []time.Duration{c.by, 0} {
					s.lockAround(func() {
						for _, n := range s.Nodes {
							if c.all || n == first {
								n.ShiftClock(by)
							}
						}
					})
					if moved := s.primary != first; moved != c.move {
						s.t.Errorf("at a shift of %v, the primary has moved: %v", by, moved)
					}
				}
				nodes, err := s.Fence.Peers(s.ctx)
				if s.ok(err); slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Clock != etcdfence.NodeClock{} }) {
					s.t.Errorf("after the correction: %+v", nodes)
				}
			})
		})
	}
}

func TestTimeoutsOutlastAClockStep(t *testing.T) {
	withSession(t, 1, func(s *scene) {
		for _, by := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
			s.primary.ShiftClock(by)
			began := time.Now()
			s.must("BLPOP", "empty", "0.5")
			s.must("CLIENT", "PAUSE", 500, "WRITE")
			s.must("SET", "k", "v")
			if took := time.Since(began); took.Round(200*time.Millisecond) != time.Second {
				s.t.Errorf("at a shift of %v, two waits of 0.5 s took %v", by, took)
			}
		}
	})
}

func TestNodeThatStartsWithAWrongClockIsTheLastChoice(t *testing.T) {
	for _, by := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		t.Run(fmt.Sprint(by), func(t *testing.T) {
			withSession(t, 3, func(s *scene) {
				wrong := s.Nodes[(slices.Index(s.Nodes, s.primary)+1)%3]
				wrong.Stop()
				wrong.ShiftClock(by)
				wrong.Start()
				s.ok(s.AwaitHealthy(s.ctx))
				for range 8 {
					time.Sleep(3 * time.Second)
					s.ok(s.Fence.RequestHandover(s.ctx, etcdfence.Handover{}))
					if s.awaitNextTerm(); s.primary == wrong {
						s.t.Fatal("the node with the wrong clock has become the primary")
					}
				}
				for _, n := range s.Nodes {
					if n != wrong {
						n.Kill()
					}
				}
				s.awaitNextTerm()
				time.Sleep(time.Minute) // it votes again, with the bucket alone
				s.lockAround(func() { wrong.ShiftClock(0) })
			})
		})
	}
}
