package servers

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	aDay = 24 * time.Hour
	// aSeason makes every certificate due for renewal, and lets none expire.
	aSeason = pki.Life - 8*aDay
)

// agingSite is an installation whose clients keep what they were given on its first day.
type agingSite struct {
	t        *testing.T
	step     func(string)
	calendar *cluster.Calendar
	a, b, c  *machine
	running  []*machine
	bucket   string   // the directory with the installation's objects
	expected []string // the codes of warnings
	app      *application
	api      apiclient.Config
}

func TestInstallationAges(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	program := isolatedProgram(t)
	if program == "" {
		return
	}
	s := startAgingSite(t, step, program)
	a := s.a
	showFinal, unused, fixed := a.leaveFinalSnapshot(), s.newToken(), s.newToken("--expires-in", aYear.String())
	a.says(0, "snapshot create first --cluster shop")
	inFirst := s.app.written

	for season := 1; s.calendar.Age < 2*aYear; season++ {
		switch season {
		case 3:
			step("c is down for two steps")
			s.c.PowerOff()
			s.running, s.expected = s.running[:2], []string{condition.MachineDown, condition.ReplicaMissing, condition.ChangeBlocked}
			a.askEtcd("c's agent is missed", func(ctx context.Context, etcd *clientv3.Client) error {
				o, err := fleet.Open(etcd, fleet.Options{}).Overview(ctx)
				if _, up := o.Hosts["c"]; up {
					return errors.New("its node would still get new certificates")
				}
				return err
			})
		case 5:
			step("c returns with expired certificates")
			s.c.Start().AwaitReady()
			s.running, s.expected = append(s.running, s.c), nil
			s.check()
		}
		s.advance(aSeason)
		s.check()
		s.checkToken(fixed, s.calendar.Age < aYear)
	}

	step("retention and restores")
	s.checkToken(unused, false)
	a.AwaitOutput(showFinal, "not found|does not exist")
	s.awaitCleanUp()
	s.undoDeletion()

	step("all machines reboot")
	s.rebootAfter(0)
	a.says(0, "verify --cluster shop")
	s.awaitHealth()

	step("all machines are off until the CAs' last half year")
	s.api.Token, s.expected = s.newToken("--expires-in", pki.AuthorityLife.String()), []string{condition.CertificateExpiring}
	s.rebootAfter(pki.AuthorityLife - 170*aDay - s.calendar.Age)
	s.renewCAs()
	s.restoreFirstSnapshot(inFirst)
}

func startAgingSite(t *testing.T, step func(string), program string) *agingSite {
	network := cluster.NewNetwork(t)
	store := objectserver.Config{Dir: t.TempDir(), Addr: "127.0.0.1:0", Bucket: "redoubt", AccessKey: "aging", SecretKey: "aging-secret"}
	server, err := objectserver.Start(t.Context(), store)
	must(t, err)
	t.Cleanup(func() { must(t, server.Close()) })
	s3 := &stores.S3{Bucket: store.Bucket, S3Access: stores.S3Access{
		Endpoint: "http://" + network.Expose(strings.TrimPrefix(server.URL(), "http://")).String(),
		Region:   "us-east-1", AccessKey: store.AccessKey, SecretKey: store.SecretKey,
	}}
	a, b, c := &machine{network.NewMachine("a", program), t}, &machine{network.NewMachine("b", program), t}, &machine{network.NewMachine("c", program), t}
	s := &agingSite{
		t: t, step: step, a: a, b: b, c: c, running: []*machine{a, b, c}, bucket: filepath.Join(store.Dir, store.Bucket, "prod"),
		calendar: network.NewCalendar(program, a.Machine, b.Machine, c.Machine),
	}
	// Each step ends the primary's term, sooner than it would seal a segment by default.
	sealSoon := []string{"--agent-config", tempFile(t, "node-config: "+tempFile(t, "segment-age: 1s"))}
	a.Start(a.InitArgs(s3, sealSoon...)...).AwaitReady()
	b.Start(append(a.JoinArgs(), sealSoon...)...)
	c.Start(append(a.JoinArgs(), sealSoon...)...)
	a.AwaitOutput("server ls", "Redundant")
	now := time.Now().UTC() // steps are whole days, so each one ends in the window
	window := now.Format("15:04-") + now.Add(time.Hour).Format("15:04")
	s.app = a.createShop("--num-replicas-per-shard", "2", "--snapshot-window", window, "--snapshot-retention-limit", "7")
	s.api = apiclient.Config{URL: a.State().APIURL(), CA: []byte(a.read(home.CA)), Token: s.newToken(), Direct: true}
	s.check()
	return s
}

