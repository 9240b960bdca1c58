package output

import (
	"strings"
	"testing"
)

func TestJSONLogsRepeatNoKey(t *testing.T) {
	var out strings.Builder
	log, err := NewLogger(&out, "info", "json")
	if err != nil {
		t.Fatal(err)
	}
	log = log.With("node", "a", "shard", 1).With("shard", 1)
	log.Info("same", "node", "a", "epoch", 7)
	log.Info("differs", "node", "b")
	log.WithGroup("g").Info("group", "node", "a")
	for _, want := range []string{
		`"same","node":"a","shard":1,"epoch":7}`,
		`"differs","node":"a","shard":1,"other_node":"b"}`,
		`"group","node":"a","shard":1,"g":{"node":"a"}}`,
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s is missing from\n%s", want, &out)
		}
	}
}
