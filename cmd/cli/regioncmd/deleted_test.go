package regioncmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestDeletedStandbyIsNotPromoted(t *testing.T) {
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)
	for name, deleting := range map[string]*wire.Deletion{"live": nil, "going": {}} {
		if _, err := etcd.Do(t.Context(), store.PutCluster(&wire.Resource[spec.Cluster]{Spec: spec.NewCluster(name), Deleting: deleting})); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		cluster  string
		onServer bool
		want     string
	}{
		{"live", true, "<nil>"},
		{"going", true, "being deleted"},
		{"going", false, "being deleted"},
		{"gone", true, "standby create --cluster gone --mirror-store none"},
		{"gone", false, "<nil>"},
	} {
		s := &target.Session{Target: &target.Target{OnServer: c.onServer}, Etcd: etcd}
		s.Conn.Cluster = c.cluster
		if err := checkNotDeleted(t.Context(), s); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
