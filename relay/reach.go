package relay

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// dialed is a link to a node that has taken a client.
type dialed struct {
	up        uplink
	to        *upstream
	resumable bool
}

// reach connects to the node that a client has come for, and returns no link if that is this one. resuming, unless
// it is nil, completes each request.
//
// It works in a goroutine of its own. Dialing would double the caller's stack for as long as the client is connected,
// unless a TLS handshake has just done so.
func (r *Relay) reach(ctx context.Context, find func(context.Context) (Target, error), c *Client, resuming func(*channel.Passed)) (link dialed, err error) {
	if c.TLS && c.State == nil && resuming == nil {
		return r.dialUntilTaken(ctx, find, c, nil)
	}
	var wg sync.WaitGroup
	wg.Go(func() { link, err = r.dialUntilTaken(ctx, find, c, resuming) })
	wg.Wait()
	return link, err
}

func (r *Relay) dialUntilTaken(ctx context.Context, find func(context.Context) (Target, error), c *Client, resuming func(*channel.Passed)) (dialed, error) {
	var refusing Target
	var since time.Time
	full := 0
	if c.follow != nil {
		find = c.follow
	}
	for {
		t, err := find(ctx)
		if err != nil || t.Here {
			return dialed{}, err
		}
		if t.Epoch > 0 && t.Epoch == c.left {
			// It is about to let go of the shard. Asking it again and again would only hold it up.
			if err := t.Over(ctx); err != nil {
				return dialed{}, err
			}
			continue
		}
		to := r.join(t)
		p := channel.Passed{
			Epoch: t.Epoch, Client: c.Conn.RemoteAddr().String(), Local: c.Conn.LocalAddr().String(), TLS: c.TLS, State: c.State,
			Reader: r.cfg.Reader, Cluster: r.cfg.Cluster, Resumable: r.cfg.FindToResume != nil,
		}
		if r.cfg.Ports != nil {
			p.Ports, p.Shard = r.cfg.Ports(c), t.Shard
		}
		if resuming != nil {
			resuming(&p)
		} else if c.State == nil {
			p.Login = r.cfg.Login.forNewClient()
		}
		link, err := r.dial(ctx, to, c.lane, p)
		if p.Login != nil {
			r.cfg.Login.note(p.Login, err)
			c.loggedIn = time.Now()
		}
		if err == nil {
			r.forwarded.note()
			c.follow = t.Follow
			return link, nil
		}
		r.leave(to)
		if p.Login != nil && isLoginError(err) {
			return dialed{}, err
		}
		r.refusal.note(err)
		if errors.Is(err, channel.ErrFull) && c.State == nil && resuming == nil {
			if full++; t.Epoch > 0 || full == maxFullNodes {
				return dialed{}, err
			}
		}
		r.cfg.Logger.Debug("the node that was found does not take a client, trying again", "node", t.Addr, "err", err)
		if t.Key != refusing.Key || t.Epoch != refusing.Epoch {
			refusing, since = t, time.Now()
		}
		if awaitRetry(ctx, t, time.Since(since)) != nil {
			return dialed{}, err
		}
	}
}

// awaitRetry pauses before the next try at a node that has not taken a client for so long. Each try can cost both nodes
// a TLS handshake, and while etcd is unavailable a deposed primary remains the target. So the pause grows, but
// it ends when there is another target.
func awaitRetry(ctx context.Context, t Target, refusedFor time.Duration) error {
	paused, cancel := context.WithTimeout(ctx, min(refusedFor/2, tryAtLeastEvery))
	defer cancel()
	if err := backoff.Sleep(ctx, tryEvery); err != nil {
		return err
	}
	if paused.Err() == nil {
		_ = t.Over(paused)
	}
	return ctx.Err()
}
