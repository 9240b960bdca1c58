package command_test

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/command/commandtest"
)

func TestRowsEqualRedis(t *testing.T) {
	rows := map[testenv.RedisBuild][]*command.Command{}
	for _, r := range append(command.Data(), command.Introspection(nil)...) {
		if !commandtest.OfModule(r.Group) {
			rows[commandtest.Oracle(r)] = append(rows[commandtest.Oracle(r)], r)
		}
	}
	for build, rows := range rows {
		commandtest.CompareRows(t, build.Start(t).Addr, rows)
	}
}
