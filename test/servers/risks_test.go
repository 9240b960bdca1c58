package servers

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// riskSite is three servers, of which a and c share a zone, and a proxy to their bucket.
type riskSite struct {
	t                              *testing.T
	a, b, c                        *machine
	refuseHeartbeats, holdSnapshot atomic.Bool
}

func TestHealthShowsSilentRisks(t *testing.T) {
	testenv.Exhaustive(t)
	step, s3, program := steps(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	s := &riskSite{t: t, a: newMachine(t, "a", program), b: newMachine(t, "b", program), c: newMachine(t, "c", program)}
	s.a.Start(s.a.InitArgs(s3, "--store-endpoint", s.proxy(s3), "--az", "z1")...).AwaitReady()
	s.b.Start(append(s.a.JoinArgs(), "--az", "z2")...)
	s.c.Start(append(s.a.JoinArgs(), "--az", "z1")...)

	step("two voters in one zone")
	s.shows(s.a.liveHealth, "VotersShareZone : the voters a and c are in zone z1")
	s.c = newMachine(t, "d", program)
	s.c.Start(append(s.a.JoinArgs(), "--az", "z3")...).AwaitReady()
	s.a.AwaitServers("Redundant", "c worker ready", "d voter ready")
	s.a.says(0, "server remove c")
	s.a.createShop("--num-replicas-per-shard", "1", "--node-memory", "256MiB")
	s.shows(s.a.liveHealth)

	step("a hung snapshot, refused heartbeats, and the end of the rollback week")
	s.backgroundWork()
	step("planned work")
	s.raisesNothing("cluster restart shop --wait", "cluster update shop --node-memory 300MiB --num-replicas-per-shard 2 --wait", "server restart b")
	step("wrong clocks")
	s.wrongClock(program)
	step("a slow disk on etcd's leader")
	s.slowDisk()
}

func (s *riskSite) proxy(s3 *stores.S3) string {
	target, err := url.Parse(s3.Endpoint)
	must(s.t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch put := r.Method == http.MethodPut; {
		case put && s.refuseHeartbeats.Load() && strings.Contains(r.URL.Path, "/heartbeats/"):
			refuseAsS3(w, http.StatusForbidden, "AccessDenied")
		case put && s.holdSnapshot.Load() && strings.Contains(r.URL.Path, "/hung/"):
			refuseAsS3(w, http.StatusServiceUnavailable, "SlowDown")
		default:
			forward.ServeHTTP(w, r)
		}
	}))
	s.t.Cleanup(server.Close)
	return server.URL
}

