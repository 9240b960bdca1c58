package replyset

import (
	"slices"
	"testing"
	"time"
)

const testReply = 1000

// primary is a Set whose budget two large replies fill, and a replica of it.
type primary struct {
	*Holders
	set, replica Set
	now          time.Time
}

type connection struct {
	Journal
	receipt *Receipt
}

func newPrimary() *primary { return &primary{Holders: NewHolders(2 * testReply), now: time.Unix(1, 0)} }

func (p *primary) connect(id uint64) *connection {
	return &connection{Journal{ID: id}, p.NewReceipt()}
}

func (p *primary) write(c *connection, size int) *connection {
	c.Ack(c.receipt.acked.Load())
	p.replica.Apply(c.Write(&p.set, c.In+1, make([]byte, size), nil))
	p.Wrote(&p.set, c.ID, c.receipt)
	p.Trim(&p.set, func(c Change) { p.replica.Apply(c) })
	return c
}

// sweep lets time pass with all writes committed.
func (p *primary) sweep(after time.Duration) []uint64 {
	p.now = p.now.Add(after)
	return p.Sweep(p.now, 1, 1, 100)
}

func (p *primary) has(id uint64) bool {
	r, _ := p.replica.Get(id)
	return len(r.Replies) > 0
}

func TestOnlyAcknowledgedRepliesAreFreed(t *testing.T) {
	p := newPrimary()
	a, b := p.write(p.connect(1), testReply), p.write(p.connect(2), testReply)
	<-p.Due()
	if a.receipt.Ack(a.Out - 1); !p.Full() || len(p.sweep(0)) > 0 || len(p.Due()) > 0 {
		t.Fatal("a part of a reply counts as all of it")
	}
	b.receipt.Ack(b.Out)
	if acked := p.sweep(0); !slices.Equal(acked, []uint64{2}) || len(p.Due()) == 0 {
		t.Fatalf("acknowledged: %v", acked)
	}

	p.replica.Apply(p.Free(&p.set, 2))
	if r, _ := p.replica.Get(2); p.Full() || !p.has(1) || p.has(2) || r.In != b.In || r.Out != b.Out {
		t.Errorf("full: %v, the freed record: %+v", p.Full(), r)
	}
	if p.write(b, testReply); encoded(&p.replica) != encoded(&p.set) || !p.Full() {
		t.Error("a freed record does not continue")
	}
}

func TestPatienceBeginsAtTheCommit(t *testing.T) {
	p := newPrimary()
	p.write(p.connect(1), 2*testReply)
	p.Sweep(p.now, 1, 0, 100)
	p.Sweep(p.now.Add(time.Hour), 1, 0, 100)
	p.sweep(time.Hour)
	if p.sweep(Patience - 1); !p.Full() {
		t.Fatal("the record is overdue too soon")
	}
	if p.sweep(1); p.Full() || !p.Overdue(1) || !p.has(1) {
		t.Errorf("full: %v, overdue: %v, stored: %v", p.Full(), p.Overdue(1), p.has(1))
	}
}

func TestOnlyAnAcknowledgementRestartsThePatience(t *testing.T) {
	p := newPrimary()
	c := p.write(p.connect(1), testReply)
	p.sweep(0)
	p.write(c, testReply)
	p.sweep(Patience)
	if p.write(c, testReply); p.Full() || !p.Overdue(1) {
		t.Fatal("a client that only writes fills the budget")
	}
	c.receipt.Ack(testReply)
	if p.write(c, testReply); !p.Full() || p.Overdue(1) {
		t.Error("a client that reads again is still overdue")
	}
}

func TestNextPrimaryDropsTheOldestRepliesFirst(t *testing.T) {
	const first = 1000
	p := newPrimary()
	for id := uint64(first); p.set.Memory()+MaxReply < MaxMemory; id-- {
		p.write(p.connect(id), MaxReply)
	}
	if p.Inherit(&p.set); p.Full() {
		t.Error("writes wait for the relays of an earlier term")
	}
	p.write(p.connect(0), MaxReply)
	if p.has(first) || !p.has(first-1) || p.replica.Memory() > MaxMemory || p.replica.Full() {
		t.Errorf("stored: %v, %v; %d bytes", p.has(first), p.has(first-1), p.replica.Memory())
	}
}

// To free it would create a record with wrong offsets.
func TestExpiredRecordIsNotFreed(t *testing.T) {
	p := newPrimary()
	c := p.write(p.connect(1), 2*testReply)
	p.set.Age()
	p.set.Age()
	p.Prune(&p.set)
	if c.receipt.Ack(c.Out); len(p.sweep(0)) > 0 || p.Full() || p.set.Memory() != 0 {
		t.Error("an expired record is still held")
	}
}
