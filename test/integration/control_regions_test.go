package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	earlyPassword   = "the first password"
	rotatedPassword = "the rotated password"
	mirroredFlags   = " --cluster main --node-memory 256MiB --num-replicas-per-shard 0 --acl-name apps --tls-enabled=false --mirror-store other --kms-key-arn "
)

// managedRegion is an installation with its own etcd, S3 server, agent and control plane.
type managedRegion struct {
	*hosts
	plane   *cluster.Control
	api     *client.Client
	token   wire.Secret
	metrics string
}

// startHostsOfAPair starts a host in each region. They have the same ports, at different addresses.
func startHostsOfAPair(t *testing.T, westEtcd *stores.Etcd) (east, west *hosts) {
	settings := map[string]string{"segment-age": "1s"}
	east, west = startHostsOn(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), nil, 1, settings), startHostsOn(t, westEtcd, nil, 0, nil)
	west.port = east.port
	west.list = []*hostProc{{west.target().StartAgent(t, cluster.AgentOptions{Host: 1, FirstPort: west.port, NodeConfig: settings})}}
	west.awaitHost(west.list[0].ID)
	return east, west
}

// startManagedRegion starts a control plane that knows the other installation's store, and creates the users app and former.
func startManagedRegion(id string, own, other *hosts, key string) *managedRegion {
	t := own.t
	credentials := filepath.Join(t.TempDir(), "credentials")
	must(t, os.WriteFile(credentials, fmt.Appendf(nil, "[other]\naws_access_key_id=%s\naws_secret_access_key=%s\n", other.s3.AccessKey, other.s3.SecretKey), 0o600))
	own.env = append(own.env, "AWS_SHARED_CREDENTIALS_FILE="+credentials)
	r := &managedRegion{hosts: own, metrics: testenv.FreeAddr(t)}
	r.plane = own.control(id, "--metrics-listen", r.metrics, "--backup-state", "--encryption-key", key, "--mirror-store",
		fmt.Sprintf("other=%s?endpoint=%s&region=%s&path-style&profile=other", other.s3.URL("redoubt"), other.s3.Endpoint, other.s3.Region))
	r.api, r.token = own.client(r.plane, wire.Operate)
	for _, name := range []string{"app", "former"} {
		_, err := r.api.Users.Create(t.Context(), wire.UserInput{Name: name, AccessString: "on ~* +@all", Passwords: []wire.Secret{earlyPassword}})
		must(t, err)
	}
	_, err := r.api.ACLs.Create(t.Context(), spec.ACL{Name: "apps", UserNames: []string{"app", "former"}})
	must(t, err)
	return r
}

// cluster runs `redoubt cluster`, and returns its output.
func (r *managedRegion) redoubt(wantCode int, args string) string {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), 3*time.Minute)
	defer cancel()
	out, code, err := testenv.Run(ctx, testenv.Command{Name: "redoubt", Path: testenv.Redoubt(r.t), Args: strings.Fields(args),
		Env: []string{"REDOUBT_API=" + r.plane.URL, "REDOUBT_TOKEN=" + string(r.token), "REDOUBT_API_CA=" + r.plane.CAFile}})
	if err != nil || code != wantCode {
		r.t.Fatalf("redoubt %s: exit code %d, %v\n%s", args, code, err, out)
	}
	return out
}

// requestStandby is `redoubt standby create` with mirroredFlags, but does not wait.
func (r *managedRegion) requestStandby(key string) {
	r.t.Helper()
	in := spec.NewCluster("main")
	in.NodeMemory, in.NumReplicasPerShard, in.ACLName, in.TLSEnabled = 256<<20, 0, "apps", false
	in.MirrorStore, in.KMSKeyARN = "other", key
	in.Standby, in.Inherit = true, []string{spec.FieldClusterMode}
	_, err := r.api.Clusters.Create(r.t.Context(), in)
	must(r.t, err)
}

