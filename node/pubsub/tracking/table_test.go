package tracking

import (
	"fmt"
	"slices"
	"testing"
)

func TestReaders(t *testing.T) {
	var table Table
	if got := table.Changed([]byte("k"), 1); got != nil {
		t.Errorf("nobody has read it: %v", got)
	}
	for i := range int64(3 * fewReaders) {
		table.Read(i+1, []byte("k"))
		table.Read(i+1, []byte("k"))
	}
	if keys, items, _ := table.Size(); keys != 1 || items != 3*fewReaders {
		t.Errorf("%d keys, %d items", keys, items)
	}
	got := table.Changed([]byte("k"), 1)
	slices.Sort(got)
	if len(got) != 3*fewReaders || got[0] != 1 || got[len(got)-1] != 3*fewReaders {
		t.Errorf("readers: %v", got)
	}
	if got := table.Changed([]byte("k"), 1); got != nil {
		t.Errorf("they have heard of it: %v", got)
	}
	table.Read(5, []byte("x"))
	if key, got := table.Drop(); key != "x" || fmt.Sprint(got) != "[5]" {
		t.Error(key, got)
	}
	if keys, items, _ := table.Size(); keys != 0 || items != 0 {
		t.Errorf("left: %d keys, %d items", keys, items)
	}
}

func TestPrefixes(t *testing.T) {
	var table Table
	table.Follow(1, "a")
	table.Follow(2, "a")
	table.Follow(2, "")
	table.Changed([]byte("ab"), 1)
	table.Changed([]byte("aa"), Nobody)
	table.Changed([]byte("b"), 2)
	var got []string
	for _, c := range table.Take() {
		got = append(got, fmt.Sprint(c.Clients, c.Keys(Nobody), c.Keys(1)))
	}
	if want := "[[2] [aa ab b] [aa b] [1 2] [aa ab] [aa]]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %v", got, want)
	}
	if got := table.Take(); got != nil {
		t.Errorf("taken twice: %v", got)
	}
	table.Unfollow(2, "")
	table.Unfollow(2, "a")
	table.Unfollow(1, "a")
	if _, _, prefixes := table.Size(); prefixes != 0 {
		t.Errorf("%d prefixes are left", prefixes)
	}
}
