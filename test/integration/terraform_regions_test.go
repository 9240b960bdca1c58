package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// login is the region's entry in the example's variable apis.
func (r *managedRegion) login() string {
	file := filepath.Join(r.t.TempDir(), "token")
	must(r.t, os.WriteFile(file, []byte(r.token), 0o600))
	return fmt.Sprintf("%s={endpoint=%q,ca_file=%q,token_file=%q}", r.plane.ID, r.plane.URL, r.plane.CAFile, file)
}

// An application keeps the port and the CA file of the first apply, although the cluster is not the east's first.
func TestTwoRegionExample(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	key := keytest.File(t)
	one, two := startHostsOfAPair(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}))
	east, west := startManagedRegion("east", one, two, key), startManagedRegion("west", two, one, key)
	const first = " --cluster first --node-memory 128MiB --num-replicas-per-shard 0 --acl-name apps --mirror-store other"
	east.redoubt(0, "cluster create --wait --tls-enabled=false"+first)

	dir := filepath.Join(testenv.Root(t), "terraform", "examples", "two-regions")
	example, err := os.ReadFile(filepath.Join(dir, "main.tf"))
	must(t, err)
	config := strings.NewReplacer("./region", dir+"/region", `store = "west"`, `store = "other"`, `store = "east"`, `store = "other"`).Replace(string(example))
	tf := startTerraform(one, east.plane, config, "TF_VAR_apis={"+east.login()+","+west.login()+"}")

	roots, port := x509.NewCertPool(), ""
	apply := func(version, shards int) {
		password, timeout := fmt.Sprint("the password of version ", version), fmt.Sprint(700+version)
		tf.env = append(tf.env, "TF_VAR_password="+password,
			fmt.Sprintf(`TF_VAR_cluster={name="main",replicas=0,shards=%d,password_version=%d,parameters={timeout=%q}}`, shards, version, timeout))
		tf.run([]int{0}, "apply", "-auto-approve", "-no-color")
		if port == "" {
			roots.AppendCertsFromPEM([]byte(tf.output("ca_bundle")))
			port = strings.TrimSpace(tf.run([]int{0}, "output", "-raw", "port"))
		}
		for _, r := range []*managedRegion{east, west} {
			etcd := r.etcd.Client(t)
			testenv.Eventually(t, testenv.Patience, fmt.Sprint("version ", version, " in the ", r.plane.ID), func(ctx context.Context) error {
				if got, err := etcd.Get(ctx, "/redoubt/main/parameters/timeout"); err != nil || len(got.Kvs) == 0 || !strings.Contains(string(got.Kvs[0].Value), timeout) {
					return fmt.Errorf("the parameter is %v: %v", got, err)
				}
				if s := clusterStatus(t, r.api, "main"); len(s.Region.Inherited) > 0 || len(s.Shards) != shards || len(s.PendingChanges) > 0 {
					return fmt.Errorf("%+v in %+v", s.Region, s)
				}
				app := redis.NewClient(&redis.Options{
					Addr: net.JoinHostPort(r.list[0].Address, port), Username: "main", Password: password, TLSConfig: &tls.Config{RootCAs: roots, ServerName: "main"},
				})
				defer app.Close()
				return app.Ping(ctx).Err()
			})
		}
		tf.empty()
	}
	apply(1, 1)

	// The command line also inherits the TLS setting. That standby then has the ports that main asks for.
	west.redoubt(0, "standby create"+first)
	source, standby := clusterStatus(t, east.api, "first"), clusterStatus(t, west.api, "first")
	if standby.PrimaryPort != source.PrimaryPort || standby.SentinelPort != source.SentinelPort || standby.CACertificate != "" {
		t.Errorf("the standby is %+v, and its source %+v", standby, source)
	}
	west.says(2, fmt.Sprint("cluster update main --endpoint-ports ", source.PrimaryPort), "taken by cluster first")

	west.says(0, fmt.Sprint("cluster update main --wait --endpoint-ports ", two.port+7), "--endpoint-ports "+port)
	east.reports("--endpoint-ports " + port)
	east.says(1, "switchover main", "--allow-client-changes")
	west.redoubt(0, "cluster update main --wait --endpoint-ports "+port)
	apply(2, 1)

	west.redoubt(0, "switchover main")
	west.reports(`"region":{"role":"` + spec.RolePrimary)
	apply(3, 1)
	apply(4, 2)
}
