package reconcile

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
)

func withPreflights(in *Input) { in.RunsPreflights = true }

func TestEveryRestartWaitsForItsPreflight(t *testing.T) {
	for name, in := range map[string]Input{
		"restart":      scene(1, ask(func(c *spec.Cluster) { c.RestartedAt = "2026-01-31T12:00:00Z" })),
		"key":          scene(1, ask(func(c *spec.Cluster) { c.KMSKeyARN = "file:/new" })),
		"parameter":    scene(1, func(in *Input) { in.AtStart = map[string]string{"databases": "4"} }),
		"engine":       scene(1, newEngine),
		"memory":       scene(1, moreMemory),
		"stalled node": scene(1, moreMemory, unregistered(2)),
	} {
		withPreflights(&in)
		d := Decide(in)
		if len(d.Actions) > 0 || len(d.Preflights) != 1 || d.Preflights[0].Host != "b1" || d.Preflights[0].NewKey != (name == "key") {
			t.Fatalf("%s: actions %v, preflights %v", name, d.Actions, d.Preflights)
		}
		key := d.Preflights[0].Key
		for _, j := range []Job{{Running: true}, {Err: "no bucket"}, {Err: "no key", Permanent: true}} {
			in.Jobs[key] = j
			if d := Decide(in); len(d.Actions) > 0 || len(d.Preflights) != 1 || !strings.Contains(d.Status.Reason, j.Err) || d.Stalled != j.Permanent {
				t.Errorf("%s, %+v: %+v", name, j, d)
			}
		}
		in.Jobs[key] = Job{Done: true}
		if d := Decide(in); !strings.HasPrefix(fmt.Sprint(d.Actions), "[restart node shop-0001-002") || len(d.Preflights) > 0 {
			t.Errorf("%s: after a success: %+v", name, d)
		}
		in.Cluster.Spec.KMSKeyARN = "file:/other"
		if d := Decide(in); len(d.Actions) > 0 {
			t.Errorf("%s: a success with another key allows %v", name, d.Actions)
		}
	}
}

func TestPreflightCoversTheSealedLog(t *testing.T) {
	in := scene(1, withPreflights, moreMemory)
	st := in.Shards[0]
	st.Sealed = 900
	in.Shards[0] = st
	if p := Decide(in).Preflights; len(p) != 1 || p[0].Sealed[0] != 900 || p[0].LogTimeout == 0 {
		t.Fatalf("preflights %+v", p)
	}

	d := New(Config{Preflight: func(context.Context, string, fleet.Preflight) (fleet.PreflightResult, error) {
		return fleet.PreflightResult{Loss: "5 to 7 are missing", LogChecked: true}, nil
	}})
	defer d.queue.close()
	if _, err := d.preflight(t.Context(), Preflight{}); err == nil || errors.Is(err, ErrPermanent) {
		t.Errorf("a gap gives %v, want an error that is retried", err)
	}
}

func TestNodeWithoutDataRestartsUnchecked(t *testing.T) {
	in := scene(1, withPreflights, moreMemory, unregistered(2))
	in.Assigned[1].Status.State = fleet.BackingOff
	if d := Decide(in); len(d.Actions) != 1 || len(d.Preflights) > 0 {
		t.Errorf("actions %v, preflights %v", d.Actions, d.Preflights)
	}
}

func TestPreflightOutcomesAreNotKept(t *testing.T) {
	results := map[string]fleet.PreflightResult{"keyless": {KeyError: "no key"}, "cut off": {Outage: "no bucket"}}
	d := New(Config{Preflight: func(_ context.Context, host string, _ fleet.Preflight) (fleet.PreflightResult, error) {
		return results[host], nil
	}})
	defer d.queue.close()
	d.jobs = jobs.NewRunner(t.Context(), 1)
	run := func(host string) Job {
		d.runPreflights("shop", []Preflight{{Key: preflightJobs + host, Host: host}})
		d.jobs.Wait()
		return d.observeJobs("shop")[preflightJobs+host]
	}
	if key, bucket, fine := run("keyless"), run("cut off"), run("fine"); !key.Permanent || bucket.Err != "no bucket" || bucket.Permanent || !fine.Done {
		t.Errorf("got %+v, %+v and %+v", key, bucket, fine)
	}
	d.expirePreflights("shop", time.Now().Add(2*preflightValid))
	if left := d.observeJobs("shop"); len(left) > 0 {
		t.Errorf("a later restart would use %+v", left)
	}
}

func TestWaitingRestartNamesTheUnavailableHost(t *testing.T) {
	d := Decide(scene(1, moreMemory, host("b1", gone(0))))
	if got := fmt.Sprint(d.Status.PendingChanges); !strings.Contains(got, "but is on host b1, which is unavailable") {
		t.Error(got)
	}
}

func TestKeyChangeNamesTheStoppedServerAndTheWayOut(t *testing.T) {
	newKey := ask(func(c *spec.Cluster) { c.KMSKeyARN = "file:/new" })
	stopped := host("b1", gone(5*time.Minute))
	if d := Decide(scene(1, newKey, stopped)); !strings.Contains(d.Status.Reason, "on b1 is stopped: start it, or shut b1 down") || len(d.Actions) > 0 || d.Stalled {
		t.Errorf("got %+v", d)
	}
	if d := Decide(scene(1, newKey, stopped, unregistered(2))); d.Status.Reason != "" || !strings.Contains(fmt.Sprint(d.Actions), "shop-0001-003") {
		t.Errorf("after the shutdown: %+v", d)
	}
	if d := Decide(scene(1, newKey, host("b1", gone(0)))); d.Status.Reason != "" {
		t.Errorf("during a restart of the server: %s", d.Status.Reason)
	}
}
