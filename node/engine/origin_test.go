package engine_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

func TestTheLogSaysWhoMadeEachUnit(t *testing.T) {
	e, log, _ := primary()
	c := e.NewSession(9, engine.Peer{Addr: "10.0.0.1:5000"}, nil)
	run := func(commands ...string) {
		for _, command := range commands {
			do(t, c, command)
		}
	}
	logged := func(want string, poke ...string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, want, func(context.Context) error {
			run(poke...)
			var got []string
			for _, entry := range log.Entries() {
				if err := wal.EachUnitBy(entry.Payload, func(by wal.Origin, effects []wal.Effect) error {
					got = append(got, fmt.Sprintf("%v %s expired=%v", by, effects[0].Args[1], effects[0].Expired))
					return nil
				}); err != nil {
					return err
				}
			}
			if !slices.Contains(got, want) {
				return fmt.Errorf("%q", got)
			}
			return nil
		})
	}
	run("CLIENT SETNAME worker", "ACL SETUSER ada on >pw ~* +@all", "MULTI", "SET a 1", "AUTH ada pw", "EXEC", "SET met 1 PX 1", "SET left 1 PX 1")
	logged("{client default worker 10.0.0.1:5000} a expired=false")
	logged("{client ada worker 10.0.0.1:5000} met expired=true", "GET met")

	var expiry sync.WaitGroup
	expiry.Go(func() { e.ExpireLoop(t.Context()) })
	t.Cleanup(expiry.Wait)
	logged("{expiry   } left expired=true")
	evictBy(e, "allkeys-random")
	e.Limits.Memory.Store(1)
	logged("{eviction   } a expired=false", "SET more 1")
}