func (s *agingSite) advance(by time.Duration) {
	s.calendar.Advance(by)
	s.step(fmt.Sprintf("day %d", s.calendar.Age/aDay))
}

func (s *agingSite) rebootAfter(off time.Duration) {
	for _, m := range s.running {
		m.PowerOff()
	}
	s.advance(off)
	for _, m := range s.running {
		m.Start()
	}
	for _, m := range s.running {
		m.AwaitReady()
	}
	s.check()
}

// check is what must hold after each step.
func (s *agingSite) check() {
	s.awaitRenewals()
	s.write()
	s.awaitTodaysSnapshot()
	// Scrubs and verifications sleep by the monotonic clock, so a step makes them overdue.
	overdue := []string{condition.ScrubOverdue, condition.VerificationOverdue}
	s.awaitHealth(append(overdue, s.expected...)...)
}

// write has new clients write at the cluster's URL and through each machine, and count all earlier writes.
func (s *agingSite) write() {
	options := *s.app.options
	_, port, err := net.SplitHostPort(options.Addr)
	must(s.t, err)
	s.app.writeAt(s.t, options)
	for _, m := range s.running {
		options.Addr, options.TLSConfig = net.JoinHostPort(m.Host.Address, port), options.TLSConfig.Clone()
		options.TLSConfig.ServerName = m.Host.Address
		s.app.writeAt(s.t, options)
	}
}

func (a *application) writeAt(t *testing.T, options redis.Options) {
	a.written++
	client := application{&options, a.written}
	testenv.Eventually(t, patience, "a write at "+options.Addr, func(ctx context.Context) error {
		size, err := client.add(ctx, nil, orderKeys[0])
		if err == nil && size != a.written {
			t.Fatalf("the cluster has %d of %d writes", size, a.written)
		}
		return err
	})
}

// awaitRenewals waits until the certificates of the running machines and their nodes are from today.
func (s *agingSite) awaitRenewals() {
	s.a.askEtcd("all certificates are renewed", func(ctx context.Context, etcd *clientv3.Client) error {
		o, err := fleet.Open(etcd, fleet.Options{}).Overview(ctx)
		if err != nil {
			return err
		}
		all := map[string]string{"the endpoint": o.Endpoints["shop"].TLS.Certificate}
		for _, m := range s.running {
			for _, file := range []string{home.ServerCert, home.PeerCert, home.ControlCert, home.HostCert} {
				all[file+" on "+m.Name] = m.read(file)
			}
			for node, a := range o.Assigned[m.Name] {
				all[node], all[node+" for etcd"] = a.TLS.Certificate, a.Etcd.Certificate
			}
		}
		for name, text := range all {
			if from := certexpiry.Earliest([]byte(text)).NotBefore; time.Since(from) > aDay {
				return fmt.Errorf("that of %s is from %v", name, from)
			}
		}
		return nil
	})
}

// awaitHealth waits until there is no condition but some warnings.
func (s *agingSite) awaitHealth(tolerated ...string) {
	pace := time.Tick(time.Second)
	testenv.Eventually(s.t, patience, "health", func(ctx context.Context) error {
		h, err := s.a.liveHealth(ctx)
		if slices.ContainsFunc(h.Conditions, func(c wire.Condition) bool {
			return c.Severity != wire.SeverityWarning || !slices.Contains(tolerated, c.Code)
		}) {
			<-pace
			return fmt.Errorf("the conditions are:\n%s", strings.Join(conditionLines(h), "\n"))
		}
		return err
	})
}

func (s *agingSite) newToken(flags ...string) wire.Secret {
	out := s.a.Run(0, append([]string{"token", "create", "--role", "read"}, flags...)...)
	return wire.Secret(regexp.MustCompile(`rdt_\w+`).FindString(out))
}

