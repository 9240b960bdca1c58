package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// A sidecar that cannot reach the primary sends new clients to another relay, as ordinary connections. That relay
// resumes them in a failover. A connection never enters or leaves a detour, because only a node can hand over its
// session. So no byte is sent on two paths, and a connection changes its path only by being closed.

const (
	// silentOnDetour replaces silentFor for another relay, whose clients cannot be resumed if it is taken for lost.
	silentOnDetour = 5 * time.Second
	// returnEvery is the pause between two checks whether a client that should leave a detour is idle.
	returnEvery = 50 * time.Millisecond
)

// Detour is a Target that is another relay, and no node.
type Detour struct {
	// Dial connects as a client does. The result must have a method CloseWrite.
	Dial func(ctx context.Context) (net.Conn, error)
	// Obsolete waits until the primary can be reached directly, or fails with ctx.
	Obsolete func(ctx context.Context) error
}

// Detoured is the number of clients that are connected through another relay.
func (r *Relay) Detoured() int { return int(r.detoured.Load()) }

// dialDetour is dial for another relay. It sends nothing of the client's, so it can be tried again.
func (r *Relay) dialDetour(ctx context.Context, to *upstream, login *channel.Login) (dialed, error) {
	ctx, cancel := context.WithTimeout(ctx, silentOnDetour)
	defer cancel()
	nc, err := to.Detour.Dial(ctx)
	if err != nil {
		return dialed{}, err
	}
	if login != nil {
		if err := logInOnDetour(ctx, nc, login); err != nil {
			nc.Close()
			return dialed{}, err
		}
	}
	return dialed{up: nc.(uplink), to: to}, nil
}

// passOnDetour copies both ways until one side ends, the other relay is lost, or the client has left an obsolete detour.
func (r *Relay) passOnDetour(c *Client, v *conversation, link dialed) error {
	r.detoured.Add(1)
	defer r.detoured.Add(-1)
	defer r.leave(link.to)
	up := link.up
	v.up.Store(&up)
	defer v.up.Store(nil)
	defer context.AfterFunc(link.to.ctx, func() { abort(up) })()
	defer context.AfterFunc(r.ctx, func() { c.Conn.Close() })()

	var saying, returning sync.WaitGroup
	saying.Go(func() {
		_ = r.say(c, v, up, nil) // the reader of the replies notices an error too
		if !c.done {
			// A half-close lets each request that was sent get its reply. The others never run.
			_ = up.CloseWrite()
		}
	})
	ctx, cancel := context.WithCancel(r.ctx)
	returning.Go(func() {
		if awaitReturn(ctx, link.to.Detour, v) == nil {
			_ = c.Conn.SetReadDeadline(longPast) // ends say
		}
	})

	err := copyPlainReplies(c.Conn, up, v)
	cancel()
	returning.Wait()
	abort(up)
	r.hangUp(c, v, saying.Wait)
	return errors.Join(errEnded, err)
}

// awaitReturn waits until a detour is obsolete, and its client seems to be between two commands.
func awaitReturn(ctx context.Context, d *Detour, v *conversation) error {
	for {
		if err := d.Obsolete(ctx); err != nil {
			return err
		}
		if v.quiet(time.Now()) {
			return nil
		}
		if err := backoff.Sleep(ctx, returnEvery); err != nil {
			return err
		}
	}
}

// copyPlainReplies is hear for a connection without frames.
func copyPlainReplies(client, up net.Conn, v *conversation) error {
	buf := make([]byte, sayBuffer)
	for {
		n, readErr := up.Read(buf)
		if n > 0 {
			v.hears() // before the write, or it could hide the client's next request
			if _, err := client.Write(buf[:n]); err != nil {
				return err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return nil
		}
		if readErr != nil {
			return readErr
		}
	}
}

// abort closes a connection and discards its unsent requests. The kernel would deliver them when a network fault ends,
// and they could then overwrite what the client has written since.
func abort(nc net.Conn) {
	if tcp := socketOf(nc); tcp != nil {
		_ = tcp.SetLinger(0) // it fails if the socket is closed
	}
	nc.Close()
}
