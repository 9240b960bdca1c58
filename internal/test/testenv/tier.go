package testenv

import (
	"os"
	"slices"
)

// TierVar is the environment variable with which `make quick`, `make test` and `make ci` select tests.
// Without it, every test runs.
const TierVar = "REDOUBT_TEST_TIER"

// The values of TierVar. Each tier includes the tests of the one before it.
const (
	QuickTier = "quick"
	CoreTier  = "core"
	CITier    = "ci"
)

// coreTools are the programs that `scripts/bootstrap core` installs or that every Debian system has.
var coreTools = []string{
	"etcd", "versitygw", string(RedisDebian), "redis-cli", "redis-benchmark", "redis-check-rdb",
	"openssl", "curl", "jq", "git", "go", "make", "bash", "sh",
}

// Extended leaves a test out of `make test` and `make quick`. `make ci` runs it.
// Tool, Released and StartPostgres call it for the programs that `make test` does not install, so a test
// calls it only if it is slow or finds such a program in another way.
//
// Call it first in a test or subtest. It has no effect on a TB that cannot skip.
func Extended(t TB) {
	t.Helper()
	skipIn(t, "runs in make ci", QuickTier, CoreTier)
}

// Exhaustive is Extended for a further scenario, version, size or seed of something that `make ci` tests already.
// Only `make test-all` and plain go test run it.
func Exhaustive(t TB) {
	t.Helper()
	skipIn(t, "runs in make test-all", QuickTier, CoreTier, CITier)
}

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
