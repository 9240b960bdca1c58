package operator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const calmCheck check = "no role moves unless another machine is better"

func TestNothingMoves(t *testing.T) {
	testenv.Exhaustive(t)
	if isolate(t) {
		runCampaign(t, "slow-disks,lose-bucket,overload,long-script") // TestOutages has maxclients and full-memory
	}
}

// calm returns an action during which the servers must not even attempt a move.
func calm(run func(*world)) action {
	return action{run: func(w *world) {
		began := time.Now()
		run(w)
		w.awaitHealth()
		found := w.automaticActions(began)
		for _, m := range w.east.machines {
			for _, a := range w.attemptedMoves(m) {
				if a.Age < time.Since(began) {
					found += fmt.Sprintf("\n%s attempted %+v", m.Name, a)
				}
			}
		}
		if found != "" {
			w.violate(calmCheck, "%s", found)
		}
	}}
}

// automaticActions returns a line for each such event in the east.
func (w *world) automaticActions(since time.Time) (lines string) {
	reasons := []string{"EtcdLeaderMoved", "PrimaryMoved", "ReplicasMoved", "ControlPlaneMoved", "VoteMoved", "RelayRestarted", "EndpointClosed"}
	for _, m := range w.east.machines {
		w.await(healthCheck, "the events of "+m.Name+" are listed", func(ctx context.Context) error {
			return w.east.withAPI(func(api *apiclient.Client) error {
				events, err := api.Events(ctx, "hosts/"+m.Name, 100)
				for _, e := range events {
					if slices.Contains(reasons, e.Reason) && e.Time.After(since) && e.Time.Before(time.Now()) {
						lines += fmt.Sprintf("\n%s after %.1f s: %s", e.Reason, e.Time.Sub(since).Seconds(), e.Message)
					}
				}
				return err
			})
		})
	}
	return lines
}

// slowAllDisks delays the syncs of all etcd members equally.
func slowAllDisks(w *world) {
	for _, m := range w.east.machines {
		defer m.SlowSyncs(slowSync / 2)() // enough for a move, but not for an election
	}
	time.Sleep(faultTime)
	w.awaitWrites(5)
}

// overload saturates shop through all machines, and takes a snapshot meanwhile.
func overload(w *world) {
	const workers, depth, fields = 16, 32, 20_000
	began, value := time.Now(), strings.Repeat("v", 200)
	defer w.send(w.east, "shop", "DEL", "load")
	for _, m := range w.east.machines {
		client := w.east.app.newClient(m.Host.Address)
		defer client.Close()
		for range workers {
			defer repeat(0, func(ctx context.Context) {
				p := client.Pipeline()
				for range depth {
					p.HSet(ctx, "load", rand.IntN(fields), value)
					p.HRandField(ctx, "load", 20)
				}
				_, _ = p.Exec(ctx) // timeouts are a part of the overload
			})()
		}
	}
	w.awaitWrites(50)
	backup := spec.Snapshot{Name: w.newBackup(), ClusterName: "shop"}
	w.await(healthCheck, "a backup is requested", func(ctx context.Context) error { // the command would wait for its end
		return w.east.withAPI(func(api *apiclient.Client) error {
			_, err := api.Snapshots.Create(ctx, backup)
			return err
		})
	})
	time.Sleep(faultTime - time.Since(began))
}

// runLongScript blocks the primary with an endless script, until the operator kills it.
func runLongScript(w *world) {
	client := w.east.app.newClient(w.anyMachine().Host.Address)
	defer client.Close()
	ended := make(chan error, 1)
	go func() {
		ended <- client.WithTimeout(patience).Eval(context.Background(), "while true do end", nil).Err()
	}()
	time.Sleep(faultTime)
	w.send(w.east, "shop", "SCRIPT", "KILL")
	w.find("(killed)", fmt.Sprint(<-ended))
}
