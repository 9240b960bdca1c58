package snapshotter

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
)

func TestRequestsAreCoalescedAndReachTheControlPlane(t *testing.T) {
	committed := uint64(10)
	s := &Snapshotter{cfg: Config{Managed: true, Keep: 2}, env: Env{
		Settings:    func() Settings { return Settings{Retention: snapshot.DefaultRetention} },
		WrongClock:  func() bool { return false },
		Serving:     func() bool { return true },
		Committed:   func() uint64 { return committed },
		ReplayAfter: func(uint64) time.Duration { return 0 },
	}}
	for _, step := range []struct {
		name                           string
		snapshot, committed, requested uint64
		age                            time.Duration
		want                           uint64
	}{
		{"no request", 5, 10, 0, time.Hour, 0},
		{"a request", 5, 10, 10, time.Hour, 6},
		{"fulfilled", 10, 20, 0, time.Hour, 0},
		{"too soon", 10, 20, 20, time.Minute, 0},
		{"it has waited", 10, 20, 0, time.Hour, 11},
		{"nothing was written", 20, 20, 20, time.Hour, 0},
		{"its entry was never committed", 20, 20, 22, time.Hour, 0},
	} {
		l := &listing{manifest: &snapshot.Manifest{CreatedAt: time.Now().Add(-step.age)}}
		l.base.Position.Seq, committed = step.snapshot, step.committed
		if s.listed.Store(l); step.requested > 0 {
			if due, err := s.Request(step.requested); err != nil || due != (step.want > 0) {
				t.Errorf("%s: due %v, %v", step.name, due, err)
			}
		}
		if got := s.SlowReplayFrom(); got != step.want {
			t.Errorf("%s: reports %d, want %d", step.name, got, step.want)
		}
	}
}
