package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const patience = testenv.Patience

// site is an etcd and an object store, for any number of clusters.
type site struct {
	etcd     *stores.Etcd
	s3       *stores.S3
	clusters atomic.Int64
}

func newSite(t *testing.T) *site {
	testenv.Redoubt(t)
	return &site{etcd: stores.StartEtcd(t, 1, stores.EtcdOptions{}), s3: stores.StartVersityGW(t)}
}

func (s *site) target(t *testing.T, name string) cluster.Target {
	return cluster.NewTarget(t, testenv.Redoubt(t), name, s.etcd.Endpoints(), s.s3, cluster.Plain, cluster.NoMaxMemory)
}

// peer is a server that a test talks to.
type peer struct {
	Server
	t    *testing.T
	proc *testenv.Process
}

func (s *site) node(t *testing.T, name, id string, args ...string) *peer {
	return peerOf(t, s.target(t, name).NewNode(t, cluster.NodeOptions{ID: id, AZ: id, Flags: args}).Start())
}

func peerOf(t *testing.T, n *cluster.Node) *peer {
	return &peer{Server{Address: n.Addr}, t, n.AwaitListening().Process}
}

// cluster is the only node of a new cluster, once it leads.
func (s *site) cluster(t *testing.T) *peer {
	p := s.node(t, fmt.Sprint("c", s.clusters.Add(1)), "a", "--lease-ttl", "1m")
	p.await("DEL nothing", "0")
	return p
}

func startSource(t *testing.T, build testenv.RedisBuild, args ...string) *peer {
	r := build.Start(t, append([]string{"--repl-diskless-sync-delay", "0"}, args...)...)
	return &peer{Server{Address: r.Addr}, t, r.Process()}
}

func show(r respreply.Reply) string {
	if r.Err != nil {
		return r.Err.Error()
	}
	var all []string
	for _, e := range r.List {
		all = append(all, show(e))
	}
	return r.String() + strings.Join(all, " ")
}

// words splits commands at semicolons and blanks.
func words(script string) (commands [][]string) {
	for c := range strings.SplitSeq(script, ";") {
		commands = append(commands, strings.Fields(c))
	}
	return commands
}

// try runs commands on a new connection and returns the last reply.
func (p *peer) try(commands ...[]string) (string, error) {
	conn, err := p.connect(p.t.Context())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	replies, err := conn.All(commands...)
	return show(replies[len(replies)-1]), err
}

func (p *peer) run(commands ...[]string) string {
	p.t.Helper()
	reply, err := p.try(commands...)
	if err != nil {
		p.t.Fatalf("%.60q: %v", commands[0][:min(3, len(commands[0]))], err)
	}
	return reply
}

func (p *peer) do(script string) string { p.t.Helper(); return p.run(words(script)...) }

func (p *peer) want(script, want string) {
	p.t.Helper()
	if got := p.do(script); got != want {
		p.t.Fatalf("%s: %.300q, want %.300q", script, got, want)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	testenv.Eventually(t, patience, what, func(context.Context) error {
		if !holds() {
			return errors.New("not so")
		}
		return nil
	})
}

func (p *peer) await(script, want string) {
	p.t.Helper()
	eventually(p.t, script+" to be "+want, func() bool { got, err := p.try(words(script)...); return err == nil && got == want })
}

// info is nil while the server does not answer.
func (p *peer) info() wire.Info {
	conn, in, err := p.inspect(p.t.Context())
	if err == nil {
		conn.Close()
	}
	return in
}

func (p *peer) wantCopies(n int64) {
	p.t.Helper()
	if got := p.info().Int("sync_full"); got != n {
		p.t.Fatalf("the source has sent %d full copies, want %d", got, n)
	}
}

func (p *peer) restart() {
	p.proc.Kill()
	p.proc.Restart()
	p.await("PING", "PONG")
}

// wantImporting makes sure that the cluster has not been opened.
func (p *peer) wantImporting() {
	p.t.Helper()
	if _, err := p.try([]string{"DEL", "nothing"}); respreply.Code(err) != "IMPORTING" {
		p.t.Fatalf("a write gets %v", err)
	}
}

// tapped is the server, with a function that sees what is about to be sent to it.
func (p *peer) tapped(tap func(c net.Conn, sent []byte)) Server {
	s := p.Server
	s.Dial = func(ctx context.Context) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", p.Address)
		return tappedConn{c, tap}, err
	}
	return s
}

// before is the server, with something that happens before a word is first sent to it.
func (p *peer) before(word string, happen func()) Server {
	once := sync.OnceFunc(happen)
	return p.tapped(func(_ net.Conn, sent []byte) {
		if bytes.Contains(sent, []byte("\n"+word+"\r")) {
			once()
		}
	})
}

type tappedConn struct {
	net.Conn
	tap func(net.Conn, []byte)
}

func (c tappedConn) Write(b []byte) (int, error) {
	c.tap(c.Conn, b)
	return c.Conn.Write(b)
}

// running is a call of Run.
type running struct {
	t          *testing.T
	cancel     func()
	turn, done chan struct{}
	progress   atomic.Pointer[Progress]
	result     Result
	err        error
}

func config(to *peer, from ...*peer) Config {
	c := Config{Target: to.Server}
	for _, p := range from {
		c.Sources = append(c.Sources, p.Server)
	}
	return c
}

