package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Workload is one kind of use of a shard.
type Workload interface {
	// Name is one word, part of its keys and of reports.
	Name() string
	// Clients is how many clients run it at once.
	Clients() int
	// Run is client number n, until ctx ends.
	Run(ctx context.Context, n int, c *Client)
	// Check judges the whole history after all clients have ended and the shard
	// is healed. c is connected to the primary. What it finds it adds to the
	// round's violations; the error is for what kept it from judging.
	Check(ctx context.Context, c *Client) error
	// Operations is how many operations were recorded and are judged.
	Operations() int
}

// Login is a user and its password. With the zero Login, clients do not log in.
type Login struct{ User, Password string }

// Env is what the clients of one round share.
type Env struct {
	Targets []Target
	Cluster *Cluster // nil: one standalone shard; see UseCluster
	// Ports reach the primary by way of whichever node; one in PortEvery clients of the primary keeps to
	// them, by default every second. There may be none.
	Ports     []Target
	PortEvery int
	Prefix    string // of all keys of the round
	Seed      uint64
	Think     time.Duration // mean pause of a client between two requests
	// Patience is how long a connection without a timeout may stay unanswered once the clients are told to end.
	Patience time.Duration

	// Dial opens all connections; by default over TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Login is that of all connections.
	Login Login
	// Written counts the acknowledged writes of Clients.
	Written atomic.Int64

	FieldExpiry bool // the targets have HSETEX and its kin
	Clock       *Clock
	Answers     *Answers
	Trace       *Trace // nil: nothing is written down
	*Violations
	// PutBacks counts the beginnings and ends of times in which etcd has an earlier state.
	PutBacks atomic.Int64

	slowdown    atomic.Pointer[slowdown]
	scripts     bool
	connections atomic.Int64
	requested   chan Weight // see RequestTransfer
	mu          sync.Mutex
	processes   int
}

// Think is Env.Think by default: with it the clients keep two cores busy.
const Think = 10 * time.Millisecond

// NewEnv is an Env whose clock starts now.
func NewEnv(targets []Target, prefix string, seed uint64) *Env {
	e := &Env{
		Targets: targets, Prefix: prefix, Seed: seed, PortEvery: 2, Think: Think, Patience: time.Minute, Dial: new(net.Dialer).DialContext,
		Clock: NewClock(), Answers: &Answers{}, Violations: NewViolations(), requested: make(chan Weight),
	}
	e.SlowDown(1)
	return e
}

// slowdown is the factor by which the clients' pauses are stretched.
type slowdown struct {
	factor  int
	changed chan struct{}
}

// SlowDown multiplies every pause of the clients, between requests and between looks for the primary, by a
// factor. The pauses under way begin again.
func (e *Env) SlowDown(factor int) {
	if old := e.slowdown.Swap(&slowdown{factor, make(chan struct{})}); old != nil {
		close(old.changed)
	}
}

func (e *Env) newProcess() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.processes++
	return e.processes
}

// NewClient is a client of the primary.
func (e *Env) NewClient() *Client {
	id := e.newProcess()
	c := &Client{
		env: e, process: id, at: id, byPort: len(e.Ports) > 0 && id%e.PortEvery == 0, pause: lookAround, replyIn: replyTimeout, pingIn: replyTimeout,
		Rand: rand.New(rand.NewPCG(e.Seed, uint64(id))),
	}
	if e.Cluster != nil {
		c.router = newRouter()
	}
	return c
}

// NewReplicaClient is a client that stays with one node and accepts reads that
// are behind.
func (e *Env) NewReplicaClient(t Target) *Client {
	c := e.NewClient()
	c.only = &t
	if c.router != nil {
		c.router.position = slices.Index(e.Targets, t)
	}
	return c
}

// Report adds a violation found now.
func (e *Env) Report(workload, format string, args ...any) {
	e.Add(Violation{At: e.Clock.Now(), Workload: workload, What: fmt.Sprintf(format, args...)})
}

// reportError adds a violation when the server answered command with an error
// that it had no reason for, and tells whether it did.
func (e *Env) reportError(workload string, r Result, command ...any) bool {
	if r.Outcome != Done || r.Err == nil {
		return false
	}
	e.Report(workload, "%s was answered with %v", strings.TrimSpace(fmt.Sprintln(command...)), r.Err)
	return true
}

// Run runs all clients of the workloads until ctx ends and all of them have
// returned.
func (e *Env) Run(ctx context.Context, all []Workload) {
	var wg sync.WaitGroup
	for _, w := range all {
		for n := range w.Clients() {
			c := e.NewClient()
			wg.Go(func() {
				defer c.Close()
				w.Run(ctx, n, c)
			})
		}
	}
	wg.Wait()
}

// key names a key of the round.
func (e *Env) key(workload string, parts ...any) string {
	return e.Prefix + workload + ":" + fmt.Sprint(parts...)
}

// keyLife is how long a key is used before another takes its place.
const keyLife = 5 * time.Second

// generation numbers the lives of keys, the same for all clients of a round.
func (e *Env) generation() int64 { return e.Clock.Now() / int64(keyLife) }
