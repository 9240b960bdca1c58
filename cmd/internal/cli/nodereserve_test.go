package cli

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func TestCommandsReachAFullNode(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.yaml += "maxclients: 1\n"
	c.newEtcd(t)
	runInBackground(t, "node", "--config", c.config)
	ctx, leak := t.Context(), client(t, c.listen)
	testenv.Eventually(t, time.Minute, "the node to be ready for a restore", func(ctx context.Context) error {
		return errors.Join(leak.Set(ctx, "k", "v", 0).Err(), leak.Do(ctx, "JSON.SET", "j", "$", "1").Err())
	})
	if err := errors.Join(leak.FlushAll(ctx).Err(), leak.ConfigSet(ctx, "requirepass", "pw").Err()); err != nil {
		t.Fatal(err)
	}
	with := func(args ...string) []string { return append(args, "--config", c.config, "--pass", "pw") }

	report, _, _ := cli(t, with("doctor")...)
	wantContains(t, "doctor", report, "n1 has 1 of at most 1 clients")
	mustCLI(t, with("restore", "--before-flush", "--yes")...)
	if got, err := leak.Get(ctx, "k").Result(); got != "v" {
		t.Errorf("after the restore: %q, %v", got, err)
	}
	mustCLI(t, with("snapshot", "create", "--from-node", "n1")...)
	_, stderr, _ := cli(t, append(with("snapshot", "create", "--from-node", "n1"), "--pass", "wrong")...)
	wantContains(t, "a wrong password", stderr, "WRONGPASS")
}

func TestFallbackOnlyAfterARefusal(t *testing.T) {
	const later = "+OK\r\n" + maxClientsReply + "\r\n"
	for reply, want := range map[string]string{
		"-ERR m\r\n":             "-ERR m\r\n",
		later:                    later,
		maxClientsReply + "\r\n": "ERR max number of clients reached, and the node's reserve is unavailable: denied",
	} {
		nc, node := net.Pipe()
		go func() {
			defer node.Close()
			for i := range len(reply) {
				io.WriteString(node, reply[i:i+1])
			}
		}()
		c := withFallback(nc, func() (net.Conn, error) { return nil, errors.New("denied") })
		got, err := io.ReadAll(c)
		if c.Close(); err != nil {
			got = append(got, err.Error()...)
		}
		if string(got) != want {
			t.Errorf("%q: got %q", reply, got)
		}
	}
}
