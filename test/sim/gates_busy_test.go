package sim

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// Waits are measured in laps. In one lap, a crowd gets as many turns as it has clients, so a fair queue serves
// each command within about one lap for each gate that it needs.
const (
	mostLaps  = 8
	totalLaps = 2 * mostLaps
	// secondsPerLap ends a run in which a whole crowd starves.
	secondsPerLap = 3
)

// distantHost is where clients run whose large requests or replies take long to arrive.
const distantHost = "distant"

// A crowd is clients that repeat the same turn.
type crowd struct {
	name    string
	clients int
	// turn is requests. Each is sent once the replies to the one before have been read.
	turn []pipeline

	distant, forwarded bool
	pause              time.Duration // at most, before each turn
	patience           time.Duration // after which a client closes its connection, and tries again on a new one; 0: none
}

// A pipeline is requests that are sent together.
type pipeline []string

func single(request string) []pipeline { return []pipeline{{request}} }

// A rush is crowds that keep gates busy for ever, and single clients of other kinds that must get their turns too.
type rush struct {
	name      string
	configure []func(*node.Config)
	delays    []fabric.Rule
	crowds    []crowd
	others    []crowd
}

// The pops rotate a list with one large job, so that it never runs empty.
const rotate = "LMOVE jobs jobs LEFT RIGHT"

func rushes() []rush {
	var (
		distantReplies  = fabric.Rule{To: distantHost, Delay: 20 * time.Millisecond}
		distantRequests = fabric.Rule{From: distantHost, Delay: 20 * time.Millisecond}
		memory          = clientMemory(1 << 20)

		readers      = crowd{name: "large readers", clients: 12, turn: single("GET large"), distant: true}
		lightReaders = crowd{
			name: "readers with mostly small replies", clients: 12, distant: true,
			turn: []pipeline{slices.Repeat(pipeline{"HGETALL none"}, 8), {"HGETALL hash"}},
		}
		pipeliners = crowd{name: "pipelining readers", clients: 6, turn: []pipeline{{"GET large", "GET large"}}, distant: true}
		uploaders  = crowd{name: "uploaders", clients: 12, turn: single(request("SET", "upload", strings.Repeat("x", 300<<10))), distant: true}
		workers    = crowd{name: "workers", clients: 12, turn: single("LMOVE ring ring LEFT RIGHT"), distant: true}
		relayed    = crowd{name: "forwarded workers", clients: 4, turn: single(rotate), forwarded: true}
		// These have small requests, which leaves the clients' memory to others.
		loaders = crowd{name: "bulk loaders", clients: 10, turn: single(`EVAL "return redis.call('SET', 'copy', redis.call('GET', 'large'))" 0`)}
		writers = crowd{name: "writers", clients: 12, turn: single(request("SET", "random", randomValue(32<<10, 0)))}

		reader    = crowd{name: "a reader", turn: single("GET job")}
		pipeliner = crowd{name: "a pipelining reader", turn: []pipeline{{"GET large", "GET large"}}}
		uploader  = crowd{name: "an uploader", turn: single(request("SET", "upload", strings.Repeat("x", 600<<10)))}
		pops      = []crowd{
			{name: "a worker", turn: single(rotate)},
			{name: "a forwarded worker", turn: single(rotate), forwarded: true},
			{name: "a script", turn: single(`EVAL "return redis.call('LMOVE', 'jobs', 'jobs', 'LEFT', 'RIGHT')" 0`)},
			{name: "a blocking worker", turn: single("BLMOVE jobs jobs LEFT RIGHT 0.01")},
		}
		impatient = crowd{name: "a worker that reconnects", turn: single("BLMOVE own own LEFT RIGHT 0.01"), patience: 25 * time.Millisecond}
		everyKind = append([]crowd{reader, pipeliner, impatient}, pops...)
	)
	type configs = []func(*node.Config)
	return []rush{
		{"replies", configs{memory}, []fabric.Rule{distantReplies}, []crowd{readers}, everyKind},
		{"light replies", configs{memory}, []fabric.Rule{distantReplies}, []crowd{lightReaders}, everyKind},
		{"pipelines", configs{memory}, []fabric.Rule{distantReplies}, []crowd{pipeliners}, everyKind},
		{"requests", configs{memory}, []fabric.Rule{distantRequests}, []crowd{uploaders}, append([]crowd{uploader}, pops...)},
		{"replies to writes", configs{clientMemory(2 << 20)}, []fabric.Rule{distantReplies}, []crowd{workers}, everyKind},
		{"stored replies", configs{fewStoredReplies}, []fabric.Rule{slowCommits}, []crowd{relayed}, pops},
		{
			"stalled commits", nil, []fabric.Rule{{To: memetcd.Host, Delay: 800 * time.Millisecond}},
			[]crowd{{name: "workers", clients: 8, turn: single(rotate), pause: time.Second}}, pops,
		},
		{"append queue", configs{useSmallHead}, []fabric.Rule{slowCommits}, []crowd{loaders}, pops},
		{"log head", configs{useSmallHead}, []fabric.Rule{{To: mems3.Host, Delay: 100 * time.Millisecond}}, []crowd{writers}, pops},
		{"append queue and replies", configs{memory, useSmallHead}, []fabric.Rule{distantReplies, slowCommits}, []crowd{readers, loaders}, pops},
		{
			"three gates", configs{memory, useSmallHead, fewStoredReplies}, []fabric.Rule{distantReplies, slowCommits},
			[]crowd{readers, loaders, relayed}, pops,
		},
	}
}

func TestBusyGatesServeEveryClient(t *testing.T) {
	for _, r := range rushes() {
		t.Run(r.name, func(t *testing.T) {
			if err := r.stage(t, totalLaps); err != nil {
				t.Error(err)
			}
		})
	}
}

