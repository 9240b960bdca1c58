package sim

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// This file has a way to close each gate at which a command can wait. The checks are in gates_closed_test.go, and
// those with clients that keep a gate busy in gates_busy_test.go.

// Sizes in bytes.
const (
	// largeJob is more than a connection may hold without waiting.
	largeJob = 70 << 10
	// hugeValue does not fit into a connection's buffers, so it stays in the node while its client does not read.
	hugeValue = 700 << 10
	// smallHead is a log head that throttles writes from 1.5 MiB, and has an append queue of 1 MiB.
	smallHead = 2 << 20
	// uploadMemory has room for one upload, but not for two.
	uploadMemory = 400 << 10
	uploadSize   = uploadMemory * 5 / 8
	// uploadStart takes an upload past the small steps by which its buffer grows, each of which may wait.
	uploadStart = 32 << 10
)

// moment is enough for a request to arrive and for a healthy commit.
const moment = 10 * time.Millisecond

// A gate is a reason for which a command waits.
type gate struct {
	name      string
	configure func(*node.Config)
	// shut closes the gate. The writes run just before or after that, whichever the gate allows.
	shut func(s *gateScene, writes ...string) (open func())
	// shutTakes bounds the duration of shut. staysShut is how long commands then wait, which must be less than the
	// node's patience with whatever keeps the gate closed.
	shutTakes, staysShut time.Duration

	jobSize       int  // of an element whose pop waits
	forwardedOnly bool // direct clients do not wait
	holdsWrites   bool // every write waits
	holdsReads    bool // a read of a job waits, and not only its pop
	scripted      bool // a pop waits here if it is in a script
	heavy         bool // a client waits here if it has had a large reply, which bars it from the light lane
	backlog       bool // a client waits here if it has an unread reply
	upload        bool // a client waits here if it sends a large request
}

var gates = []gate{
	{
		name: "replies", configure: clientMemory(2 << 20), shut: stallReaders,
		shutTakes: 200 * time.Millisecond, staysShut: 700 * time.Millisecond, jobSize: largeJob, holdsReads: true,
	},
	{
		name: "light replies", configure: clientMemory(2 << 20), shut: stallReaders,
		shutTakes: 200 * time.Millisecond, staysShut: 700 * time.Millisecond, jobSize: largeJob, holdsReads: true, scripted: true,
	},
	{
		name: "pipelines", configure: clientMemory(8 << 20), shut: stallReaders,
		shutTakes: 300 * time.Millisecond, staysShut: 700 * time.Millisecond, jobSize: largeJob, holdsReads: true, backlog: true,
	},
	{
		name: "requests", configure: clientMemory(uploadMemory), shut: stallUploads,
		shutTakes: 100 * time.Millisecond, staysShut: 700 * time.Millisecond, holdsReads: true, upload: true,
	},
	{
		name: "replies to writes", configure: clientMemory(4 << 20), shut: pauseWorkers,
		shutTakes: 200 * time.Millisecond, staysShut: 12 * time.Second, jobSize: largeJob, heavy: true,
	},
	{
		name: "light replies to writes", configure: clientMemory(4 << 20), shut: pauseScriptedWorkers,
		shutTakes: 200 * time.Millisecond, staysShut: 12 * time.Second, jobSize: largeJob, scripted: true,
	},
	{
		name: "stored replies", configure: fewStoredReplies, shut: withholdAcknowledgement,
		shutTakes: 100 * time.Millisecond, staysShut: 700 * time.Millisecond, jobSize: largeJob, forwardedOnly: true,
	},
	{
		name: "stalled commits", configure: func(*node.Config) {}, shut: stallCommits,
		shutTakes: 700 * time.Millisecond, staysShut: 2 * time.Second,
	},
	{
		// It opens before the commits count as stalled.
		name: "append queue", configure: useSmallHead, shut: fillAppendQueue,
		shutTakes: 50 * time.Millisecond, staysShut: 250 * time.Millisecond, holdsWrites: true,
	},
	{
		name: "log head", configure: useSmallHead, shut: fillHead,
		shutTakes: 200 * time.Millisecond, staysShut: 700 * time.Millisecond, holdsWrites: true,
	},
}

func clientMemory(limit int) func(*node.Config) {
	return func(c *node.Config) { c.MaxMemoryClients = strconv.Itoa(limit) }
}

func fewStoredReplies(c *node.Config) { c.StoredReplyBudget = tinyStoredReplies }

func useSmallHead(c *node.Config) {
	c.HeadLimit, c.SegmentSize, c.SegmentAge = smallHead, segmentSize, 100*time.Millisecond
}

