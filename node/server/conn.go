package server

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

// The life of a request on its connection. converse repeats these steps:
//
//	fill          (read.go)       read what has arrived, or leave the client to its loop until something does
//	runBuffered   (pipeline.go)   parse the whole commands into a batch
//	runBatch      (pipeline.go)   advance through the batch, and wait where the engine says that a command must
//	execute       (execute.go)    take the engine's lock, and call Engine.Run for as many commands as is fair
//	respond       (respond.go)    without the lock, check the lease; send replies, or hold them until their commit
//
// The connection does not wait for a write's commit. It reads and runs further commands, so that a pipeline's writes
// share an entry of the log. The output sends the held replies, in order, when engine.Commits releases them.

// How long a connection takes to end.
const (
	// quitGrace is how long a connection that said goodbye waits for its
	// held replies to be committed and sent.
	quitGrace = 5 * time.Second
	// refusalGrace replaces it for a resumable connection that the node closes. Its client still waits for those replies.
	refusalGrace = 30 * time.Second
	// lingerTime is how long such a client has to leave.
	lingerTime = time.Second
	// halfCloseGrace is how long a connection waits for commits, searches and holds after its input has ended.
	// The client may be gone, and such connections must not pile up while the log stalls.
	halfCloseGrace = 30 * time.Second
)

// errGoodbye: the conversation is over: QUIT, CLIENT KILL of itself, or bytes
// that are no commands.
var errGoodbye = errors.New("node: conversation ended")

// conn is one client's connection. Whoever serves it, one goroutine at a time, alone uses what is not said to be for
// others.
type conn struct {
	srv          *Server
	nc           net.Conn
	session      *engine.Session
	rd           *resp.Reader // nil while it is parked and idle, see silent
	out          *output
	bufferSize   atomic.Int64 // of the reader, for CLIENT LIST
	received     atomic.Int64 // bytes in it
	heard        atomic.Int64 // bytes that were ever read
	mem          flow.Account
	reserved     int64                 // the size that the reader's buffer may grow to, see reserveInput
	waits        atomic.Pointer[waits] // nil: it has never waited
	awaitsClient atomic.Bool           // its goroutine waits for a request or a key, and not for the node
	deadline     atomic.Bool           // a read deadline may be set
	forPrimary   atomic.Bool           // the client has come to the primary, see Arrival
	newLimits    atomic.Bool           // CONFIG SET changed the protocol's limits
	reading      atomic.Bool           // it waits for the client to say something
	woken        atomic.Bool           // by MoveOn
	parked       atomic.Bool           // it is left to the loop
	silence      atomic.Int32          // for how many seconds, see lookAfter
	known        bool                  // it has said something, see meet
	unopened     bool                  // a stream whose loop has yet to read its hello
	forwarded    bool                  // by a relay or another node
	class        linkClass             // what it counts toward

	early  []byte                                  // what the client has said before it came here
	moved  func(net.Conn, json.RawMessage, []byte) // see Arrival
	onward func()                                  // the client goes on elsewhere, on the same connection
	pace   pace

	loop    *loop        // serves it while nobody has to wait for the client; nil: it has a goroutine
	watched *poller.Conn // the socket of nc, if a loop serves it or has
	driver  *driver      // the goroutine that serves it now is a loop's; nil: its own

	*batch // being executed, or suspended
}

// converse runs the commands that have been read, if err is nil, and reads on until the conversation ends, or the
// client is left to its loop (errParked).
func (c *conn) converse(err error) error {
	if err == nil && !c.known {
		c.known = true
		err = c.meet()
	}

	for {
		if err == nil {
			err = c.serveBuffered()
			if err != nil {
				return err
			}
		} else {
			if err == errParked {
				return err // another goroutine may be serving the client by now, so we must not touch c
			}
			// A planned failover interrupts a read with an error, see wakeToMove. Any other error is the end.
			woken := c.woken.Swap(false)
			if !woken {
				return err
			}
			if c.mustMove() {
				return c.move(0)
			}
			// The node is the primary again, so the client stays.
		}
		err = c.fill()
	}
}

// serveBuffered runs the commands that have been read, and gives back their batch unless the loop will resume it.
func (c *conn) serveBuffered() error {
	err := c.runBuffered()
	switch err {
	case errSuspended:
		return c.suspend()
	case errGrouped:
		return c.joinGroup()
	}

	c.session.LeaveGate()
	c.received.Store(int64(c.rd.Buffered()))
	if c.halfClosed() && (err == nil || endOfInput(err)) {
		// No more commands will come, but the client may still read its replies.
		c.out.finish(time.Until(c.finishBy))
		err = io.EOF
	}
	c.batch.release()
	c.batch = nil
	if err != nil {
		return err
	}

	c.trim()
	return nil
}

// sayGoodbye ends the conversation once the client has its replies.
func (c *conn) sayGoodbye() error {
	if l := c.link(); l != nil {
		l.end(errGoodbye)
	}
	c.out.drain(quitGrace)
	c.linger()
	return errors.Join(errGoodbye, c.protocolErr)
}

// linger waits until the client has left as well, so that it gets the last reply: if the connection were
// closed while something arrives, it would be reset.
func (c *conn) linger() {
	c.alone()
	half, ok := c.nc.(interface{ CloseWrite() error })
	if !ok || c.out.over() != nil || half.CloseWrite() != nil {
		return
	}
	c.nc.SetReadDeadline(time.Now().Add(lingerTime))
	io.Copy(io.Discard, c.nc)
}
