package storecmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/s3segments/conformance"
)

// The results of a check, as scripts read them.
const (
	passed    = "ok"
	failed    = "failed"
	unchecked = "unchecked"
)

type report struct {
	Store  string   `json:"store"`
	OK     bool     `json:"ok"`
	Checks []result `json:"checks"`
}

type result struct {
	Name   string `json:"name"`
	Result string `json:"result"`
	Text   string `json:"text"`
	Risk   string `json:"risk,omitempty"`
}

func resultOf(c conformance.Check, err error) result {
	switch {
	case err == nil:
		return result{c.Name, passed, c.Assumes, ""}
	case conformance.IsViolation(err):
		return result{c.Name, failed, err.Error(), c.Risk}
	}
	return result{c.Name, unchecked, err.Error(), ""}
}

func (r result) print(w io.Writer) {
	first, _, _ := strings.Cut(r.Text, "\n") // a deletion has a line for each key
	fmt.Fprintf(w, "%-9s  %-23s  %s\n", r.Result, r.Name, printable.Line(first))
	if r.Risk != "" {
		fmt.Fprintf(w, "%35s %s\n", "->", r.Risk)
	}
}

// failure is nil if all checks have passed.
func (r report) failure() error {
	names := map[string][]string{}
	for _, c := range r.Checks {
		names[c.Result] = append(names[c.Result], c.Name)
	}
	switch {
	case names[failed] != nil:
		return fmt.Errorf("%w: it has failed %s", exit.ErrUnsafeStore, strings.Join(names[failed], ", "))
	case names[unchecked] != nil:
		return fmt.Errorf("could not check %s", strings.Join(names[unchecked], ", "))
	}
	return nil
}
