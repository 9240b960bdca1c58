package main

// checks are the static checks.
var checks = []job{
	{rule: rule{kind: compute}, script: []string{"scripts/check", "go"}},
	{rule: rule{kind: compute}, script: []string{"scripts/check", "platforms"}},
	{rule: rule{kind: compute}, script: []string{"scripts/check", "scripts"}},
}

// coreTests must pass in `make test`.
var coreTests = []requirement{{"sim", "TestSimulation"}, {"sim", "TestShardedSimulation"}, {"integration", "TestKillPrimary"}}

// requiredSections name the tests that must pass in `make ci`.
var requiredSections = []struct{ page, heading string }{
	{"docs/ARCHITECTURE.md", "Invariants"},
	{"docs/internals/testing.md", "Continuous integration"},
	{"docs/internals/testing.md", "Tests for each guarantee"},
}

// serverTestsWithLargeValues spend their time on copying, which the race detector tracks byte by byte.
const serverTestsWithLargeValues = "TestWholePipelineBeforeTheFirstReply|TestCost.*|TestWorkersWaitAndLoseNoJob|TestEvictionOfWhoHoldsMost|" +
	"Test(Relayed)?MessageCountsOnce|TestAcceptedValuesCanBeRead|TestIdleClientsGiveBack|TestStoredValuesAreLoggedByReference|" +
	"TestLargeRepliesDisplaceOnlyTheOldestLargeOnes|Test(Stored|Replayed)RepliesAreFreed|TestValuesOfAnySizePassARelayIntact"

