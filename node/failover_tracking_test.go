package node

import (
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
)

func TestTrackingSurvivesPlannedFailovers(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		clients := map[string]*commandtest.Talker{}
		p.eachWay(func(way string, c *commandtest.Talker) {
			c.Send("HELLO 3\r\nINCR n\r\nCLIENT TRACKING ON")
			for c.Line() != "+OK" {
			}
			clients[way] = c
		})
		for range 2 {
			p.failOver()
			writer := talk(t, p.primary)
			for way, c := range clients {
				expect := func(keys string) {
					if got := c.Reply() + c.Reply() + c.Reply(); got != ">2invalidate"+keys {
						t.Fatalf("%s: got %s, want the invalidation of %s", way, got, keys)
					}
				}
				expect("_")
				for c.Send("GET k"); c.Reply() != "_"; c.Reply() { // the demoted node may have sent one too
					c.Reply()
				}
				writer.Expect([2]string{"SET k v", "+OK"}, [2]string{"DEL k", ":1"})
				expect("[k]")
			}
		}
	})
}
