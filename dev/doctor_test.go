package dev

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/health/doctor"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// doctor.Examine needs only clients: no logger, keys or callbacks other than DialNode. When one
// component is unavailable, it still checks the others.
func TestDoctorExamines(t *testing.T) {
	dir := t.TempDir()
	d, err := Start(t.Context(), Config{Dir: dir, LeaseTTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	at := d.Endpoints()
	etcd, err := clientv3.New(clientv3.Config{Endpoints: at.Etcd, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { etcd.Close() })
	store, err := s3segments.OpenStore(t.Context(), at.StoreConfig())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	healthy := doctor.Target{
		Cluster: admin.Open(clusterlog.Open(etcd, store, nil, at.Cluster, nil)), EtcdURLs: at.Etcd,
		DialNode: func(n etcdfence.NodeInfo) (*redis.Client, error) {
			return redis.NewClient(&redis.Options{Addr: n.Address}), nil
		},
	}
	options := doctor.Options{DevDir: dir, MaxSnapshotAge: time.Hour, LeaseTTL: etcdfence.DefaultLeaseTTL}
	noEtcd, noStore := healthy, healthy
	noEtcd.Cluster, noEtcd.EtcdErr = admin.Open(clusterlog.Open(nil, store, nil, at.Cluster, nil)), errors.New("bad certificate")
	noStore.Cluster, noStore.StoreErr = admin.Open(clusterlog.Open(etcd, nil, nil, at.Cluster, nil)), errors.New("bad URL")

	for name, c := range map[string]struct {
		target doctor.Target
		want   []doctor.Finding
	}{
		"healthy": {healthy, []doctor.Finding{
			{Level: doctor.OK, Area: condition.AreaEtcd, Text: "1 of 1 members"}, {Level: doctor.OK, Area: condition.AreaStore, Text: "conditional writes"},
			{Level: doctor.Warning, Area: condition.AreaNodes, Text: "no replica"}, {Level: doctor.OK, Area: condition.AreaLog, Text: "entries read: 1"},
			{Level: doctor.OK, Area: condition.AreaSnapshots, Text: "no snapshot yet"}, {Level: doctor.OK, Area: condition.AreaClocks, Text: "3 read"},
		}},
		"without etcd": {noEtcd, []doctor.Finding{
			{Level: doctor.Problem, Area: condition.AreaEtcd, Text: "bad certificate"}, {Level: doctor.OK, Area: condition.AreaStore, Text: "conditional writes"}, {Level: doctor.Unchecked, Area: condition.AreaNodes},
		}},
		"without object storage": {noStore, []doctor.Finding{
			{Level: doctor.OK, Area: condition.AreaEtcd, Text: "1 of 1 members"}, {Level: doctor.Problem, Area: condition.AreaStore, Text: "bad URL"}, {Level: doctor.Unchecked, Area: condition.AreaLog},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report, err := doctor.Examine(t.Context(), c.target, options)
			if err != nil {
				t.Fatal(err)
			}
			for _, want := range c.want {
				if !slices.ContainsFunc(report, func(f doctor.Finding) bool {
					return f.Level == want.Level && f.Area == want.Area && strings.Contains(f.Text, want.Text)
				}) {
					t.Errorf("no finding like %q in %q", want, report)
				}
			}
		})
	}

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if report, err := doctor.Examine(canceled, healthy, options); !errors.Is(err, context.Canceled) {
		t.Errorf("a canceled examination returns %q, %v", report, err)
	}
}
