package hyperloglog

import "encoding/binary"

// Four dense registers take three bytes.
const (
	groupSize      = 3
	groupRegisters = 4
)

// getDense returns a dense register.
func (s Sketch) getDense(register int) uint8 {
	word := joinGroup(s[headerSize+register/groupRegisters*groupSize:])
	return uint8(word>>(register%groupRegisters*registerBits)) & registerMax
}

// setDense raises a dense register to value and reports whether it was lower.
func (s Sketch) setDense(register int, value uint8) bool {
	group := s[headerSize+register/groupRegisters*groupSize:][:groupSize]
	shift := register % groupRegisters * registerBits
	word := joinGroup(group)
	if uint8(word>>shift)&registerMax >= value {
		return false
	}
	word = word&^(registerMax<<shift) | uint32(value)<<shift
	group[0], group[1], group[2] = byte(word), byte(word>>8), byte(word>>16)
	return true
}

func joinGroup(b []byte) uint32 { return uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16 }

// denseRegisters is a dense sketch without its header.
type denseRegisters [denseSize - headerSize]byte

func (s Sketch) denseRegisters() *denseRegisters { return (*denseRegisters)(s[headerSize:]) }

// addDensePortable raises each register of r to that of d.
func addDensePortable(r *Registers, d *denseRegisters) {
	const signs = 0x80808080
	for g := range registers / groupRegisters {
		word, to := joinGroup(d[g*groupSize:]), r[g*groupRegisters:]
		theirs := word&0x3f | word<<2&0x3f00 | word<<4&0x3f0000 | word<<6&0x3f000000
		ours := binary.LittleEndian.Uint32(to)
		keep := (((ours | signs) - theirs) & signs >> 7) * 0xff // the bytes in which ours >= theirs
		binary.LittleEndian.PutUint32(to, ours&keep|theirs&^keep)
	}
}

// mergeDensePortable raises each register of d to that of other, eight at a time.
func mergeDensePortable(d, other *denseRegisters) {
	const size = 2 * groupSize
	load := func(b []byte) uint64 {
		return uint64(binary.LittleEndian.Uint32(b)) | uint64(binary.LittleEndian.Uint16(b[4:]))<<32
	}
	for at := 0; at <= len(d)-size; at += size {
		to := d[at : at+size]
		ours, theirs := load(to), load(other[at:at+size])
		word := maxOfEven(ours, theirs) | maxOfEven(ours>>registerBits, theirs>>registerBits)<<registerBits
		binary.LittleEndian.PutUint32(to, uint32(word))
		binary.LittleEndian.PutUint16(to[4:], uint16(word>>32))
	}
}

// maxOfEven returns the larger of a and b in registers 0, 2, 4 and 6. The gaps between them take the borrows.
func maxOfEven(a, b uint64) uint64 {
	const even, signs = 0x03f03f03f03f, 0x040040040040
	a, b = a&even, b&even
	keep := (((a | signs) - b) & signs >> registerBits) * registerMax // the registers in which a >= b
	return a&keep | b&^keep
}

// packDense overwrites d with r.
func packDense(d *denseRegisters, r *Registers) {
	for g := range registers / groupRegisters {
		four, to := binary.LittleEndian.Uint32(r[g*groupRegisters:]), d[g*groupSize:][:groupSize]
		word := four&0x3f | four&0x3f00>>2 | four&0x3f0000>>4 | four&0x3f000000>>6
		to[0], to[1], to[2] = byte(word), byte(word>>8), byte(word>>16)
	}
}
