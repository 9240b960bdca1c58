package wal

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

func TestEffectsEqualThePayload(t *testing.T) {
	var u Unit
	defer u.Reset()
	for i, size := range []int{1, 0, large.From, large.From - 1, 0, large.From / 2, large.From} {
		arg := bytes.Repeat([]byte{byte(i)}, size)
		u.AddExpired(0, []byte("DEL"), arg, nil)
		u.Add(i, []byte("SET"), arg, arg)
		same := false
		err := EachUnit(u.AppendTo(nil), func(want []Effect) error {
			same = reflect.DeepEqual(u.Effects(), want)
			return nil
		})
		if !same {
			t.Fatalf("after arguments of %d bytes: %v", size, err)
		}
	}
}