// answers waits until a command's reply, or its error, contains a text.
func (r *managedRegion) answers(user, password, want string, command ...any) {
	r.t.Helper()
	testenv.Eventually(r.t, testenv.Patience, fmt.Sprint(user, " to get ", want, " for ", command), func(ctx context.Context) error {
		status := clusterStatus(r.t, r.api, "main")
		e := status.ClusterEndpoint
		var onConnect func(context.Context, *redis.Conn) error
		if command[0] == "GET" && status.Region != nil && status.Region.Role == spec.RoleStandby { // a former primary refuses other reads
			onConnect = func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() }
		}
		var got string
		for address, hops := net.JoinHostPort(e.Address, strconv.Itoa(e.Port)), 0; hops < 2; hops++ {
			rdb := redis.NewClient(&redis.Options{Addr: address, Username: user, Password: password, MaxRetries: -1, OnConnect: onConnect})
			reply, err := rdb.Do(ctx, command...).Result()
			rdb.Close()
			if got = fmt.Sprint(reply, err); err == nil || !strings.HasPrefix(err.Error(), "MOVED ") {
				break
			}
			address = strings.Fields(err.Error())[2]
		}
		if !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

// onBothShards is answers for a key of each shard.
func (r *managedRegion) onBothShards(want, command string, args ...any) {
	r.t.Helper()
	for _, key := range []string{"a", "b"} {
		r.answers("app", rotatedPassword, want, append([]any{command, key}, args...)...)
	}
}

// settles waits until the reconciler has nothing left to do for a role, with two shards.
func (r *managedRegion) settles(role string, inherited ...string) {
	r.t.Helper()
	testenv.Eventually(r.t, testenv.Patience, r.plane.ID+" to settle as the "+role, func(context.Context) error {
		s := clusterStatus(r.t, r.api, "main")
		if s.Region == nil || s.Region.Role != role || !slices.Equal(s.Region.Inherited, inherited) || len(s.Shards) != 2 || len(s.PendingChanges) > 0 {
			return fmt.Errorf("%+v in %+v", s.Region, s)
		}
		return nil
	})
}

func (r *managedRegion) exports(series ...string) {
	r.t.Helper()
	testenv.Eventually(r.t, testenv.Patience, fmt.Sprint(series), func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.metrics+"/metrics", nil)
		must(r.t, err)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		if i := slices.IndexFunc(series, func(s string) bool { return !strings.Contains(string(page), s) }); i >= 0 {
			return errors.New("no " + series[i])
		}
		return err
	})
}

// objects lists the cluster's objects whose keys end with a suffix.
func (r *managedRegion) objects(suffix string) (keys []string) {
	must(r.t, fs.WalkDir(os.DirFS(r.s3.ObjectPath("redoubt/main")), ".", func(key string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err == nil && !e.IsDir() && strings.HasSuffix(key, suffix) {
			keys = append(keys, key)
		}
		return err
	}))
	return keys
}

const standbyConfig = `
terraform {
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}
variable "key" {}
variable "standby" { default = true }
resource "redoubt_cluster" "main" {
  name                   = "main"
  node_memory            = "256MiB"
  num_replicas_per_shard = 0
  acl_name               = "apps"
  tls_enabled            = false
  kms_key_arn            = var.key
  mirror_store           = "other"
  standby                = var.standby
}
`