// gateScene is a shard in which a gate can be closed.
type gateScene struct {
	*forwarding
	gate
	t     *testing.T
	admin *commandtest.Talker // at the primary
}

// stageGate returns the damage that a scenario has seen. A scenario that cannot reach the gate fails the test instead.
func stageGate(t *testing.T, g gate, scenario func(*gateScene) error) (damage error) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwardingWith(t, Options{Log: io.Discard}, func(c *node.Config) {
			c.LeaseTTL = time.Minute // outlasts every stall
			g.configure(c)
		})
		damage = scenario(&gateScene{forwarding: f, gate: g, t: t, admin: direct(t, f.Shard, f.primary)})
		if err := checkNoEviction(t, f.Shard); err != nil {
			t.Error(err)
		}
	})
	return damage
}

// request returns a command as a Talker sends it. Unlike an inline command, it may be long.
func request(args ...string) string { return strings.TrimSuffix(encodeCommand(args...), "\r\n") }

// must runs requests at the primary.
func (s *gateScene) must(requests ...string) {
	s.t.Helper()
	for _, r := range requests {
		if reply := s.admin.Get(r); strings.HasPrefix(reply, "-") {
			s.t.Fatalf("%.60q: %s", r, reply)
		}
	}
}

// start sends requests on a new connection to the primary, and gives them time to run. The replies stay unread.
func (s *gateScene) start(requests ...string) *commandtest.Talker {
	c := direct(s.t, s.Shard, s.primary)
	for _, r := range requests {
		c.Send(r)
	}
	time.Sleep(moment)
	return c
}

// waits is how often commands have begun to wait at the primary.
func (s *gateScene) waits() int { return infoNumber(s.t, s.primary, "total_client_waits") }

// stallUntilFull sends a request from new clients that read nothing, until one has to wait. The request may have a
// placeholder, which is different for each client of the scene.
func (s *gateScene) stallUntilFull(stalled string) (leave func()) {
	var clients []*commandtest.Talker
	for before := s.waits(); s.waits() == before; {
		if len(clients) == 20 {
			s.t.Fatalf("%d stalled clients have not closed the gate", len(clients))
		}
		clients = append(clients, s.start(strings.Replace(stalled, "<client>", fmt.Sprint(before, len(clients)), 1)))
	}

	// The queue is to start empty.
	clients[len(clients)-1].Conn.Close()
	time.Sleep(moment)
	return func() {
		for _, c := range clients {
			c.Conn.Close()
		}
	}
}

// stallReaders fills the clients' memory with replies. Those of HGETALL are probably small, so they also fill the
// room that is reserved for such commands.
func stallReaders(s *gateScene, writes ...string) (open func()) {
	s.must(request("HSET", "hash", "field", strings.Repeat("x", hugeValue)))
	open = s.stallUntilFull("HGETALL hash")
	s.start(writes...)
	return open
}

// stallUploads fills the clients' memory with requests that never end.
func stallUploads(s *gateScene, writes ...string) (open func()) {
	open = s.stallUntilFull(request("SET", "stalled", strings.Repeat("x", uploadMemory*3/4))[:uploadMemory/2])
	s.start(writes...)
	return open
}

// pauseWorkers fills the share of unread replies to writes.
func pauseWorkers(s *gateScene, writes ...string) (open func()) {
	s.must("DEL ring", request("RPUSH", "ring", strings.Repeat("x", hugeValue)))
	open = s.stallUntilFull("LMOVE ring ring LEFT RIGHT")

	before := s.waits()
	s.must("LINDEX ring 0")
	if s.waits() > before {
		s.t.Fatal("a large read has waited for paused workers")
	}
	s.start(writes...)
	return open
}

// pauseScriptedWorkers also fills the room for replies to writes that are probably small. A script
// is that only until it has had a large reply, so each worker has its own.
func pauseScriptedWorkers(s *gateScene, writes ...string) (open func()) {
	s.must("DEL ring", request("RPUSH", "ring", strings.Repeat("x", hugeValue)))
	open = s.stallUntilFull(`EVAL "return redis.call('LMOVE', KEYS[1], KEYS[1], 'LEFT', 'RIGHT') -- <client>" 1 ring`)
	s.start(writes...)
	return open
}

