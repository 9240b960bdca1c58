package datatype

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/wal"
)

var (
	testKey   = []byte("k")
	testTable = command.NewTable(command.Data())
)

// testData is a keyspace that commands are applied to.
type testData struct{ *keyspace.Keyspace }

func newTestData(t *testing.T, commands ...string) testData {
	t.Helper()
	d := testData{keyspace.New(keyspace.Config{})}
	t.Cleanup(d.Close)
	for _, c := range commands {
		if err := d.apply(bytes.Fields([]byte(c))...); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func (d testData) apply(args ...[]byte) error {
	return command.NewReplayer(testTable, d.Keyspace, nil).Apply([]wal.Effect{{Args: args}})
}

func (d testData) value() keyspace.Ref {
	ref, _ := d.DB(0).Lookup(testKey)
	return ref
}

func TestWriterReplacesEveryTypeWithinItsLimit(t *testing.T) {
	for element, last := range map[string]string{
		"APPEND k text%d":         "APPEND k end",
		"RPUSH k %040d":           "RPUSH k end",
		"SADD k %d":               "SADD k end",
		"ZADD k %d.1e-7 m%[1]d":   "ZADD k inf a -inf b 1700000000001 c 5e-324 d -0 e",
		"HSET k f%d v":            "HPEXPIREAT k 4000 FIELDS 1 f7",
		"XADD k 1-%d f v":         "XGROUP CREATE k g 1-5",
		`JSON.SET k $ {"a":[%d]}`: "PEXPIREAT k 1000",
	} {
		var commands []string
		for i := range 200 {
			commands = append(commands, fmt.Sprintf(element, i))
		}
		from := newTestData(t, append(commands, last, "PEXPIREAT k 5000")...)
		for _, whole := range []bool{false, true} {
			to := newTestData(t, "RPUSH k old")
			w := Writer{Replace: true, Preallocate: true, Limit: PieceLimit{Bytes: 100, Args: 10}, Emit: func(args ...[]byte) error {
				if size := len(slices.Concat(args...)); !whole && (size > 150 || len(args) > 10) {
					t.Errorf("%s has %d arguments and %d bytes", args[0], len(args), size)
				}
				if string(args[0]) == "APPEND" {
					t.Error("the string is not preallocated")
				}
				return to.apply(args...)
			}}
			write := w.WritePieces
			if whole {
				write = w.WriteWhole
			}
			if err := write(testKey, from.value(), 5000); err != nil || to.Digest() != from.Digest() {
				t.Errorf("%s, whole: %t: the copy differs: %v", element, whole, err)
			}
		}
	}
}

func TestLargeDumpsAreStableAndBounded(t *testing.T) {
	noise := make([]byte, StableBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	large, small := newTestData(t, fmt.Sprintf("RPUSH k %x", noise)), newTestData(t, "SADD k a")
	var kept, copied [][]byte
	w := Writer{Emit: func(args ...[]byte) error {
		kept, copied = append(kept, args[3]), append(copied, bytes.Clone(args[3]))
		return nil
	}}
	for _, d := range []testData{large, small} {
		if err := w.WriteWhole(testKey, d.value(), keyspace.NoExpire); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(kept[0], copied[0]) {
		t.Error("the next value has overwritten a large argument")
	}
	w.MaxDump = 1000
	if err := w.WriteWhole(testKey, large.value(), keyspace.NoExpire); !errors.Is(err, rdb.ErrTooLarge) {
		t.Errorf("beyond MaxDump: %v", err)
	}
}
