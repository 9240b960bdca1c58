package keyfilter

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/wal"
)

var (
	table  = command.NewTable(command.Data())
	noKeys = keyring.New(nil, &keytest.Store{}, "shop").Shard(0)
)

func entry(effects ...string) *wal.Entry {
	var u wal.Unit
	for _, f := range effects {
		u.Add(0, bytes.Fields([]byte(f))...)
	}
	return wal.Position{}.Next(wal.KindEffects, 1, 1, u.AppendTo(nil))
}

func build(t *testing.T, ring *keyring.Ring, e *wal.Entry) (Filter, []byte) {
	t.Helper()
	b := NewBuilder(table, ring)
	b.Add(t.Context(), e)
	stored := b.Finish(1, 1)
	f, err := Open(t.Context(), ring, 1, 1, stored)
	if err != nil {
		t.Fatal(err)
	}
	return f, stored
}

func TestFiltersAreSmallAndMissNothing(t *testing.T) {
	for _, n := range []int{2, 100, 3400, 200_000} {
		var effects []string
		for i := 0; i < n; i += 2 {
			effects = append(effects, fmt.Sprintf("rename k%d k%d", i, i+1))
		}
		f, stored := build(t, noKeys, entry(effects...))
		for i := range n {
			if !f.MayHave(fmt.Append(nil, "k", i)) {
				t.Fatalf("key %d of %d is missed", i, n)
			}
		}
		wrong := 0
		for i := range 10_000 {
			if f.MayHave(fmt.Append(nil, "other", i)) {
				wrong++
			}
		}
		if wrong > 300 || len(stored) > 3*n+9 {
			t.Errorf("%d keys: %d bytes, wrong about %d of 10,000", n, len(stored), wrong)
		}
	}
	for _, all := range []string{"flushall", "flushdb", "swapdb 0 1", "unknown k"} {
		if f, _ := build(t, noKeys, entry("set a 1", all)); !f.MayHave([]byte("b")) {
			t.Errorf("%s changes no key", all)
		}
	}
}

func TestFiltersAreUnderTheKey(t *testing.T) {
	ring := keyring.New(keytest.Open(t, keytest.File(t)), &keytest.Store{}, "shop").Shard(0)
	if err := ring.Advance(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	e, err := ring.Encrypter(1, 1).Encrypt(entry("set a 1"))
	if err != nil {
		t.Fatal(err)
	}
	f, stored := build(t, ring, e)
	if !f.MayHave([]byte("a")) || f.MayHave([]byte("b")) {
		t.Errorf("filter %x", f)
	}
	if _, err := Open(t.Context(), noKeys, 1, 1, stored); err == nil {
		t.Error("read without the key")
	}
	if _, err := Open(t.Context(), ring, 2, 2, stored); err == nil {
		t.Error("taken for another segment's")
	}
}

func FuzzOpen(f *testing.F) {
	f.Add([]byte("\x01abcdefgh"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if filter, err := Open(t.Context(), noKeys, 1, 1, b); err == nil && !filter.MayHave(b) && 8*len(filter) != len(b)-1 {
			t.Errorf("%d words of %d bytes", len(filter), len(b))
		}
	})
}
