package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestStatusAndDoctorFollowAResharding(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	const patience = testenv.Patience
	c, etcdURL := newClusterWithoutEtcd(t), stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0]
	c.yaml = strings.Replace(c.yaml, "shard: 2", "cluster-enabled: true", 1)
	c.writeConfig(t, "etcd: "+etcdURL+"\n")
	line := func(text string) []string { return append(strings.Fields(text), "--config", c.config) }
	eventually := func(what string, read func(context.Context) string, patterns ...string) {
		t.Helper()
		testenv.Eventually(t, patience, what, func(ctx context.Context) error {
			out := read(ctx)
			for _, pattern := range patterns {
				if !regexp.MustCompile("(?m)^" + pattern).MatchString(out) {
					return fmt.Errorf("no line %q in\n%s", pattern, out)
				}
			}
			return nil
		})
	}
	says := func(command string, patterns ...string) {
		t.Helper()
		eventually(command, func(context.Context) string {
			stdout, stderr, _ := cli(t, line(command)...)
			return stdout + stderr
		}, patterns...)
	}
	metrics := testenv.FreeAddr(t)
	scrape := func(ctx context.Context) string {
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+metrics+"/metrics", nil) // the URL is valid
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		return fmt.Sprintln(string(body), err)
	}
	runInBackground(t, line("node --metrics-listen "+metrics)...)
	_, _, stopSecond := runInBackground(t, line(fmt.Sprintf("node --shard 1 --node-id n2 --listen %s --metrics-listen %s", testenv.FreeAddr(t), testenv.FreeAddr(t)))...)
	c.set(t, "bar", "stays") // slot 5061
	c.set(t, "foo", "moves") // slot 12182
	says("status", "primary +n1", "primary +n2")
	if out := mustCLI(t, line("status --json")...) + mustCLI(t, line("status")...); regexp.MustCompile(`usage|migration|unowned|resharding|(?m)^(data|load)  `).MatchString(out) {
		t.Errorf("the cluster is not sharded yet:\n%s", out)
	}
	eventually("metrics", scrape, `redoubt_slots\{.*\} 16384$`)

	// The coordinator exits as soon as it has requested the first of two moves.
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{etcdURL}})
	if err != nil {
		t.Fatal(err)
	}
	defer etcd.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	rounds := 0
	at, err := reshard.Run(ctx, reshard.Config{Etcd: etcd, Cluster: "shop"}, reshard.Goal{Shards: 2}, 0, func(p reshard.Progress) {
		if p.Shards == 2 && p.Waiting == "" {
			rounds++
		}
		if rounds == 2 || p.Slots > 0 {
			interrupt()
		}
	})
	if ctx.Err() == nil {
		t.Fatalf("%+v, %v", at, err)
	}
	says("doctor --quick --sample 0 --shard 0", "warning +shards +a resharding is unfinished, with 4096 of 8192 slots moved, and no coordinator",
		"ok +shards +every slot", "warning +shards +shard 1 has no replica", "warning +shards +host 127.0.0.1 has 2 of the 2 primaries")
	eventually("metrics", scrape, `redoubt_move_stalled_seconds\{.*\} [1-9]`, `redoubt_moving_slots\{.*\} 0$`)

	says("status --sample 0", "resharding +reshard to 2 shards.* 4096 of 8192 slots moved; no coordinator", "1 +joining +n2 ")
	says("status --sample 0 --json", ` +"abandoned": true`, ` +"stalled_seconds": [1-9]`)
	mustCLI(t, line("reshard --resume")...)

	reads, stopReads := context.WithCancel(t.Context())
	conn, done := client(t, c.listen), make(chan struct{})
	go func() {
		defer close(done)
		for reads.Err() == nil {
			conn.Get(reads, "bar")
			time.Sleep(5 * time.Millisecond)
		}
	}()
	says("status --sample 200ms", `0 +active +n1 +1 +1 +\d+ B +[1-9]\d* +8192 `, `1 +active +n2 +1 +1 +\d+ B +0 +8192 `,
		`load .*busiest slots: 5061 \(100%\)$`, "data +1 key, .*the largest slot is 12182")
	stopReads()
	<-done

	stopSecond()
	says("doctor --quick --sample 0", "problem +shards +the 8192 slots of shard 1 are unavailable", "problem +nodes +shard 1 has no primary")
	says("status --sample 0", `1 +active +none +0 +- +- +- +8192 `)
}
