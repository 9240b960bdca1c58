// Command suite runs what `make test-all` adds to `make test`: the static checks, and every test at its
// full length, with the race detector unless the plan says otherwise. It does not depend on what
// `make test` selects, so no test can be left out of both. scripts/test installs the tools and starts it.
//
// The arguments are package patterns, "./..." by default. With patterns, the static checks are left out.
package main

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

func main() {
	s := &suite{dir: ".", plan: plan, cpus: runtime.GOMAXPROCS(0), out: os.Stdout}
	patterns := os.Args[1:]
	if len(patterns) == 0 {
		patterns, s.checks = []string{"./..."}, checks
	}
	start := time.Now()
	err := s.run(patterns)
	if err != nil {
		fmt.Printf("FAILED after %.0fs: %v\n", time.Since(start).Seconds(), err)
		os.Exit(1)
	}
	fmt.Printf("all passed in %.0fs\n", time.Since(start).Seconds())
}
