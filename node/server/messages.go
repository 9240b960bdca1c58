package server

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// A replica asks the primary for the messages that are published there, over the channel between nodes. It gets
// them as requests are sent: the entry of the log that was the last when the message was published, its kind,
// channel and text (broker.Stream). One that does not keep up is cut by the limit for the output of replicas,
// and asks again. In the other direction it sends only acknowledgements: the last entry applied, in 8 big-endian bytes.

// lastWords is how long what is left to be told may take when the term is over.
const lastWords = time.Second

// beTold answers another node that wants to hear of the messages of a term, and leaves the connection to that.
func (c *conn) beTold(t *tlsConn, p channel.Passed) error {
	epoch, refused := p.Messages, ""
	if c.srv.nodes.Begin(epoch); !c.srv.nodes.Leads(epoch) {
		refused = channel.ErrNotPrimary.Error()
	}
	if err := errors.Join(channel.Answer(t, refused), t.SetDeadline(time.Time{})); err != nil {
		return err
	}
	if refused != "" {
		return io.EOF
	}
	req := broker.StreamRequest{Markers: p.Markers, After: p.After}
	if p.Acks {
		req.AckKey = channel.PeerKey(t.ConnectionState())
	}
	c.onward = func() { c.srv.tellMessages(t, req) }
	return errMoved
}

// tellMessages tells another node of messages until one of the two ends it.
func (s *Server) tellMessages(nc net.Conn, req broker.StreamRequest) {
	r := &told{srv: s}
	r.out = newOutput(nc, r)
	defer r.out.close()
	defer context.AfterFunc(s.ctx, func() { r.out.end(net.ErrClosed) })()
	if req.AckKey != "" {
		r.hungUp = make(chan struct{})
		defer close(r.hungUp)
	}
	ack, stop := s.engine.Broker.Stream.Serve(r, req)
	defer stop()
	err := readAcks(nc, ack)
	s.log.Debug("a node is not told of messages any more", "addr", nc.RemoteAddr(), "err", errors.Join(r.out.over(), err))
}

func readAcks(r io.Reader, ack func(seq uint64)) error {
	for b := make([]byte, 8); ; ack(binary.BigEndian.Uint64(b)) {
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
	}
}

// told is another node as the broker knows it.
type told struct {
	srv *Server
	out *output
	// hungUp is closed when a replica that acknowledges entries has left; nil for others. End waits for it, because a
	// late acknowledgement would reset a closed connection and discard the last messages.
	hungUp chan struct{}
}

// Push implements push.Conn.
func (r *told) Push(b []byte, seq, generation uint64) {
	digits := strconv.FormatUint(seq, 10)
	head := "*4\r\n$" + strconv.Itoa(len(digits)) + "\r\n" + digits + "\r\n"
	r.out.push(append([]byte(head), b...), seq, &r.srv.engine.Commits, generation)
}

// End implements broker.ReplicaConn: what was pushed before is sent still, if it is committed.
func (r *told) End(err error) bool {
	r.srv.wg.Go(func() {
		r.out.drain(lastWords)
		if r.hungUp != nil {
			select {
			case <-r.hungUp:
			case <-time.After(lastWords):
			}
		}
		r.out.end(err)
	})
	return true
}

// As an outputOwner it has a limit, and counts as no client.

func (r *told) outputLimit() OutputLimit { return r.srv.cfg.outputLimit(ClassReplica) }
func (r *told) account() *flow.Account   { return nil }
func (r *told) sent(int)                 {}
func (r *told) alone()                   {}