func (r rush) stage(t *testing.T, length float64) (damage error) {
	return stageGate(t, gate{configure: func(c *node.Config) {
		for _, configure := range r.configure {
			configure(c)
		}
	}}, func(s *gateScene) error { return r.run(s, length) })
}

// run lets the crowds do length laps. Any turn of any client that takes more than mostLaps is damage, and ends the run.
func (r rush) run(s *gateScene, length float64) (damage error) {
	large, job := strings.Repeat("x", 400<<10), strings.Repeat("x", largeJob)
	s.must(
		"SET small x", request("SET", "large", large), request("HSET", "hash", "field", large), request("RPUSH", "ring", large),
		request("SET", "job", job), request("RPUSH", "jobs", job), request("RPUSH", "own", job),
	)
	defer s.Fabric.Add(r.delays...)()

	// The slowest crowd counts the laps, because a command that needs its gate cannot be faster.
	turns := make([]atomic.Int64, len(r.crowds)+len(r.others))
	laps := func() float64 {
		least := math.Inf(1)
		for i, c := range r.crowds {
			least = min(least, float64(turns[i].Load())/float64(c.clients))
		}
		return least
	}

	ctx, stop := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	var clients []*regular
	far := s.Process(distantHost, Cluster).Network
	for i, c := range slices.Concat(r.crowds, r.others) {
		for range max(c.clients, 1) {
			client := &regular{
				crowd: c, dial: s.Admin.Network.DialContext, addr: s.primary.Addr,
				rand: rand.New(rand.NewPCG(1, uint64(len(clients)))), laps: laps, turns: &turns[i],
			}
			if c.distant {
				client.dial = far.DialContext
			}
			if c.forwarded {
				client.addr = s.via.PrimaryAddr
			}
			clients = append(clients, client)
			running.Go(func() { client.run(ctx) })
		}
	}
	starves := func(c *regular) bool { return c.longestTurn() > mostLaps }
	for began := time.Now(); laps() < length && !slices.ContainsFunc(clients, starves); {
		if time.Since(began).Seconds() >= secondsPerLap*(laps()+1) {
			damage = fmt.Errorf("the crowds have done only %.1f laps", laps())
			break
		}
		time.Sleep(moment)
	}
	stop()
	running.Wait()

	var longest float64
	for _, c := range clients {
		if c.err != nil {
			damage = errors.Join(damage, fmt.Errorf("%s: %w", c.name, c.err))
		}
		if starves(c) {
			damage = errors.Join(damage, fmt.Errorf("%s: a turn took %.1f laps", c.name, c.longestTurn()))
		}
		longest = max(longest, c.longestTurn())
	}
	s.t.Logf("the longest turn took %.1f of %.1f laps", longest, laps())
	if waits := s.waits(); damage == nil && waits < totalLaps {
		s.t.Errorf("the gate was not busy: commands have waited %d times", waits)
	}
	return damage
}

// A regular is one client of a crowd.
type regular struct {
	crowd
	dial  func(ctx context.Context, network, addr string) (net.Conn, error)
	addr  string
	rand  *rand.Rand
	laps  func() float64
	turns *atomic.Int64 // of its crowd
	err   error

	mu      sync.Mutex
	waiting bool    // in a turn
	began   float64 // the lap in which its present turn did
	longest float64 // of its finished turns, in laps
}

// longestTurn is in laps. The present turn counts although it is unfinished.
func (c *regular) longestTurn() float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting {
		return max(c.longest, c.laps()-c.began)
	}
	return c.longest
}

// beginTurn does nothing for a client that has reconnected in the middle of one.
func (c *regular) beginTurn() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.waiting {
		c.waiting, c.began = true, c.laps()
	}
}

func (c *regular) endTurn() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting, c.longest = false, max(c.longest, c.laps()-c.began)
	c.turns.Add(1)
}

// run takes turns until ctx ends.
func (c *regular) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.beginTurn()
		err := c.visit(ctx)
		if ctx.Err() == nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			c.err = err
			return
		}
	}
}

// visit takes turns on one connection, until an error.
func (c *regular) visit(ctx context.Context) error {
	conn, err := c.dial(ctx, "tcp", c.addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	replies := bufio.NewReaderSize(conn, 64<<10)
	for {
		if c.patience > 0 {
			_ = conn.SetDeadline(time.Now().Add(c.patience)) // never fails in memory
		}
		for _, p := range c.turn {
			if err := p.exchange(conn, replies); err != nil {
				return err
			}
		}
		c.endTurn()

		pause := c.pause
		if c.clients == 0 {
			pause = 4 * moment // one that never waits must not become a crowd
		}
		time.Sleep(time.Duration(c.rand.Int64N(int64(pause) + 1)))
		c.beginTurn()
	}
}

func (p pipeline) exchange(w io.Writer, replies *bufio.Reader) error {
	if _, err := io.WriteString(w, strings.Join(p, "\r\n")+"\r\n"); err != nil {
		return err
	}
	for _, request := range p {
		if err := skipReply(replies); err != nil {
			return fmt.Errorf("%.40q: %w", request, err)
		}
	}
	return nil
}

// skipReply reads a reply without keeping it. No key is ever empty, so nil is an error.
func skipReply(r *bufio.Reader) error {
	line, err := r.ReadString('\n')
	if err != nil {
		return err
	}
	n, _ := strconv.Atoi(strings.TrimSpace(line[1:]))
	switch {
	case line[0] == '-' || n < 0:
		return fmt.Errorf("the reply is %q", line)
	case line[0] == '$':
		_, err = r.Discard(n + len("\r\n"))
	case line[0] == '*':
		for ; n > 0 && err == nil; n-- {
			err = skipReply(r)
		}
	}
	return err
}