// snapshots asks the API over a new connection.
func (s *agingSite) snapshots(ctx context.Context, token wire.Secret) (all []spec.SnapshotStatus, _ error) {
	cfg := s.api
	cfg.Token = token
	api, err := apiclient.New(cfg)
	must(s.t, err)
	defer api.Close()
	list, err := api.Snapshots.List(ctx)
	for _, r := range list {
		var status spec.SnapshotStatus
		must(s.t, json.Unmarshal(r.Status, &status))
		all = append(all, status)
	}
	return all, err
}

func (s *agingSite) checkToken(token wire.Secret, valid bool) {
	s.t.Helper()
	if _, err := s.snapshots(s.t.Context(), token); valid {
		must(s.t, err)
	} else {
		contains(s.t, fmt.Sprint(err), "token", "expired")
	}
}

// awaitTodaysSnapshot also waits until retention has left only the newest two scheduled snapshots.
func (s *agingSite) awaitTodaysSnapshot() {
	testenv.Eventually(s.t, patience, "today's snapshot", func(ctx context.Context) error {
		all, err := s.snapshots(ctx, s.api.Token)
		all = slices.DeleteFunc(all, func(st spec.SnapshotStatus) bool { return st.Source != spec.Automated })
		todays := func(st spec.SnapshotStatus) bool {
			return st.Status == spec.Available && time.Since(st.CreatedAt) < aDay
		}
		if err == nil && (len(all) > 2 || !slices.ContainsFunc(all, todays)) {
			err = fmt.Errorf("the scheduled ones are %+v", all)
		}
		return err
	})
}

// awaitCleanUp waits until the bucket has no log from the first year.
func (s *agingSite) awaitCleanUp() {
	testenv.Eventually(s.t, patience, "the old log is deleted", func(context.Context) error {
		segments, err := os.ReadDir(filepath.Join(s.bucket, "shop/shards/0000/segments"))
		heads, _ := os.ReadDir(filepath.Join(s.bucket, "shop/shards/0000/rescue")) // there may be none
		for _, segment := range append(segments, heads...) {
			if info, err := segment.Info(); err == nil && time.Since(info.ModTime()) > aYear {
				return fmt.Errorf("%s is from %v", info.Name(), info.ModTime())
			}
		}
		return err
	})
}

func (s *agingSite) undoDeletion() {
	options, before := *s.app.options, time.Now()
	db := redis.NewClient(&options)
	defer db.Close()
	for time.Since(before) < 2*time.Millisecond { // --at is rounded up
		must(s.t, db.Ping(s.t.Context()).Err())
	}
	must(s.t, db.Del(s.t.Context(), orderKeys[0]).Err())
	s.a.says(0, "restore --cluster shop --yes --at "+before.Format(time.RFC3339Nano))
	s.write()
}

func (s *agingSite) restoreFirstSnapshot(written int64) {
	out := s.a.Run(0, strings.Fields("cluster create drill --snapshot-name first --num-replicas-per-shard 0 --wait")...)
	options, err := redis.ParseURL(regexp.MustCompile(`rediss://\S+`).FindString(out))
	must(s.t, err)
	options.TLSConfig.RootCAs = s.authoritiesOf("drill")
	(&application{options, written}).writeAt(s.t, *options)
}

func (s *agingSite) authoritiesOf(name string) *x509.CertPool {
	var r struct{ Status spec.ClusterStatus }
	must(s.t, json.Unmarshal([]byte(s.a.Run(0, "cluster", "show", name, "--json")), &r))
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(r.Status.CACertificate))
	return pool
}

// renewCAs follows health's advice, and continues until the first CAs have expired.
func (s *agingSite) renewCAs() {
	s.a.AwaitOutput("status", "the cluster's CA is due for replacement")
	s.app.options.TLSConfig.RootCAs = s.authoritiesOf("shop")
	s.a.says(0, "cluster rotate-ca shop --wait")
	s.advance(aSeason)
	s.check()

	s.a.AwaitOutput("status", "the CAs of a are valid only until")
	s.a.says(0, "server rotate ca")
	s.api.CA = []byte(s.a.read(home.CA))
	s.a.says(0, "server rotate ca --confirm", "The CAs are rotated")
	for s.expected = nil; s.calendar.Age <= pki.AuthorityLife; s.check() {
		s.advance(aSeason)
	}
}
