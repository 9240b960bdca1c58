package gigabytes

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// importLive writes only to the neighbour, because shop refuses writes until the switch.
func importLive(tr *trial) {
	tr.createEmptyShop(tr.t)
	source := tr.network.Expose(tr.source.Addr)
	tr.measureWithWritesTo([]string{"neighbour"}, func(t *testing.T) {
		tr.east.run(t, "import --cluster shop --from redis://%s --background", source)
		tr.east.run(t, "import --cluster shop --switch")
	})

	shop := tr.east.dial(tr.t, "shop")
	tr.compare(shop)
	tr.shopIsIntact = true
	tr.t.Log(shop.InfoMap(tr.t.Context(), "memory").Item("Memory", "used_memory_dataset"), "bytes are in the node's dataset")
}

// export ends when the target has loaded the data and follows. A switch would stop the application's writes.
func export(tr *trial) {
	tr.needShop(tr.t)
	const port = "5379"
	ca, host := testenv.NewTLS(tr.t), tr.east.servers[0].Host.Address
	server := testenv.StartRedis(tr.t, "--masteruser", username, "--masterauth", password, "--repl-diskless-load", "swapdb",
		"--tls-replication", "yes", "--tls-ca-cert-file", ca.CAFile, "--tls-cert-file", ca.CertFile, "--tls-key-file", ca.KeyFile)
	target := dialRedis(tr.t, server)

	tr.measure(func(t *testing.T) {
		exporter := testenv.Start(t, tr.east.command("export --cluster shop --listen %s:%s --listen-cert %s --listen-key %s", host, port, ca.CertFile, ca.KeyFile))
		must(t, target.Do(t.Context(), "REPLICAOF", host, port).Err())
		must(t, exporter.Ready(tr.east.patience, func(ctx context.Context) error {
			if !strings.Contains(target.Info(ctx, "replication").Val(), "master_link_status:up") {
				return errors.New("the target does not follow yet")
			}
			return nil
		}))
	})
	must(tr.t, target.Do(tr.t.Context(), "REPLICAOF", "NO", "ONE").Err())
	tr.compare(target)
}
