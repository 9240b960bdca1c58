package relay

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/relay/resume"
)

const (
	// lingerTime is how long a client has to close its side after the last reply.
	lingerTime = time.Second
	// watchAfter is how long a client waits for a node before it is worth a goroutine that reads it.
	watchAfter = 10 * time.Millisecond
	// maxReadAhead is how many bytes that goroutine keeps. It does not see a hang-up after more.
	maxReadAhead = 64 << 10
	// halfCloseWithin is how soon after the last request the end of the input counts as a half-close.
	halfCloseWithin = 200 * time.Millisecond
)

var errClientGone = errors.New("the client did not wait for a node")

// hangUp closes a client's connection, whose link is closed. awaitReader waits for the goroutine that reads the client.
// A request that reached a closed socket would reset it and discard the last replies, so the client gets time to leave.
func (r *Relay) hangUp(c *Client, v *conversation, awaitReader func()) {
	defer c.Conn.Close()
	_ = c.Conn.SetReadDeadline(longPast) // it fails only if reads do
	awaitReader()
	half, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil || v.drained.Load() { // a drained client is idle, and may not notice for long
		return
	}
	if c.Conn.SetReadDeadline(time.Now().Add(lingerTime+r.cfg.slack)) == nil {
		_, _ = io.Copy(io.Discard, c.Conn)
	}
}

// gaveUp reports whether a waiting client will read no reply, given that its input has ended with err after so much
// silence. TCP shows a close and a half-close alike, but a client half-closes right after its last request, and closes
// after its timeout.
func gaveUp(err error, silence time.Duration) bool {
	orderly := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	return !orderly || silence > halfCloseWithin
}

// reachUnlessGone is reach for a client that is new or has moved. It fails if the client gives up meanwhile: its
// requests must not run, because it may have repeated them, and would never get what they pop.
func (r *Relay) reachUnlessGone(c *Client) (dialed, error) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	result := make(chan bool, 1)
	watcher := time.AfterFunc(watchAfter, func() {
		gone := c.readAhead()
		if gone {
			cancel()
		}
		result <- gone
	})
	link, err := r.reachNext(ctx, c)
	if watcher.Stop() {
		return link, err
	}
	_ = c.Conn.SetReadDeadline(longPast) // it fails only if reads do
	if gone := <-result; !gone {
		_ = c.Conn.SetReadDeadline(time.Time{})
		return link, err
	}
	if link.up != nil {
		link.up.Close()
		r.leave(link.to)
	}
	if len(c.Early) > 0 {
		r.countClose(resume.ClientGone)
	}
	return dialed{}, errClientGone
}

// readAhead adds the client's input to c.Early until the read deadline, and reports whether the client has given up.
func (c *Client) readAhead() (gone bool) {
	buf := make([]byte, sayBuffer)
	for !c.done && len(c.Early) < maxReadAhead {
		since := time.Now()
		n, err := c.Conn.Read(buf)
		c.Early = append(c.Early, buf[:n]...)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return false
		}
		if c.done = err != nil; c.done {
			return gaveUp(err, time.Since(since))
		}
	}
	return false
}
