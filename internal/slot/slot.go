package slot

import "bytes"

// Count is the number of slots. They are numbered from 0.
const Count = 16384

// Of returns the slot of a key: the CRC-16 (XMODEM) of its hash tag, modulo Count.
func Of(key []byte) int {
	var crc uint16
	b, t := tag(key), &crcTables
	// Eight or four bytes at a time, so that the processor need not wait for each table look-up.
	for ; len(b) >= 8; b = b[8:] {
		crc = t[7][byte(crc>>8)^b[0]] ^ t[6][byte(crc)^b[1]] ^ (t[5][b[2]] ^ t[4][b[3]] ^ t[3][b[4]] ^ t[2][b[5]] ^ t[1][b[6]] ^ t[0][b[7]])
	}
	if len(b) >= 4 {
		crc, b = t[3][byte(crc>>8)^b[0]]^t[2][byte(crc)^b[1]]^t[1][b[2]]^t[0][b[3]], b[4:]
	}
	for _, c := range b {
		crc = crc<<8 ^ t[0][byte(crc>>8)^c]
	}
	return int(crc % Count)
}

// tag returns the text between the first "{" and the next "}", or the whole key if there is none.
func tag(key []byte) []byte {
	if open := bytes.IndexByte(key, '{'); open >= 0 {
		if n := bytes.IndexByte(key[open+1:], '}'); n > 0 {
			return key[open+1:][:n]
		}
	}
	return key
}

// crcTables has, for n from 0 to 7, the CRC of each byte followed by n zero bytes.
var crcTables = func() (tables [8][256]uint16) {
	const polynomial = 0x1021
	for i := range 256 {
		crc := uint16(i) << 8
		for n := range tables {
			for range 8 {
				crc = crc<<1 ^ polynomial*(crc>>15)
			}
			tables[n][i] = crc
		}
	}
	return tables
}()
