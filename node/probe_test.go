package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/region/writable"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// probed is a primary with a plain port, a TLS port and an endpoint.
type probed struct {
	t                    *testing.T
	node                 *Node
	certs                certs
	observer             *observer.Observer
	plain, secure, relay observer.ProbeTarget
}

func startProbed(t *testing.T, change func(*Config)) *probed {
	p := &probed{t: t, certs: newCerts(t)}
	p.node = startNode(t, func(cfg *Config) {
		if cfg.TLS = p.certs.config("no"); change != nil {
			change(cfg)
		}
	})
	p.observer = observer.New(p.node.shard)
	t.Cleanup(func() { p.observer.Close() })
	_, addr, _ := holding(t, p.node.cfg.Cluster, p.issue(time.Now()))
	roots, key := p.certs.client().RootCAs, p.node.identity.Key()
	p.plain = observer.ProbeTarget{Addr: p.node.Addr(), Key: key}
	p.secure = observer.ProbeTarget{Addr: p.node.TLSAddr(), Key: key, Roots: roots, Name: "127.0.0.1"}
	p.relay = observer.ProbeTarget{Addr: addr, Roots: roots, Name: "db.invalid"}
	p.await(insight.Accepted)
	awaitTrue(t, "the relay's own check of the node", func() bool { return (*p.node.bringers.Load())[0].Relayed && p.node.server.Clients() == 0 })
	return p
}

func (p *probed) issue(at time.Time) *endpoint.TLS {
	i, err := p.certs.ca.Issue(pki.Request{Name: "endpoint", DNSNames: []string{"db.invalid"}, Server: true}, at)
	if err != nil {
		p.t.Fatal(err)
	}
	return &endpoint.TLS{Certificate: string(i.CertPEM), Key: string(i.KeyPEM)}
}

// await waits for an outcome at some ports, or else at all.
func (p *probed) await(want insight.Outcome, ports ...observer.ProbeTarget) (a insight.ProbeAnswer) {
	p.t.Helper()
	if ports == nil {
		ports = []observer.ProbeTarget{p.plain, p.secure, p.relay}
	}
	for _, to := range ports {
		testenv.Eventually(p.t, testenv.Patience, string(want), func(ctx context.Context) error {
			if a, _ = p.observer.Probe(ctx, to); a.Outcome != want {
				return fmt.Errorf("%s answers %+v", to.Addr, a)
			}
			return nil
		})
	}
	return a
}

func TestProbeAgreesWithARealWrite(t *testing.T) {
	t.Parallel()
	p := startProbed(t, nil)
	c := talk(t, p.node)
	awaitText(t, c, "EXPORT RESUME", ":0")
	application := talk(t, p.node) // a refused write would fence c as the importer
	big := strings.Repeat("x", 40_000)
	for _, step := range []struct {
		commands string
		want     insight.Outcome
		reply    string // to a write; "": it would wait
		switched bool
	}{
		{"SET big " + big + "; CONFIG SET maxmemory 30000", insight.OutOfMemory, "-OOM", false},
		{"CONFIG SET maxmemory-policy volatile-lru", insight.OutOfMemory, "-OOM", false},
		{"CONFIG SET maxmemory-policy volatile-random", insight.OutOfMemory, "-OOM", false},
		{"EXPIRE big 1000", insight.Accepted, "+OK", false},
		{"CONFIG SET maxmemory 0; CLIENT PAUSE 600000 WRITE", insight.Paused, "", false},
		{"CLIENT UNPAUSE; EXPORT STOP id 600000", insight.WritesStopped, "-EXPORTING", false},
		{"EXPORT COMMIT id target:1 history", insight.WritesStopped, "-EXPORTING", true},
		{"EXPORT RESUME FORCE", insight.Accepted, "+OK", false},
		{"IMPORT BEGIN REPLACE", insight.Importing, "-IMPORTING", false},
	} {
		for command := range strings.SplitSeq(step.commands, "; ") {
			if got := c.Get(command); strings.HasPrefix(got, "-") {
				t.Fatalf("%.40s: %s", command, got)
			}
		}
		a := p.await(step.want)
		if step.reply != "" {
			if got := application.Get("SET k v"); !strings.HasPrefix(got, step.reply) || a.Detail != "" && got != "-"+a.Detail {
				t.Errorf("a write got %s, and the probe %+v", got, a)
			}
		}
		testenv.Eventually(t, testenv.Patience, "the vitals and /writable", func(ctx context.Context) error {
			nodes, err := p.node.shard.Nodes(ctx)
			if len(nodes) == 0 {
				return fmt.Errorf("no node is registered: %v", err)
			}
			v, err := p.observer.Vitals(ctx, nodes)[0].Vitals, writable.Shard(ctx, etcd, p.node.cfg.Cluster, 0)
			stopped := nodes[0].WriteStop != etcdfence.NodeWriteStop{}
			if v == nil || v.Writes.Outcome != step.want || (err != nil) != step.switched || stopped != (step.want == insight.WritesStopped) {
				return fmt.Errorf("%s: %+v, %v", step.want, v, err)
			}
			return nil
		})
	}
}

