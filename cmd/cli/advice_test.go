package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Every command in the advice of a health condition exists, and accepts its flags and arguments.
func TestHealthAdviceParses(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("../../control/health/*.go")
	values, checked := strings.NewReplacer(" SIZE", " 1GiB", " NAME", " name", " N", " 1", "%d", "1"), 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile("`redoubt (\\w[^`]*)`").FindAllStringSubmatch(string(source), -1) {
			cmd, rest, err := newRoot().Find(strings.Fields(values.Replace(m[1])))
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if err == nil {
				err = cmd.ValidateArgs(cmd.Flags().Args())
			}
			if checked++; err != nil || cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
				t.Errorf("%s: %s is not a valid command: %v", file, m[0], err)
			}
		}
	}
	if checked == 0 {
		t.Error("no advice was found")
	}
}

// Readers copy examples, so none of them may create a cluster that needs no password.
func TestClusterCreateExamplesNeedALogin(t *testing.T) {
	t.Parallel()
	cmd, _, err := newRoot().Find([]string{"cluster", "create"})
	if err != nil || !strings.HasPrefix(cmd.Example, "  redoubt cluster create shop --wait\n") || strings.Contains(cmd.Example, "open-access") {
		t.Errorf("got %v and the examples:\n%s", err, cmd.Example)
	}
}
