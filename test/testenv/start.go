package testenv

import (
	"context"
	"strings"
	"time"
)

// startTries bounds the starts of a server whose ports somebody else takes
// between our look and the server's bind.
const startTries = 5

// StartServer launches what serves as one, and returns when ready has no error. When
// somebody else took a port in between, all is launched anew, on others. What never
// gets ready fails the test.
func StartServer(t TB, what string, launch func() []*Process, ready func() error) {
	t.Helper()
	for try := 1; ; try++ {
		all := launch()
		err := ready()
		if err == nil {
			return
		}
		taken := false
		for _, p := range all {
			taken = taken || portTaken(p.Log())
			p.Kill()
		}
		if !taken || try == startTries {
			t.Fatalf("start %s (try %d): %v", what, try, err)
		}
	}
}

// portTaken tells from a server's output that it found its port in use.
func portTaken(log string) bool {
	return strings.Contains(strings.ToLower(log), "address already in use")
}

// Ready waits at most timeout until ping has no error, and not beyond the end of the process.
func (p *Process) Ready(timeout time.Duration, ping func(context.Context) error) error {
	return await(timeout, func(ctx context.Context) error {
		if err := p.exited(); err != nil {
			return err
		}
		return ping(ctx)
	})
}
