package doctor

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
)

// examineUsers reads the cluster's managed users.
func (e *examination) examineUsers(ctx context.Context) {
	users, err := health.ReadUsers(ctx, e.target.Etcd, e.target.Name)
	if err != nil {
		e.skip(condition.AreaNodes, fmt.Sprintf("the users: %v", err), "Run doctor again when it can read them from etcd.")
		return
	}
	e.found.Users = users
}
