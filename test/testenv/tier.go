package testenv

import (
	"os"
	"slices"
)

// TierVar is the environment variable with which `make quick`, `make test` and `make ci` select tests.
// Without it, every test runs, except for measurements.
const TierVar = "REDOUBT_TEST_TIER"

// The values of TierVar. Each tier includes the tests of the one before it.
const (
	QuickTier = "quick"
	CoreTier  = "core"
	CITier    = "ci"
)

// ThresholdsTier is the value of TierVar in `make thresholds`, which is part of `make bench`.
const ThresholdsTier = "thresholds"

// coreTools are the programs that `scripts/bootstrap core` installs or that every Debian system has.
var coreTools = []string{
	"etcd", "versitygw", string(RedisDebian), "redis-cli", "redis-benchmark", "redis-check-rdb",
	"openssl", "curl", "jq", "git", "go", "make", "bash", "sh",
}

// Extended leaves a test out of `make test` and `make quick`. `make ci` runs it.
// Tool, Released and StartPostgres call it for the programs that `make test` does not install, so a test
// calls it only if it is slow or finds such a program in another way.
//
// Call it first in a test or subtest: a package whose tests all begin with it is then not even built.
// It has no effect on a TB that cannot skip.
func Extended(t TB) {
	t.Helper()
	skipIn(t, "runs in make ci", QuickTier, CoreTier)
}

// Exhaustive is Extended for a further scenario, version, size or seed of something that `make ci` tests already.
// Only `make test-changed`, `make test-all` and plain go test run it.
func Exhaustive(t TB) {
	t.Helper()
	skipIn(t, "runs in make test-all", QuickTier, CoreTier, CITier)
}

// Measurement leaves a test to `make bench`, which runs it alone. It is for a threshold on a measured cost, such as
// CPU time, resident memory or traffic.
func Measurement(t TB) {
	t.Helper()
	skipIn(t, "runs in make bench, or with "+TierVar+"="+ThresholdsTier, QuickTier, CoreTier, CITier, "")
}

// Measuring reports whether to check such a threshold, in a test that also checks behavior. `make bench` runs that
// test too.
func Measuring() bool { return os.Getenv(TierVar) == ThresholdsTier }

// Skips has the functions above that skip, by name. The suite predicts their effect from a test's source.
var Skips = map[string]func(TB){"Extended": Extended, "Exhaustive": Exhaustive, "Measurement": Measurement}

func skipIn(t TB, reason string, tiers ...string) {
	t.Helper()
	if test, ok := t.(interface{ Skip(...any) }); ok && slices.Contains(tiers, os.Getenv(TierVar)) {
		test.Skip(reason)
	}
}

// needsTool skips a test in the runs that do not have the program.
func needsTool(t TB, name string) {
	t.Helper()
	NeedsPrograms(t)
	if !slices.Contains(coreTools, name) {
		Extended(t)
	}
}
