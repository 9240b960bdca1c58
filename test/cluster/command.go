package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Patience bounds every command and every wait.
const Patience = testenv.Patience

// Command returns a command of a redoubt program, which must not panic and never queries EC2's metadata service.
func Command(program string, env []string, args ...string) testenv.Command {
	return testenv.Command{
		Name: args[0], Path: program, Args: args, Forbid: slices.Clone(testenv.RedoubtForbid),
		Env: append([]string{"AWS_EC2_METADATA_DISABLED=true"}, env...),
	}
}

// Run runs a command to its end, and returns its output and exit code.
func Run(t testenv.TB, c testenv.Command) (out string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	out, code, err := testenv.Run(ctx, c)
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", c.Name, c.Args, err, out)
	}
	return out, code
}

// Expect runs a command that must exit with the given code, and returns its output. A reading command does not wait
// for etcd's quorum, so one that must succeed is repeated while there is none.
func Expect(t testenv.TB, want int, c testenv.Command) string {
	t.Helper()
	out, code := Run(t, c)
	if want == 0 && lacksQuorum(out, code) {
		testenv.Eventually(t, Patience, "etcd's quorum", func(context.Context) error {
			out, code = Run(t, c)
			if lacksQuorum(out, code) {
				return errors.New(out)
			}
			return nil
		})
	}
	if code != want {
		t.Fatalf("%s %q: exit code %d, want %d\n%s", c.Name, c.Args, code, want, out)
	}
	return out
}

func lacksQuorum(out string, code int) bool {
	return code == 1 && strings.Contains(out, "\nNoQuorum: ")
}

// awaitLog waits until a process prints text after the given offset of its log.
func awaitLog(t testenv.TB, p *testenv.Process, offset int, text string) {
	t.Helper()
	must(t, p.Ready(Patience, func(context.Context) error {
		if !strings.Contains(p.Log()[offset:], text) {
			return fmt.Errorf("no %q in %s", text, p.LogPath())
		}
		return nil
	}))
}

func must(t testenv.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func local(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func portRange(first, count int) string { return fmt.Sprintf("%d-%d", first, first+count-1) }
