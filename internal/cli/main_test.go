package cli

import (
	"os"
	"testing"
)

// TestMain keeps commands that are given no credentials from asking the machine's metadata service for some.
func TestMain(m *testing.M) {
	if err := os.Setenv("AWS_EC2_METADATA_DISABLED", "true"); err != nil {
		panic(err)
	}
	m.Run()
}
