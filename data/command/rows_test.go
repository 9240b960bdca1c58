package command_test

import (
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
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
