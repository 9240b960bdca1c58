package servers

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The cluster is encrypted and has TLS and managed users, and the commands need only its name.
func TestExportFromAServer(t *testing.T) {
	testenv.Extended(t)
	m := newMachine(t, "a", testenv.Redoubt(t))
	m.Start(m.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	app := m.createShop("--num-replicas-per-shard", "0")
	app.write(m)
	m.says(0, "snapshot create first --cluster shop")

	const password = "the-password-of-the-replica"
	ca, listen := testenv.NewTLS(t), testenv.FreeAddr(t)
	m.Run(0, "user", "create", "export", "--access-string", "on %R~* +psync", "--password-file", ca.Write("password", []byte(password)), "--cluster", "shop")
	host, port, _ := net.SplitHostPort(listen)
	server := testenv.StartRedis(t, "--replicaof", host, port, "--masteruser", "export", "--masterauth", password,
		"--tls-replication", "yes", "--tls-ca-cert-file", ca.CAFile, "--tls-cert-file", ca.CertFile, "--tls-key-file", ca.KeyFile)
	addr := server.Addr
	target := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: patience})
	defer target.Close()
	export := "export --cluster shop --to redis://" + addr
	testenv.Start(t, m.Command(append(strings.Fields(export), "--nice", "0", "--listen", listen, "--listen-cert", ca.CertFile, "--listen-key", ca.KeyFile, "--listen-client-ca", ca.CAFile)...))
	testenv.Eventually(t, patience, "the full sync", func(ctx context.Context) error {
		if target.SCard(ctx, "orders").Val() == 0 {
			return errors.New("the target is empty")
		}
		return nil
	})
	app.write(m)
	m.says(0, export+" --status", "not stopped", " ms")
	m.says(0, export+" --switch", "Point your applications")
	if n := target.SCard(t.Context(), "orders").Val(); n != app.written {
		t.Errorf("the target has %d of %d writes", n, app.written)
	}
	m.says(0, "export --cluster shop --status --json", `"writes_stopped": true`, addr)

	t.Log("the target restarts with replicaof in its configuration")
	must(t, target.Set(t.Context(), "newer", 1, 0).Err())
	must(t, target.Save(t.Context()).Err())
	server.Kill()
	server.Restart()
	testenv.Eventually(t, patience, "the sync is refused", func(context.Context) error {
		if !strings.Contains(server.Process().Log(), "the export has finished") {
			return errors.New("no refusal in the target's log")
		}
		return nil
	})
	m.says(0, export+" --switch", "It keeps the data that it has")
	if n, err := target.Incr(t.Context(), "newer").Result(); n != 2 {
		t.Errorf("INCR of a key that was set to 1 after the switch: %d, %v", n, err)
	}
	m.says(0, export+" --status", "Protected since a switch: "+addr)

	m.says(0, "export --cluster shop --resume-writes")
	app.write(m)
	m.says(0, export+" --allow-sync", "may sync now")
}
