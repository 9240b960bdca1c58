package engine

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/engine/stats"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestRowsEqualRedis(t *testing.T) {
	redis := testenv.StartRedis(t)
	for _, rows := range [][]*command.Command{connectionRows(), transactionRows(), users.Rows(), stats.Rows(nil)[:1], moduleRows(), pubSubRows()} {
		commandtest.CompareRows(t, redis.Addr, rows)
	}
	scripts := scriptRows()
	commandtest.CompareRows(t, redis.Addr, scripts[:len(scripts)-1])
	commandtest.CompareSubcommands(t, redis.Addr, scripts[len(scripts)-1], "show")
	commandtest.CompareSubcommands(t, testenv.Valkey9.Start(t).Addr, scriptRows()[len(scripts)-1], "debug", "exists", "flush", "kill", "load", "help")
	commandtest.CompareRows(t, redis.Addr, functionRows())
	commandtest.CompareSubcommands(t, redis.Addr, stats.Rows(nil)[1])
	commandtest.CompareSubcommands(t, redis.Addr, clientRows()[0], "setinfo", "no-touch", "fresh", "capa")
	capa := clientRows()[0]
	capa.Sub = slices.DeleteFunc(capa.Sub, func(c *command.Command) bool { return c.Name != "capa" })
	valkey := testenv.Valkey9.Start(t)
	commandtest.CompareSubcommands(t, valkey.Addr, capa)
	commandtest.CompareRows(t, valkey.Addr, slices.DeleteFunc(clusterRows(), func(c *command.Command) bool { return c.Name != "clusterscan" }))
}
