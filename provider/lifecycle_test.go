package provider

import (
	"context"
	"fmt"
	"math/big"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/redis/go-redis/v9"

	launch "github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// startDev runs `redoubt dev`, a whole control plane with agents, and returns a provider configuration for it.
func startDev(t *testing.T) string {
	t.Helper()
	dev := launch.NewSingleNodeDev(t, testenv.Redoubt(t), "--primary-port", strconv.Itoa(testenv.FreePort(t))).WithControlPlane().Start()
	t.Cleanup(dev.Shutdown)
	api := dev.API()
	return fmt.Sprintf(`{"endpoint": %q, "ca_file": %q, "token_file": %q}`, api.URL, api.CAFile, api.TokenFile)
}

// wantReply waits until a command to a cluster's endpoint, sent as the user app, has a reply that contains want.
func wantReply(t *testing.T, cluster *instance, password, want string, command ...any) {
	t.Helper()
	endpoints := as[[]tftypes.Value](t, as[map[string]tftypes.Value](t, cluster.state)["cluster_endpoint"])
	endpoint := as[map[string]tftypes.Value](t, endpoints[0])
	port := as[big.Float](t, endpoint["port"])
	c := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(as[string](t, endpoint["address"]), port.String()), Username: "app", Password: password})
	defer c.Close()
	testenv.Eventually(t, testenv.Patience, fmt.Sprint("the reply to ", command), func(ctx context.Context) error {
		reply, err := c.Do(ctx, command...).Result()
		if err == nil && !strings.Contains(fmt.Sprint(reply), want) {
			err = fmt.Errorf("got %v, want %s", reply, want)
		}
		return err
	})
}

// TestLifecycleThroughTheProtocol creates, reads, updates, imports and deletes every kind of resource without the
// Terraform CLI, and checks the effect on real nodes. Every apply is followed by an empty plan.
func TestLifecycleThroughTheProtocol(t *testing.T) {
	t.Parallel()
	const password, rotated = "the first password", "the second password"
	c := startCore(t, startDev(t))
	user, acl, group := c.resource("redoubt_user"), c.resource("redoubt_acl"), c.resource("redoubt_parameter_group")
	cluster, migration, snapshot := c.resource("redoubt_cluster"), c.resource("redoubt_cluster_import"), c.resource("redoubt_snapshot")
	const (
		userConfig = `{"user_name": "app", "access_string": "on ~* +@all",
			"authentication_mode": [{"type": "password", "passwords_wo": [%q], "passwords_wo_version": %d}]}`
		aclConfig     = `{"name": "app", "user_names": ["app"], "tags": {"team": %q}}`
		groupConfig   = `{"name": "app", "parameter": [{"name": "timeout", "value": %q}]}`
		clusterConfig = `{"name": "shop", "node_memory": "64MiB", "acl_name": "app", "parameter_group_name": "app",
			"tls_enabled": false, "num_replicas_per_shard": %d}`
		importConfig   = `{"cluster_name": "shop", "sources": ["redis://%s"], "switch": %t}`
		snapshotConfig = `{"name": "first", "cluster_name": "shop", "tags": {"team": %q}}`
	)

	user.apply(t, fmt.Sprintf(userConfig, password, 1))
	acl.apply(t, fmt.Sprintf(aclConfig, "web"))
	group.apply(t, fmt.Sprintf(groupConfig, "300"))
	cluster.apply(t, fmt.Sprintf(clusterConfig, 0))
	wantReply(t, cluster, password, "300", "CONFIG", "GET", "timeout")
	if strings.Contains(user.state.String(), password) {
		t.Error("the password is in the state")
	}

	source := testenv.StartRedis(t, "--repl-diskless-sync-delay", "0")
	old := redis.NewClient(&redis.Options{Addr: source.Addr})
	defer old.Close()
	noError(t, old.Set(t.Context(), "greeting", "hello", 0).Err(), nil)
	migration.apply(t, fmt.Sprintf(importConfig, source.Addr, false))
	migration.apply(t, fmt.Sprintf(importConfig, source.Addr, true))
	snapshot.apply(t, fmt.Sprintf(snapshotConfig, "web"))

	user.apply(t, fmt.Sprintf(userConfig, rotated, 2))
	acl.apply(t, fmt.Sprintf(aclConfig, "shop"))
	group.apply(t, fmt.Sprintf(groupConfig, "600"))
	cluster.apply(t, fmt.Sprintf(clusterConfig, 1))
	snapshot.apply(t, fmt.Sprintf(snapshotConfig, "shop"))
	wantReply(t, cluster, rotated, "600", "CONFIG", "GET", "timeout")
	wantReply(t, cluster, rotated, "hello", "GET", "greeting")
	shards := as[[]tftypes.Value](t, c.data(t, "redoubt_cluster", `{"name": "shop"}`)["shards"])
	if nodes := as[[]tftypes.Value](t, as[map[string]tftypes.Value](t, shards[0])["nodes"]); len(nodes) != 2 {
		t.Errorf("the data source has %d nodes, want 2", len(nodes))
	}

	// An import cannot know passwords_wo_version or switch, and leaves out a port that was never requested.
	user.wantImport(t, "authentication_mode")
	acl.wantImport(t).wantEmptyPlan(t, fmt.Sprintf(aclConfig, "shop"))
	group.wantImport(t).wantEmptyPlan(t, fmt.Sprintf(groupConfig, "600"))
	cluster.wantImport(t, "port").wantEmptyPlan(t, fmt.Sprintf(clusterConfig, 1))
	snapshot.wantImport(t).wantEmptyPlan(t, fmt.Sprintf(snapshotConfig, "shop"))
	migration.wantImport(t, "switch")

	migration.change(t, tftypes.NewValue(migration.schema.ValueType(), nil))
	wantReply(t, cluster, rotated, "hello", "GET", "greeting") // the data outlives a switched import
	for _, r := range []*instance{snapshot, cluster, group, acl, user} {
		r.destroy(t)
	}
}
