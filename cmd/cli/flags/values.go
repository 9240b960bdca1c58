package flags

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// Databases is the name of the flag for the number of databases. Commands share it with nodes, so that they can read
// it from a node's file.
const Databases = "databases"

// PortRange parses "6379-6479" or "6379".
func PortRange(s string) (first, last int, err error) {
	from, to, isRange := strings.Cut(s, "-")
	if !isRange {
		to = from
	}
	first, err1 := strconv.Atoi(from)
	last, err2 := strconv.Atoi(to)
	if errors.Join(err1, err2) != nil || first < 1 || last > 65535 || first > last {
		return 0, 0, fmt.Errorf("%q is not a range of ports such as 6379-6479", s)
	}
	return first, last, nil
}

// SplitList splits text at commas and white space.
func SplitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// CheckReshardRate validates the value of a flag that limits resharding throughput.
func CheckReshardRate(cmd *cobra.Command, flag string, rate bytesize.Size) error {
	if rate != 0 && rate < reshard.MinRate {
		return usage.Errorf(cmd, "%s is in bytes per second, and must be 0 or at least %s; add a unit, as in 8MiB", flag, output.Size(reshard.MinRate))
	}
	return nil
}