// An encrypted cluster gets a standby in another installation, whose own users and number of shards become outdated.
func TestControlPlanesSwitchOverAndPromote(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	ctx, key, westEtcd := t.Context(), keytest.File(t), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	wipeWest := wiper(westEtcd)
	one, two := startHostsOfAPair(t, westEtcd)
	east, west := startManagedRegion("east", one, two, key), startManagedRegion("west", two, one, key)
	_, err := east.api.ParameterGroups.Create(ctx, spec.ParameterGroup{Name: "tuned", Parameters: map[string]string{"timeout": "777"}})
	must(t, err)
	east.redoubt(0, "cluster create main --node-memory 256MiB --num-replicas-per-shard 0 --acl-name apps --parameter-group-name tuned "+
		"--tls-enabled=false --mirror-store other --wait --kms-key-arn "+key)
	east.answers("app", earlyPassword, "OK", "SET", "a", "first")
	tf := startTerraform(two, west.plane, standbyConfig, "TF_VAR_key="+key)
	tf.run([]int{0}, "apply", "-auto-approve", "-no-color")
	west.answers("former", earlyPassword, "first", "GET", "a")

	_, err = east.api.Users.Patch(ctx, "app", 1, map[string]any{"passwords": []string{rotatedPassword}})
	must(t, err)
	_, err = east.api.ACLs.Patch(ctx, "apps", 1, map[string]any{"user_names": []string{"app"}})
	must(t, err)
	east.redoubt(0, "cluster update main --cluster-mode enabled --num-shards 2 --wait")
	inherited := []string{"num_shards", "parameters/timeout", "users/app", "users/former"}
	west.settles(spec.RoleStandby, inherited...)
	west.onBothShards("READONLY", "SET", "refused")
	west.exports(`redoubt_control_cluster_region_role{cluster="main",role="standby"} 1`, `redoubt_mirror_lag_seconds{cluster="main"`)
	tf.run([]int{0}, "apply", "-auto-approve", "-no-color", "-var", "standby=false")
	west.settles(spec.RoleStandby, inherited...)

	recoverWest := func() { // each time after an apply, whose request has saved the state
		wipeWest()
		t.Log(west.command("recover", "--all", "--yes", "--encryption-key", key))
		west.api, west.token = west.client(west.plane, wire.Operate)
	}
	recoverWest()
	east.onBothShards("OK", "SET", "after the recovery")
	west.onBothShards("after the recovery", "GET")
	west.settles(spec.RoleStandby, inherited...)

	scheduled := mirrorScheduledSnapshots(east, west, key)
	failsNow := savePlans(tf, "-destroy", "-replace=redoubt_cluster.main")
	east.onBothShards("OK", "SET", "before the switchover")
	west.redoubt(0, "switchover main --if-generation 1")
	west.redoubt(1, "switchover main --if-generation 1")
	failsNow()
	west.hasScheduled(scheduled[1:])
	west.settles(spec.RolePrimary, inherited...)
	west.says(1, "cluster update main --num-shards 1", "has num_shards 2 from the other region")
	if out := west.redoubt(0, "cluster show main"); !strings.Contains(strings.Join(strings.Fields(out), " "), "num shards 2") {
		t.Errorf("the inherited shards are not shown:\n%s", out)
	}
	if out := tf.run([]int{0}, "apply", "-auto-approve", "-no-color"); !strings.Contains(out, "It has 2, not 1") {
		t.Errorf("no warning of the inherited shards:\n%s", out)
	}
	recoverWest()
	west.onBothShards("before the switchover", "GET")
	west.onBothShards("OK", "SET", "after the switchover")
	west.answers("app", earlyPassword, "WRONGPASS", "PING")
	west.answers("former", earlyPassword, "WRONGPASS", "PING")
	west.answers("app", rotatedPassword, "777", "CONFIG", "GET", "timeout")
	tf.empty()
	west.settles(spec.RolePrimary, inherited...)
	east.onBothShards("after the switchover", "GET")

	promoteWithout(east, west)
	west.settles(spec.RoleStandby, inherited...)
	west.onBothShards("after the promotion", "GET")
	east.hasScheduled(scheduled)
	deleteBoth(tf, east, west)

	west.requestStandby(key) // from the mirror alone
	west.reports("has no cluster")
	west.redoubt(0, "promote main --allow-data-loss --yes")
	west.settles(spec.RolePrimary, inherited...)
	west.onBothShards("alone", "GET")
	west.onBothShards("OK", "SET", "from the mirror", "XX")
}

// mirrorScheduledSnapshots creates three snapshots with the command that the schedule runs, and returns their names.
func mirrorScheduledSnapshots(primary, standby *managedRegion, key string) (names []string) {
	for day := range 3 {
		at := time.Date(2026, 1, 1+day, 0, 0, 0, 0, time.UTC)
		name := spec.AutomaticSnapshotName("main", at)
		primary.command("snapshot", "create", "--name", name, "--resource", name+"@"+at.Format(time.RFC3339), "--encryption-key", key)
		names = append(names, name)
	}
	standby.hasScheduled(names)
	return names
}

