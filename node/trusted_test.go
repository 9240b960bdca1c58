package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestOnlyObserversImportWithoutLogin(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	commandtest.Dial(t, n.Addr()).Do("ACL", "SETUSER", "default", "off", "-@all")

	o := observer.New(n.shard)
	defer o.Close()
	testenv.Eventually(t, testenv.Patience, "an observer to write", func(ctx context.Context) error {
		nc, err := o.DialImport(ctx)
		if err != nil {
			return err
		}
		defer nc.Close()
		fmt.Fprint(nc, "SET k v\r\n")
		reply, err := bufio.NewReader(nc).ReadString('\n')
		if err == nil && reply != "+OK\r\n" {
			t.Errorf("SET: %q", reply)
		}
		return err
	})

	relay, err := channel.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	reg, err := n.shard.RegisterRelay(t.Context(), etcdfence.NodeInfo{ID: "relay", Key: relay.Key()})
	if err != nil {
		t.Fatal(err)
	}
	defer reg.Close()
	testenv.Eventually(t, testenv.Patience, "a relay to be answered", func(ctx context.Context) error {
		nc, err := relay.Dial(ctx, n.Addr(), n.identity.Key())
		if err != nil {
			return err
		}
		defer nc.Close()
		switch err := channel.Pass(nc, channel.Passed{Import: true, Client: n.Addr(), Local: n.Addr()}); {
		case err == nil:
			t.Error("a relay may import")
		case !errors.Is(err, channel.ErrRefused):
			return err
		}
		return nil
	})
}
