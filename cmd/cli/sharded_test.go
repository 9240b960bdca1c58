package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// runInBackground runs a command line until it ends by itself, stop is called or the test ends.
func runInBackground(t *testing.T, args ...string) (output *syncBuffer, ended <-chan struct{}, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	output, done := &syncBuffer{}, make(chan struct{})
	go func() {
		defer close(done)
		Run(ctx, args, output, output)
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return output, done, stop
}

func TestCommandsOnAShardedCluster(t *testing.T) {
	t.Parallel()
	const patience = testenv.Patience
	c, etcdURL := newClusterWithoutEtcd(t), stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0]
	c.yaml = strings.Replace(c.yaml, "shard: 2", "shard: 0\ncluster-enabled: true", 1)
	c.writeConfig(t, "etcd: "+etcdURL+"\n")
	line := func(text string) []string { return append(strings.Fields(text), "--config", c.config) }
	_, _, stopFirst := runInBackground(t, line("node")...)
	conn := client(t, c.listen)

	// With one shard, cluster mode changes nothing for the tools.
	c.set(t, "bar", "old") // slot 5061
	before := readJSON[snapshot.Manifest](t, line("snapshot create --name whole")...).Shards[0]
	c.set(t, "bar", "new")
	c.set(t, "foo", "moves") // slot 12182
	mustCLI(t, line(fmt.Sprintf("restore --at-seq %d --match bar --overwrite --yes", before.Position.Seq))...)
	if got := conn.Get(t.Context(), "bar").Val(); got != "old" || before.Sharded || before.Slots != target.AllSlots {
		t.Errorf("restored %q from %+v", got, before)
	}
	clitest.WantContains(t, "history", mustCLI(t, line("history bar")...), "new")
	changes, _, stopChanges := runInBackground(t, line("changes --from oldest")...)
	testenv.Eventually(t, patience, "changes follows the log", func(context.Context) error {
		if !strings.Contains(changes.String(), "moves") {
			return errors.New(changes.String())
		}
		return nil
	})

	stops := []func(){stopFirst}
	for _, id := range []string{"n2", "n3"} {
		_, _, stop := runInBackground(t, line(fmt.Sprintf("node --shard 1 --node-id %s --listen %s --metrics-listen %s", id, testenv.FreeAddr(t), testenv.FreeAddr(t)))...)
		stops = append(stops, stop)
	}
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{etcdURL}})
	if err != nil {
		t.Fatal(err)
	}
	defer etcd.Close()
	fence := etcdfence.OpenCluster(etcd, "shop", etcdfence.Options{})
	testenv.Eventually(t, patience, "shard 1 joins", func(ctx context.Context) error {
		_, err := fence.UpdateTopology(ctx, func(top *etcdfence.Topology) error {
			if !top.Has(1) {
				top.Shards = append(top.Shards, etcdfence.ShardEntry{Number: 1, State: etcdfence.Active})
			}
			return nil
		})
		return err
	})
	upper := slot.SetOf(slot.Split(2)[1])
	if err := fence.RequestMove(t.Context(), etcdfence.MoveRequest{ID: "m", Slots: upper, Source: 0, Target: 1}); err != nil {
		t.Fatal(err)
	}
	var replica string
	testenv.Eventually(t, patience, "the move has ended", func(context.Context) error {
		st := readJSON[admin.Status](t, line("status --shard 1")...).Shards[0]
		for _, n := range st.Nodes {
			if n.Role == "replica" {
				replica = n.ID
			}
		}
		if m := st.Membership; m.Slots != upper || len(m.Moves) > 0 || replica == "" {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
	c.set(t, "bar", "sharded")
	testenv.Eventually(t, patience, "changes continues on the sharded cluster", func(context.Context) error {
		if !strings.Contains(changes.String(), "SET bar sharded") {
			return errors.New(changes.String())
		}
		return nil
	})
	stopChanges()
	if text := changes.String(); strings.Count(text, "foo") != 1 || !strings.Contains(text, "use --from 0:") {
		t.Errorf("a running changes has printed:\n%s", text)
	}

	// The configuration file names shard 0, which must not pass for the whole cluster.
	all := []string{"--cluster", "shop", "--etcd", etcdURL, "--store", "s3://shop-redoubt/prod", "--store-endpoint", c.s3.URL(), "--store-path-style"}
	for _, step := range []struct {
		args []string
		code int
		want string
	}{
		{line("snapshot create --shard 1 --at-seq 1"), exit.Failed, "use --at in place of --at-seq"},
		{line("snapshot create --shard 1 --at -1s"), exit.Failed, "remove --shard"},
		{line("snapshot import --shard 2 dump.rdb"), exit.Failed, "the cluster is sharded, and redoubt snapshot import does not"},
		{line("restore --at-seq 2 --shard 1"), exit.Usage, "omit --shard"},
		{line("changes --once --from oldest --json"), exit.OK, `"shard":0,`},
		{line("changes --once --snapshot --match foo --json"), exit.OK, `"shard":1,`},
		{line("changes --once --shard 1"), exit.Usage, "omit --shard"},
		{line("history bar"), exit.OK, "SET bar"},
		{line("import --from redis://" + c.listen), exit.Failed, "the cluster has data"},
		{append([]string{"failover"}, all...), exit.Failed, "choose one of the shards [0 1] with --shard"},

		{append([]string{"status"}, all...), exit.OK, "8192 (8192-16383)"},
		{line("failover --to " + replica), exit.OK, "is the primary of shard 1"},
		{line("snapshot create --name all"), exit.OK, "1, slots 8192-16383"},
		{line("snapshot show all"), exit.OK, "0, slots 0-8191"},
		{line("snapshot create --at -1ms --name earlier"), exit.OK, "all shards at one moment"},
		{line("snapshot create --shard 1 --name upper"), exit.OK, "1, slots 8192-16383"},
		{line("snapshot create --from-node n1 --name lower"), exit.OK, "0, slots 0-8191"},
		{line("snapshot verify --replay"), exit.OK, "upper"},
		{line("wal verify --shard 1"), exit.OK, ""},
		{append([]string{"snapshot", "gc", "--keep-snapshots", "1", "--log-retention", "0", "--delete-named"}, all...), exit.OK, "delete  snapshot whole"},
		{line("snapshot rm earlier"), exit.OK, "was removed"},
		{line("snapshot show upper"), exit.OK, "1, 0 of them with an expiry"},
		{line("snapshot import --cluster copy --from-cluster shop --from-snapshot upper"), exit.Failed, "the cluster is sharded, and this is only the data of shard 1"},
	} {
		if stdout, stderr, code := cli(t, step.args...); code != step.code || !strings.Contains(stdout+stderr, step.want) {
			t.Errorf("redoubt %v: exit code %d, want %d and %q in\n%s%s", step.args, code, step.code, step.want, stdout, stderr)
		}
	}
	for _, command := range [][]any{{"IMPORT", "BEGIN", "REPLACE"}, {"LIVERESTORE", "STATUS"}} {
		if err := conn.Do(t.Context(), command...).Err(); err == nil || !strings.Contains(err.Error(), "the cluster is sharded") {
			t.Errorf("%v: %v", command, err)
		}
	}

	c.set(t, "bar", "saved")
	c.newEtcd(t)
	mustCLI(t, line("snapshot create --shard 0 --from-node "+c.listen)...)
	if _, stderr, _ := cli(t, line("snapshot create --shard 1 --from-node "+c.listen)...); !strings.Contains(stderr, "use --shard 0") {
		t.Errorf("saving a node of shard 0 as shard 1: %s", stderr)
	}
	for _, stop := range stops {
		stop()
	}
	clitest.WantContains(t, "a dry run", mustCLI(t, line("recover --dry-run")...), "Would recover shard 1")
	clitest.WantContains(t, "recover", mustCLI(t, line("recover")...), "The list of shards is rebuilt from their logs: [0 1]")
	if _, stderr, code := cli(t, line("recover")...); code != exit.Failed || !strings.Contains(stderr, "nothing to recover") {
		t.Errorf("a second recover: exit code %d, %s", code, stderr)
	}
	second := testenv.FreeAddr(t)
	runInBackground(t, line("node")...)
	runInBackground(t, line(fmt.Sprintf("node --shard 1 --node-id n2 --listen %s --metrics-listen %s", second, testenv.FreeAddr(t)))...)
	other := client(t, second)
	testenv.Eventually(t, patience, "the recovered shards serve", func(ctx context.Context) error {
		if bar, foo := conn.Get(ctx, "bar"), other.Get(ctx, "foo"); bar.Val() != "saved" || foo.Val() != "moves" {
			return fmt.Errorf("%v, %v", bar, foo)
		}
		return nil
	})
}
