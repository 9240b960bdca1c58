package engine

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/engine/stats"
)

// Rows are the commands about clients, users, transactions and what was executed.
func Rows() []*command.Command {
	return slices.Concat(
		connectionRows(), transactionRows(), clientRows(), users.Rows(), stats.Rows(func(x *command.Ctx) *stats.Stats { return &Of(x).stats }),
		moduleRows(), monitorRows(), pubSubRows(), scriptRows(), functionRows(), bulkRows(), clusterRows(), searchRows(),
	)
}

// Flags that many rows share.
const (
	Anywhere      = command.NoScript | command.Loading | command.Stale
	AdminAnywhere = Anywhere | command.Admin
	greeting      = Anywhere | command.Fast | command.NoAuth | command.AllowBusy | command.SkipBudget
)
