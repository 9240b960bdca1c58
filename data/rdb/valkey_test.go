package rdb

import (
	"bytes"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// pathHash is the key k with the paths p and q.
const pathHash = "\x17\x01k\x02\x01p\x01\x01f\x01v\x01q\x02\x01f\xc0\x07\x01g\x01w"

// Type 23 is a hash in Redis's files, which has another length.
func TestRunsEndAtAPathHash(t *testing.T) {
	const before = "\x00\x01a\x011"
	if n, short := wholeKeys([]byte(before+pathHash), true, true); n != len(before) || short {
		t.Errorf("%d bytes, short: %v", n, short)
	}
}

// A replica of an earlier release must be able to apply the logged RESTORE.
func TestDumpsOfLaterValkeysAreLoggedAsVersion80(t *testing.T) {
	const value = "\x00\x05value"
	for _, version := range []uint16{80, 81, 82} {
		ks, key, dump := keyspace.New(keyspace.Config{}), []byte("k"), footed(version, value)
		if err := Restore(dump, ks, ks.DB(0), key, keyspace.NoExpire); err != nil {
			t.Fatalf("version %d: %v", version, err)
		}
		ref, _ := ks.DB(0).Lookup(key)
		if got, err := PortableDump(dump, ref); err != nil || !bytes.Equal(got, footed(80, value)) {
			t.Errorf("version %d: %q, %v", version, got, err)
		}
	}
}
