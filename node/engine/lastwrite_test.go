package engine

import "testing"

func TestLastWriteNeverUnderstates(t *testing.T) {
	l := newLastWrite()
	keys := []string{"a", "b", "c", "a\x00", ""}
	for i, k := range keys {
		l.slots[l.slot([]byte(k))] = uint64(i + 1)
	}
	for i, k := range keys {
		if got := l.of([]byte(k)); got < uint64(i+1) {
			t.Errorf("key %q waits for %d, was written at %d", k, got, i+1)
		}
	}
	l.floor = 9
	if got := l.of([]byte("never written")); got != 9 {
		t.Errorf("after FLUSHALL at 9, a read waits for %d", got)
	}
	l.reset()
	if got := l.of([]byte("a")); got != 0 {
		t.Errorf("after reset, a read waits for %d", got)
	}
}
