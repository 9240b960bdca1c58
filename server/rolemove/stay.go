package rolemove

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// ExplainStay returns why DecidePrimary moves nothing. It advises a failover only if one would help.
func ExplainStay(s ShardFacts) health.Stay {
	f := s.facts()
	_, successor := s.best(f)
	faulty := f.Unfit() && s.Primary.lacksBucket() || slices.ContainsFunc(s.Reports, func(r Report) bool { return r.Ports[s.Primary.Port()] == Fails })
	switch {
	case successor == "" && !faulty:
		return health.Stay{}
	case s.hold().Why != "":
		return s.hold()
	case !slices.ContainsFunc(s.Replicas, s.ready):
		return health.Stay{Why: "no replica has caught up, with a correct clock and without recent repairs", Advice: "`redoubt status --cluster {cluster}` shows the replicas."}
	case successor == "":
		return health.Stay{Why: "no replica is known to have a better connection to the servers and the bucket"}
	case f.movesOff():
		return health.MovesOff
	case f.limit() != "":
		return health.Stay{Why: f.limit(), Advice: health.FailoverAdvice}
	case s.Held:
		return health.Stay{Why: "a recovery, a server's restart or maintenance of etcd is in progress", Advice: "It moves when that has finished."}
	}
	return health.Stay{}
}

// hold covers what a failover could make worse. It would choose between two versions of the data, abort a script, or
// let keys expire early that got their expiry from a clock that is behind.
func (s ShardFacts) hold() health.Stay {
	awaitsRepair := func(n Node) bool { return n.Repair.Disputed || n.Repair.Halted }
	switch {
	case awaitsRepair(s.Primary) || slices.ContainsFunc(s.Replicas, awaitsRepair):
		return health.Stay{Why: "its shard awaits a repair", Advice: "Resolve that first: `redoubt status --cluster {cluster}` says how."}
	case s.Phase != etcdfence.Writing:
		return health.Stay{Why: "its shard is a standby, or in a region switchover", Advice: health.FailoverAdvice}
	case s.Primary.SlowScript.Name != "":
		return health.Stay{Why: "a failover would abort its running script", Advice: health.FailoverAdvice}
	case s.Primary.Clock.Skew < 0:
		return health.Stay{Why: "its clock is behind, so a failover would expire keys early", Advice: "Resolve ClockSkew first."}
	}
	return health.Stay{}
}
