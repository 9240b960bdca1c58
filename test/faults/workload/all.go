package workload

// All is every workload, for one round. A cluster has no Subscribers, whose order of messages holds only within a shard,
// and no Once, because its clients are not forwarded.
func All(env *Env) []Workload {
	all := []Workload{
		NewProbe(env), NewQuiet(env), NewRegisters(env), NewCounters(env), NewHashes(env), NewQueues(env), NewSets(env),
		NewSortedSets(env), NewStreams(env), NewBank(env), NewMixed(env), NewLedger(env), NewPrefix(env), NewExpiry(env), NewFresh(env),
		NewTransfers(env), NewBlocked(env),
	}
	if env.Cluster == nil {
		all = append(all, NewSubscribers(env), NewOnce(env))
	}
	return all
}
