package keyspace

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"unsafe"
)

func weighTimes(t *fieldTimes) int64 {
	if t == nil {
		return 0
	}
	n := allocSize(int(unsafe.Sizeof(*t))) + allocSize(8*cap(t.packed))
	if t.order != nil {
		n += allocSize(int(unsafe.Sizeof(*t.order))) + listMem(cap(t.order.chunks))
		for _, c := range t.order.chunks {
			n += chunkMem[deadline, struct{}](cap(c))
		}
	}
	return int64(n)
}

type timedValue struct {
	value string
	at    int64
}

func TestFieldExpiryEqualsModel(t *testing.T) {
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 0))
		ks := New(Config{Databases: 2, Slots: seed%2 == 1, HashMaxListpackEntries: 20})
		db, other, key := ks.DB(0), ks.DB(1), []byte("h")
		model := map[string]timedValue{}
		for step := range 1500 {
			h, _ := db.HashForWrite(key)
			name := strconv.Itoa(rng.IntN([]int{3, 25, 900}[seed%3]))
			v := timedValue{strings.Repeat("v", rng.IntN(30)), 1 + rng.Int64N(50)}
			if rng.IntN(4) == 0 {
				v.at = NoExpire
			}
			if seed%2 == 0 && rng.IntN(50) == 0 {
				v.value = strings.Repeat("v", inlineMax+1)
			}
			old, had := model[name]
			found := had
			switch op := rng.IntN(40); {
			case op < 20:
				found, model[name] = !h.SetWithExpiry([]byte(name), []byte(v.value), v.at), v
			case op < 30:
				if found = h.SetExpire([]byte(name), v.at); had {
					model[name] = timedValue{old.value, v.at}
				}
			case op < 38:
				found = h.Del([]byte(name))
				delete(model, name)
			case op == 38:
				db.CopyTo(db, key, []byte("copy"))
				db.Rename([]byte("copy"), key)
			default:
				db.Move(other, key)
				ks.Swap(0, 1)
			}
			if found != had || other.ExpiringHashes() != 0 {
				t.Fatalf("seed %d, step %d: found %v, want %v; %d hashes elsewhere", seed, step, found, had, other.ExpiringHashes())
			}
			if step%10 == 0 {
				checkKeyspace(t, ks)
				checkView(t, db, key, model, rng)
			}
		}
	}
}

// checkView compares the only key of a database with a model, at a random time.
func checkView(t *testing.T, db *DB, key []byte, model map[string]timedValue, rng *rand.Rand) {
	t.Helper()
	ref, _ := db.Lookup(key)
	now, h := rng.Int64N(55), ref.Hash()
	view, live, expiring, until := h.At(now), map[string]string{}, 0, NoExpire
	for name, v := range model {
		if at := h.ExpireAt([]byte(name)); at != v.at {
			t.Fatalf("%s expires at %d, want %d", name, at, v.at)
		}
		if v.at == NoExpire || v.at >= now {
			live[name] = v.value
		}
		if v.at != NoExpire {
			expiring, until = expiring+1, max(until, v.at)
		}
	}
	if expiring < len(model) {
		until = NoExpire
	}
	_, due := db.DueHash(now)
	if h.Expiring() != expiring || db.ExpiringHashes() != min(expiring, 1) || ref.LivesUntil() != until || due != (len(live) < len(model)) {
		t.Fatalf("at %d: %d expire in %d hashes, until %d, due %v; model %v", now, h.Expiring(), db.ExpiringHashes(), ref.LivesUntil(), due, model)
	}
	seen := map[string]string{}
	note := func(field, value []byte) bool {
		if _, ok := live[string(field)]; !ok {
			t.Fatalf("%s is seen after its time", field)
		}
		seen[string(field)] = string(value)
		return true
	}
	if view.RandomDistinct(rng, 4, note); len(seen) != min(4, len(live)) {
		t.Fatalf("%d of %d fields were picked, want 4", len(seen), len(live))
	}
	view.RandomRepeat(rng, 4, note)
	if view.Each(note); !maps.Equal(seen, live) || view.Len() != len(live) {
		t.Fatalf("%d fields: %v, want %v", view.Len(), seen, live)
	}
}

func TestHashWithoutExpiryPaysNothing(t *testing.T) {
	if size := unsafe.Sizeof(Hash{}); size > 96 {
		t.Errorf("a hash takes %d bytes and has left its allocation class", size)
	}
	for _, n := range []int{3, 600, sharedFrom} {
		ks := New(Config{})
		h, _ := ks.DB(0).HashForWrite([]byte("h"))
		for i := range n {
			h.Set([]byte(strconv.Itoa(i)), []byte("v"))
		}
		memory, digest := ks.MemoryUsed(), ks.Digest()
		h.SetExpire([]byte("1"), 5)
		early := ks.Digest()
		h.SetExpire([]byte("1"), 6)
		if d := ks.Digest(); d == digest || d == early || d != ks.DigestInSteps(nil) || ks.MemoryUsed() <= memory {
			t.Errorf("%d fields: digest or memory do not follow an expiry", n)
		}
		if h.SetExpire([]byte("1"), NoExpire); ks.MemoryUsed() != memory || ks.Digest() != digest {
			t.Errorf("%d fields: an expiry has left something behind", n)
		}
	}
}

// The deadlines of one millisecond are ordered by address, so they do not always arrive in order.
func TestNearlyOrderedKeysLeaveLittleRoom(t *testing.T) {
	const keys, keySize = 10_000, 8
	var bytes int64
	o := newOrdered[int64, struct{}](cmp.Compare[int64], &bytes)
	for i := range int64(keys) {
		setOrdered(&o, (i+3)^7, struct{}{})
	}
	if bytes > keys*keySize*5/4 {
		t.Errorf("%d keys take %d bytes", keys, bytes)
	}
}
