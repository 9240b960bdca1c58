package routing

import "testing"

func TestSlotTableCountsEveryCommand(t *testing.T) {
	table, want := new(slotTable), map[int]int64{}
	for i := range 3000 {
		at := i % 3 * 8191
		table.count(at)
		if want[at]++; i%701 == 0 && table.commands(at) != want[at] {
			t.Fatalf("slot %d has %d commands, want %d", at, table.commands(at), want[at])
		}
	}
	for at, n := range want {
		if got := table.commands(at); got != n {
			t.Errorf("slot %d has %d commands, want %d", at, got, n)
		}
	}
}
