package rdb

import (
	"math/rand/v2"
	"testing"
)

func TestCRCEqualsTheTables(t *testing.T) {
	random, data := rand.NewChaCha8([32]byte{}), make([]byte, 600_000)
	_, _ = random.Read(data)
	for n := 0; n < len(data); n += 1 + n/400*50 {
		crc, p := random.Uint64(), data[len(data)-n:]
		if got, want := updateCRC(crc, p), tableCRC(crc, p); got != want {
			t.Fatalf("%d bytes: %016x, want %016x", n, got, want)
		}
	}
}
