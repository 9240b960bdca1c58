package testenv

import (
	"os"
	"slices"
)

// TierVar is the environment variable with which `make test` and `make quick` select tests.
// Without it, every test runs.
const TierVar = "REDOUBT_TEST_TIER"

const (
	coreTier  = "core"
	quickTier = "quick"
)

// coreTools are the programs that `scripts/bootstrap core` installs or that every Debian system has.
var coreTools = []string{
	"etcd", "versitygw", string(RedisDebian), "redis-cli", "redis-benchmark", "redis-check-rdb",
	"openssl", "curl", "jq", "git", "go", "make", "bash", "sh",
}

// Extended leaves a test out of `make test` and `make quick`. `make test-all` runs every test.
// Tool, Released and StartPostgres call it for the programs that only `make test-all` installs, so a test
// calls it only if it is slow or finds such a program in another way.
//
// Call it first in a test or subtest. It has no effect on a TB that cannot skip.
func Extended(t TB) {
	t.Helper()
	if test, ok := t.(interface{ Skip(...any) }); ok && slices.Contains([]string{coreTier, quickTier}, os.Getenv(TierVar)) {
		test.Skip("runs in make test-all")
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
