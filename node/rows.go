package node

import (
	"sync"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/ops/admin"
)

// Table is the command table of every node: the commands on data and those of
// connections and the server. Programs that read logs and snapshots without
// running a node replay with it, too.
func Table() *command.Table { return table() }

// table is built once, since rows are completed in place.
var table = sync.OnceValue(func() *command.Table {
	var t *command.Table
	t = command.NewTable(
		command.Data(),
		command.Introspection(func() *command.Table { return t }),
		engine.Rows(),
		configRows(),
		admin.Rows(),
	)
	return t
})

// of is the node that runs a command.
func of(x *command.Ctx) *Node { return engine.Of(x).Host().(host).Node }
