package etcdpick

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// However long a member has been down, it is dialed again promptly.
func TestReconnectIsBounded(t *testing.T) {
	for name, c := range map[string]struct {
		fail func(context.Context) error
		most time.Duration
	}{
		"connections are refused": {func(context.Context) error { return errors.New("refused") }, 300 * time.Millisecond},
		"packets are dropped":     {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, 1300 * time.Millisecond},
	} {
		bubble.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			last, longest := time.Now(), time.Duration(0)
			note := func() time.Duration {
				mu.Lock()
				defer mu.Unlock()
				last, longest = time.Now(), max(longest, time.Since(last))
				return longest
			}
			options := dialOptions(func(ctx context.Context, _, _ string) (net.Conn, error) {
				note()
				return nil, c.fail(ctx)
			})
			conn, err := grpc.NewClient("passthrough:///member", append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			conn.Connect()
			time.Sleep(130 * time.Second) // virtual time
			if gap := note(); gap > c.most {
				t.Errorf("%s: %v without an attempt", name, gap)
			}
		})
	}
}

func TestAddressesAreDialed(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.0.1:2379": "tcp 127.0.0.1:2379", "unix:///run/etcd": "unix /run/etcd", "unix:etcd.sock": "unix etcd.sock",
	} {
		_, err := dialFunc(func(_ context.Context, network, address string) (net.Conn, error) {
			return nil, errors.New(network + " " + address)
		}).member(t.Context(), address)
		if err.Error() != want {
			t.Errorf("%s: dialed %v, want %s", address, err, want)
		}
	}
}