func TestProbeSeesAnImportWithoutItsImporter(t *testing.T) {
	t.Parallel()
	p := startProbed(t, nil)
	importer := talk(t, p.node)
	awaitText(t, importer, "EXPORT RESUME", ":0")
	importer.Get("IMPORT BEGIN")
	p.await(insight.Importing)

	importer.Conn.Close()
	p.await(insight.ImportStalled)

	talk(t, p.node).Get("IMPORT RESUME")
	p.await(insight.Importing)

	notice := talk(t, p.node)
	notice.Get("CLIENT SETNAME " + insight.SourceLostClient)
	p.await(insight.ImportSourceLost)

	notice.Conn.Close()
	p.await(insight.Importing)
}

func TestProbeSeesABusyScript(t *testing.T) {
	t.Parallel()
	p := startProbed(t, nil)
	c := talk(t, p.node)
	c.Get("CONFIG SET busy-reply-threshold 1")
	fmt.Fprint(talk(t, p.node).Conn, "EVAL \"while true do end\" 0\r\n")
	p.await(insight.BusyScript)
	c.Get("SCRIPT KILL")
	p.await(insight.Accepted)
}

func TestProbeSeesAFullLog(t *testing.T) {
	t.Parallel()
	p := startProbed(t, nil)
	refuse := func(with func() error) {
		p.node.engine.Lock()
		defer p.node.engine.Unlock()
		p.node.leading.Load().refuse = with
	}
	refuse(func() error { return judgeSpace(etcdfence.Space{Full: true}, 0, 0) })
	if a, got := p.await(insight.LogFull), talk(t, p.node).Get("SET k v"); got != "-"+a.Detail {
		t.Errorf("a write got %s, and the probe %+v", got, a)
	}
	refuse(nil)
	p.await(insight.Accepted)
}

// linesWithAddress counts the log lines about connections.
type linesWithAddress struct{ atomic.Int64 }

func (l *linesWithAddress) Write(b []byte) (int, error) {
	if strings.Contains(string(b), "addr=") || strings.Contains(string(b), "client") {
		l.Add(1)
	}
	return len(b), nil
}

func TestProbeLeavesNoTrace(t *testing.T) {
	t.Parallel()
	var lines linesWithAddress
	var audited strings.Builder
	events, bucket := audit.New(audit.Options{}, audit.Stream("test", &audited)), new(countedRequests)
	p := startProbed(t, func(cfg *Config) {
		cfg.Logger, cfg.Audit, cfg.Store = slog.New(slog.NewTextHandler(&lines, nil)), events, testStoreBy(t, bucket)
	})
	n, c := p.node, talk(t, p.node)
	c.Get("CONFIG SET maxmemory-policy allkeys-lru")
	c.Get("SET k v")
	c.Conn.Close() // an idle client's empty read would be counted at some later time
	testenv.Eventually(t, testenv.Patience, "the client to leave", func(context.Context) error {
		if left := n.server.Clients(); left > 0 {
			return fmt.Errorf("%d clients are left", left)
		}
		return nil
	})
	n.settings.Engine.Memory.Store(1) // unlike CONFIG SET, this leaves the eviction to the next command
	p.await(insight.Accepted)
	traces := func() string {
		tally, s := n.engine.Tally(), &n.server.Stats
		return fmt.Sprint(tally.Keys, tally.Stats, tally.Commands, tally.Errors, n.committedSeq(), s.Connections.Load(), s.NetInput.Load(), s.Reads.Load(),
			n.server.Failures(), n.server.Clients(), lines.Load())
	}
	const rounds = 40
	before, requests := traces(), bucket.Load()
	for range rounds {
		p.await(insight.Accepted)
	}
	if after := traces(); after != before || n.engine.Tally().Keys != 1 {
		t.Errorf("before the probes: %s\nafter them: %s", before, after)
	}
	if requests = bucket.Load() - requests; requests >= rounds { // the node makes a few by itself
		t.Errorf("%v requests to the bucket", requests)
	}
	if events.Close(); strings.Count(audited.String(), "\n") != 1 {
		t.Errorf("the audit log has more than CONFIG SET: %s", &audited)
	}
}