func begin(t *testing.T, c Config) *running {
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	r := &running{t: t, cancel: cancel, turn: make(chan struct{}), done: make(chan struct{})}
	r.progress.Store(new(Progress))
	c.Switch, c.Progress = r.turn, func(p Progress) {
		if r.progress.Swap(&p).Problem != p.Problem {
			t.Log(p)
		}
	}
	go func() {
		defer close(r.done)
		r.result, r.err = Run(ctx, c)
		t.Log("the import has ended:", r.err)
	}()
	t.Cleanup(r.stop)
	return r
}

func (r *running) stop() { r.cancel(); <-r.done }

func (r *running) reach(phase Phase) *running {
	r.t.Helper()
	eventually(r.t, "the import to be "+string(phase), func() bool {
		select {
		case <-r.done:
			r.t.Fatal(r.err)
		default:
		}
		return r.progress.Load().Phase == phase
	})
	return r
}

func (r *running) ask() *running { close(r.turn); return r }

func (r *running) switched() Result {
	r.t.Helper()
	if <-r.ask().done; r.err != nil || !r.result.Switched {
		r.t.Fatalf("not switched: %v", r.err)
	}
	return r.result
}

func (r *running) refused(with string) {
	r.t.Helper()
	if <-r.done; !Permanent(r.err) || !strings.Contains(r.err.Error(), with) {
		r.t.Fatalf("got %v, want a permanent error with %q", r.err, with)
	}
}

// fill makes n keys of all types.
func (p *peer) fill(n int) {
	const script = `for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
		local k, kind = 'key:' .. i, i % 20
		if kind == 0 then redis.call('XADD', k, '1-1', 'f', i) redis.call('XGROUP', 'CREATE', k, 'g', '0')
		elseif kind == 1 then redis.call('PFADD', k, i, 'x')
		elseif kind < 4 then redis.call('RPUSH', k, i, 'a', '')
		elseif kind < 6 then redis.call('SADD', k, i, kind == 4 and 7 or 'm')
		elseif kind < 8 then redis.call('ZADD', k, i / 4, 'a', '-inf', 'b')
		elseif kind < 10 then redis.call('HSET', k, 'f', i, 'g', '\0\255\r\n')
		else redis.call('SET', k, kind < 15 and i or 'value ' .. i) end
		if i % 7 == 0 then redis.call('EXPIRE', k, 1000000) end
	end`
	const step = 20000
	for from := 0; from < n; from += step {
		p.run([]string{"EVAL", script, "0", fmt.Sprint(from), fmt.Sprint(min(from+step, n) - 1)})
	}
}

const expireFields = "HEXPIRE big:h 1000000 FIELDS 1 7; HEXPIRE key:8 1000000 FIELDS 1 f"

const library = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"

// fillOdd makes values that go in pieces, and what only some versions have. It returns
// questions: DEBUG DIGEST, then those about what it does not cover.
func (p *peer) fillOdd() (questions []string) {
	p.run([]string{"EVAL", `for i = 1, 1100 do
		local e = i .. string.rep('x', 300)
		redis.call('RPUSH', 'big:l', e) redis.call('SADD', 'big:s', e) redis.call('ZADD', 'big:z', i == 1 and 'inf' or i / 4, e)
		redis.call('HSET', 'big:h', i, e) redis.call('XADD', 'big:x', i .. '-1', 'f', e) redis.call('APPEND', 'big:t', e)
	end`, "0"})
	p.do("XGROUP CREATE big:x g 0; XREADGROUP GROUP g c COUNT 5 STREAMS big:x >; XDEL big:x 2-1 1100-1; EXPIRE big:l 1000000; " +
		"XGROUP CREATE empty g $ MKSTREAM; SELECT 9; SET far away")
	questions = []string{"DEBUG DIGEST", "XPENDING big:x g", "XPENDING empty g"}
	in := p.info()
	if !in.Before(7, 0) {
		p.run([]string{"FUNCTION", "LOAD", library})
		questions = append(questions, "FUNCTION LIST WITHCODE", "PEXPIRETIME big:l", "PEXPIRETIME key:14")
	}
	if !in.Before(7, 4) || in["valkey_version"] != "" {
		p.do(expireFields)
		questions = append(questions, "HPEXPIRETIME big:h FIELDS 2 7 8", "HPEXPIRETIME key:8 FIELDS 2 f g")
	}
	return questions
}

// writes are such that one lost, repeated or out of order shows.
func writes(i int) [][]string {
	return slices.Concat(words(fmt.Sprintf("SELECT %d; INCR n; APPEND text %[2]d; LPUSH l %[2]d x; RPOPLPUSH l m; MULTI; HINCRBY h f%[3]d 1; ZINCRBY z 1.5 m%[3]d; "+
		"SELECT 3; INCRBYFLOAT float 0.25; EXEC; SADD s %[2]d a%[2]d; SPOP s; XADD x MAXLEN ~ 150 * f %[2]d; PFADD hll %[2]d; PUBLISH news %[2]d; "+
		"SETEX new 1000000 %[2]d; RENAME new old:%[3]d; SELECT 0; DEL key:%[2]d1", i%3, i, i%50)),
		[][]string{{"EVAL", "return redis.call('INCR', KEYS[1])", "1", "scripted"}})
}
