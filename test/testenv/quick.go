package testenv

import (
	"flag"
	"os"
	"testing"
)

// short is testing.Short for code that also runs in TestMain and outside of tests.
func short() bool {
	if !testing.Testing() {
		return false
	}
	if !flag.Parsed() {
		flag.Parse()
	}
	return testing.Short()
}

// Quick reports whether tests must start no programs. That is the meaning of go test -short,
// except in the core and CI tiers, where the flag only reduces the rounds.
func Quick() bool {
	tier := os.Getenv(TierVar)
	return short() && tier != CoreTier && tier != CITier
}

// NeedsPrograms skips a test that starts programs if Quick is true.
// The functions of this package that start a program call it.
func NeedsPrograms(t TB) {
	t.Helper()
	if test, ok := t.(interface{ Skip(...any) }); ok && Quick() {
		test.Skip("starts programs")
	}
}
