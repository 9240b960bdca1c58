package recovery

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// fault hits the command on a host, and returns what ends it.
type fault func(w *world.World, host string, interrupt func()) (end func())

var faults = map[string]fault{
	"interrupt": func(_ *world.World, _ string, interrupt func()) func() { interrupt(); return func() {} },
	"outage": func(w *world.World, host string, _ func()) func() {
		return w.Fabric.Add(fabric.Rule{From: host, To: mems3.Host, Effect: fabric.Refuse})
	},
	"lost responses": func(w *world.World, host string, _ func()) func() {
		return w.Fabric.Add(fabric.Rule{From: mems3.Host, To: host, Effect: fabric.Drop})
	},
}

var removeAdvice = regexp.MustCompile("snapshot delete --force (.+)`")

// strikeEverywhere runs a command on new clusters, with each fault one request later each time, until the command ends
// before the fault. The faults begin when it has written its first file. After a failure it must succeed at once when
// it is repeated and its advice is followed, or say that its work is done.
func strikeEverywhere(t *testing.T, setUp func(newCluster), command func(context.Context, newCluster, func(snapshot.Progress)) error, check func(newCluster)) {
	for name, hit := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				w, failures := world.New(t, 1), 0
				for step, struck := 0, true; struck; step++ {
					host := fmt.Sprint("c", step)
					c := openCluster(t, w, host)
					setUp(c)
					ctx, cancel := context.WithCancel(t.Context())
					var timer *time.Timer
					end := make(chan func(), 1)
					err := command(ctx, c, func(p snapshot.Progress) {
						if timer == nil && p.Phase == snapshot.PhaseCheck {
							timer = time.AfterFunc(time.Duration(step)*8*time.Millisecond, func() { end <- hit(w, host, cancel) })
						}
					})
					if struck = !timer.Stop(); struck {
						(<-end)()
					}
					if cancel(); err != nil {
						failures++
						time.Sleep(time.Second) // requests that were abandoned arrive
						again := command(t.Context(), c, nil)
						if advice := removeAdvice.FindStringSubmatch(fmt.Sprint(again)); advice != nil {
							again = errors.Join(c.Repo.RemoveAbandoned(t.Context(), advice[1]), command(t.Context(), c, nil))
						}
						if again != nil && !errors.Is(again, ErrKnown) {
							t.Errorf("step %d: after %q: %v", step, err, again)
							continue
						}
					}
					check(c)
				}
				if failures < 5 {
					t.Errorf("only %d runs have failed", failures)
				}
			})
		})
	}
}

func importOfTwoShards(t *testing.T) func(context.Context, newCluster, func(snapshot.Progress)) error {
	files := []string{appendOnlyDir(t, loadLibrary, "SET bar 1", "SET foo 1")}
	return func(ctx context.Context, c newCluster, progress func(snapshot.Progress)) error {
		_, err := c.Import(ctx, snapshot.ImportOptions{Name: "seed", Shards: 2, Files: files, Progress: progress})
		return err
	}
}

func TestImportIntoShardsIsRepeatedAfterAFault(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	strikeEverywhere(t, func(newCluster) {}, importOfTwoShards(t), func(c newCluster) {
		if c.keysDigest(2); c.load(0).Len() != 1 || c.load(1).Len() != 1 {
			c.t.Error("keys are missing")
		}
	})
}

func TestSnapshotOfAllShardsIsRepeatedAfterAFault(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	fill := importOfTwoShards(t)
	strikeEverywhere(t, func(c newCluster) {
		if err := fill(c.t.Context(), c, nil); err != nil {
			c.t.Fatal(err)
		}
	}, func(ctx context.Context, c newCluster, progress func(snapshot.Progress)) error {
		if _, err := c.Repo.Show(ctx, "cut"); err == nil {
			return nil // only the response was lost
		}
		logs := c.Logs()
		_, err := c.Repo.CreateCut(ctx, logs, snapshot.CreateOptions{Name: "cut", Progress: progress})
		return err
	}, func(c newCluster) {
		if shards, err := c.Repo.Verify(c.t.Context(), "cut", snapshot.VerifyOptions{}); err != nil || len(shards) != 2 || shards[0].Keys+shards[1].Keys != 2 {
			c.t.Errorf("%+v, %v", shards, err)
		}
	})
}