type countedRequests struct{ atomic.Int64 }

func (c *countedRequests) RoundTrip(r *http.Request) (*http.Response, error) {
	c.Add(1)
	return http.DefaultTransport.RoundTrip(r)
}

// beginProbe completes a probe's handshake with a key that is not in etcd.
func (p *probed) beginProbe(addr string) *tls.Conn {
	issued := p.issue(time.Now())
	pair, err := tls.X509KeyPair([]byte(issued.Certificate), []byte(issued.Key))
	if err != nil {
		p.t.Fatal(err)
	}
	nc, err := tls.Dial("tcp", addr, &tls.Config{
		Certificates: []tls.Certificate{pair}, NextProtos: []string{"redoubt-admission/1", channel.Protocol},
		CurvePreferences: []tls.CurveID{tls.X25519}, InsecureSkipVerify: true,
	})
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(testenv.Patience))
	return nc
}

func TestProbeTakesNoneOfMaxclients(t *testing.T) {
	t.Parallel()
	p := startProbed(t, func(cfg *Config) { cfg.TLS.Handshake = time.Hour })
	p.node.settings.MaxClients.Store(1)
	first := p.beginProbe(p.plain.Addr)
	for range 5 {
		p.beginProbe(p.plain.Addr)
		p.beginProbe(p.secure.Addr)
	}
	if _, err := io.ReadAll(first); err != nil {
		t.Errorf("a stalled probe kept its place while others waited: %v", err)
	}
	p.await(insight.Accepted)
	c := talk(t, p.node)
	if got := c.Get("CLIENT LIST"); strings.Count(got, " laddr=") != 1 {
		t.Errorf("the only client sees %s", got)
	}
	testenv.Eventually(t, testenv.Patience, "probes that are not counted as refusals", func(context.Context) error {
		before := p.node.server.Failures() // a full node takes a late first packet for a client
		if p.await(insight.MaxClients); p.node.server.Failures() != before {
			return fmt.Errorf("%d refusals", p.node.server.Failures())
		}
		return nil
	})
	config := p.certs.client()
	config.ServerName = p.relay.Name
	expectRefusalOverTLS(t, p.relay.Addr, config)
	c.Conn.Close()
	if a := p.await(insight.Accepted); a.RelayFailures == 0 || p.node.server.Failures() == 0 {
		t.Errorf("a real refusal was not counted: %+v", a)
	}
}

func TestProbeNeedsAKeyAndRunsNoCommand(t *testing.T) {
	t.Parallel()
	p := startProbed(t, nil)
	talk(t, p.node).Get("SET k secret")
	for _, to := range []observer.ProbeTarget{p.plain, p.secure, p.relay} {
		for _, question := range []string{"", "{}\n", `{"client":{"client":"127.0.0.1:1"}}` + "\n"} {
			nc := p.beginProbe(to.Addr)
			fmt.Fprint(nc, question+"GET k\r\n")
			got, _ := io.ReadAll(nc)
			if text := string(got); strings.Contains(text, "secret") || strings.Contains(text, `"ok"`) || (text == "") != (question == "") {
				t.Errorf("%s answers %q with %s", to.Addr, question, got)
			}
		}
	}
}

func TestProbeIsNotConfusedWithAClient(t *testing.T) {
	t.Parallel()
	nc, err := tls.Dial("tcp", startProbed(t, nil).secure.Addr, &tls.Config{ServerName: "redoubt-admission.invalid", InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if got := say(t, nc, "PING"); got != "+PONG" {
		t.Error(got)
	}
}

// foreignPort runs another program's port until the test ends.
func foreignPort(t *testing.T, handle func(net.Conn)) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for nc, err := ln.Accept(); err == nil; nc, err = ln.Accept() {
			handle(nc)
			io.Copy(io.Discard, nc)
			nc.Close()
		}
	}()
	return ln.Addr().String()
}