// withholdAcknowledgement fills the budget of stored replies with one that does not reach its relay.
func withholdAcknowledgement(s *gateScene, writes ...string) (open func()) {
	s.must(request("RPUSH", "unacknowledged", strings.Repeat("x", largeJob)))
	c := commandtest.Dialer{Dial: s.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(s.t, s.other.PrimaryAddr)
	open = s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: s.other.ID, Effect: fabric.Hold})
	c.Send("LPOP unacknowledged")
	time.Sleep(moment)
	s.start(writes...)
	return open
}

func (s *gateScene) holdCommits() (release func()) {
	return s.Fabric.Add(fabric.Rule{From: s.primary.ID, To: memetcd.Host, Effect: fabric.Hold})
}

func stallCommits(s *gateScene, writes ...string) (open func()) {
	open = s.holdCommits()
	s.start("INCR stalled")
	time.Sleep(600 * time.Millisecond)
	s.start(writes...)
	return open
}

// fillWith runs some writes in one transaction with a value that closes the gate to later ones.
func (s *gateScene) fillWith(value string, writes []string) {
	transaction := append([]string{"MULTI", request("SET", "filler", value)}, writes...)
	s.start(append(transaction, "EXEC")...)
}

func fillAppendQueue(s *gateScene, writes ...string) (open func()) {
	open = s.holdCommits()
	s.fillWith(strings.Repeat("x", smallHead/2+largeJob), writes)
	return open
}

// fillHead leaves the head between the level at which writes are throttled and that at which they are refused.
func fillHead(s *gateScene, writes ...string) (open func()) {
	open = s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Hold})
	for i := range 7 {
		s.must(request("SET", "filler", randomValue(smallHead/10, i)))
	}
	s.fillWith(randomValue(smallHead/10, 7), writes)
	return open
}

// job returns an element that starts with its name.
func (s *gateScene) job(name string) string { return name + "/" + strings.Repeat("x", s.jobSize) }

// pop returns a request that takes the first element of a list, and waits at the gate.
func (s *gateScene) pop(key string) string {
	if s.scripted {
		return `EVAL "return redis.call('LPOP', KEYS[1])" 1 ` + key
	}
	return "LPOP " + key
}

// A waiter is a client whose next request waits once the gate is closed.
type waiter struct {
	*commandtest.Talker
	scene   *gateScene
	earlier int  // replies that precede the one to that request
	begun   bool // it has sent the start of that request
}

// newWaiter must be called while the gate is open.
func (s *gateScene) newWaiter(forwarded bool) *waiter {
	w := &waiter{scene: s}
	if forwarded || s.forwardedOnly {
		w.Talker = s.connect()
	} else {
		w.Talker = direct(s.t, s.Shard, s.primary)
	}
	if s.heavy {
		s.must(request("HSET", "heavy", "field", s.job("")))
		w.Get("HGETALL heavy")
	}
	if s.backlog {
		s.must(fmt.Sprint("SETRANGE backlog ", hugeValue, " x"))
		w.Send("GET backlog")
		w.earlier++
		time.Sleep(moment)
	}
	return w
}

// beginPop returns what is left to send of a pop that waits exactly once. It must be called while the gate is open.
func (w *waiter) beginPop(key string) (rest string) {
	s := w.scene
	if !s.upload {
		return s.pop(key)
	}

	// The pop is the upload itself. A separate one would race with the next client's.
	r := request("EVAL", "return redis.call('LPOP', KEYS[1])", "1", key, strings.Repeat("x", uploadSize))
	if _, err := io.WriteString(w.Conn, r[:uploadStart]); err != nil {
		s.t.Fatal(err)
	}
	w.begun = true
	time.Sleep(moment)
	return r[uploadStart:]
}

// ask sends a request, and gives it time to arrive.
func (w *waiter) ask(r string) {
	if w.scene.upload && !w.begun {
		r = request("SET", "upload", strings.Repeat("x", uploadSize)) + "\r\n" + r
		w.earlier++
	}
	w.Send(r)
	time.Sleep(moment)
}

// wait is ask, and requires that the request waits.
func (w *waiter) wait(r string) {
	s := w.scene
	s.t.Helper()
	before := s.waits()
	w.ask(r)
	if s.waits() == before {
		s.t.Fatalf("%.60q has not waited", r)
	}
}

// halfClose ends the client's input, but lets it read.
func (w *waiter) halfClose() {
	if err := w.Conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		w.scene.t.Fatal(err)
	}
}

// answer returns the reply to the request, without the padding of jobs.
func (w *waiter) answer() string {
	for ; w.earlier > 0; w.earlier-- {
		w.Reply()
	}
	return strings.ReplaceAll(w.Reply(), w.scene.job(""), "")
}
