package health

import (
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// These rules take their facts from the servers' reports, or from an examination of etcd.

func (s subject) checkVoterCount(voters int) {
	if voters < condition.RedundantVoters {
		s.add(condition.NotRedundant, warning, "etcd has %d of %d voters, so writes stop if one fails", voters, condition.RedundantVoters)
	}
}

func (s subject) checkEtcdSpace(name string, space etcdfence.Space) {
	switch {
	case space.Full:
		s.add(condition.EtcdSpace, critical, "%s has reached its quota of %s, and rejects writes", name, size(space.Quota))
	case space.Left(0) == 0:
		s.add(condition.EtcdSpace, critical, "%s uses %s of its quota of %s, and nodes reject writes to keep the rest in reserve", name, size(space.InUse), size(space.Quota))
	case space.Quota > 0 && space.InUse > space.Quota*condition.EtcdUsedPercent/100:
		s.add(condition.EtcdSpace, warning, "%s uses %s of its quota of %s", name, size(space.InUse), size(space.Quota))
	}
}

func (s subject) checkHeadLimits(quota, heads int64) {
	if condition.QuotaPerHead*heads > quota {
		s.add(condition.QuotaTooSmall, warning, "etcd's quota of %s is less than four times the shards' head limits, which add up to %s", size(quota), size(heads))
	}
}
