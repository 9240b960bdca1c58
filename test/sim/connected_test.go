package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// Redisson's locks WAIT for as many replicas as INFO lists. A dead node stays registered for seconds.
func TestKilledNodeIsNotAConnectedReplica(t *testing.T) {
	for name, kill := range map[string]func(*forwarding){
		"replica": func(f *forwarding) { f.other.Kill() },
		"primary": func(f *forwarding) { f.crashFor(f.other, f.via) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f := startForwarding(t, nil)
				c := f.connect("SET k v")
				expect := func(n int) {
					t.Helper()
					if info := c.Get("INFO replication"); !strings.Contains(info, fmt.Sprint("connected_slaves:", n)) || strings.Count(info, "state=online") != n {
						t.Errorf("want %d replicas: %s", n, info)
					}
					if role := c.Get("ROLE"); strings.Count(role, "[") != 2+n {
						t.Errorf("want %d replicas: %s", n, role)
					}
					c.Expect([2]string{"WAIT 2 100", fmt.Sprint(":", n)})
				}
				time.Sleep(3 * time.Second) // the replicas connect, and register their positions
				expect(2)
				kill(f)
				time.Sleep(settle)
				expect(1)
			})
		})
	}
}
