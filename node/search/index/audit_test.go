package index

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

func TestAuditFindsAnIndexThatDiffersFromItsKey(t *testing.T) {
	for name, damage := range map[string]func(*Index, *keyspace.Hash){
		"missed write":     func(_ *Index, h *keyspace.Hash) { h.Set([]byte("text"), []byte("other words")) },
		"invalid document": func(_ *Index, h *keyspace.Hash) { h.Set([]byte("number"), []byte("none")) },
		"lost document":    func(x *Index, _ *keyspace.Hash) { x.remove(x.byKey.get("k")) },
		"posting":          func(x *Index, _ *keyspace.Hash) { x.fields[0].dictionary.find("words").docs.few[0]++ },
		"order of terms":   func(x *Index, _ *keyspace.Hash) { x.byKey.get("k").values[0].terms[0]++ },
		"ordered number":   func(x *Index, _ *keyspace.Hash) { x.fields[1].ordered.runs[0].entries[0].number++ },
	} {
		s, err := schema.Parse(strings.Fields("SCHEMA text TEXT number NUMERIC"))
		if err != nil {
			t.Fatal(err)
		}
		x, _ := New(s) // only a vector field can fail
		ks := keyspace.New(keyspace.Config{})
		h, _ := ks.DB(0).HashForWrite([]byte("k"))
		h.Set([]byte("text"), []byte("some words"))
		h.Set([]byte("number"), []byte("7"))
		ref, _ := ks.DB(0).Lookup([]byte("k"))
		x.Update("k", ref)
		before, _ := x.Audit(ref)
		damage(x, h)
		if after, _ := x.Audit(ref); !before || after {
			t.Errorf("%s: consistent before: %v, after: %v", name, before, after)
		}
		ks.Close()
	}
}
