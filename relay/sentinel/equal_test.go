package sentinel

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// startRedisSentinel runs a redis-sentinel that watches a master called shop.
func startRedisSentinel(t *testing.T, master string) string {
	t.Helper()
	host, port, _ := net.SplitHostPort(master)
	addr := testenv.FreeAddr(t)
	_, own, _ := net.SplitHostPort(addr)
	conf := filepath.Join(t.TempDir(), "sentinel.conf")
	text := fmt.Sprintf("port %s\nbind 127.0.0.1\ndir %s\nsentinel monitor shop %s %s 1\n", own, t.TempDir(), host, port)
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	testenv.Start(t, testenv.Command{Name: "sentinel-" + own, Path: testenv.Tool(t, "redis-server"), Args: []string{conf, "--sentinel"}})
	testenv.Eventually(t, testenv.Patience, "the sentinel to answer", func(ctx context.Context) error { return testenv.PingRedis(ctx, addr) })
	return addr
}

// TestEqualsRedisSentinel compares replies with those of a redis-sentinel: to the byte where
// they have no values of their own, otherwise shape and names of fields.
func TestEqualsRedisSentinel(t *testing.T) {
	master := testenv.StartRedis(t)
	host, port, _ := net.SplitHostPort(master.Addr)
	slave := testenv.StartRedis(t, "--replicaof", host+" "+port)
	testenv.Eventually(t, testenv.Patience, "the replica to be one", func(context.Context) error {
		if got := commandtest.Dial(t, slave.Addr).Do("INFO", "replication"); !bytes.Contains(got, []byte("master_link_status:up")) {
			return fmt.Errorf("%s", got)
		}
		return nil
	})
	theirs := startRedisSentinel(t, master.Addr)
	startRedisSentinel(t, master.Addr)
	testenv.Eventually(t, testenv.Patience, "the sentinels to know all", func(context.Context) error {
		c := commandtest.Dial(t, theirs)
		defer c.Close()
		for _, of := range []string{"SENTINELS", "REPLICAS"} {
			got := c.Do("SENTINEL", of, "shop")
			if !bytes.HasPrefix(got, []byte("*1\r\n")) || bytes.Contains(got, []byte("disconnected")) || bytes.Contains(got, []byte("master-link-status\r\n$3")) {
				return fmt.Errorf("%s: %s", of, got)
			}
		}
		return nil
	})
	p := Node{ID: "n1", Address: master.Addr}
	r := Node{ID: "n2", Address: slave.Addr, Sentinel: "127.0.0.1:26379"}
	s, _ := start(t, led(p, r), nil)

	for _, proto := range []string{"2", "3"} {
		want, got := commandtest.Dial(t, theirs), commandtest.Dial(t, s.Addr())
		for _, tc := range []struct {
			request string
			judge   func([]byte) string
		}{
			{"HELLO " + proto, shape},
			{"SENTINEL GET-MASTER-ADDR-BY-NAME shop", exact},
			{"SENTINEL GET-MASTER-ADDR-BY-NAME other", exact},
			{"SENTINEL GET-MASTER-ADDR-BY-NAME", exact},
			{"SENTINEL MASTERS", shape},
			{"SENTINEL MASTER shop", shape},
			{"SENTINEL MASTER other", exact},
			{"SENTINEL REPLICAS shop", shape},
			{"SENTINEL SLAVES shop", shape},
			{"SENTINEL SLAVES other", exact},
			{"SENTINEL SENTINELS shop", shape},
			{"SENTINEL SENTINELS other", exact},
			{"SENTINEL CKQUORUM shop", exact},
			{"SENTINEL CKQUORUM other", exact},
			{"SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *", exact},
			{"SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 x 0 *", exact},
			{"SENTINEL PENDING-SCRIPTS", exact},
			{"SENTINEL NONSENSE", exact},
			{"SENTINEL", exact},
			{"ROLE", exact},
			{"AUTH default any", exact},
			{"AUTH a b c", exact},
			{"HELLO 9", exact},
			{"HELLO x", exact},
			{"CLIENT SETNAME me", exact},
			{"CLIENT GETNAME", exact},
			{"CLIENT NONSENSE", exact},
			{"GET x", exact},
			{"PING", exact},
			{"PING x", exact},
			{"PING x y", exact},
			{"INFO nonsense", exact},
			{"SUBSCRIBE a", exact},
			{"SUBSCRIBE", exact},
			{"PSUBSCRIBE b*", exact},
			{"PING", exact},
			{"PING x", exact},
			{"UNSUBSCRIBE a", exact},
			{"ROLE", exact},
			{"PUNSUBSCRIBE", exact},
			{"PUNSUBSCRIBE", exact},
			{"UNSUBSCRIBE", exact},
			{"ROLE", exact},
		} {
			args := strings.Fields(tc.request)
			if w, g := tc.judge(want.Do(args...)), tc.judge(got.Do(args...)); w != g {
				t.Errorf("RESP%s, %s:\nsentinel: %s\nours:     %s", proto, tc.request, w, g)
			}
		}
	}
}

func exact(reply []byte) string { return strings.ReplaceAll(string(reply), "\r\n", " ") }

var bulk = regexp.MustCompile(`\$\d+\r\n(.*)\r\n`)

// shape leaves out every second string, the values.
func shape(reply []byte) string {
	i := 0
	text := bulk.ReplaceAllStringFunc(string(reply), func(s string) string {
		if i++; i%2 == 0 {
			return "_ "
		}
		return bulk.FindStringSubmatch(s)[1] + " "
	})
	return regexp.MustCompile(`:\d+`).ReplaceAllString(strings.ReplaceAll(text, "\r\n", " "), ":_")
}
