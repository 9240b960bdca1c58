package aof

import (
	"testing"

	"github.com/redoubtdb/redoubt/data/leftout"
	"github.com/redoubtdb/redoubt/test/searchdata"
)

func TestJSONCommands(t *testing.T) {
	t.Parallel()
	ks, _, err := loadText(t, text(`JSON.MSET a . {"n":[1]} b $ 2`, "JSON.NUMINCRBY a $..[*] 1", "JSON.FORGET b"), LoadOptions{})
	if ref, _ := ks.DB(0).Lookup([]byte("a")); err != nil || ks.Len() != 1 || ref.JSON().Root().String() != `{"n":[2]}` {
		t.Errorf("%d keys: %v", ks.Len(), err)
	}
}

func TestCommandsOnASkippedDocument(t *testing.T) {
	t.Parallel()
	const version9 = "REDIS0009\x07\x01k\x81\x45\xe2\x52\x38\xdf\x91\x2c\x09\x00\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	var left leftout.List
	ks, _, err := loadText(t, version9+text("JSON.SET k $.a 1", "JSON.MSET k $.a 2 j $ 3", "JSON.DEL k", "JSON.SET k $ 4"), LoadOptions{LeftOut: &left})
	if err != nil || ks.Len() != 2 || left.Keys(0) != 0 {
		t.Errorf("%d keys, and %d left out: %v", ks.Len(), left.Keys(0), err)
	}
}

func TestJSONCommandsOfValkey(t *testing.T) {
	t.Parallel()
	for aux, want := range map[string]string{"": `[[1],"s"]`, "\xfa\x0avalkey-ver\x059.1.0": `[[],""]`} {
		o := LoadOptions{Server: new(Server)}
		if _, _, err := loadText(t, searchdata.File(aux), o); err != nil {
			t.Fatal(err)
		}
		ks, _, err := loadText(t, text(`JSON.SET k $ [[1],"s"]`, "JSON.ARRTRIM k $[0] 0 -1", "JSON.CLEAR k $[1]"), o)
		if ref, _ := ks.DB(0).Lookup([]byte("k")); err != nil || ref.JSON().Root().String() != want {
			t.Errorf("%q: %v, want %s", aux, err, want)
		}
	}
}
