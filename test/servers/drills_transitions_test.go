package servers

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// becomesHealthy checks again and again until three machines are ok. No check may show a condition that matches.
func (m *machine) becomesHealthy(forbidden string) {
	m.t.Helper()
	pattern, began := regexp.MustCompile(forbidden), time.Now()
	for pace := time.Tick(500 * time.Millisecond); ; <-pace {
		h, err := m.liveHealth(m.t.Context())
		must(m.t, err)
		for _, line := range conditionLines(h) {
			if pattern.MatchString(line) {
				m.t.Errorf("after %v: %s", time.Since(began), line)
			}
		}
		if h.State == wire.SeverityOK && len(h.Machines) == 3 {
			must(m.t, runbooks.CheckReady(h))
			return
		} else if time.Since(began) > patience {
			m.t.Fatalf("health stays %s: %q", h.State, conditionLines(h))
		}
	}
}

func TestHealthThroughJoinsRestartsAndFrozenMembers(t *testing.T) {
	testenv.Exhaustive(t)
	program := isolate(t)
	if program == "" {
		return
	}
	step, network := steps(t), cluster.NewNetwork(t)
	s3, _ := network.StartS3()
	host := func(name string) *machine { return &machine{network.NewMachine(name, program), t} }
	a, b, c := host("a"), host("b"), host("c")
	r := startRig(a, s3).withShop()

	step("two machines join")
	b.Start(a.JoinArgs()...)
	c.Start(a.JoinArgs()...)
	a.becomesHealthy("^(Machine|Voter|Agent|Endpoint|NoControlPlane)")

	step("a follower and the leader restart")
	(&riskSite{t: t, a: c}).raisesNothing("server restart b", "server restart a")

	step("two members freeze")
	frozen := map[string]int{"b": b.pidOf("etcd"), "c": c.pidOf("etcd")}
	for _, pid := range frozen {
		must(t, syscall.Kill(pid, syscall.SIGSTOP))
	}
	d := runbooks.Await(t, a.Command, condition.NoQuorum)
	for name, pid := range frozen {
		a.AwaitOutput("status", fmt.Sprintf("`kill -9 %d` on %s", pid, name))
	}
	d.Do("`kill -9 PID`", func() {
		for _, pid := range frozen {
			must(t, syscall.Kill(pid, syscall.SIGKILL))
		}
	})
	a.becomesHealthy("^EndpointDown")
	d.Finish()
	r.healthy()
}

func TestHealthFindsMistakesInTheSetup(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	s3 := stores.StartVersityGW(t)
	target, err := url.Parse(s3.Endpoint)
	must(t, err)
	var expires atomic.Bool
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !r.URL.Query().Has("lifecycle"):
			httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
		case !expires.Load():
			refuseAsS3(w, http.StatusNotFound, "NoSuchLifecycleConfiguration")
		default:
			fmt.Fprint(w, "<LifecycleConfiguration><Rule><ID>tidy</ID><Status>Enabled</Status><Expiration><Days>7</Days></Expiration></Rule></LifecycleConfiguration>")
		}
	}))
	t.Cleanup(store.Close)
	r := startRig(newMachine(t, "a", testenv.Redoubt(t)), s3, "--store-endpoint", store.URL)
	expires.Store(true) // --init would refuse the rule
	r.app = r.a.createShop("--num-replicas-per-shard", "0", "--node-memory", "256MiB")

	d := runbooks.Await(t, r.a.Command, condition.BucketUnsafe)
	contains(t, d.Seen.Message, "tidy")
	d.Do("Remove the lifecycle rule", func() { expires.Store(false) })
	d.Finish()

	contains(t, r.a.Run(3, "doctor", "--quick", "--cluster", "shpo"), "not found")

	r.a.says(0, "acl update shop --user-names=")
	r.a.AwaitOutput("status", condition.NoLogin)
	r.a.says(0, "acl update shop --add-user shop")
	r.a.awaitHealthy()
	r.healthy()

	r.a.says(0, "parameter-group create tight")
	r.a.says(0, "cluster update shop --parameter-group-name tight --wait")
	limit := func(to string) {
		r.a.Run(0, "parameter-group", "update", "tight", "--parameters", "client-output-buffer-limit=normal "+to)
	}
	limit("1 1 0")
	d = runbooks.Await(t, r.a.Command, condition.WritesRefused)
	contains(t, d.Seen.Advice, "without a unit")
	d.Do("`client-output-buffer-limit`", func() { limit("1gb 1gb 0") })
	d.Finish()
	r.healthy()

	// The second update meets a node that has only just loaded.
	must(t, r.client().SetRange(t.Context(), "large", 30<<20, "x").Err())
	r.a.says(0, "cluster update shop --node-memory 300MiB --wait")
	r.a.says(0, "cluster update shop --node-memory 80MiB", "raise node_memory")
}

func TestDrillPauseWithoutAReplica(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	db := r.client()
	pid, err := strconv.Atoi(db.InfoMap(t.Context(), "server").Item("Server", "process_id"))
	must(t, err)
	must(t, db.ClientPause(t.Context(), time.Hour).Err())
	d := runbooks.Await(t, r.a.Command, condition.WritesRefused)
	d.Do("end it with `kill -9`", func() { must(t, syscall.Kill(pid, syscall.SIGKILL)) })
	d.Finish()
	r.healthy()
}
