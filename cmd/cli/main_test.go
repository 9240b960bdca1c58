package cli

import (
	"os"
	"testing"
)

// The AWS keys of commands that run in this process, and of the S3 servers that newCluster starts.
const testAccessKey, testSecretKey = "key", "secret"

// sharedDir holds files that several tests use.
var sharedDir string

// TestMain sets the environment that all tests share, because a test that calls t.Setenv cannot run in parallel.
func TestMain(m *testing.M) {
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	check(os.Setenv("AWS_ACCESS_KEY_ID", testAccessKey))
	check(os.Setenv("AWS_SECRET_ACCESS_KEY", testSecretKey))
	check(os.Setenv("AWS_EC2_METADATA_DISABLED", "true"))
	// Under the race detector, every child process would otherwise sleep for a second before it exits.
	check(os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE")))

	var err error
	sharedDir, err = os.MkdirTemp("", "redoubt-cli-test-")
	check(err)
	defer os.RemoveAll(sharedDir)
	m.Run()
}
