package monitoring

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// shell runs commands on a node's machine.
func (s *site) shell(flags ...string) runbooks.Shell {
	return func(args ...string) testenv.Command {
		return s.command(slices.Concat(args, []string{"--config", s.config}, flags)...)
	}
}

func TestDoctorDrillEtcdWithoutFsync(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	const unsafe = "--unsafe-no-fsync"
	s := newSite(t, unsafe)
	d := runbooks.AwaitDoctor(t, s.shell(), condition.EtcdMisconfigured)
	d.Do("Correct the flags", func() {
		member := s.etcd.Process(0)
		cmdline := read(t, fmt.Sprintf("/proc/%d/cmdline", member.PID()))
		args := strings.Split(strings.TrimSuffix(cmdline, "\x00"), "\x00")[1:]
		member.Terminate(patience)
		member.RestartWith(slices.DeleteFunc(args, func(arg string) bool { return arg == unsafe }))
		s.etcd.WaitReady(0)
	})
	d.Finish()
}

// The S3 server has no lifecycle rules, so a proxy answers for it.
func TestDoctorDrillLifecycleRule(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	s := newSite(t)
	_, db := s.startNode("a", "")
	write(t, db, 10)
	target, err := url.Parse(s.s3.Endpoint)
	must(t, err)
	var removed atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(target)
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("lifecycle") && !removed.Load() {
			fmt.Fprint(w, lifecycle)
		} else {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(store.Close)

	d := runbooks.AwaitDoctor(t, s.shell("--store-endpoint", store.URL), condition.BucketUnsafe)
	d.Do("Remove the lifecycle rule", func() { removed.Store(true) })
	d.Run("redoubt verify", "NAME", "shop")
	d.Finish()
}

func TestDoctorDrillLostEtcd(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	s := newSite(t)
	whileEtcdIsDown := func(change func()) {
		s.etcd.Kill(0)
		change()
		s.etcd.Restart(0)
		s.etcd.WaitReady(0)
	}
	var empty string
	whileEtcdIsDown(func() { empty = s.etcd.SaveData() })
	_, db := s.startNode("a", "")
	write(t, db, 10)
	must(t, db.Set(t.Context(), "last", "write", 0).Err())
	whileEtcdIsDown(func() { s.etcd.PutBack(empty) })

	d := runbooks.AwaitDoctor(t, s.shell(), condition.HistoryMismatch)
	d.Run("redoubt recover --all --dry-run")
	d.Run("redoubt recover --all --yes")
	d.Finish()
	write(t, db, 10)
	if got, err := db.Get(t.Context(), "last").Result(); got != "write" {
		t.Errorf("after the recovery: %q, %v", got, err)
	}
}

// Without servers, status and doctor both report what the primary says about new clients.
func TestDoctorAndStatusSeeRefusedClients(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	s := newSite(t)
	_, db := s.startNode("a", "")
	write(t, db, 10)
	status := []string{"status", "--config", s.config}
	must(t, db.ConfigSet(t.Context(), "maxclients", "1").Err())
	s.says(0, status, "critical +ClientsRefused", " +-> .*maxclients on all nodes")
	s.says(3, s.doctor(), "problem .*refuses new clients", " +Runbook: .*#clientsrefused")
	must(t, db.ConfigSet(t.Context(), "maxclients", "1000").Err())
	s.says(0, s.doctor(), "ok +limits +a")
	s.says(0, status, "Health: warning", "warning +ReplicaMissing")
}
