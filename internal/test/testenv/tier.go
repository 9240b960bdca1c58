package testenv

import (
	"os"
	"slices"
)

// CoreTier is the environment entry with which `make test` runs the tests. Without it, every test runs.
const CoreTier = tierVar + "=" + coreTier

const (
	tierVar  = "REDOUBT_TEST_TIER"
	coreTier = "core"
)

// coreTools are the programs that `scripts/bootstrap core` installs or that every Debian system has.
var coreTools = []string{
	"etcd", "versitygw", string(RedisDebian), "redis-cli", "redis-benchmark", "redis-check-rdb",
	"openssl", "curl", "jq", "git", "go", "make", "bash", "sh",
}

// Extended moves a test from `make test` to `make test-all`, which runs whatever `make test` has skipped.
// Tool, Released and StartPostgres call it for the programs that only `make test-all` installs, so a test
// calls it only if it is slow or finds such a program in another way.
//
// Call it first, in a top-level test or in a subtest that can run without its siblings. It has no effect
// on a TB that cannot skip.
func Extended(t TB) {
	t.Helper()
	if test, ok := t.(interface{ Skip(...any) }); ok && os.Getenv(tierVar) == coreTier {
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
