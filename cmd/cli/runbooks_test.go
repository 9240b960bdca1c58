package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/control/health/condition"
)

// checkSyntax checks a command's name, flags and number of arguments. The flags' values may be placeholders.
func checkSyntax(line string) error {
	cmd, rest, err := newRoot().Find(strings.Fields(line)[1:])
	if err != nil || len(rest) == 0 { // a sentence may name a command without its arguments
		return err
	}
	cmd.Flags().AddFlagSet(cmd.InheritedFlags())
	if err := cmd.Flags().ParseAll(rest, func(*pflag.Flag, string) error { return nil }); err != nil {
		return err
	}
	args := cmd.Flags().Args()
	if cmd.HasSubCommands() && len(args) > 0 {
		return fmt.Errorf("unknown command %q", args[0])
	}
	return cmd.ValidateArgs(args)
}

func TestRunbookCommandsExist(t *testing.T) {
	t.Parallel()
	for _, wrong := range []string{"redoubt recovery", "redoubt server mend", "redoubt recover --everything", "redoubt cluster show a b", "redoubt repair --keep"} {
		if checkSyntax(wrong) == nil {
			t.Errorf("`%s` passes", wrong)
		}
	}
	var texts []string
	for _, r := range condition.Rows() {
		texts = append(append(texts, r.Advice, r.Impact, r.Done, r.ByHand), r.Steps...)
	}
	for _, a := range condition.Alerts() {
		texts = append(texts, strings.ReplaceAll(a.Description, "{{ $labels.cluster }}", "shop"))
	}
	for _, name := range []string{"disaster-recovery.md", "monitoring.md"} {
		page, err := os.ReadFile("../../docs/operating/" + name)
		if err != nil {
			t.Fatal(err)
		}
		quoted := regexp.MustCompile(`(?m)^ *(?:\w*\$ )?(redoubt .*)`).ReplaceAllString(string(page), "`$1`")
		texts = append(texts, strings.Split(quoted, "\n")...)
	}
	seen := map[string]bool{}
	for _, command := range condition.Commands(texts...) {
		if strings.HasPrefix(command, "redoubt ") && !seen[command] {
			seen[command] = true
			if err := checkSyntax(condition.Fill(command, "shop", "a")); err != nil {
				t.Errorf("`%s`: %v", command, err)
			}
		}
	}
}
