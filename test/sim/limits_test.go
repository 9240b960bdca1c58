package sim

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// An interruption is a failure of the primary or its link. It calls send when the clients should send their requests.
type interruption struct {
	name       string
	exhaustive bool
	closesAll  bool // that are too large, which shows that the sizes are on both sides of the limits
	closesNone bool
	play       func(f *forwarding, send func())
}

func (f *forwarding) dropMessages(from, to string) {
	f.Fabric.Add(fabric.Rule{From: from, To: to, Effect: fabric.Drop})
}

var interruptions = []interruption{
	{name: "crash after the commit", closesAll: true, play: func(f *forwarding, send func()) {
		f.dropMessages(f.primary.ID, f.via.ID)
		send()
		f.crashFor(f.other, f.via)
	}},
	{name: "crash before the commit", play: func(f *forwarding, send func()) {
		f.dropMessages(f.primary.ID, memetcd.Host)
		send()
		f.crashFor(f.other, f.via)
	}},
	{name: "planned failover", closesNone: true, play: func(f *forwarding, send func()) {
		heal := f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Hold})
		if err := f.Fence.RequestHandover(f.t.Context(), etcdfence.Handover{To: f.other.ID}); err != nil {
			f.t.Fatal(err)
		}
		send()
		heal()
	}},
	{name: "the forwarding node takes over", exhaustive: true, closesAll: true, play: func(f *forwarding, send func()) {
		f.dropMessages(f.primary.ID, f.via.ID)
		send()
		f.crashFor(f.via, f.other)
	}},
	{name: "crash during the commit", exhaustive: true, play: func(f *forwarding, send func()) {
		f.dropMessages(memetcd.Host, f.primary.ID)
		send()
		f.crashFor(f.other, f.via)
	}},
	{name: "crash during the replies", exhaustive: true, play: func(f *forwarding, send func()) {
		f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Delay: settle * 2 / 3})
		send()
		f.dropMessages(f.primary.ID, f.via.ID)
		f.crashFor(f.other, f.via)
	}},
	{name: "crash without S3", exhaustive: true, play: func(f *forwarding, send func()) {
		f.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
		f.dropMessages(f.primary.ID, f.via.ID)
		send()
		time.Sleep(lease)
		f.crashFor(f.other, f.via)
	}},
	{name: "second crash", exhaustive: true, play: func(f *forwarding, send func()) {
		f.dropMessages(f.primary.ID, f.via.ID)
		send()
		f.Fabric.Add(fabric.Rule{From: f.other.ID, To: f.via.ID, Delay: settle})
		f.crashFor(f.other, f.via)
		for i := 0; i < 5000 && f.count("redoubt_forwarded_resumed_total", "") == 0; i++ {
			time.Sleep(settle / 10)
		}
		f.dropMessages(f.other.ID, f.via.ID)
		f.other.Kill()
	}},
	{name: "broken link", exhaustive: true, closesAll: true, play: func(f *forwarding, send func()) {
		link := &linkStage{f: f}
		link.HoldReplies()
		send()
		link.Break()
	}},
}

// Up to each limit, a client with a login gets its true replies and each command runs once. Beyond a limit of
// resumption, its connection may be closed instead, as too_large.
func TestSizesAroundEachLimit(t *testing.T) {
	for _, in := range interruptions {
		t.Run(in.name, func(t *testing.T) {
			if in.exhaustive {
				testenv.Exhaustive(t)
			}
			for some := range slices.Chunk(shapes, len(shapes)-1) { // large pushes would delay the other commits
				bubble.Test(t, func(t *testing.T) { in.run(t, some) })
			}
		})
	}
}

func (in interruption) run(t *testing.T, shapes []shape) {
	key := keytest.File(t)
	f := startForwardingWith(t, Options{Login: true, Log: io.Discard}, func(c *node.Config) { c.EncryptionKeys = []string{key} })
	var exchanges []exchange
	for _, s := range shapes {
		for _, size := range s.sizes {
			x := s.exchange(size)
			if err := x.open(t.Context(), f.via); err != nil {
				t.Fatal(err)
			}
			exchanges = append(exchanges, x)
		}
	}
	time.Sleep(time.Second)
	in.play(f, func() {
		for _, x := range exchanges {
			if err := x.begin(); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(settle)
	})
	closes := 0
	for _, x := range exchanges {
		switch closed, err := x.finish(); {
		case err != nil:
			t.Error(err)
		case closed && in.closesNone:
			t.Errorf("%s: the connection was closed", x.key)
		case closed:
			closes++
		case x.tooLarge && in.closesAll:
			t.Errorf("%s was resumed, so it is not beyond a limit", x.key)
		}
	}
	f.expectClosed("too_large", closes)
	f.expectClosed("", closes)
}
