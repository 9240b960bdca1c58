package managed

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestClusterShowsItsEndpoints(t *testing.T) {
	for _, x := range []struct {
		name, status, want string
	}{
		{"lasting", `{"status":"available","cluster_endpoint":{"address":"db.test","port":6400},"reader_endpoint":{"address":"db.test","port":6401}}`,
			"status    available\nendpoint  db.test:6400\nreaders   db.test:6401\n"},
		{"on every host", `{"status":"available","cluster_endpoint":{"address":"10.0.0.1","port":6400},"primary_port":6400,"sentinel_port":6402}`,
			"status     available\nendpoint   10.0.0.1:6400\nprimary    port 6400 of every host\nsentinels  port 6402 of every host\n"},
		{"the primary's own", `{"status":"available","cluster_endpoint":{"address":"fd00::1","port":6379}}`, "status    available\nendpoint  [fd00::1]:6379\n"},
		{"none yet", `{"status":"creating","cluster_endpoint":{"address":"","port":0}}`, "status    creating\nendpoint  -\n"},
	} {
		t.Run(x.name, func(t *testing.T) {
			r := &wire.Resource[spec.Cluster]{Spec: spec.NewCluster("shop"), Status: json.RawMessage(x.status)}
			var out strings.Builder
			if err := Clusters().Show(&out, r); err != nil || out.String() != x.want {
				t.Errorf("%q, %v, want %q", out.String(), err, x.want)
			}
		})
	}
}

func TestChangedClusterIsModifyingAtOnce(t *testing.T) {
	for version, want := range map[int64]string{3: "available", 4: "modifying"} {
		r := &wire.Resource[spec.Cluster]{Status: json.RawMessage(`{"status":"available","observed_version":3}`)}
		r.Version = version
		if got := ReadClusterStatus(r).Phase(nil); got != want {
			t.Errorf("version %d is %s, want %s", version, got, want)
		}
	}
}

func TestClusterWithAKeyShowsWhetherSnapshotsAreEncrypted(t *testing.T) {
	for sealed, want := range map[bool]string{true: "new ones are encrypted", false: "not encrypted (see --encrypt-snapshots)"} {
		r := &wire.Resource[spec.Cluster]{Spec: spec.Cluster{KMSKeyARN: "file:/key", EncryptSnapshots: sealed}}
		var out strings.Builder
		if err := Clusters().Show(&out, r); err != nil || !strings.Contains(out.String(), "snapshots  "+want) {
			t.Errorf("%q, %v, want %q", out.String(), err, want)
		}
	}
}
