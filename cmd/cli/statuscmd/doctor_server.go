package statuscmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/health/doctor"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// examineInstallation reports the conditions of this server's installation, and adds doctor's probes. It covers all
// clusters, unless the session names one.
func (o *doctorOptions) examineInstallation(ctx context.Context, s *target.Session, subject doctor.Target) (doctor.Report, error) {
	in, err := operator.Open(ctx, home.Find())
	if err != nil {
		return nil, err
	}
	defer in.Close()
	o.Progress("checking the servers")
	facts := in.HealthFacts(ctx, s.Conn.Cluster)
	var managed []health.Cluster
	if facts.Fleet != nil {
		managed = facts.Fleet.Clusters
	}
	var clusters []admin.Cluster
	if s.NoCluster {
		// etcd is probed through a cluster, which need not exist.
		subject.Cluster = admin.Open(clusterlog.Open(s.Etcd, s.Store, nil, "installation.doctor", s.Log))
	} else {
		clusters = append(clusters, subject.Cluster)
	}
	for _, c := range managed {
		switch name := c.Spec.Name; {
		case !s.NoCluster:
		case subject.StoreErr != nil:
			clusters = append(clusters, admin.Open(clusterlog.Open(s.Etcd, nil, nil, name, s.Log)))
		default:
			conn := s.Conn
			conn.Cluster = name
			store, err := conn.OpenStore(ctx, s.Log, nil)
			if err != nil {
				return nil, err
			}
			defer store.Close()
			clusters = append(clusters, admin.Open(clusterlog.Open(s.Etcd, store, keyring.New(s.MasterOf(ctx, name), store, name), name, s.Log)))
		}
	}
	subject.Servers, o.TempDir = in, in.Dir.Path(home.Temp)
	report, err := doctor.ExamineInstallation(ctx, subject, facts, clusters, o.Options)
	if unmanaged := facts.Fleet != nil && facts.Fleet.Err == nil && len(managed) == 0; err == nil && !s.NoCluster && unmanaged && neverStarted(report) {
		return nil, fmt.Errorf("cluster %q: %w; `redoubt cluster ls` lists the clusters", s.Conn.Cluster, admin.ErrNotFound)
	}
	return report, err
}

// neverStarted reports whether etcd lacks the cluster, and no problem, such as the loss of etcd's data, explains that.
func neverStarted(r doctor.Report) bool {
	return r.Count(doctor.Problem) == 0 && slices.ContainsFunc(r, func(f doctor.Finding) bool { return f.Code == condition.ShardNotStarted })
}
