package node

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
)

const (
	// askWithin bounds the asking for messages.
	askWithin = 2 * time.Second
	// askAgain is the pause after a primary could not be heard any more.
	askAgain = 200 * time.Millisecond
	// askRefused is that after it has refused: it may be of a version that tells of none.
	askRefused = time.Second
	// lastMessages is how long a primary whose term is over may still tell of what was published before.
	lastMessages = time.Second
	// lastMessagesBeforeTerm is how long a new primary that has subscribers waits for those messages.
	lastMessagesBeforeTerm = 250 * time.Millisecond
)

// hearMessages lets those who listen to channels here hear what is published at the primary, while that is another
// node.
func (n *Node) hearMessages(ctx context.Context) error {
	for {
		// A loading node could deliver nothing, and the primary would have to buffer its messages.
		if err := n.leader.Until(ctx, func() bool { return n.Role() != RoleLoading }); err != nil {
			return err
		}
		t, err := n.leader.Primary(ctx, func() bool { return n.leading.Load() != nil }, n.replicas)
		switch {
		case err != nil:
			return ctx.Err()
		case t.Here:
			err = n.leader.Until(ctx, func() bool { return n.leading.Load() == nil })
		default:
			err = n.hearFrom(ctx, t)
			n.log.Debug("the primary's messages are not heard any more", "primary", t.Addr, "err", err)
			err = awaitRetry(ctx, t, err)
		}
		if err != nil {
			return err
		}
	}
}

// awaitRetry waits until the stream of messages, which has ended with why, may be requested again:
// after a pause, or as soon as the primary's term is over.
func awaitRetry(ctx context.Context, t relay.Target, why error) error {
	if errors.Is(why, broker.ErrLastMessage) {
		return t.Over(ctx)
	}
	again := askAgain
	if errors.Is(why, channel.ErrRefused) {
		again = askRefused
	}
	paused, cancel := context.WithTimeout(ctx, again)
	defer cancel()
	_ = t.Over(paused)
	return ctx.Err()
}

// hearFrom hands on the messages of a primary until its term or the connection is over.
func (n *Node) hearFrom(ctx context.Context, t relay.Target) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dial, done := context.WithTimeout(ctx, askWithin)
	defer done()
	nc, err := n.identity.Dial(dial, t.Addr, t.Key)
	if err != nil {
		return err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	if err := nc.SetDeadline(time.Now().Add(askWithin)); err != nil {
		return err
	}
	req, ended := n.engine.Broker.Stream.BeginReceiving()
	defer ended()
	err = channel.Pass(nc, channel.Passed{
		Epoch: channel.NoTerm, Messages: t.Epoch, Markers: req.Markers, After: req.After, Acks: true,
		Client: nc.LocalAddr().String(), Local: nc.RemoteAddr().String(),
	})
	if err != nil {
		return err
	}
	if err := nc.SetDeadline(time.Time{}); err != nil {
		return err
	}
	go func() {
		if t.Over(ctx) == nil {
			_ = nc.SetDeadline(time.Now().Add(lastMessages))
		}
	}()
	rd := resp.NewReader(resp.Limits{})
	rd.SetAuthenticated(true)
	for first := true; ; {
		told, ok, err := rd.Next()
		if ok && first {
			// Only now: until its term began, the primary published by its feed, which must not wait for this stream.
			defer n.mesh.BeginStream(t.Key, broker.FeedFirst(told))()
			first = false
		}
		switch {
		case err != nil:
			return err
		case !ok:
			err = rd.Fill(nc)
		default:
			if err = n.engine.Broker.Stream.Receive(ctx, told); err == nil && broker.WantsAck(told) {
				// After an error, the last messages of the term may still be there to read.
				_, _ = nc.Write(binary.BigEndian.AppendUint64(nil, n.engine.AppliedSeq()))
			}
		}
		if err != nil {
			return err
		}
	}
}
