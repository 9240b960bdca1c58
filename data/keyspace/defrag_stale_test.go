package keyspace

import (
	"fmt"
	"reflect"
	"testing"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// pointers has the path to each pointer in a value. It keeps their targets alive, so no address is reused.
type pointers map[typedPointer]string

type typedPointer struct {
	p unsafe.Pointer
	t reflect.Type
}

// pointersOf finds them by reflection, so it includes any field that is added to a type later.
func pointersOf(db *DB, key []byte) pointers {
	shared := []typedPointer{{unsafe.Pointer(&db.account), reflect.TypeFor[*account]()}, {unsafe.Pointer(db.cfg), reflect.TypeFor[*Config]()}}
	ps := pointers{shared[0]: "", shared[1]: ""}
	ref, _ := db.Lookup(key)
	ps.add(reflect.ValueOf(ref.h), "value")
	delete(ps, shared[0])
	delete(ps, shared[1])
	return ps
}

func (ps pointers) isNew(v reflect.Value, path string) bool {
	p := typedPointer{v.UnsafePointer(), v.Type()}
	if _, known := ps[p]; known || p.p == nil {
		return false
	}
	ps[p] = path
	return true
}

func (ps pointers) add(v reflect.Value, path string) {
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[bucket]():
		b := (*bucket)(v.Addr().UnsafePointer())
		ps.add(reflect.ValueOf(b.slots[:b.used()]), path)
		ps.add(reflect.ValueOf(b.next()), path)
	case v.Type() == reflect.TypeFor[*header]():
		switch h := (*header)(v.UnsafePointer()); {
		case !ps.isNew(v, path) || !h.boxed():
		case h.typ() == TypeString:
			ps.add(reflect.ValueOf(h.bigString()), path)
		default:
			ps.add(reflect.ValueOf(h.object()), path)
		}
	case kind == reflect.Pointer && ps.isNew(v, path):
		ps.add(v.Elem(), path)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			ps.add(v.Field(i), path+"."+v.Type().Field(i).Name)
		}
	case kind == reflect.Array, kind == reflect.Slice && v.Cap() > 0 && ps.isNew(v, path):
		for i := range v.Len() {
			ps.add(v.Index(i), path)
		}
	case kind == reflect.UnsafePointer, kind == reflect.Map, kind == reflect.String && v.Len() > 1:
		ps.isNew(v, path)
	}
}

func newHeapValue(add func(db *DB, key, element []byte)) (db *DB, key []byte) {
	db, key = New(Config{InlineCollections: true, Slots: true}).DB(0), []byte("key")
	for i := range 64 {
		add(db, key, fmt.Appendf(nil, "%0200d", i))
	}
	db.ks.Reclaim()
	return db, key
}

func TestMovedValueHasNoStalePointer(t *testing.T) {
	for name, add := range heapKinds {
		for _, work := range []int{1, 7, heapmove.Unbounded} {
			db, key := newHeapValue(add)
			before := pointersOf(db, key)
			for m, more := heapmove.Forced(), true; more; {
				_, more = db.ks.DefragmentHeap(m, work)
			}
			for p, path := range pointersOf(db, key) {
				if _, stale := before[p]; stale {
					t.Errorf("%s in steps of %d: %s points to the original", name, work, path)
					break
				}
			}
		}
	}
}

func TestValueStaysInPlaceForAChecksum(t *testing.T) {
	for name, add := range heapKinds {
		db, key := newHeapValue(add)
		want, c := wholeChecksum(db.ks, slot.All()), db.ks.BeginChecksum(slot.All())
		for i := range 20 {
			add(db, key, fmt.Append(nil, i))
			db.ks.MoveAllRecords()
		}
		if got, _ := c.Step(1 << 40); got != want {
			t.Errorf("%s: got %x, want %x", name, got, want)
		}
		c.Close()
	}
}
