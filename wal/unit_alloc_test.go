package wal

import "testing"

func TestALargeUnitIsDecodedInFewAllocations(t *testing.T) {
	var u Unit
	for range 2000 {
		u.Add(0, []byte("SET"), []byte("key"), []byte("value"))
	}
	payload := u.AppendTo(nil)
	allocations := testing.AllocsPerRun(10, func() {
		if err := EachUnit(payload, func([]Effect) error { return nil }); err != nil {
			t.Fatal(err)
		}
	})
	if allocations > 6 {
		t.Errorf("%v allocations", allocations)
	}
}