// plan has the exceptions to the default, which is to run a package's tests with the race detector.
// Each queue starts its jobs in this order, so the slowest come first.
var plan = []rule{
	// Whole clusters of real processes.
	{pkg: "internal/test/integration", tests: "TestKillPrimary", kind: alone, inCore: true},
	{pkg: "internal/test/integration", tests: "TestLogStaysShort", kind: alone}, // its snapshots have the lowest CPU priority
	{pkg: "internal/test/servers", tests: "TestDrill.*", kind: installation},    // with a time limit of their own
	{pkg: "internal/test/servers", kind: installation},
	{pkg: "internal/test/integration", kind: cluster},
	{pkg: "internal/test/clients", kind: cluster},
	{pkg: "internal/test/golden", kind: cluster},
	{pkg: "internal/test/release", kind: cluster},
	{pkg: "internal/test/faults/nemesis", kind: cluster},
	{pkg: "deploy/monitoring", kind: cluster},
	{pkg: "internal/test/browser", kind: cluster},
	{pkg: "internal/test/faults/cluster", kind: cluster},
	{pkg: "deploy/helm", kind: cluster},
	{pkg: "internal/test/pages", kind: cluster},

	// TestLargeElements runs the code of TestLargeValues with the race detector. The others have one client.
	// This job starts well before the package's other one, which then finds it compiled.
	{pkg: "node", tests: "TestLargeValues|TestUsageEqualRedis|TestACLEqualsRedis|TestParameterGroupsKnowSettings|TestAllOfTheVersionIsThere|TestDocumentedArgumentsAreAccepted", kind: servers},

	// Slow tests of the migration tool, the benchmark and the fault campaign's own parts.
	{pkg: "bench", tests: "TestInstalled", kind: alone}, // refuses a measurement during which a lease was lost
	{pkg: "bench", raceLater: true},
	{pkg: "internal/jobs/importer", raceLater: true, raceAlone: true},
	{pkg: "internal/jobs/exporter", tests: "TestStalledReplicaHoldsNothingBack", kind: alone}, // snapshots 512 MiB within a time limit
	{pkg: "internal/jobs/exporter", raceLater: true},
	{pkg: "internal/test/faults/workload", tests: "TestModels.*", kind: compute},
	{pkg: "internal/test/faults/workload", raceLater: true},

	// The race detector makes these five to ten times slower, and other tests run the same goroutines with it.
	{pkg: "internal/data/search/vector", tests: "TestCompactionKeepsChangesAndViews|TestMemoryComesBackAfterDeletions|TestRecallSurvivesReplacement", raceLater: true},
	{pkg: "internal/region/mirror", raceLater: true},
	{pkg: "snapshot", tests: "TestRandomMoments", raceLater: true},
	{pkg: "node", tests: "TestRelayedSubscribersMissNothingOfAnyShard", raceLater: true},
	{pkg: "node/internal/server", tests: serverTestsWithLargeValues, raceLater: true},

	// The slowest of the default.
	{pkg: "node"},
	{pkg: "cmd/internal/cli", tests: "TestToolsOnEveryLayout", kind: servers}, // one command at a time
	{pkg: "cmd/internal/cli", raceLater: true},
	{pkg: "internal/jobs/restore", tests: "TestRestoreEqualsModel|TestShardedRestoreEqualsModelAtLength", kind: compute},
	{pkg: "internal/jobs/restore", raceLater: true},
	{pkg: "internal/dev", raceLater: true},
	{pkg: "internal/server"},
	{pkg: "internal/server/etcdstate"},
	{pkg: "internal/server/clockvote"},
	{pkg: "internal/server/takeover"},
	{pkg: "internal/server/member"},
	{pkg: "internal/server/setup"},
	{pkg: "internal/server/rollout"},
	{pkg: "internal/server/revisions"},
	{pkg: "internal/server/vitals"},
	{pkg: "internal/server/operator"},
	{pkg: "internal/server/mover"},
	{pkg: "internal/control/keywrap"},
	{pkg: "internal/jobs/region", tests: "TestSwitchoverFromEitherRegion|TestBothRegionsArePromoted"},
	{pkg: "internal/jobs/region", kind: compute}, // under virtual time
	{pkg: "provider", raceLater: true},
	{pkg: "control/backup", raceLater: true},
	{pkg: "node/internal/server"},
	{pkg: "node/internal/engine"},
	{pkg: "etcdfence", tests: "TestElection(Interleavings|Needs.*)", kind: compute}, // single-threaded
	{pkg: "etcdfence"},
	{pkg: "s3segments"},
	{pkg: "snapshot"},
	{pkg: "internal/test/sim", tests: "TestOperationsHaveNoDataRace"},

	// The tests that reach the goroutines of otherwise single-threaded packages.
	{pkg: "node/keyspace", tests: "Test.*Digest.*"},
	{pkg: "node/internal/script", tests: "TestStop"},
	{pkg: "node/internal/search", tests: "TestViewsEqualModel|TestAggregateAlongsideWrites|TestSearchWaitsForTheBuild"},
	{pkg: "snapshot/rdb", tests: "TestRuns.*|TestNothingIsReadBehindTheEnd|TestLargeValues"},
	{pkg: "internal/base/large", tests: "TestShare"},

	// These spend their time in other programs.
	{pkg: "docs", kind: servers},
	{pkg: "internal/base/broken", kind: servers},
	{pkg: "terraform", kind: compute},

	// The race detector makes these five to ten times slower. They are single-threaded, except for the
	// simulations, whose nodes run with the race detector in the tests of package node.
	{pkg: "internal/test/sim", tests: "TestSimulation|TestShardedSimulation|TestSimulationWithTinyBudgets|TestBusyQueueLosesNoJobInFailovers", kind: compute, inCore: true},
	{pkg: "internal/test/sim", kind: compute},
	{pkg: "internal/test/faultpairs", kind: compute, inCore: true},
	{pkg: "internal/test/placement", kind: compute},
	{pkg: "internal/test/gigabytes", kind: compute},
	{pkg: "internal/test/s3usage", kind: compute},
	{pkg: "node/command", kind: compute},
	{pkg: "node/keyspace", kind: compute},
	{pkg: "internal/slot/migration", kind: compute},
	{pkg: "control/reconcile", tests: "TestPlannedChangesNeverStopServing|TestConvergesAfterFailures", kind: compute},
	{pkg: "node/internal/script", kind: compute},
	{pkg: "snapshot/rdb", kind: compute},
	{pkg: "node/internal/search", kind: compute},
	{pkg: "node/resp", kind: compute},
	{pkg: "snapshot/aof", kind: compute},
	{pkg: "snapshot/internal/merge", kind: compute},
	{pkg: "node/internal/script/lua", kind: compute},
	{pkg: "node/geo", kind: compute},
	{pkg: "node/hyperloglog", kind: compute},
	{pkg: "internal/base/arena", kind: compute},
	{pkg: "internal/base/large", kind: compute},
	{pkg: "internal/dataset/keyfilter", kind: compute},
	{pkg: "internal/storage/listpack", kind: compute},
	{pkg: "internal/region/pairing", kind: compute},
	{pkg: "internal/test/suite", kind: compute},
	{pkg: "internal/test/typecheck", kind: compute},

	{pkg: "internal/base/timerslack", kind: compute}, // works only without cgo

	// Twelve nodes under load. A switchover waits for as long as the standby lacks the CPU time to keep up.
	{pkg: "internal/test/regions", kind: alone},

	// The campaigns.
	{pkg: "internal/test/operator", kind: alone},
	{pkg: "internal/test/faults", kind: alone},
	{pkg: "internal/test/faults/hostile", kind: alone},
}
