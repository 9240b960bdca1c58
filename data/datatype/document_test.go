package datatype

import (
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

func TestLargeDocumentGoesInPieces(t *testing.T) {
	list := "[" + strings.Repeat(`"`+strings.Repeat("x", 1000)+`",null,`, 600) + "1.0]"
	root, err := jsondoc.Parse([]byte(`{"z":null,"q\"":[1,` + list + `,2,{"in":` + list + `}],"a":{}}`))
	if err != nil {
		t.Fatal(err)
	}
	from, to, key := keyspace.New(keyspace.Config{}), keyspace.New(keyspace.Config{}), []byte("k")
	from.DB(0).SetObject(key, from.NewJSON(root))
	from.DB(0).SetExpire(key, 5000)
	replayer := command.NewReplayer(command.NewTable(command.Data()), to, nil)
	w := Writer{Exclusive: true, Emit: func(args ...[]byte) error {
		if size := len(slices.Concat(args...)); size > defaultLimit.Bytes+2000 {
			t.Errorf("%s has %d bytes", args[0], size)
		}
		return replayer.Apply([]wal.Effect{{Args: args}})
	}}
	ref, _ := from.DB(0).Lookup(key)
	if err := w.Write(key, ref, ref.ExpireAt()); err != nil || to.Digest() != from.Digest() {
		t.Errorf("the copy differs: %v", err)
	}
}