func TestProbeTellsFailuresOnTheWayApart(t *testing.T) {
	t.Parallel()
	p := startProbed(t, nil)
	at := func(to observer.ProbeTarget, addr string) observer.ProbeTarget { to.Addr = addr; return to }
	replying := func(text string) string { return foreignPort(t, func(nc net.Conn) { io.WriteString(nc, text) }) }
	showing := func(c *tls.Config) string { return foreignPort(t, func(nc net.Conn) { tls.Server(nc, c).Handshake() }) }
	otherName, otherCA := p.relay, p.secure
	otherName.Name, otherCA.Roots = "other.invalid", newCerts(t).client().RootCAs
	p.await(insight.Certificate, otherName, otherCA)
	_, early, _ := holding(t, p.node.cfg.Cluster+"-early", p.issue(time.Now().Add(2*time.Hour)))
	p.await(insight.CertificateDates, at(p.relay, early))

	issued := p.issue(time.Now())
	pair, _ := tls.X509KeyPair([]byte(issued.Certificate), []byte(issued.Key))
	olderRelay, olderNode := showing(&tls.Config{Certificates: []tls.Certificate{pair}}), showing(p.node.identity.Accepting(func(string) bool { return true }))
	p.await(insight.Unknown, at(p.relay, olderRelay), at(p.plain, olderNode), at(p.secure, olderNode))
	p.await(insight.RelayFull, at(p.relay, replying(maxClientsReply+"\r\n")))
	p.await(insight.Down, at(p.relay, testenv.FreeAddr(t)), at(p.relay, replying("-ERR unknown command\r\n")), at(otherCA, olderRelay), at(p.plain, p.relay.Addr))

	p.node.server.Close()
	p.await(insight.Unreachable, p.relay)
}

func TestProbeFollowsAPlannedFailover(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	_, addr, _ := holding(t, first.cfg.Cluster, nil)
	p := &probed{t: t, observer: observer.New(first.shard)}
	defer p.observer.Close()
	p.await(insight.Accepted, observer.ProbeTarget{Addr: addr})
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
		t.Fatal(err)
	}
	awaitTrue(t, "the failover", func() bool {
		if a, took := p.observer.Probe(t.Context(), observer.ProbeTarget{Addr: addr}); a.Outcome.Fails() && took < 3*time.Second {
			t.Fatalf("the relay did not wait for the next primary: %+v", a)
		}
		return second.Role() == RolePrimary
	})
	p.await(insight.NoPrimary, observer.ProbeTarget{Addr: first.Addr(), Key: first.identity.Key()})
}

// One process has the prober, the relay and the node, and probes at the pace of a machine with 20 clusters.
func TestProbeCost(t *testing.T) {
	testenv.Measurement(t)
	const rounds, pause = 30, 10 * time.Second / 20
	p := startProbed(t, func(cfg *Config) { cfg.TLS.LookEvery = time.Hour })
	cpuTime := func() time.Duration {
		var r syscall.Rusage
		syscall.Getrusage(syscall.RUSAGE_SELF, &r)
		return time.Duration(r.Utime.Nano() + r.Stime.Nano())
	}
	var cost time.Duration
	for range rounds {
		began := cpuTime()
		time.Sleep(pause / 2)
		idle := cpuTime()
		p.await(insight.Accepted, p.relay, p.secure)
		time.Sleep(pause / 2)
		cost += (cpuTime() - idle - (idle - began)) / rounds
	}
	share := 100 * float64(cost) / float64(pause)
	t.Logf("%v of CPU time per cluster and period, or %.2f %% of a core for 20 clusters", cost, share)
	if share > 2 {
		t.Error("that is more than 2 %")
	}
}

func TestProbeSeesAnOutputLimitThatNoClientSurvives(t *testing.T) {
	t.Parallel()
	p := startProbed(t, nil)
	c := talk(t, p.node)
	fmt.Fprint(c.Conn, "CONFIG SET client-output-buffer-limit \"normal 100 0 0\"\r\n")
	p.await(insight.Refused)
	fmt.Fprint(c.Conn, "CONFIG SET client-output-buffer-limit \"normal 100mb 0 0\"\r\n")
	p.await(insight.Accepted)
}
