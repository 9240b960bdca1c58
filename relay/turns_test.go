package relay

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// sharedNode is a primary in memory that shares links, and its relay.
type sharedNode struct {
	t     *testing.T
	relay *Relay
	links atomic.Int32 // so far
	link  atomic.Pointer[net.Conn]

	stalls [2]progress // until when the first link sends nothing, and the later ones
}

// startSharedNode calls serve for each stream, after its hello.
func startSharedNode(t *testing.T, serve func(*mux.Stream, channel.Passed)) *sharedNode {
	n := &sharedNode{t: t}
	node, err := channel.NewIdentity()
	must(t, err)
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	id, err := channel.NewIdentityOn(pipeDialer(func(pipe net.Conn) {
		pipe = stalling{pipe, &n.stalls[min(n.links.Add(1)-1, 1)]}
		n.link.Store(&pipe)
		nc := abrupt{tls.Server(pipe, node.Accepting(func(string) bool { return true }))}
		if _, err := channel.Receive(nc); err != nil || channel.AnswerShared(nc) != nil {
			return
		}
		_ = mux.New(nc, nil, func(s *mux.Stream) {
			wg.Go(func() {
				defer s.Close()
				if p, err := channel.Receive(s); err == nil {
					serve(s, p)
				}
			})
		}).Run(context.Background())
	}))
	must(t, err)
	n.relay = start(t, func(c *Config) {
		c.Listener.Close()
		c.Find = func(context.Context) (Target, error) {
			return Target{Addr: "node:1", Key: node.Key(), Epoch: 1, Over: goesOn}, nil
		}
		c.Listener, c.Identity, c.FindToResume, c.Resumptions, c.Most = nil, id, c.Find, NewResumptions(nil), func() int { return 10_000 }
	})
	n.relay.loops.lanes = 1
	return n
}

// abrupt closes without an alert, for which a pipe has no buffer.
type abrupt struct{ *tls.Conn }

func (a abrupt) Close() error { return a.NetConn().Close() }

func (n *sharedNode) connect() net.Conn {
	client, accepted := net.Pipe()
	n.t.Cleanup(func() { client.Close() })
	n.relay.GoOn(&Client{Conn: addressed{accepted}})
	return client
}

// greet accepts a stream, sends replies, and discards its requests.
func greet(s *mux.Stream, replies string) {
	_ = channel.AnswerResumable(s)
	_, _ = io.WriteString(s, token("t")+confirm(0, replies))
	_, _ = io.Copy(io.Discard, s)
}

func TestResumptionsWaitWhileTheyAdvance(t *testing.T) {
	const clients, answerAfter = 3 * maxReaching, Patience * 6 / 10
	for _, advances := range []bool{true, false} {
		bubble.Test(t, func(t *testing.T) {
			var attempts atomic.Int32
			n := startSharedNode(t, func(s *mux.Stream, p channel.Passed) {
				if p.Resume == nil {
					greet(s, "")
				} else if attempts.Add(1); advances {
					time.Sleep(answerAfter)
					greet(s, "R")
				} else {
					_, _ = io.Copy(io.Discard, s)
				}
			})
			var resumed atomic.Int32
			var wg sync.WaitGroup
			for range clients {
				client := n.connect()
				wg.Go(func() {
					got, _ := client.Read(make([]byte, 1))
					resumed.Add(int32(got))
				})
			}
			synctest.Wait()
			(*n.link.Load()).Close()
			began := time.Now()
			if time.Sleep(answerAfter / 2); attempts.Load() != maxReaching {
				t.Errorf("%d attempts at once", attempts.Load())
			}
			if wg.Wait(); advances && (resumed.Load() != clients || attempts.Load() != clients) {
				t.Errorf("%d of %d resumed in %d attempts", resumed.Load(), clients, attempts.Load())
			}
			if took := time.Since(began); !advances && took != Patience {
				t.Errorf("the last client was closed after %v", took)
			}
		})
	}
}

func TestLinkOutlastsItsClients(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := startSharedNode(t, func(s *mux.Stream, _ channel.Passed) { greet(s, "R") })
		for i, pause := range []time.Duration{0, idleFor - time.Second, idleFor - time.Second, idleFor + time.Second} {
			time.Sleep(pause)
			client := n.connect()
			receive(t, client, "R")
			if client.Close(); int(n.links.Load()) != 1+i/3 {
				t.Errorf("%d links for %d clients", n.links.Load(), i+1)
			}
		}
	})
}
