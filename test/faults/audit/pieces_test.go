package audit

import (
	"fmt"
	"strings"
	"testing"
)

func pieceKey(seq uint64, i int) string { return fmt.Sprintf("pieces/%020d-%010d", seq, i) }

func TestPiecesOfAGoodShard(t *testing.T) {
	k, h := ledShard(t)
	value := make([]byte, 1000)
	before := h.bytes
	h.mustApply(t, k.put(pieceKey(3, 0), value).commit())
	h.mustApply(t, k.put(pieceKey(3, 0), value).commit()) // a retry
	if want := before + int64(len(testPrefix+pieceKey(3, 0))+len(value)); h.bytes != want {
		t.Errorf("the head has %d bytes, want %d", h.bytes, want)
	}
	h.mustApply(t, k.entry(3, 102).commit())
	h.mustApply(t, k.put(pieceKey(4, 0), value).commit())
	before = h.bytes
	if all := h.reset(k.rev, k.state()); len(all) > 0 || h.bytes != before {
		t.Errorf("read again: %d bytes, were %d; %v", h.bytes, before, all)
	}
	h.mustApply(t, k.remove("leader").commit())
	h.mustApply(t, k.leader("b").remove(pieceKey(4, 0)).commit())
	h.mustApply(t, k.sealed(sealedAt(3)).remove(pieceKey(3, 0)).remove(logKey(1)).remove(logKey(2)).remove(logKey(3)).commit())
	if h.bytes != 0 {
		t.Errorf("the empty head has %d bytes", h.bytes)
	}
}

func TestPiecesAreChecked(t *testing.T) {
	value := []byte("piece")
	for want, steps := range map[string][]func(*keysOf){
		"its limit is": {func(k *keysOf) { k.put(pieceKey(3, 1), make([]byte, 5000)) }},
		"no node led":  {func(k *keysOf) { k.remove("leader") }, func(k *keysOf) { k.put(pieceKey(3, 1), value) }},
		"the log ended with entry 3": {
			func(k *keysOf) { k.entry(3, 102) }, func(k *keysOf) { k.put(pieceKey(3, 1), value) },
		},
		"deleted while its entry": {func(k *keysOf) { k.entry(3, 102) }, func(k *keysOf) { k.remove(pieceKey(3, 0)) }},
		"sealed up to 3": {
			func(k *keysOf) { k.entry(3, 102) },
			func(k *keysOf) { k.sealed(sealedAt(3)).remove(logKey(1)).remove(logKey(2)).remove(logKey(3)) },
		},
		"outlived the campaign": {func(k *keysOf) { k.remove("leader") }, func(k *keysOf) { k.leader("b") }},
	} {
		k, h := ledShard(t)
		h.limit = 5000
		h.mustApply(t, k.put(pieceKey(3, 0), value).commit())
		var all []*finding
		for _, step := range steps {
			step(k)
			all = append(all, h.apply(k.commit())...)
		}
		if len(all) != 1 || !strings.Contains(fmt.Sprint(all[0]), want) {
			t.Errorf("found %v, want %q", all, want)
		}
	}
}