// hasScheduled waits until the bucket has exactly these of the snapshots from mirrorScheduledSnapshots.
func (r *managedRegion) hasScheduled(want []string) {
	r.t.Helper()
	testenv.Eventually(r.t, testenv.Patience, fmt.Sprint(r.plane.ID, " to have ", want), func(context.Context) error {
		var got []string
		for _, key := range r.objects("/manifest.json") {
			if strings.HasPrefix(key, "snapshots/automatic.main-2026-01-") {
				got = append(got, strings.Split(key, "/")[1])
			}
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("it has %q", got)
		}
		return nil
	})
}

// savePlans saves a plan for each flag. The returned function requires that the control plane refuses all of them.
func savePlans(tf *terraform, flags ...string) (failNow func()) {
	stateFile := filepath.Join(tf.dir, "terraform.tfstate")
	state, err := os.ReadFile(stateFile)
	must(tf.t, err)
	for _, flag := range flags {
		tf.run([]int{0}, "plan", "-no-color", flag, "-out=plan"+flag)
	}
	return func() {
		for _, flag := range flags {
			if out := tf.run([]int{1}, "apply", "-no-color", "plan"+flag); !strings.Contains(strings.Join(strings.Fields(out), " "), "since this deletion was planned") {
				tf.t.Fatalf("a stale plan with %s:\n%s", flag, out)
			}
			must(tf.t, os.WriteFile(stateFile, state, 0o600)) // or Terraform itself may refuse the next plan
		}
	}
}

// promoteWithout promotes a standby while the other control plane is down and its bucket does not respond.
func promoteWithout(standby, lost *managedRegion) {
	lost.s3.Stop()
	lost.onBothShards("OK", "SET", "lost")
	lost.plane.Kill()
	if out := standby.redoubt(2, "promote main"); !strings.Contains(out, "LAST ENTRY") {
		standby.t.Errorf("no preview:\n%s", out)
	}
	standby.redoubt(0, "promote main --allow-data-loss --yes")
	standby.settles(spec.RolePrimary)
	standby.onBothShards("after the switchover", "GET")
	standby.onBothShards("OK", "SET", "after the promotion")
	lost.s3.Cont()
	lost.plane.Process = lost.start(lost.plane.ID, lost.plane.Args)
	lost.api, lost.token = lost.client(lost.plane, wire.Operate)
}

// deleteBoth requires that the mirror outlives both clusters.
func deleteBoth(tf *terraform, primary, standby *managedRegion) {
	t, mirrored := tf.t, standby.objects(".seg")
	if out := standby.redoubt(2, "cluster update main --mirror-store none"); !strings.Contains(out, "cannot change in a standby") {
		t.Errorf("removing a standby's store:\n%s", out)
	}
	// If the test has interrupted a deletion, its note would delay this one by 31 minutes, as package backup intends.
	_, err := standby.etcd.Client(t).Delete(t.Context(), "/redoubt-control/deletions/", clientv3.WithPrefix())
	must(t, err)
	tf.run([]int{0}, "destroy", "-auto-approve", "-no-color")
	primary.onBothShards("OK", "SET", "alone")
	primary.redoubt(0, "cluster delete main --final-snapshot-name last --wait")
	if len(standby.objects("last/manifest.json")) != 1 {
		t.Errorf("the mirror lacks the final snapshot, and has %q", standby.objects("manifest.json"))
	}
	if left := primary.objects(""); len(left) > 0 {
		t.Errorf("the deleted primary has left %q", left)
	}
	if kept := standby.objects(".seg"); len(mirrored) == 0 || slices.ContainsFunc(mirrored, func(key string) bool { return !slices.Contains(kept, key) }) {
		t.Errorf("the mirror had %q, and has %q", mirrored, kept)
	}
}

// says requires a text in the output of a command.
func (r *managedRegion) says(wantCode int, args, want string) {
	r.t.Helper()
	out := r.redoubt(wantCode, args)
	if !strings.Contains(out, want) {
		r.t.Errorf("redoubt %s does not say %q:\n%s", args, want, out)
	}
}

