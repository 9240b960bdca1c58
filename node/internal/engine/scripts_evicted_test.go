package engine

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/script"
)

func TestEvictedScriptsAreCounted(t *testing.T) {
	e := New(Config{Table: command.NewTable()})
	source := strings.Repeat(" ", maxScriptBytes/2)
	for _, sha := range []string{"a", "b", "c"} {
		e.scripts.cache.add(&script.Script{SHA: sha, Source: source})
	}
	e.scripts.cache.clear()
	if n := e.View().Scripts.Evicted; n != 1 {
		t.Errorf("%d scripts were evicted", n)
	}
	if e.ResetStats(); e.View().Scripts.Evicted != 0 {
		t.Error("the count is not reset")
	}
}