func refuseAsS3(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.Header().Set("X-Amz-Request-Id", "1")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

// liveHealth checks the installation from this machine.
func (m *machine) liveHealth(context.Context) (h wire.Health, err error) {
	out, _ := cluster.Run(m.t, m.Command("status", "--json"))
	if err := json.Unmarshal([]byte(out), &h); err != nil {
		return h, fmt.Errorf("%w in %s", err, out)
	}
	return h, nil
}

// apiHealth asks this machine's API for the published result.
func (m *machine) apiHealth(ctx context.Context) (wire.Health, error) {
	api, err := apiclient.New(apiclient.Config{URL: m.State().APIURL(), TokenSource: apiclient.TokenFile(m.Dir.Path(home.Token)), CA: []byte(m.read(home.CA)), Direct: true})
	must(m.t, err)
	defer api.Close()
	return api.Conditions(ctx)
}

func conditionLines(h wire.Health) (lines []string) {
	for _, c := range h.Conditions {
		lines = append(lines, fmt.Sprintf("%s %s%s: %s. %s", c.Code, c.Machine, c.Cluster, c.Message, c.Advice))
	}
	return lines
}

// shows waits until the conditions include one for each pattern, or until there are none without a pattern. The
// result must not blame a machine for being down, or lack the machines.
func (s *riskSite) shows(read func(context.Context) (wire.Health, error), patterns ...string) {
	s.t.Helper()
	began, pace, text := time.Now(), time.Tick(2*time.Second), ""
	testenv.Eventually(s.t, patience+condition.SnapshotIdle, fmt.Sprintf("the conditions %q", patterns), func(ctx context.Context) error {
		<-pace
		h, err := read(ctx)
		if err != nil {
			return err
		}
		text = strings.Join(conditionLines(h), "\n")
		lacks := func(pattern string) bool { return !regexp.MustCompile("(?m)^" + pattern).MatchString(text) }
		if len(h.Machines) == 0 || len(patterns) == 0 && h.State != wire.SeverityOK || slices.ContainsFunc(patterns, lacks) || !lacks("(Machine|Voter)Down") {
			return fmt.Errorf("they are:\n%s", text)
		}
		return nil
	})
	s.t.Logf("after %.0f s: %q", time.Since(began).Seconds(), text)
}

func (m *machine) pidOf(child string) int {
	pid, err := strconv.Atoi(strings.TrimSpace(m.read(home.Run + "/" + child + ".pid")))
	must(m.t, err)
	return pid
}

func (s *riskSite) backgroundWork() {
	s.holdSnapshot.Store(true)
	s.a.requestSnapshot("hung")
	var pid int
	testenv.Eventually(s.t, patience, "the snapshot process", func(ctx context.Context) (err error) {
		parents := fmt.Sprintf("%d,%d,%d", s.a.pidOf("control"), s.b.pidOf("control"), s.c.pidOf("control"))
		out, _ := exec.CommandContext(ctx, "pgrep", "-P", parents, "-f", "^[^ ]+ snapshot create.* hung").Output()
		if pid, err = strconv.Atoi(strings.TrimSpace(string(out))); err != nil {
			return err
		}
		return syscall.Kill(pid, syscall.SIGSTOP)
	})
	s.holdSnapshot.Store(false)

	s.refuseHeartbeats.Store(true)
	s.shows(s.b.apiHealth, "HeartbeatFailing .*AccessDenied")
	s.refuseHeartbeats.Store(false)

	etcd, err := member.Dial(s.a.Dir, s.a.State().Self.ClientURL())
	must(s.t, err)
	defer etcd.Close()
	_, err = etcdfence.OpenCluster(etcd, "shop", etcdfence.Options{}).UpdateHold(s.t.Context(), func(level.Hold) level.Hold {
		return level.Hold{} // as after an upgrade
	})
	must(s.t, err)
	s.a.says(0, "upgrade finalize --cluster shop --after 1d")
	s.shows(s.b.apiHealth, "RollbackEnding shop")
	s.a.says(0, "upgrade finalize --cluster shop")

	s.shows(s.b.apiHealth, fmt.Sprintf("SnapshotStuck .*cluster shop.*`kill -9 %d`", pid))
	must(s.t, syscall.Kill(pid, syscall.SIGKILL))
	s.a.AwaitOutput("snapshot ls --cluster shop", "hung")
	s.shows(s.b.apiHealth)
}

// raisesNothing checks the health again and again while each command runs. A loaded machine may miss a report.
func (s *riskSite) raisesNothing(lines ...string) {
	for _, line := range lines {
		p := testenv.Start(s.t, s.a.Command(strings.Fields(line)...))
		for pace := time.Tick(300 * time.Millisecond); p.Running(); <-pace {
			h, err := s.a.liveHealth(s.t.Context())
			if err != nil || h.State.Compare(wire.SeverityWarning) >= 0 {
				s.t.Errorf("during %s: %q, %v", line, conditionLines(h), err)
			}
		}
		if code := p.Wait(patience); code != 0 {
			s.t.Fatalf("%s exits with %d: %s", line, code, p.Log())
		}
		s.shows(s.a.liveHealth)
	}
}

// clockSetter returns a function that sets the error of the clock in a server, its children and later commands.
func (m *machine) clockSetter(program string) func(time.Duration) {
	shifter := cluster.NewClockShifter(m.t, program)
	return func(by time.Duration) {
		m.Install(shifter.Program(by))
		for _, pid := range []int{m.PID(), m.pidOf("etcd"), m.pidOf("control"), m.pidOf("agent")} {
			shifter.Set(pid, by)
		}
	}
}

// The bucket is the only witness, and the server rejects its own certificates.
func TestHealthOfASoleServerWithAWrongClock(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	program := testenv.Redoubt(t)
	a := newMachine(t, "a", program)
	a.Start(a.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	set := a.clockSetter(program)
	set(-2 * time.Hour)
	d := runbooks.Await(t, a.Command, condition.ClockSkew)
	contains(t, d.Seen.Message, "the clock of a is 2h0m0s behind the bucket")
	d.Do("Correct the clock", func() { set(0) })
	d.Finish()
	runbooks.AwaitHealthy(t, a.Command, condition.NotRedundant)
}

func (s *riskSite) wrongClock(program string) {
	set := s.b.clockSetter(program)
	set(2 * time.Hour)
	const ahead = "ClockSkew b: the clock of b is 2h0m0s ahead of a, d and the bucket"
	s.shows(s.b.liveHealth, ahead)
	s.shows(s.a.apiHealth, ahead)
	s.shows(s.b.apiHealth, ahead)

	set(-2 * time.Hour) // before any certificate is valid
	const behind = "ClockSkew b: the clock of b is 2h0m0s behind a"
	s.shows(s.a.liveHealth, behind)
	s.shows(s.b.liveHealth, behind)
	set(0)
	s.shows(s.b.liveHealth)
}

func (s *riskSite) slowDisk() {
	leader := etcdLeader(s.t, s.a, s.b, s.c)
	repair := leader.SlowSyncs(300 * time.Millisecond)
	s.shows(s.b.liveHealth, "DiskSlow "+leader.Name)
	s.shows(s.b.apiHealth, "DiskSlow "+leader.Name)
	repair()
	s.shows(s.b.liveHealth)
}

func TestHealthOfAClusterWithoutAMirrorAfterARebuild(t *testing.T) {
	testenv.Exhaustive(t)
	step, r := steps(t), startKMSRegions(t)
	r.east.says(0, "cluster create cache --deletion-protection --wait"+smallCluster)
	r.app.write(r.east) // the state is saved while this write waits for its segment
	r.awaitMirror(t)
	r.loseEast(t)
	r.rebuildInWest()

	step("the advice replaces the cluster")
	r.west.AwaitOutput("cluster show cache", "the rebuild has not recovered its data")
	h, err := r.west.liveHealth(t.Context())
	must(t, err)
	_, found := h.OfCluster("cache")
	if t.Log(conditionLines(h)); len(found) != 1 {
		t.Fatalf("%+v", found)
	}
	for _, command := range condition.Commands(found[0].Advice) {
		if strings.Contains(command, "create") {
			command += smallCluster
		}
		r.west.says(0, strings.TrimPrefix(command, "redoubt "))
	}
	r.west.AwaitOutput("cluster ls", "cache available")
}
