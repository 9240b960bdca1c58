package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func TestEtcdClusterFlag(t *testing.T) {
	var c etcdClusters
	for _, text := range []string{"a=http://a1:1, http://a2:1,b=http://b:1", "c=http://c:1"} {
		if err := c.Set(text); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.String(); len(c) != 3 || got != "a=http://a1:1,http://a2:1,b=http://b:1,c=http://c:1" {
		t.Error(got)
	}
	for text, want := range map[string]string{
		"http://d:1": "has no name", "a=http://d:1": "given twice", "d=": "endpoints", "main=http://d:1": "reserved", "d=https://d:1": "must begin with http",
	} {
		more := append(etcdClusters{}, c...)
		err := more.Set(text)
		if err == nil {
			err = more.check([]string{"http://main:1"})
		}
		wantContains(t, text, fmt.Sprint(err), want)
	}
}

// exitsWith runs a command until it has an exit code and prints lines that begin with the patterns.
func exitsWith(t *testing.T, code int, command string, patterns ...string) {
	t.Helper()
	testenv.Eventually(t, 2*time.Minute, command, func(context.Context) error {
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
	wantContains(t, "the log", startControl(t, main).String(), "belong to the main etcd")
	t.Setenv("REDOUBT_TOKEN", strings.TrimSpace(mustCLI(t, "token", "create", "--bootstrap", "--etcd", main.Endpoints()[0])))
	exitsWith(t, exitOK, "etcd drain b", "etcd b is draining. It holds no shards")
	exitsWith(t, exitOK, "etcd ls", "main +active +healthy", "b +draining +healthy +"+url)
	exitsWith(t, exitOK, "etcd undrain b --json", ` +"draining": false`)
	exitsWith(t, exitOK, "etcd rm b", "etcd b is removed")
	for _, way := range []string{"", " --etcd " + main.Endpoints()[0]} {
		exitsWith(t, exitNot, "etcd rm b"+way, ".*unknown etcd cluster")
		exitsWith(t, exitUsage, "etcd add B "+url+way, ".*lowercase")
		exitsWith(t, exitOK, "etcd add c "+url+way, "etcd c is registered")
	}
}

func TestStatusAndDoctorWithAnEtcdDown(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	c, main, second := newClusterWithoutEtcd(t), stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	c.yaml = strings.Replace(c.yaml, "shard: 2", "cluster-enabled: true", 1)
	c.writeConfig(t, "etcd: "+main.Endpoints()[0]+"\n")
	config := " --config " + c.config
	exitsWith(t, exitOK, "etcd add b "+second.Endpoints()[0]+config, "etcd b is registered")
	if _, err := etcdfence.OpenCluster(main.Client(t), "shop", etcdfence.Options{}).CreateTopology(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	runInBackground(t, strings.Fields("node"+config)...)
	runInBackground(t, strings.Fields(fmt.Sprintf("node --shard 1 --node-id n2 --listen %s --metrics-listen %s%s", testenv.FreeAddr(t), testenv.FreeAddr(t), config))...)
	status, doctor := "status --sample 0"+config, "doctor --quick --strict --sample 0"+config
	exitsWith(t, exitOK, status, "0 +active +n1 .* main$", "1 +active +n2 +1 +0 .* b$", "primary +n2 .*lease of [1-9]", "head .* in etcd b$", "restore +any moment since")
	exitsWith(t, exitOK, "etcd drain b"+config, "etcd b is draining. It holds shard 1 of shop")
	exitsWith(t, exitNot, doctor, `ok +etcd +b \(shard 1\): .* of a quota`, `warning +etcd +b \(shard 1\): it is draining`, "ok +shards +every slot")

	second.Stop(0)
	defer second.Cont(0)
	const down = "redoubt: etcd b, which holds shard 1, is unavailable"
	exitsWith(t, exitFailed, status, "0 +active +n1 +1 +0 ", "1 +active +unknown ", `unreachable +8192 \(8192-16383\)`, down)
	exitsWith(t, exitFailed, status+" --shard 1", "etcd +b is unavailable", down)
	exitsWith(t, exitNot, doctor, `problem +etcd +b \(shard 1\): etcd is unavailable`, "problem +shards +8192 slots", "ok +log +the log of shard 0", "unchecked +nodes .* shard 1$")
}
