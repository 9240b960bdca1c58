package release

import (
	"fmt"
	"strings"
	"testing"
)

// application is a client of shop on a host that runs no server.
type application struct {
	*serverHost
	cli     string // redis-cli, with its connection flags
	written int
}

func (a *application) use(t *testing.T, flags string) {
	a.enter(t, "apt-get -qq install --no-download --no-install-recommends redis-tools")
	a.cli = "timeout 10 redis-cli -e --no-auth-warning " + flags + " "
}

// do repeats an idempotent command until it succeeds, and checks the reply.
func (a *application) do(t *testing.T, command, want string) {
	t.Helper()
	if got := strings.TrimSpace(await(t, "", a.shell(a.cli+command)...)); got != want {
		t.Fatalf("%s: got %q, want %q", command, got, want)
	}
}

// write adds to a set, and checks that it has all earlier additions.
func (a *application) write(t *testing.T) {
	t.Helper()
	a.written++
	await(t, "", a.shell(fmt.Sprint(a.cli, "sadd visits ", a.written))...)
	a.do(t, "scard visits", fmt.Sprint(a.written))
}
