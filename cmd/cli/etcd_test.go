package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// exitsWith runs a command until it has an exit code and prints lines that begin with the patterns.
func exitsWith(t *testing.T, code int, command string, patterns ...string) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, command, func(context.Context) error {
		stdout, stderr, got := cli(t, strings.Fields(command)...)
		for _, pattern := range patterns {
			if got != code || !regexp.MustCompile("(?m)^"+pattern).MatchString(stdout+stderr) {
				return fmt.Errorf("want exit code %d and a line %q, got %d and\n%s%s", code, pattern, got, stdout, stderr)
			}
		}
		t.Logf("redoubt %s\n%s%s", command, stdout, stderr)
		return nil
	})
}

func TestEtcdCommandsThroughTheControlPlane(t *testing.T) {
	testenv.Extended(t)
	main, url := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0]
	t.Setenv("REDOUBT_ETCD_CLUSTER", "b="+url+",alias="+main.Endpoints()[0])
	clitest.WantContains(t, "the log", startControl(t, main).String(), "belong to the main etcd")
	t.Setenv("REDOUBT_TOKEN", strings.TrimSpace(mustCLI(t, "token", "create", "--bootstrap", "--etcd", main.Endpoints()[0])))
	exitsWith(t, exit.OK, "etcd drain b", "etcd b is draining. It holds no shards")
	exitsWith(t, exit.OK, "etcd ls", "main +active +healthy", "b +draining +healthy +"+url)
	exitsWith(t, exit.OK, "etcd undrain b --json", ` +"draining": false`)
	exitsWith(t, exit.OK, "etcd rm b", "etcd b is removed")
	for _, way := range []string{"", " --etcd " + main.Endpoints()[0]} {
		exitsWith(t, exit.NotFound, "etcd rm b"+way, ".*unknown etcd cluster")
		exitsWith(t, exit.Usage, "etcd add B "+url+way, ".*lowercase")
		exitsWith(t, exit.OK, "etcd add c "+url+way, "etcd c is registered")
	}
}

func TestStatusAndDoctorWithAnEtcdDown(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	c, main, second := newClusterWithoutEtcd(t), stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	c.yaml = strings.Replace(c.yaml, "shard: 2", "cluster-enabled: true", 1)
	c.writeConfig(t, "etcd: "+main.Endpoints()[0]+"\n")
	config := " --config " + c.config
	exitsWith(t, exit.OK, "etcd add b "+second.Endpoints()[0]+config, "etcd b is registered")
	if _, err := etcdfence.OpenCluster(main.Client(t), "shop", etcdfence.Options{}).CreateTopology(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	runInBackground(t, strings.Fields("node"+config)...)
	runInBackground(t, strings.Fields(fmt.Sprintf("node --shard 1 --node-id n2 --listen %s --metrics-listen %s%s", testenv.FreeAddr(t), testenv.FreeAddr(t), config))...)
	status, doctor := "status --sample 0"+config, "doctor --quick --strict --sample 0"+config
	exitsWith(t, exit.OK, status, "0 +active +n1 .* main$", "1 +active +n2 +1 +0 .* b$", "primary +n2 .*lease of [1-9]", "head .* in etcd b$", "restore +any moment since")
	exitsWith(t, exit.OK, "etcd drain b"+config, "etcd b is draining. It holds shard 1 of shop")
	exitsWith(t, exit.NotFound, doctor, `ok +etcd +b \(shard 1\): .* of a quota`, `warning +etcd +b \(shard 1\): it is draining`, "ok +shards +every slot")

	second.Stop(0)
	defer second.Cont(0)
	const down = "redoubt: etcd b, which holds shard 1, is unavailable"
	exitsWith(t, exit.Failed, status, "0 +active +n1 +1 +0 ", "1 +active +unknown ", `unreachable +8192 \(8192-16383\)`, down)
	exitsWith(t, exit.Failed, status+" --shard 1", "etcd +b is unavailable", down)
	exitsWith(t, exit.NotFound, doctor, `problem +etcd +b \(shard 1\): etcd is unavailable`, "problem +shards +8192 slots", "ok +log +the log of shard 0", "unchecked +nodes .* shard 1$")
}
