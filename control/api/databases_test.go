package api

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/browse"
	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestDatabasesWithKeysStay(t *testing.T) {
	used := []browse.Database{{DB: 0, Keys: 1}, {DB: 20, Keys: 1}}
	hosts := []fleet.Host{{NodeConfig: map[string]string{"databases": "32"}}}
	for _, c := range []struct {
		value string
		hosts []fleet.Host
		ok    bool
	}{{"21", nil, true}, {"20", hosts, false}, {"", nil, false}, {"", hosts, true}} {
		if err := requireDatabases("shop", used, databaseCount(map[string]string{"databases": c.value}, c.hosts)); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
