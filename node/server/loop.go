package server

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// An event loop serves the clients that have something to say one after the other, in one goroutine: to wake one
// for each client takes longer than most commands do. It does not wait for any of them. When it would have to, for
// a key, room in the log or a client that takes no more, its goroutine stays with that client, and another one goes
// on with the loop (conn.alone). So a connection is served by the same code whether a goroutine has come to it by a
// loop or is its own. Where nobody could know that a command takes long, the loop is taken away from its goroutine
// after a moment (relieve).
//
// All TCP connections on Linux are served that way, including TLS and clients that other nodes forward. A TLS
// handshake runs on the connection's own goroutine first. On other systems each connection keeps a goroutine.

const (
	// By default there is a loop for every cpusPerLoop CPUs, up to maxDefaultLoops. The other CPUs are for the log, the
	// collector and the kernel's networking, and all loops share one engine.
	cpusPerLoop     = 2
	maxDefaultLoops = 8
	// maxLoops is Redis's limit of io-threads.
	maxLoops = 128
	// stuckAfter is how long a loop's goroutine may take for one client, give or take as much.
	stuckAfter = 5 * time.Millisecond
	// restAfter is how often in a row nobody has said anything before the loops are left alone until somebody does.
	restAfter = 2
	// flushAfter is how many commands a loop answers before it writes its shared links, so that the relays deliver those
	// replies while it serves the other clients.
	flushAfter = 96
	// lookEvery is how often those who say nothing are looked at.
	lookEvery = time.Second
)

// errParked: the client has nothing to say and is left to its loop. Whoever served it has nothing to do with it
// any more.
var errParked = errors.New("node: the connection is left to its loop")

// loop serves many connections.
type loop struct {
	engine  *engine.Engine
	poller  *poller.Poller
	watcher *watcher
	wg      *sync.WaitGroup // of its goroutines

	mu         sync.Mutex
	driver     *driver       // who runs it
	ready      queue         // as the poller has reported them
	group      group         // taken from ready
	groupLimit time.Duration // groupTime, except in tests
	resumed    queue         // members of the last group; they go before the rest of ready
	afterGroup *conn         // has closed the group, and goes after its members

	sending struct {
		sync.Mutex
		outputs, spare []*output // with replies that may leave
	}
	joined []byte // for those; the driver's
}

// driver is a goroutine that runs a loop, or has until it stayed with a client.
type driver struct {
	loop  *loop
	turns atomic.Uint64 // odd while a client is served or a group runs
	seen  uint64        // turns when relieve looked last
	wrote bool          // since Wait: replies were held until a commit, or sent after one, or a client waits for etcd

	answered   int        // commands, since the loop has written its shared links
	invitation invitation // for the client that it serves
	group      group      // that it runs
}

// beginTurn and endTurn enclose work during which the loop may be taken from d.
func (d *driver) beginTurn() {
	d.turns.Add(1)
	d.loop.watcher.attend()
}

func (d *driver) endTurn() { d.turns.Add(1) }

// queue is clients in the order in which they are served.
type queue struct {
	conns  []*poller.Conn
	served int
}

func (q *queue) empty() bool { return len(q.conns) == 0 }

func (q *queue) pop() *conn {
	c := q.conns[q.served].Owner().(*conn)
	q.conns[q.served] = nil
	if q.served++; q.served == len(q.conns) {
		q.conns, q.served = q.conns[:0], 0
	}
	return c
}

// LoopsFor returns the number of event loops for a value of io-threads, where 0 is the default for so many CPUs.
func LoopsFor(ioThreads, cpus int) int {
	if ioThreads > 0 {
		return min(ioThreads, maxLoops)
	}
	return min(max(cpus/cpusPerLoop, 1), maxDefaultLoops)
}

// startLoops starts the configured number of loops; none where they are not supported.
func (s *Server) startLoops() {
	s.watcher.called = make(chan struct{}, 1)
	for range s.loopCount {
		p, err := poller.New()
		if err != nil {
			if !errors.Is(err, errors.ErrUnsupported) {
				s.log.Warn("an event loop is missing", "err", err)
			}
			break
		}
		l := &loop{engine: s.engine, poller: p, watcher: &s.watcher, wg: &s.driving, groupLimit: groupTime}
		s.loops = append(s.loops, l)
		l.start()
	}
	if len(s.loops) == 0 {
		return
	}
	s.driving.Add(1)
	go s.watchLoops()
}

// stopLoops ends them, after all connections.
func (s *Server) stopLoops() {
	for _, l := range s.loops {
		l.poller.Close()
	}
	s.driving.Wait()
	for _, l := range s.loops {
		if err := l.poller.Release(); err != nil {
			s.log.Warn("end an event loop", "err", err)
		}
	}
	s.loops = nil
}