// reports waits until the JSON form of the pair, or of the cluster's status, contains a text.
func (r *managedRegion) reports(want string) {
	r.t.Helper()
	testenv.Eventually(r.t, testenv.Patience, r.plane.ID+" to report "+want, func(ctx context.Context) error {
		pair, err := r.api.Clusters.Region(ctx, "main")
		if err != nil {
			return err
		}
		got, err := json.Marshal([]any{pair, clusterStatus(r.t, r.api, "main")})
		if err == nil && !strings.Contains(string(got), want) {
			err = errors.New(string(got))
		}
		return err
	})
}

// replicatesTo requires that a write arrives in a standby.
func (r *managedRegion) replicatesTo(standby *managedRegion, value string) {
	r.t.Helper()
	r.answers("app", earlyPassword, "OK", "SET", "a", value)
	standby.answers("app", earlyPassword, value, "GET", "a")
	standby.answers("app", earlyPassword, "READONLY", "SET", "a", "refused")
}

// cancelSwitchover requests and cancels a switchover in one region. It stays undecided, because the other is paused.
func cancelSwitchover(in, paused *managedRegion) {
	paused.plane.Stop()
	defer paused.plane.Cont()
	_, err := in.api.Clusters.Switchover(in.t.Context(), "main", wire.ChangeRegion{Generation: 1})
	must(in.t, err)
	in.says(1, "switchover --cancel main --if-generation 2", "it is 1, not 2")
	in.reports(`"settled":false`)
	in.says(0, "switchover --cancel main", "an operator cancelled it")
}

func TestControlPlanesCancelDetachAndPairAgain(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	key := keytest.File(t)
	one, two := startHostsOfAPair(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}))
	east, west := startManagedRegion("east", one, two, key), startManagedRegion("west", two, one, key)
	east.redoubt(0, "cluster create --wait"+mirroredFlags+key)
	tf := startTerraform(two, west.plane, standbyConfig, "TF_VAR_key="+key)
	tf.run([]int{0}, "apply", "-auto-approve", "-no-color")

	east.says(1, "switchover --cancel main", "no switchover is in progress")
	cancelSwitchover(east, west)
	cancelSwitchover(west, east)
	east.replicatesTo(west, "after the cancellations")

	east.says(0, "standby detach main", "detached")
	west.reports(`"phase":"left"`)
	tf.empty()
	east.says(1, "switchover main", "redoubt standby create")
	west.says(2, "cluster update main --mirror-store none", "promote or delete")
	east.redoubt(0, "cluster update main --mirror-store none --wait")
	east.answers("app", earlyPassword, "OK", "SET", "b", "without a mirror")
	east.redoubt(0, "cluster update main --mirror-store other --wait")
	tf.run([]int{0}, "apply", "-auto-approve", "-no-color", "-replace=redoubt_cluster.main")
	west.answers("app", earlyPassword, "without a mirror", "GET", "b")
	east.replicatesTo(west, "paired again")

	// A standby outlives its source, and becomes the source of a new pair.
	east.redoubt(0, "cluster delete main --wait")
	west.says(0, "standby detach main", "left")
	west.says(0, "promote main --allow-data-loss --yes", "primary")
	west.says(0, "standby detach main", "detached")
	east.redoubt(0, "standby create"+mirroredFlags+key)
	east.answers("app", earlyPassword, "paired again", "GET", "a")
	west.replicatesTo(east, "in the other direction")
	tf.empty()

	// The mirror that outlives both clusters is no part of a new cluster with their name.
	east.redoubt(0, "cluster delete main --wait")
	west.reports(`"phase":"detached"`)
	tf.run([]int{0}, "apply", "-auto-approve", "-no-color", "-replace=redoubt_cluster.main", "-var", "standby=false")
	east.requestStandby(key)
	east.reports("another cluster")
	west.reports("another cluster")
	east.redoubt(0, "cluster delete main --wait")
	if len(east.objects(".seg")) == 0 {
		t.Error("a refused standby has deleted the mirror")
	}
	east.requestStandby(key)
	east.reports("move or delete its objects")
	must(t, os.Rename(east.s3.ObjectPath("redoubt/main"), east.s3.ObjectPath("redoubt/former")))
	east.reports(`{"status":"available","observed_version":2`) // with its source's ports
	west.replicatesTo(east, "of the new cluster")
	east.answers("app", earlyPassword, "redis: nil", "GET", "b")
}
