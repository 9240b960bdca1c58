package s3segments

import (
	"bytes"
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

// A segment of copied entries in a used buffer has the same bytes as any other, and its entries are checked too.
func TestCopiedEntriesMakeTheSameSegment(t *testing.T) {
	var spare spareBuffer
	used := bytes.Repeat([]byte{0xff}, 1<<20)
	spare.swap(used)
	h := Header{Cluster: testCluster}
	encoding, copying := NewWriter(h), newWriterIn(spare.take(len(used)), h)
	for _, e := range history(wal.Position{}, 1, 2000, small) {
		altered := *e
		altered.Payload = []byte("altered")
		if err := copying.add(&altered, wal.Encode(nil, &altered)); !errors.Is(err, wal.ErrChain) {
			t.Fatalf("an altered entry: %v", err)
		}
		if err := errors.Join(encoding.Add(e), copying.add(e, wal.Encode(nil, e))); err != nil {
			t.Fatal(err)
		}
	}
	want, _, _ := encoding.Finish()
	got, _, err := copying.Finish()
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%d bytes differ from %d: %v", len(got), len(want), err)
	}
	if &got[0] != &used[0] || cap(spare.take(1)) == cap(used) {
		t.Error("the spare buffer was not used exactly once")
	}
}

func TestRevokedBodyCannotBeRead(t *testing.T) {
	r, b := &revocableReader{b: []byte("body")}, make([]byte, 2)
	if _, err := r.ReadAt(b, 1); err != nil || string(b) != "od" {
		t.Errorf("%q, %v", b, err)
	}
	r.revoke()
	if n, err := r.ReadAt(b, 1); n > 0 || err != errRevoked {
		t.Errorf("after revoke: %d bytes, %v", n, err)
	}
}
