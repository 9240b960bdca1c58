package rdb

import "encoding/binary"

// skim finds where records end without reading what is in them. It looks at a piece of a
// file and stops at the first thing that it cannot pass: the decoder, which checks
// everything, comes after it in any case and says what is wrong.
type skim struct {
	b     []byte
	pos   int
	short bool // the piece ends too early
	odd   bool // something is there that no record has, or that is left out

	valkey   bool // see decoder
	skipping bool // the decoder leaves out what is unsupported
}

// wholeKeys returns how many bytes of b are whole records of keys, from its start, and whether
// b ends within the next one.
func wholeKeys(b []byte, valkey, skipping bool) (n int, short bool) {
	s := skim{b: b, valkey: valkey, skipping: skipping}
	for s.key() {
		n = s.pos
	}
	return n, s.short
}

// key passes one key with what belongs to it; false when that is not there as a whole.
func (s *skim) key() bool {
	for {
		op := s.byte()
		switch op {
		case opExpireMillis:
			s.skip(8)
			continue
		case opExpire:
			s.skip(4)
			continue
		case opIdle:
			s.length()
			continue
		case opFreq:
			s.skip(1)
			continue
		case opAux:
			if s.streamAux() {
				continue
			}
		}
		if op >= opHashTemplate { // nothing that a key has: more may not be asked for
			s.odd = true
		}
		if !s.stopped() {
			s.str()
			s.value(op)
		}
		return !s.stopped()
	}
}

func (s *skim) stopped() bool { return s.short || s.odd }

// streamAux passes an aux field that belongs to the next key.
func (s *skim) streamAux() bool {
	const active, delivery = string(rune(len(auxActive))) + auxActive, string(rune(len(auxDelivery))) + auxDelivery
	rest := s.b[s.pos:]
	for _, name := range [...]string{active, delivery} {
		if len(rest) < len(name) {
			s.short = s.short || string(rest) == name[:len(rest)]
		} else if string(rest[:len(name)]) == name {
			s.pos += len(name)
			s.str()
			return !s.stopped()
		}
	}
	s.odd = !s.short
	return false
}

func (s *skim) value(typ byte) {
	if s.valkey && typ > lastValkeyType {
		s.odd = true
		return
	}
	switch typ {
	case typeString, typeHashZipmap, typeSetIntset, typeZSetZiplist, typeHashZiplist, typeHashListpack,
		typeZSetListpack, typeSetListpack, typeListZiplist:
		s.str()
	case typeSet, typeList, typeListQuicklist:
		s.each(s.str)
	case typeHash:
		s.each(func() { s.str(); s.str() })
	case typeHashExpiring, typeHashExpiringRC, typeHashExpiringListpack, typeHashExpiringListpackRC:
		s.expiringHash(typ)
	case typeZSet2:
		s.each(func() { s.str(); s.skip(8) })
	case typeListQuicklist2:
		s.each(func() { s.length(); s.str() })
	case typeStreamListpacks, typeStreamListpacks2, typeStreamListpacks3, typeStreamListpacks4, typeStreamListpacks5:
		s.stream(typ)
	case typeModule:
		s.json()
	default: // with typeZSet, which Redis has not written since version 4
		s.odd = true
	}
}

func (s *skim) stream(typ byte) {
	s.each(func() { s.str(); s.str() })
	s.lengths(3)
	if typ != typeStreamListpacks {
		s.lengths(5)
	}
	s.each(func() {
		s.str()
		s.lengths(2)
		if typ != typeStreamListpacks {
			s.length()
		}
		s.each(func() { s.skip(streamIDSize + 8); s.length() })
		s.each(func() {
			s.str()
			s.skip(8)
			if typ >= typeStreamListpacks3 {
				s.skip(8)
			}
			s.each(func() { s.skip(streamIDSize) })
		})
		if typ >= typeStreamListpacks5 {
			s.each(func() { s.skip(streamIDSize) })
		}
	})
	if typ >= typeStreamListpacks4 {
		s.lengths(2)
		s.each(func() {
			s.str()
			s.each(func() { s.str(); s.lengths(2) })
		})
		s.lengths(2)
	}
}

// each passes a length and as many items.
func (s *skim) each(item func()) {
	for n := s.length(); n > 0 && !s.stopped(); n-- {
		item()
	}
}

func (s *skim) lengths(n int) {
	for range n {
		s.length()
	}
}

func (s *skim) skip(n uint64) {
	if n > uint64(len(s.b)-s.pos) {
		s.short = true
		return
	}
	s.pos += int(n)
}

func (s *skim) byte() byte {
	if s.pos == len(s.b) {
		s.short = true
		return opEOF
	}
	s.pos++
	return s.b[s.pos-1]
}

func (s *skim) length() uint64 {
	n, encoding := s.lengthOrEncoding()
	s.odd = s.odd || encoding
	return n
}

func (s *skim) lengthOrEncoding() (n uint64, encoding bool) {
	b := s.byte()
	if s.short {
		return 0, false
	}
	switch b >> 6 {
	case len6Bit:
		return uint64(b & 0x3f), false
	case len14Bit:
		return uint64(b&0x3f)<<8 | uint64(s.byte()), false
	case lenOther:
		return uint64(b & 0x3f), true
	}
	at := s.pos
	switch b {
	case len32Bit:
		if s.skip(4); !s.short {
			return uint64(binary.BigEndian.Uint32(s.b[at:])), false
		}
	case len64Bit:
		if s.skip(8); !s.short {
			return binary.BigEndian.Uint64(s.b[at:]), false
		}
	default:
		s.odd = true
	}
	return 0, false
}

func (s *skim) str() {
	n, encoding := s.lengthOrEncoding()
	switch {
	case s.stopped():
	case !encoding:
		s.skip(n)
	case n == encLZF:
		packed := s.length()
		s.length()
		s.skip(packed)
	case n <= encInt32:
		s.skip(1 << n)
	default:
		s.odd = true
	}
}
