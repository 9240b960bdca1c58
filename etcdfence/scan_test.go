package etcdfence

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestScanHead(t *testing.T) {
	eachClient(t, func(t *testing.T, cli *clientv3.Client) {
		e := newEnvWith(t, cli)
		term := e.campaign(e.init(Sealed{}), "a", wal.Position{})
		noise := make([]byte, scanPage/2)
		rand.NewChaCha8([32]byte{}).Read(noise)
		payloads := []string{strings.Repeat("a", 9000), string(noise), string(noise), "short", strings.Repeat("b", 5000)}
		e.append(term, payloads...)
		h := HeadScanner{term}
		if end := h.pageEnd(1); end != 3 {
			t.Errorf("the first page ends with entry %d", end)
		}
		for _, to := range []uint64{2, 3, 5, math.MaxUint64} {
			var at wal.Position
			e.ok(h.ScanHead(e.ctx(), 1, to, func(x *wal.Entry, encoded []byte, stored int) error {
				e.ok(at.Check(x))
				if string(x.Payload) != payloads[at.Seq] || !bytes.Equal(encoded, wal.Encode(nil, x)) || int64(stored) != term.EntrySize(x.Seq) {
					t.Errorf("entry %d differs", x.Seq)
				}
				at = x.Position()
				return nil
			}))
			if at.Seq != min(to, 5) {
				t.Errorf("a scan to %d ended at %d", to, at.Seq)
			}
		}
	})
}
