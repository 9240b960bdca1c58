package servers

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// awaitDoctor waits until `redoubt doctor` without flags finds no problem and leaves only the key's copy unchecked.
// Warnings depend on the disk that the test runs on.
func (m *machine) awaitDoctor(lines ...string) {
	m.t.Helper()
	var out string
	testenv.Eventually(m.t, patience, "a complete examination", func(context.Context) error {
		out, _ = cluster.Run(m.t, m.Command("doctor"))
		for _, line := range append(lines, "unchecked store whether the master key", `Installation: 0 problems, \d+ warnings?, 1 unchecked`) {
			if !regexp.MustCompile("(?m)^" + strings.ReplaceAll(line, " ", " +")).MatchString(out) {
				return fmt.Errorf("no line %q in:\n%s", line, out)
			}
		}
		return nil
	})
	m.t.Log(out)
}
