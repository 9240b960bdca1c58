package node

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestStoppingPrimaryRedirectsForTheShutdownDelay(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		const delay = 5 * time.Second
		start := func(id string, role Role) (*Node, func()) {
			cfg := s.config(id)
			cfg.ClusterEnabled, cfg.ClusterShutdownDelay = true, delay
			n, stop := beginNode(t, cfg)
			waitRole(t, n, role)
			client, err := cfg.Network.DialContext(t.Context(), "tcp", n.Addr())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { client.Close() })
			io.WriteString(client, "PING\r\n")
			if _, err := client.Read(make([]byte, 16)); err != nil {
				t.Fatal(err)
			}
			return n, stop
		}
		first, stopFirst := start("n1", RolePrimary)
		second, stopSecond := start("n2", RoleReplica)
		testenv.Eventually(t, testenv.Patience, "the replica to register", func(context.Context) error {
			if first.readyReplica() == nil {
				return errors.New("the primary knows none")
			}
			return nil
		})

		var stopping sync.WaitGroup
		stopping.Go(stopFirst)
		defer stopping.Wait()
		time.Sleep(delay - time.Second) // virtual time
		if got, want := s.ask(first, "SET a 1"), "-MOVED 15495 "+second.Addr(); got != want {
			t.Errorf("a client that was idle during the failover: %q, want %q", got, want)
		}
		stopping.Wait()

		time.Sleep(time.Second)
		began := time.Now()
		if stopSecond(); time.Since(began) >= delay {
			t.Error("a primary without a replica delays its shutdown")
		}
	})
}
