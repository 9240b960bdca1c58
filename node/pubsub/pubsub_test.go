package pubsub

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// heard is who a message to a channel is for, with the pattern.
func heard(t *Table[int], channel string) string {
	var all []string
	t.EachListener(Channel, []byte(channel), func(l int) { all = append(all, fmt.Sprint(l)) })
	t.EachPattern([]byte(channel), func(p string, l int) { all = append(all, fmt.Sprint(l, p)) })
	slices.Sort(all)
	return strings.Join(all, ",")
}

func TestTable(t *testing.T) {
	var table Table[int]
	sub := func(l int, k Kind, name string, want bool) {
		t.Helper()
		if got := table.Subscribe(l, k, name); got != want {
			t.Errorf("subscribe %d to %s: %v", l, name, got)
		}
	}
	sub(1, Channel, "a", true)
	sub(1, Channel, "a", false)
	sub(1, Pattern, "a*", true)
	sub(2, Channel, "a", true)
	sub(2, Shard, "a", true)
	if got := heard(&table, "a"); got != "1,1a*,2" {
		t.Error(got)
	}
	if got := heard(&table, "ab"); got != "1a*" {
		t.Error(got)
	}
	if table.Listeners(Channel, []byte("a")) != 2 || table.Listeners(Shard, []byte("a")) != 1 || table.Names(Pattern) != 1 || table.Memory(1) == 0 {
		t.Errorf("%+v", table)
	}
	if table.Unsubscribe(1, Channel, "b") || !table.Unsubscribe(1, Channel, "a") || !table.Listens(1) {
		t.Error("unsubscribing")
	}
	if table.Forget(2, 1) || !table.Forget(2, 1) || table.Listens(2) {
		t.Error("forgetting step by step")
	}
	table.Forget(1, 10)
	for k := range kinds {
		if len(table.names[k]) > 0 {
			t.Errorf("kept of %d: %v", k, table.names[k])
		}
	}
	if len(table.of) > 0 {
		t.Errorf("kept: %v", table.of)
	}
}

func TestListenersComeAndGo(t *testing.T) {
	var table Table[int]
	want, r := map[string]bool{}, rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		if l := r.IntN(6); table.Subscribe(l, Channel, "a") {
			want[fmt.Sprint(l)] = true
		} else {
			table.Unsubscribe(l, Channel, "a")
			delete(want, fmt.Sprint(l))
		}
		if got := heard(&table, "a"); got != strings.Join(slices.Sorted(maps.Keys(want)), ",") {
			t.Fatalf("got %s, want %v", got, want)
		}
	}
}
