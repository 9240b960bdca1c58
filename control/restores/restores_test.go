package restores

import (
	"errors"
	"os"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/etcdtest"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// Restores of running clusters are tested in cmd/cli.
func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m)) }

func restoreOf(id string, planned int64, state wire.RestoreState) *wire.Restore {
	return &wire.Restore{Basis: wire.RestoreBasis{ID: id, Checksum: "c", Planned: time.Unix(planned, 0)}, State: state}
}

func TestStart(t *testing.T) {
	for _, c := range []struct {
		was   wire.RestoreState
		id    string
		want  wire.RestoreState
		begun bool
		err   error
	}{
		{wire.RestoreRunning, "a", wire.RestoreRunning, true, nil},
		{wire.RestoreStopped, "a", wire.RestoreRunning, true, nil},
		{wire.RestoreCanceling, "a", wire.RestoreCanceling, true, nil},
		{wire.RestoreCanceled, "a", wire.RestoreCanceled, true, nil},
		{wire.RestoreFinished, "a", wire.RestoreFinished, true, nil},
		{wire.RestoreRunning, "b", wire.RestoreRunning, true, restore.ErrUnfinished},
		{wire.RestoreFinished, "b", wire.RestoreRunning, false, nil},
	} {
		j := &job{Restore: *restoreOf("a", 1, c.was), Begun: true}
		if err := j.start(Cluster{}, "me", storedBasis{RestoreBasis: restoreOf(c.id, 1, "").Basis}); !errors.Is(err, c.err) || j.State != c.want || j.Begun != c.begun {
			t.Errorf("%+v: %+v, %v", c, j, err)
		}
	}
}

func TestLatest(t *testing.T) {
	for name, c := range map[string]struct{ job, stored, want *wire.Restore }{
		"the job has not begun":         {restoreOf("b", 2, wire.RestoreRunning), restoreOf("a", 1, wire.RestoreFinished), restoreOf("b", 2, wire.RestoreRunning)},
		"the job runs":                  {restoreOf("a", 1, wire.RestoreRunning), restoreOf("a", 1, wire.RestoreStopped), restoreOf("a", 1, wire.RestoreRunning)},
		"finished outside the API":      {restoreOf("a", 1, wire.RestoreStopped), restoreOf("a", 1, wire.RestoreFinished), restoreOf("a", 1, wire.RestoreFinished)},
		"a later one outside the API":   {restoreOf("a", 1, wire.RestoreFinished), restoreOf("b", 2, wire.RestoreFinished), restoreOf("b", 2, wire.RestoreFinished)},
		"an earlier one blocks the job": {restoreOf("b", 2, wire.RestoreStopped), restoreOf("a", 1, wire.RestoreStopped), restoreOf("a", 1, wire.RestoreStopped)},
	} {
		if got := latest(&job{Restore: *c.job}, c.stored); got.Basis.ID != c.want.Basis.ID || got.State != c.want.State {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestFailuresAreRetriedUntilNothingAdvances(t *testing.T) {
	j, outage := &job{Restore: *restoreOf("a", 1, wire.RestoreRunning), Attempts: maxAttempts}, errors.New("S3 is unavailable")
	stored := restoreOf("a", 1, wire.RestoreStopped)
	stored.Created = 1
	j.advance(nil, stored)
	if j.conclude(restore.Result{}, nil, outage); j.State != wire.RestoreRunning || !j.Begun || j.Problem == "" {
		t.Errorf("after progress: %+v", j)
	}
	j.Attempts = maxAttempts
	j.advance(nil, stored)
	if j.conclude(restore.Result{}, nil, outage); j.State != wire.RestoreStopped {
		t.Errorf("without progress: %+v", j)
	}
}

func TestJobBelongsToOneClusterAndLeader(t *testing.T) {
	s, shop := &Service{Etcd: etcdtest.Client(t)}, Cluster{Name: "shop", Created: time.Unix(1, 0)}
	start := func(j *job) error { return j.start(shop, "me", storedBasis{RestoreBasis: restoreOf("a", 1, "").Basis}) }
	if _, err := s.changeJob(t.Context(), shop, start, clientv3.Compare(clientv3.CreateRevision("leader"), ">", 0)); !errors.Is(err, errDeposed) {
		t.Errorf("a deposed leader: %v", err)
	}
	if _, err := s.changeJob(t.Context(), shop, start); err != nil {
		t.Fatal(err)
	}
	for created, want := range map[int64]wire.RestoreState{1: wire.RestoreRunning, 2: ""} {
		if j, err := s.changeJob(t.Context(), Cluster{Name: "shop", Created: time.Unix(created, 0)}, func(*job) error { return nil }); err != nil || j.State != want {
			t.Errorf("the cluster created at %d: %+v, %v", created, j, err)
		}
	}
}
