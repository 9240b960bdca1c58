// A Multipath TCP listener, Go's default, makes the kernel set up and discard that state for each plain TCP client.
//go:debug multipathtcp=0

// Command redoubt is a Redis-compatible database that is also the system of
// record. `redoubt dev` runs a whole cluster in one process, and `redoubt node`
// runs one node against etcd and object storage. `redoubt help` lists the other
// commands.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/redoubtdb/redoubt/cmd/cli"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/sys/crashexit"
	"github.com/redoubtdb/redoubt/internal/sys/timerslack"
)

func main() {
	crashexit.AbortUnderSystemd()
	timerslack.Widen()
	cadence.Shift()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The second signal ends the process at once.
	context.AfterFunc(ctx, stop)
	os.Exit(cli.Run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}
