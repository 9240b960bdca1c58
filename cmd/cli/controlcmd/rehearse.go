package controlcmd

import (
	"cmp"
	"context"

	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/control/storeaccess"
)

// Rehearse returns why `redoubt control` would not start with these flags. It contacts nothing.
func Rehearse(ctx context.Context, args []string) error {
	var o options
	cmd, _, err := daemon.ParseAsChild(ctx, o.addFlags, args...)
	if err != nil {
		return err
	}
	if o.storeAccess != (storeAccessOptions{}) {
		_, err = storeaccess.ParsePoint(o.storeAccess.point, o.storeAccess.role, o.conn.Store)
	}
	return daemon.InFile(daemon.ConfigOf(cmd), cmp.Or(o.check(cmd), err, o.metrics.Check(), daemon.TryAudit(cmd, o.access.audit, &o.conn)))
}
