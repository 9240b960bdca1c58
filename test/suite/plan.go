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
	"TestLargeRepliesDisplaceOnlyTheOldestLargeOnes|Test(Stored|Replayed)RepliesAreFreed|TestValuesOfAnySizePassARelayIntact|" +
	"TestUploadsTakeTurns|TestPipelineIsSentBeforeItIsRead|TestStrangersAreCut|TestReferencesResolveOnARunningReplica|" +
	"TestPausedWorkersLoseNoJobAndStopNoReader|TestLimitsCloseOnlyTheStuckStream|TestStuckStreamsDelayNoOthers|" +
	"TestWriteWithTooLargeAReplyChangesNothing|TestUnreadRepliesKeepTheirBuffers|TestResumedWatchFailsOnlyAfterAChange"

// testsWithLargeSegments do the same in s3segments. TestTermEndsDuringAnUploadInParts keeps the race detector.
const testsWithLargeSegments = "TestSealerKeepsUpWithADistantBucket|TestMultipart.*|TestConflictBeginsANewUpload|" +
	"TestForgottenUploadBeginsAgain|Test.*GrownSegment.*"

// plan has the exceptions to the default, which is to run a package's tests with the race detector.
// Each queue starts its jobs in this order, so the slowest come first.
var plan = []rule{
	// Whole clusters of real processes.
	{pkg: "test/integration", tests: "TestKillPrimary", kind: alone, inCore: true},
	{pkg: "test/integration", tests: "TestLogStaysShort", kind: alone}, // its snapshots have the lowest CPU priority
	{pkg: "test/servers", tests: "TestDrill.*", kind: installation},    // with a time limit of their own
	{pkg: "test/servers", kind: installation},
	{pkg: "test/integration", kind: cluster},
	{pkg: "test/clients", kind: cluster},
	{pkg: "test/golden", kind: cluster},
	{pkg: "test/release", kind: cluster},
	{pkg: "test/faults/nemesis", kind: cluster},
	{pkg: "deploy/monitoring", kind: cluster},
	{pkg: "test/browser", kind: cluster},
	{pkg: "test/faults/cluster", kind: cluster},
	{pkg: "deploy/helm", kind: cluster},
	{pkg: "test/pages", kind: cluster},

	// TestLargeElements runs the code of TestLargeValues with the race detector. The others have one client.
	// This job starts well before the package's other one, which then finds it compiled.
	{pkg: "node", tests: "TestLargeValues|TestUsageEqualRedis|TestACLEqualsRedis|TestParameterGroupsKnowSettings|TestAllOfTheVersionIsThere|TestDocumentedArgumentsAreAccepted", kind: servers},

	// Slow tests of the migration tool, the benchmark and the fault campaign's own parts.
	{pkg: "test/bench", tests: "TestInstalled", kind: alone}, // refuses a measurement during which a lease was lost
	{pkg: "test/bench", raceLater: true},
	{pkg: "jobs/importer", raceLater: true, raceAlone: true},
	{pkg: "jobs/exporter", tests: "TestStalledReplicaHoldsNothingBack", kind: alone}, // snapshots 512 MiB within a time limit
	{pkg: "jobs/exporter", raceLater: true},
	{pkg: "test/faults/workload", tests: "TestModels.*", kind: compute},
	{pkg: "test/faults/workload", raceLater: true},

	// The race detector makes these five to ten times slower, and other tests run the same goroutines with it.
	{pkg: "data/search/vector", tests: "TestCompactionKeepsChangesAndViews|TestMemoryComesBackAfterDeletions|TestRecallSurvivesReplacement", raceLater: true},
	{pkg: "region/mirror", raceLater: true},
	{pkg: "snapshot", tests: "TestRandomMoments", raceLater: true},
	{pkg: "node", tests: "TestRelayedSubscribersMissNothingOfAnyShard", raceLater: true},
	{pkg: "node/server", tests: serverTestsWithLargeValues, raceLater: true},
	{pkg: "s3segments", tests: testsWithLargeSegments, raceLater: true},

	// The slowest of the default.
	{pkg: "node"},
	{pkg: "cmd/cli", tests: "TestToolsOnEveryLayout", kind: servers}, // one command at a time
	{pkg: "cmd/cli", raceLater: true},
	{pkg: "jobs/restore", tests: "TestRestoreEqualsModel|TestShardedRestoreEqualsModelAtLength", kind: compute},
	{pkg: "jobs/restore", raceLater: true},
	{pkg: "dev", raceLater: true},
	{pkg: "server"},
	{pkg: "server/etcdstate"},
	{pkg: "server/clockvote"},
	{pkg: "server/takeover"},
	{pkg: "server/member"},
	{pkg: "server/setup"},
	{pkg: "server/rollout"},
	{pkg: "server/revisions"},
	{pkg: "server/vitals"},
	{pkg: "server/operator"},
	{pkg: "server/mover"},
	{pkg: "control/keywrap"},
	{pkg: "jobs/switchover", tests: "TestSwitchoverFromEitherRegion|TestBothRegionsArePromoted"},
	{pkg: "jobs/switchover", kind: compute}, // under virtual time
	{pkg: "provider", raceLater: true},
	{pkg: "control/backup", raceLater: true},
	{pkg: "node/server"},
	{pkg: "node/engine"},
	{pkg: "etcdfence", tests: "TestElection(Interleavings|Needs.*)", kind: compute}, // single-threaded
	{pkg: "etcdfence"},
	{pkg: "s3segments"},
	{pkg: "snapshot"},
	{pkg: "test/sim", tests: "TestOperationsHaveNoDataRace"},

	// The tests that reach the goroutines of otherwise single-threaded packages.
	{pkg: "data/keyspace", tests: "Test.*Digest.*"},
	{pkg: "node/script", tests: "TestStop"},
	{pkg: "node/search", tests: "TestViewsEqualModel|TestAggregateAlongsideWrites|TestSearchWaitsForTheBuild"},
	{pkg: "data/rdb", tests: "TestRuns.*|TestNothingIsReadBehindTheEnd|TestLargeValues"},
	{pkg: "internal/mem/large", tests: "TestShare"},

	// These spend their time in other programs.
	{pkg: "docs", kind: servers},
	{pkg: "internal/broken", kind: servers},
	{pkg: "terraform", kind: compute},

	// The race detector makes these five to ten times slower. They are single-threaded, except for the
	// simulations, whose nodes run with the race detector in the tests of package node.
	{pkg: "test/sim", tests: "TestSimulation|TestShardedSimulation|TestSimulationWithTinyBudgets|TestBusyQueueLosesNoJobInFailovers", kind: compute, inCore: true},
	{pkg: "test/sim", kind: compute},
	{pkg: "test/faultpairs", kind: compute, inCore: true},
	{pkg: "test/placement", kind: compute},
	{pkg: "test/gigabytes", kind: compute},
	{pkg: "test/s3usage", kind: compute},
	{pkg: "data/command", kind: compute},
	{pkg: "data/keyspace", kind: compute},
	{pkg: "internal/slot/migration", kind: compute},
	{pkg: "control/reconcile", tests: "TestPlannedChangesNeverStopServing|TestConvergesAfterFailures", kind: compute},
	{pkg: "node/script", kind: compute},
	{pkg: "data/rdb", kind: compute},
	{pkg: "node/search", kind: compute},
	{pkg: "internal/resp", kind: compute},
	{pkg: "data/aof", kind: compute},
	{pkg: "snapshot/merge", kind: compute},
	{pkg: "data/lua", kind: compute},
	{pkg: "data/geo", kind: compute},
	{pkg: "data/hyperloglog", kind: compute},
	{pkg: "internal/mem/arena", kind: compute},
	{pkg: "internal/mem/large", kind: compute},
	{pkg: "snapshot/keyfilter", kind: compute},
	{pkg: "data/listpack", kind: compute},
	{pkg: "region/pairing", kind: compute},
	{pkg: "test/suite", kind: compute},
	{pkg: "test/typecheck", kind: compute},

	{pkg: "internal/sys/timerslack", kind: compute}, // works only without cgo

	// Twelve nodes under load. A switchover waits for as long as the standby lacks the CPU time to keep up.
	{pkg: "test/regions", kind: alone},

	// The campaigns.
	{pkg: "test/operator", kind: alone},
	{pkg: "test/faults", kind: alone},
	{pkg: "test/faults/hostile", kind: alone},
}
