package main

// checks are the static checks.
var checks = []job{
	{rule: rule{kind: compute}, script: []string{"scripts/check", "core"}},
	{rule: rule{kind: compute, extended: true}, script: []string{"scripts/check", "extended"}},
}

// plan has the exceptions to the default, which is `make test` with the race detector. Each
// queue starts its jobs in this order, so the slowest come first. To move a single test to
// `make test-all`, call testenv.Extended in it.
var plan = []rule{
	// Whole clusters of real processes.
	{pkg: "internal/test/integration", tests: "TestKillPrimary", kind: alone},
	{pkg: "internal/test/integration", kind: cluster, extended: true},
	{pkg: "internal/test/clients", kind: cluster, extended: true},
	{pkg: "internal/test/golden", kind: cluster, extended: true},
	{pkg: "internal/test/release", kind: cluster, extended: true},
	{pkg: "internal/test/faults/nemesis", kind: cluster, extended: true},
	{pkg: "deploy/monitoring", kind: cluster, extended: true},
	{pkg: "internal/test/browser", kind: cluster, extended: true},
	{pkg: "internal/test/faults/cluster", kind: cluster, extended: true},
	{pkg: "deploy/helm", kind: cluster, extended: true},
	{pkg: "internal/test/pages", kind: cluster},

	// Slow tests of the migration tool, the benchmark and the fault campaign's own parts.
	{pkg: "bench", extended: true},
	{pkg: "internal/app/importer", extended: true},
	{pkg: "internal/test/faults/workload", tests: "TestModels.*", kind: compute},
	{pkg: "internal/test/faults/workload", extended: true},
	{pkg: "internal/test/faults/audit", tests: "TestAuditorOfRealNodes", extended: true},

	// The slowest of the default.
	{pkg: "node", tests: "TestLargeValues", kind: servers, extended: true},        // TestLargeElements runs the same code with the race detector
	{pkg: "node", tests: "TestUsageEqualRedis|TestACLEqualsRedis", kind: servers}, // one client, many requests
	{pkg: "node"},
	{pkg: "cmd/internal/cli"},
	{pkg: "node/internal/server"},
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
	{pkg: "internal/test/testenv", tests: "TestRedoubtWithTags", kind: servers},
	{pkg: "terraform", kind: compute, extended: true},

	// The race detector makes these five to ten times slower. They are single-threaded, except for the
	// simulations, whose nodes run with the race detector in the tests of package node.
	{pkg: "internal/test/sim", kind: compute},
	{pkg: "internal/test/placement", kind: compute},
	{pkg: "internal/test/s3usage", kind: compute},
	{pkg: "internal/test/scale", kind: compute},
	{pkg: "internal/app/restore", tests: "TestRestoreEqualsModel", kind: compute},
	{pkg: "node/command", kind: compute},
	{pkg: "node/keyspace", kind: compute},
	{pkg: "internal/slot/migration", kind: compute},
	{pkg: "control/reconcile", tests: "TestPlannedChangesNeverStopServing|TestConvergesAfterFailures", kind: compute},
	{pkg: "node/internal/script", kind: compute},
	{pkg: "snapshot/rdb", kind: compute},
	{pkg: "node/internal/search", kind: compute},
	{pkg: "node/resp", kind: compute},
	{pkg: "snapshot/aof", kind: compute},
	{pkg: "node/internal/lua", kind: compute},
	{pkg: "node/geo", kind: compute},
	{pkg: "node/hyperloglog", kind: compute},
	{pkg: "internal/base/arena", kind: compute},
	{pkg: "internal/base/large", kind: compute},
	{pkg: "internal/storage/keyfilter", kind: compute},
	{pkg: "internal/storage/listpack", kind: compute},
	{pkg: "internal/test/suite", kind: compute},

	{pkg: "internal/base/timerslack", kind: compute}, // works only without cgo

	// The fault campaigns.
	{pkg: "internal/test/faults", kind: alone, extended: true},
	{pkg: "internal/test/faults/hostile", kind: alone, extended: true},
}
