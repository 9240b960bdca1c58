package health

import (
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

// Examination is what `redoubt doctor` finds out about a cluster, or about what all clusters share. These facts cost
// too much to gather every few seconds. An examined cluster's configuration is reviewed too, which is otherwise left
// out, because it may be deliberate.
type Examination struct {
	Etcds        []Etcd
	Stores       []Store
	Certificates []Certificate
	Gaps         []Gap

	// These are set only in Facts.Examination.
	Clocks      Clocks
	Directories []Directory
	MasterKeys  MasterKeys

	// These are set only in Cluster.Examination.
	Shards    []int           // those that were examined
	Absent    []int           // those that were selected, and that etcd does not have
	Users     userrules.Users // none unless they are managed
	Logs      []Log
	Snapshots []Snapshot
	Sharding  *Sharding // nil unless the cluster is sharded
}

// Gap is something that could not be examined.
type Gap struct {
	Area     condition.Area
	What, Do string
}

// examining returns the subject for an examination. No earlier check has its facts, so nothing waits for them to last.
func (s subject) examining() subject {
	s.examined, s.past = true, history{}
	return s
}

func (e *Examination) check(s subject) {
	for _, etcd := range e.Etcds {
		etcd.check(s.under(condition.AreaEtcd))
	}
	for _, store := range e.Stores {
		store.check(s.under(condition.AreaStore))
	}
	for _, c := range e.Certificates {
		c.check(s, "Replace it. Redoubt reloads certificate files without a restart.", "Check this machine's clock, and the issuer's.")
	}
	for _, gap := range e.Gaps {
		s.under(gap.Area).unchecked(gap.What, gap.Do)
	}
}

// checkExamination checks what all clusters share. e may be nil.
func (s subject) checkExamination(e *Examination) {
	if e == nil {
		return
	}
	for _, m := range s.health.Machines {
		if m.State == wire.SeverityOK {
			s.under(condition.AreaMachines).pass("%s %s is ready, reads the bucket and has valid certificates", m.Role, m.Name)
			for _, d := range m.Disks {
				s.under(condition.AreaDisks).pass("%s on %s has %s free", d.Path, m.Name, size(d.Free))
			}
		}
	}
	s = s.examining()
	e.check(s)
	e.MasterKeys.check(s.in("master keys").under(condition.AreaStore))
	e.Clocks.check(s.under(condition.AreaClocks))
	for _, d := range e.Directories {
		d.check(s.in(d.Path).under(condition.AreaDisks))
	}
}

// checkExaminedCluster follows the cluster's other checks, and does not repeat what they have found.
func (s subject) checkExaminedCluster(c Cluster) {
	e := c.Examination
	if e == nil {
		return
	}
	s = s.examining()
	ofShard := func(n int, area condition.Area) subject { return s.in(fmt.Sprint("shard ", n)).under(area) }
	if c.Live != nil {
		for _, shard := range c.Live.Shards {
			if slices.Contains(e.Shards, shard.Shard) {
				ofShard(shard.Shard, condition.AreaNodes).reviewShard(c, shard)
			}
		}
	}
	for _, n := range e.Absent {
		if len(c.NeedsRecovery) == 0 {
			ofShard(n, condition.AreaNodes).add(condition.ShardNotStarted, warning, "etcd has no shard %d of cluster %s", n, s.cluster)
		}
	}
	if s.checkDialect(c.Nodes); !c.Unmanaged {
		s.reviewDefaults(c.Spec)
	}
	s.reviewUsers(c, e.Users)
	for _, l := range e.Logs {
		l.check(ofShard(l.Shard, condition.AreaLog))
	}
	for _, n := range e.Snapshots {
		n.check(ofShard(n.Shard, condition.AreaSnapshots))
	}
	if e.Sharding != nil {
		e.Sharding.check(s.under(condition.AreaShards), c)
	}
	e.check(s)
}

// leavesOut reports whether another shard was selected. Then at most the service of its slots is checked.
func (c Cluster) leavesOut(shard int) bool {
	return c.Selection.Only && c.Selection.Shard != shard
}
