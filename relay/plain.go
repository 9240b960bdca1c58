package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// A link that is not resumable carries the client's bytes as they are, and ends with its node unless that moves the client.

// longPast is a read deadline that ends a read.
var longPast = time.Unix(1, 0)

// pass copies both ways until one side ends, or until the other node says that the client has to
// go on elsewhere: c is then as it is to go on.
func (r *Relay) pass(c *Client, v *conversation, up uplink, to *upstream) (moved bool, err error) {
	l := r.link(c, v, up)
	client := c.Conn
	v.up.Store(&up)
	defer v.up.Store(nil)
	defer up.Close()
	defer context.AfterFunc(to.ctx, func() { up.Close() })()
	defer context.AfterFunc(r.ctx, func() { client.Close() })()
	said := make(chan error, 1)
	go func() { said <- r.say(c, v, up, l) }()
	frames := channel.NewFrames(up)
	state, err := hear(client, v, frames, l)
	if err != nil {
		up.Close()
		r.hangUp(c, v, func() { <-said })
		return false, err
	}
	to.moving.Store(true)
	if err := r.takeBack(c, up, said, frames, state); err != nil || l == nil {
		return true, err
	}
	nc, err := l.client.unwatch()
	if err == nil {
		c.Conn = nc
	}
	return true, err
}

// hear copies replies to the client until the node moves it on, and returns the client's state. l may be nil.
func hear(client net.Conn, v *conversation, frames *channel.Frames, l *link) (state io.Reader, _ error) {
	for {
		if l != nil && !frames.Buffered() {
			if err := l.copyReplies(frames); err != nil {
				return nil, err
			}
		}
		kind, content, size, err := frames.Next()
		if err != nil || kind == channel.Moved {
			return content, err
		}
		if err := frames.Copy(client, size); err != nil {
			return nil, err
		}
		v.hears()
	}
}

// say sends what the client says until it has said all (c.done) or one side cannot go on. The
// error is that something was read from the client and not sent. l may be nil.
func (r *Relay) say(c *Client, v *conversation, up uplink, l *link) error {
	if len(c.Early) == 0 {
		v.hears() // it is owed nothing
	}
	_, err := up.Write(c.Early)
	c.Early = nil
	read := l.copyRequests
	if l == nil {
		buf := make([]byte, sayBuffer)
		read = func() ([]byte, error) {
			n, err := c.Conn.Read(buf)
			return buf[:n], err
		}
	}
	for err == nil && !c.done {
		b, readErr := read()
		if len(b) > 0 {
			v.says()
			_, err = up.Write(b)
			if l != nil {
				iobuf.Put(b)
			}
		}
		if errors.Is(readErr, os.ErrDeadlineExceeded) { // see takeBack
			return err
		}
		c.done = readErr != nil // also after a reset, or the node would keep the session
	}
	if err == nil {
		_ = up.CloseWrite() // it may still be answered
	}
	return err
}

// takeBack ends what is said to a node that has moved a client on, and takes what it has not
// executed.
func (r *Relay) takeBack(c *Client, up uplink, said <-chan error, frames *channel.Frames, state io.Reader) error {
	err := errors.Join(c.Conn.SetReadDeadline(longPast), up.SetDeadline(time.Now().Add(moveFor)))
	if err == nil {
		c.State, err = io.ReadAll(state)
	}
	if err != nil {
		up.Close()
	}
	if err = errors.Join(err, <-said); err != nil {
		return err
	}
	if err := c.Conn.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	if !c.done {
		if err := up.CloseWrite(); err != nil {
			return err
		}
	}
	for first := true; ; first = false {
		_, content, size, err := frames.Next()
		if errors.Is(err, io.EOF) && !first { // a node sends at least one frame, unless it has given up
			return nil
		}
		if err != nil {
			return err
		}
		b := make([]byte, size)
		if _, err := io.ReadFull(content, b); err != nil {
			return err
		}
		c.Early = append(c.Early, b...)
	}
}
