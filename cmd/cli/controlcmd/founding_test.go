package controlcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestOnlyANewInstallationGetsTheDefaultsOfServers(t *testing.T) {
	etcd, ctx := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// start compares the recorded version, --backup-state and the key that clusters may get.
	start := func(args, want string) {
		t.Helper()
		var o options
		set := pflag.NewFlagSet("control", pflag.ContinueOnError)
		o.addFlags(set)
		must(set.Parse(strings.Fields(args)))
		must(o.found(ctx, set, etcd))
		s, err := store.Open(ctx, etcd, store.Options{})
		must(err)
		founding, err := s.Founding(ctx)
		must(err)

		got := fmt.Sprintf("%d %t %q", founding.DefaultsVersion, o.state.enabled, o.access.OwnKMSKeyARN)
		if got != want {
			t.Errorf("with %q: got %s, want %s", args, got, want)
		}
	}

	_, err := etcd.Put(ctx, "/redoubt-control/hosts/a", "{}") // an agent may start first
	must(err)
	start("", `2 false ""`)
	start("--encryption-key file:/new,file:/old", `2 true "file:/new"`)
	start("--encryption-key awskms:ARN", `2 true "ARN"`)
	start("--encryption-key file:/new --backup-state=false --default-kms-key-arn=", `2 false ""`)

	// A server records nothing, which leaves etcd as an earlier release does.
	_, err = etcd.Delete(ctx, "/redoubt-control/", clientv3.WithPrefix())
	must(err)
	start("--clock-witnesses /server", `0 false ""`)
	start("--encryption-key file:/new", `0 false "file:/new"`)
}
