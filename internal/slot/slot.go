package slot

import "bytes"

// Count is the number of slots. They are numbered from 0.
const Count = 16384

// Of returns the slot of a key: the CRC-16 (XMODEM) of its hash tag, modulo Count.
func Of(key []byte) int {
	var crc uint16
	for _, b := range tag(key) {
		crc = crc<<8 ^ crcTable[byte(crc>>8)^b]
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

var crcTable = func() (table [256]uint16) {
	const polynomial = 0x1021
	for i := range table {
		crc := uint16(i) << 8
		for range 8 {
			crc = crc<<1 ^ polynomial*(crc>>15)
		}
		table[i] = crc
	}
	return table
}()
