package rdb

import (
	"encoding/binary"
	"sync"
)

// The checksum at the end of a file is CRC-64/REDIS: the polynomial of
// D. Jones, reflected, initial value 0, no final xor. hash/crc64 of the
// standard library inverts before and after and so cannot compute it.
const jonesReflected = 0x95ac9329ac4bc9b5

// crcTables[0] advances the checksum by one byte; crcTables[k] by one byte
// that k more bytes follow, which lets sixteen bytes be folded in at once.
var crcTables = sync.OnceValue(func() *[16][256]uint64 {
	var t [16][256]uint64
	for i := range t[0] {
		c := uint64(i)
		for range 8 {
			if c&1 != 0 {
				c = c>>1 ^ jonesReflected
			} else {
				c >>= 1
			}
		}
		t[0][i] = c
	}
	for i := range t[0] {
		c := t[0][i]
		for k := 1; k < 16; k++ {
			c = t[0][byte(c)] ^ c>>8
			t[k][i] = c
		}
	}
	return &t
})

// tableCRC adds p to a running CRC-64 (Jones).
func tableCRC(crc uint64, p []byte) uint64 {
	t := crcTables()
	for len(p) >= 16 {
		a, b := crc^binary.LittleEndian.Uint64(p), p[8:16]
		// The second half does not wait for the step before.
		crc = t[7][b[0]] ^ t[6][b[1]] ^ t[5][b[2]] ^ t[4][b[3]] ^ t[3][b[4]] ^ t[2][b[5]] ^ t[1][b[6]] ^ t[0][b[7]] ^
			((t[15][byte(a)] ^ t[14][byte(a>>8)]) ^ (t[13][byte(a>>16)] ^ t[12][byte(a>>24)])) ^
			((t[11][byte(a>>32)] ^ t[10][byte(a>>40)]) ^ (t[9][byte(a>>48)] ^ t[8][byte(a>>56)]))
		p = p[16:]
	}
	for _, b := range p {
		crc = t[0][byte(crc)^b] ^ crc>>8
	}
	return crc
}