// start gives the loop a new goroutine. l.mu is held, or nobody knows the loop yet.
func (l *loop) start() {
	l.driver = &driver{loop: l}
	l.wg.Add(1)
	go l.run(l.driver)
}

// run serves clients as long as the loop is d's.
func (l *loop) run(d *driver) {
	defer l.wg.Done()
	for c := l.next(d); c != nil; c = l.next(d) {
		if d.answered >= flushAfter {
			l.poller.RunTasks() // between two turns, the loop cannot be taken from d
			d.answered = 0
		}
		d.beginTurn()
		c.goOn(d)
		d.endTurn()
	}
}

// next waits for a client that has something to say; nil: the loop is somebody else's, or over.
func (l *loop) next(d *driver) *conn {
	for {
		if c, driving := l.nextReady(d); c != nil || !driving {
			return c
		}
		d.wrote = l.send() || d.wrote
		// The log's goroutine is what those wait for who have written. Who reads needs no other, and to let it go first
		// takes a tenth of the processor time of a GET.
		ready, err := l.poller.Wait(l.ready.conns, d.wrote)
		d.wrote, d.answered = false, 0
		if err != nil {
			return nil
		}
		l.ready.conns = ready
	}
}

// nextReady returns the next client that needs no waiting for, or nil, and whether the loop is still d's. It runs the
// group when no more clients can join.
func (l *loop) nextReady(d *driver) (c *conn, driving bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.driver == d && len(l.group.members) > 0 && (l.group.full() || l.afterGroup != nil || l.ready.empty()) {
		l.runGroup(d)
	}
	d.invitation = notInvited
	switch {
	case l.driver != d:
		return nil, false
	case !l.resumed.empty():
		return l.resumed.pop(), true
	case l.afterGroup != nil:
		c, l.afterGroup = l.afterGroup, nil
		return c, true
	case l.ready.empty():
		return nil, true
	}
	if c = l.ready.pop(); len(l.group.members) > 0 {
		d.invitation = mustJoin
	} else if !l.ready.empty() {
		d.invitation = mayOpenGroup
	}
	return c, true
}

// leave gives the loop to another goroutine, if it is d's still.
func (l *loop) leave(d *driver) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.driver == d {
		l.start()
	}
}

// relieve takes the loop from a goroutine that has served one client since the last call. It tells whether anybody was
// served since.
func (l *loop) relieve() (busy bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.driver
	turns := d.turns.Load()
	busy = turns%2 == 1 || turns != d.seen
	if turns%2 == 1 && turns == d.seen {
		l.start()
	}
	d.seen = turns
	return busy
}

// release has the loop send what may leave of o.
func (l *loop) release(o *output) {
	l.sending.Lock()
	l.sending.outputs = append(l.sending.outputs, o)
	l.sending.Unlock()
	l.poller.Wake()
}

// send sends the replies that may leave, as far as clients take them, and tells whether there are any.
func (l *loop) send() bool {
	l.sending.Lock()
	outputs := l.sending.outputs
	l.sending.outputs, l.sending.spare = l.sending.spare[:0], nil
	l.sending.Unlock()
	for _, o := range outputs {
		l.joined = o.sendReleased(l.joined)
	}
	clear(outputs)
	l.sending.Lock()
	l.sending.spare = outputs[:0]
	l.sending.Unlock()
	return len(outputs) > 0
}

// watcher is who looks after the loops. It rests while nobody has anything to say: a processor that wakes hundreds of
// times a second for nothing does not sleep.
type watcher struct {
	resting atomic.Bool
	called  chan struct{} // capacity 1: it is needed again
}

// attend is called by a loop when it begins to serve a client.
func (w *watcher) attend() {
	if w.resting.Load() && w.resting.CompareAndSwap(true, false) {
		w.called <- struct{}{}
	}
}

// watchLoops relieves loops, and looks at clients that say nothing.
func (s *Server) watchLoops() {
	defer s.driving.Done()
	relieve, look := time.NewTicker(stuckAfter), time.NewTicker(lookEvery)
	defer relieve.Stop()
	defer look.Stop()
	relieveAll := func() (busy bool) {
		for _, l := range s.loops {
			busy = l.relieve() || busy
		}
		return busy
	}
	for quiet := 0; ; {
		select {
		case <-relieve.C:
			if quiet++; relieveAll() {
				quiet = 0
			}
			if quiet < restAfter {
				continue
			}
			s.watcher.resting.Store(true)
			// Whoever has begun meanwhile may not have seen it.
			if relieveAll() && s.watcher.resting.CompareAndSwap(true, false) {
				quiet = 0
				continue
			}
			relieve.Stop()
		case <-s.watcher.called:
			quiet = 0
			relieve.Reset(stuckAfter)
		case <-look.C:
			s.each(func(c *conn) { c.lookAfter() })
		case <-s.ctx.Done():
			return
		}
	}
}

