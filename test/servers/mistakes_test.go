package servers

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestValidButHarmfulValuesAreRefused(t *testing.T) {
	testenv.Exhaustive(t)
	s3, a := stores.StartVersityGW(t), newMachine(t, "a", testenv.Redoubt(t))
	file := tempFile(t, fmt.Sprintf("memory: 1GiB\netcd-port: %d", a.Port))
	args := a.ServerArgs(a.InitArgs(s3, append(longLease(t), "--config", file)...))
	for _, flag := range []string{"--memory", "--etcd-port"} { // they would override the file
		i := slices.Index(args, flag)
		args = slices.Delete(args, i, i+2)
	}
	a.Process = testenv.Start(t, a.Command(args...))
	t.Cleanup(a.PowerOff)
	a.AwaitReady()
	app := a.createShop("--num-replicas-per-shard", "0", "--kms-key-arn", "file:"+tempFile(t, strings.Repeat("0123456789abcdef", 4)))
	app.options.DB = 5
	app.write(a)
	a.says(0, "wal verify --cluster shop") // it finds the cluster's own key

	a.AwaitOutput("cluster update shop --set databases=5 --dry-run", "has keys in database 5")
	a.says(0, "cluster update shop --set databases=6 --dry-run")
	a.says(0, "server set --maxclients 1 --dry-run", "refuses further ones")
	a.says(2, "server set --endpoint-address 0.0.0.0", "must be a host name")
	a.says(2, "server apply --dry-run", "has no dry run")
	a.says(1, setOtherStore(s3, s3.URL("prod/sub")), "inside this installation's own store")
	for line, reason := range map[string]string{
		fmt.Sprint("etcd-port: ", newMachine(t, "unused", testenv.Redoubt(t)).Port): "cannot move a server",

		"memory: 2":       "add a unit",
		"memory: 32MiB":   "this server's nodes",
		"segment-age: 1s": "server set --segment-age",
	} {
		must(t, os.WriteFile(file, []byte(line), 0o600))
		a.says(1, "server restart", "keeps running", reason)
	}
	app.write(a)
}
