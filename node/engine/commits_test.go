package engine

import (
	"strings"
	"testing"
	"time"
)

// Who never gets to its replies does not keep the shard.
func TestDrainIsBounded(t *testing.T) {
	c := &Commits{}
	c.owe()
	if c.drain(time.Millisecond) {
		t.Error("drained with a batch under way")
	}
	c.paid()
	if !c.drain(time.Hour) {
		t.Error("not drained with none under way")
	}
}

// noted is a client that notes when it may hear of a commit.
type noted struct {
	name  string
	order *[]string
}

func (n noted) Release(uint64) {}
func (n noted) Wake()          { *n.order = append(*n.order, n.name) }
func (n noted) Cut()           {}

// Go's scheduler begins with the goroutine that was woken last, and then goes on in order: so clients hear of a
// commit in the order in which they were served.
func TestFirstServedIsWokenLast(t *testing.T) {
	c, order := &Commits{}, []string{}
	for i, name := range []string{"first", "second", "third", "fourth"} {
		c.Hold(0, uint64(1+i/2), noted{name, &order})
	}
	c.Commit(2)
	if got := strings.Join(order, " "); got != "second third fourth first" {
		t.Errorf("woken in the order %s", got)
	}
}
