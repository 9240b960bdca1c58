package servers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/internal/app/machine/home"
	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// mirrorArgs name the other installation's store "other".
func mirrorArgs(t *testing.T, other *stores.S3) []string {
	dir := t.TempDir()
	control, agent, node := filepath.Join(dir, "control.yaml"), filepath.Join(dir, "agent.yaml"), filepath.Join(dir, "node.yaml")
	must(t, errors.Join(
		os.WriteFile(control, fmt.Appendf(nil, "mirror-store: other=%s?endpoint=%s&path-style\n", other.URL("prod"), other.Endpoint), 0o600),
		os.WriteFile(agent, []byte("node-config: "+node+"\n"), 0o600),
		os.WriteFile(node, []byte("segment-age: 1s\n"), 0o600),
	))
	return []string{"--control-config", control, "--agent-config", agent}
}

func TestTwoInstallationsAsAPair(t *testing.T) {
	step := steps(t)
	eastS3, westS3, program := stores.StartVersityGW(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	east, west := newMachine(t, "east", program), newMachine(t, "west", program)
	east.start(east.initArgs(eastS3, mirrorArgs(t, westS3)...)...).awaitReady()
	west.start(west.initArgs(westS3, append(mirrorArgs(t, eastS3), "--encryption-key", "file:"+east.dir.Path(home.MasterKey))...)...)
	app := east.createShop("--num-replicas-per-shard", "0", "--mirror-store", "other")
	app.write(east)
	west.awaitReady().run(0, "cluster", "create", "shop", "--standby", "--num-replicas-per-shard", "0", "--mirror-store", "other", "--wait")
	app.options.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(west.shop().CACertificate))

	step("a switchover keeps the data and the login")
	west.run(0, "cluster", "region", "switchover", "shop")
	app.write(west)
	east.awaitOutput("history orders --cluster shop", "SADD orders 2")

	step("a promotion needs nothing of the other installation")
	west.powerOff()
	westS3.Kill()
	east.run(0, "cluster", "region", "promote", "shop", "--allow-data-loss", "--yes")
	app.write(east)
}
