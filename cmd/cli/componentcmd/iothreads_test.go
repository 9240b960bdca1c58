package componentcmd

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/dev"
)

// Earlier releases ignored io-threads, so no value of it may keep a node from starting.
func TestIOThreadsInRedisConf(t *testing.T) {
	for value, want := range map[string]int{"4": 4, "500": 500, "-1": 0, "auto": 0, "4 # cores": 0} {
		var c dev.Config
		_, _, err := ReadDevConfig(&cobra.Command{Use: "dev"}, clitest.ConfFile(t, "io-threads "+value), &c)
		if err != nil || max(c.Settings.IOThreads, 0) != want {
			t.Errorf("io-threads %s: %d, %v", value, c.Settings.IOThreads, err)
		}
	}
}
