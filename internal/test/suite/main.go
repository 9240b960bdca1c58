// Command suite runs the checks and tests of `make test` (argument "core") and `make test-all`
// (argument "all"). scripts/test installs the tools and starts it.
//
// The core pass runs every package that the plan does not call extended, with testenv.CoreTier in the
// environment. The extended pass is its complement: the rest of the plan, and by name every test that
// was skipped in the core pass. No list has to be kept for that, and a new package or test is core.
//
// Further arguments are package patterns, "./..." by default. With patterns, the static checks are left out.
package main

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

func main() {
	if len(os.Args) < 2 || os.Args[1] != "core" && os.Args[1] != "all" {
		fmt.Fprintln(os.Stderr, "usage: suite core|all [packages]")
		os.Exit(2)
	}
	s := &suite{dir: ".", plan: plan, cpus: runtime.GOMAXPROCS(0), out: os.Stdout}
	patterns := os.Args[2:]
	if len(patterns) == 0 {
		patterns, s.checks = []string{"./..."}, checks
	}
	start := time.Now()
	err := s.run(os.Args[1] == "all", patterns)
	if err != nil {
		fmt.Printf("FAILED after %.0fs: %v\n", time.Since(start).Seconds(), err)
		os.Exit(1)
	}
	fmt.Printf("all passed in %.0fs\n", time.Since(start).Seconds())
}