// adopt has a loop watch a client's connection, if one can, and returns the connection to use from now on.
func (s *Server) adopt(c *conn, nc net.Conn) net.Conn {
	if st, ok := nc.(*mux.Stream); ok {
		s.adoptStream(c, st)
		return st
	}
	t, overTLS := nc.(*tlsConn)
	if !overTLS {
		return s.watch(c, nc)
	}
	t.Rebind(newAtOnce(s.watch(c, t.Socket())))
	return t
}

// watch is adopt for a socket.
func (s *Server) watch(c *conn, nc net.Conn) net.Conn {
	tcp, ok := nc.(*net.TCPConn)
	if !ok || len(s.loops) == 0 {
		return nc
	}
	l := s.loops[int(s.nextID.Load())%len(s.loops)]
	watched, err := l.poller.Watch(tcp, c)
	if err != nil { // for want of a descriptor, most likely
		s.log.Debug("a client is served without an event loop", "err", err)
		return nc
	}
	c.loop, c.watched = l, watched
	return watched
}

// quit returns a connection to package net, for its next owner. c.nc and c.watched stay, because another goroutine
// may be waking the client at this moment.
func (c *conn) quit() (net.Conn, error) {
	if c.loop == nil {
		return c.nc, nil
	}
	c.alone()
	nc, err := c.watched.TCP()
	if err != nil {
		return nil, err
	}
	if t := c.tls(); t != nil {
		t.Rebind(newAtOnce(nc))
		nc = t
	}
	c.loop = nil
	c.out.speak(nc, nil)
	return nc, nil
}

// alone says that the goroutine is going to wait for this client: if it runs a loop, another one goes on with that.
func (c *conn) alone() {
	if d := c.driver; d != nil {
		c.driver = nil
		d.loop.leave(d)
	}
}

// goOn serves a client that was parked or suspended, or a new stream.
func (c *conn) goOn(d *driver) {
	c.driver = d
	if c.unopened {
		c.unopened = false
		c.srv.run(c, Arrival{})
		return
	}
	if c.batch != nil {
		c.finish(c.converse(nil))
		return
	}
	c.parked.Store(false)
	c.reading.Store(false)
	if c.rd == nil {
		c.rd = resp.NewReader(c.limits())
	}
	err := c.read()
	if err == poller.ErrNothing {
		err = c.silent()
	} else {
		c.silence.Store(0)
	}
	c.finish(c.converse(err))
}

// silent judges a client that lookAfter has found silent for long.
func (c *conn) silent() error {
	seconds := int64(c.silence.Load())
	if timeout := c.srv.cfg.Timeout.Load(); timeout > 0 && seconds > timeout && !c.session.Subscribed() {
		return os.ErrDeadlineExceeded
	}
	if c.tooRoomy(seconds) && c.rd.Buffered() == 0 && !c.rd.Discarding() {
		c.rd = nil
		c.bufferSize.Store(0)
		c.out.shrink()
		c.weigh()
	}
	return c.park()
}

// tooRoomy tells whether a client that has been silent for so long has a buffer all the same.
func (c *conn) tooRoomy(seconds int64) bool {
	return seconds > int64(idleAfter/time.Second) && c.bufferSize.Load() > 0 && c.received.Load() == 0
}

// park leaves the client to its loop until it says something.
func (c *conn) park() error {
	if c.deadline.Swap(false) {
		c.nc.SetReadDeadline(time.Time{})
	}
	if c.forPrimary.Load() {
		c.reading.Store(true)
		if c.mustMove() { // whoever said so may not have seen it read
			c.wakeToMove()
		}
	}
	c.driver = nil
	c.parked.Store(true)
	if t := c.tls(); t != nil && t.Buffered() {
		c.watched.Post() // the socket will not report what TLS has already read
	} else {
		c.watched.Park()
	}
	return errParked
}

// lookAfter is called every second. It has the loop look at a parked client that has been silent for too long.
func (c *conn) lookAfter() {
	if !c.parked.Load() {
		return
	}
	seconds := int64(c.silence.Add(1))
	if timeout := c.srv.cfg.Timeout.Load(); timeout > 0 && seconds > timeout || c.tooRoomy(seconds) {
		c.watched.Poke()
	}
}
