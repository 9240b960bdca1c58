package exporter

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const patience = cluster.Patience

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("no %q in:\n%s", part, text)
		}
	}
}

// peer is a server that a test talks to.
type peer struct {
	t    *testing.T
	addr string
}

func startTarget(t *testing.T, build testenv.RedisBuild, args ...string) peer {
	return peer{t, build.Start(t, append(args, "--repl-diskless-sync-delay", "0")...).Addr}
}

func show(r respreply.Reply) string {
	var all []string
	for _, e := range r.List {
		all = append(all, show(e))
	}
	return r.String() + strings.Join(all, " ")
}

// try runs commands, separated by semicolons, on a new connection. The last one also gets more as arguments, and gives the reply.
func (p peer) try(script string, more ...string) (string, error) {
	conn, err := importer.Server{Address: p.addr}.Connect(p.t.Context())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	var commands [][]string
	for c := range strings.SplitSeq(script, ";") {
		commands = append(commands, strings.Fields(c))
	}
	last := len(commands) - 1
	commands[last] = append(commands[last], more...)
	replies, err := conn.All(commands...)
	return show(replies[last]), err
}

func (p peer) do(script string, more ...string) string {
	p.t.Helper()
	reply, err := p.try(script, more...)
	if err != nil {
		p.t.Fatalf("%s: %v", script, err)
	}
	return reply
}

func (p peer) refuses(script, with string) {
	p.t.Helper()
	_, err := p.try(script)
	contains(p.t, fmt.Sprint(err), with)
}

// await repeats commands until the reply contains a text.
func (p peer) await(script, want string) {
	p.t.Helper()
	testenv.Eventually(p.t, patience, script, func(context.Context) error {
		got, err := p.try(script)
		if err == nil && !strings.Contains(got, want) {
			err = fmt.Errorf("no %q in %q", want, got)
		}
		return err
	})
}

func (p peer) replicaOf(addr string) {
	p.t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	p.do("REPLICAOF", host, port)
}

func (p peer) follow(addr string) {
	p.t.Helper()
	p.replicaOf(addr)
	p.await("INFO replication", "master_link_status:up")
}

// source is a cluster with an export.
type source struct {
	*cluster.Cluster
	t        *testing.T
	port     int
	exporter *testenv.Process
}

func startSource(t *testing.T, nodes int) *source {
	s := &source{Cluster: cluster.Start(t, "shop", 1, cluster.Bare), t: t, port: testenv.FreePorts(t, 2)}
	s.AddNodes(nodes, cluster.NodeOptions{Flags: []string{"--segment-age", "1s"}})
	return s
}

func (s *source) primary() peer { return peer{s.t, s.Primary().Addr} }

func (s *source) store() *s3segments.Store {
	store, err := s3segments.OpenStore(s.t.Context(), s3segments.Config{
		URL: s.StoreURL, Cluster: s.Name, Endpoint: s.S3.Endpoint, Region: s.S3.Region, PathStyle: true, AccessKey: s.S3.AccessKey, SecretKey: s.S3.SecretKey,
	})
	must(s.t, err)
	s.t.Cleanup(func() { store.Close() })
	return store
}

func (s *source) failOver() {
	old := s.Primary()
	s.Crash(old)
	s.PrimaryOtherThan(old)
	s.Restart(old)
}

func (s *source) awaitSealed() {
	s.t.Helper()
	testenv.Eventually(s.t, patience, "the log is sealed", func(ctx context.Context) error {
		st, err := s.Shard.State(ctx)
		if err == nil && st.HeadEntries > 0 {
			err = fmt.Errorf("%d entries in the head", st.HeadEntries)
		}
		return err
	})
}

func (s *source) addr(shard int) string { return fmt.Sprint("127.0.0.1:", s.port+shard) }

// serve starts the exporter at normal priority, so that other tests cannot starve it.
func (s *source) serve(flags ...string) {
	s.exporter = testenv.Start(s.t, s.Command(append([]string{"export", "--nice", "0", "--listen", s.addr(0), "--temp-dir", s.t.TempDir()}, flags...)...))
	s.awaitLog("send REPLICAOF")
}

func (s *source) awaitLog(text string) {
	s.t.Helper()
	awaitOutput(s.t, s.exporter, text)
}

func awaitOutput(t *testing.T, p *testenv.Process, text string) {
	t.Helper()
	must(t, p.Ready(patience, func(context.Context) error {
		if !strings.Contains(p.Log(), text) {
			return fmt.Errorf("no %q in %s", text, p.LogPath())
		}
		return nil
	}))
}

func (s *source) awaitExit(parts ...string) {
	s.t.Helper()
	if s.exporter.Wait(patience) == 0 {
		s.t.Error("the exporter has exited with code 0")
	}
	contains(s.t, s.exporter.Log(), parts...)
}

func (s *source) says(code int, line string, parts ...string) {
	s.t.Helper()
	contains(s.t, cluster.Expect(s.t, code, s.Command(strings.Fields(line)...)), parts...)
}

// awaitStatus waits until `redoubt status` shows a text, or no longer does.
func (s *source) awaitStatus(text string, shown bool) {
	s.t.Helper()
	testenv.Eventually(s.t, patience, "the status changes", func(context.Context) error {
		if out, code := s.Try("status"); code != 0 || strings.Contains(out, text) != shown {
			return fmt.Errorf("exit code %d:\n%s", code, out)
		}
		return nil
	})
}
