package exporter

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

func TestAdmission(t *testing.T) {
	const stored = `{"targets":[{"address":"a:1","history":"ha","exporter":"e:1","keys":1,"finished":true}],"allowed":["b"],"released":["hc"]}`
	stop := &keyspace.ExportStop{Target: "a:1", History: "ha"}
	for name, tt := range map[string]struct {
		change   func(*promotions)
		admitted string
	}{
		"as stored":                  {func(*promotions) {}, "b"},
		"another switch":             {func(ps *promotions) { ps.protect(promotedTarget{Address: "b:1"}) }, ""},
		"another server is released": {func(ps *promotions) { ps.release("b:1") }, "b"},
		"released during its stop":   {func(ps *promotions) { ps.release("a:1"); ps.include(stop) }, "? ha b"},
		"released and switched again": {func(ps *promotions) {
			ps.release("a:1")
			ps.include(&keyspace.ExportStop{Target: "a:1", History: "new"})
		}, "b"},
		"only the log has it": {func(ps *promotions) { *ps = promotions{}; ps.include(stop) }, ""},
		"no committed stop":   {func(ps *promotions) { *ps = promotions{}; ps.include(nil, &keyspace.ExportStop{ID: "id"}) }, "? ha b"},
	} {
		var ps promotions
		must(t, json.Unmarshal([]byte(stored), &ps))
		if again, _ := json.Marshal(ps); string(again) != stored {
			t.Fatalf("the stored form has changed: %s", again)
		}
		tt.change(&ps)
		var admitted []string
		for _, id := range []string{"?", "ha", "b"} {
			if ps.admits(id) {
				admitted = append(admitted, id)
			}
		}
		if got := strings.Join(admitted, " "); got != tt.admitted {
			t.Errorf("%s: admits %q, want %q", name, got, tt.admitted)
		}
	}
}

func TestClassifyTarget(t *testing.T) {
	for _, tt := range []struct {
		finished bool
		change   wire.Info
		want     targetState
		failure  string
	}{
		{want: neverPromoted},
		{change: wire.Info{"master_link_status": "up"}, want: stillReplicating},
		{change: wire.Info{"role": "master", "master_replid2": "h"}, want: stillPromoted},
		{change: wire.Info{"master_replid": "new"}, failure: "may have promoted"},
		{change: wire.Info{receivedBytes: "0", "slave_read_repl_offset": "0"}, failure: "may have promoted"},
		{change: wire.Info{receivedBytes: "4"}, failure: "may have promoted"},
		{change: wire.Info{"role": "master"}, failure: "may have promoted"},
		{finished: true, want: restartedAsReplica},
		{finished: true, change: wire.Info{"role": "master"}, want: restartedAsPrimary},
		{finished: true, change: wire.Info{"master_host": "other"}, failure: "a replica of other:1"},
		{finished: true, change: wire.Info{"db0": "keys=0"}, failure: "empty"},
		{finished: true, change: wire.Info{"loading": "1"}, failure: "loading"},
	} {
		in := wire.Info{"role": "slave", "master_host": "e", "master_port": "1", "master_replid": "h", receivedBytes: "9", "slave_read_repl_offset": "5", "db0": "keys=1"}
		maps.Copy(in, tt.change)
		got, err := classifyTarget(promotedTarget{History: "h", Exporter: "e:1", Keys: 1, Finished: tt.finished}, in)
		if got != tt.want || (err == nil) != (tt.failure == "") || !strings.Contains(fmt.Sprint(err), tt.failure) {
			t.Errorf("%+v: %v, %v", tt, got, err)
		}
	}
}
