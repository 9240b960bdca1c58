package resume

// maxMeasured is how many arguments measure looks at.
const maxMeasured = 1024

// RequestSize returns how many bytes of requests the primary needs, at least, before it confirms any. b begins at a
// confirmation.
func RequestSize(b []byte) int {
	size, _ := measure(len(b), func(i int) byte { return b[i] })
	return size
}

// measure finds the end of the first request or transaction in n bytes, by the lengths that it declares. If it is not
// complete, size is a lower bound. An inline, malformed or very long one never counts as complete.
func measure(n int, byteAt func(int) byte) (size int, complete bool) {
	s := scanner{n: n, byteAt: byteAt}
	for arguments, inMulti := 0, false; ; {
		count, ok := s.length('*')
		if !ok || count == 0 {
			return s.at, false
		}

		for i := range count {
			length, ok := s.length('$')
			if arguments++; !ok || arguments > maxMeasured {
				return s.at, false
			}
			start := s.at
			s.at += length + len("\r\n")
			if s.at > n {
				return s.at, false
			}
			if i == 0 {
				ends := s.is(start, length, "exec") || s.is(start, length, "discard")
				inMulti = s.is(start, length, "multi") || inMulti && !ends
			}
		}
		if !inMulti {
			return s.at, true
		}
	}
}

type scanner struct {
	at, n  int
	byteAt func(int) byte
}

// length reads a line with a prefix and a number.
func (s *scanner) length(prefix byte) (length int, ok bool) {
	const mostDigits = 9
	if s.at >= s.n || s.byteAt(s.at) != prefix {
		return 0, false
	}
	for i := s.at + 1; i+1 < s.n && i <= s.at+1+mostDigits; i++ {
		switch c := s.byteAt(i); {
		case c == '\r':
			s.at = i + len("\r\n")
			return length, true
		case c < '0' || c > '9':
			return 0, false
		default:
			length = 10*length + int(c-'0')
		}
	}
	return 0, false
}

// is compares an argument with a name in lower case.
func (s *scanner) is(start, length int, name string) bool {
	const lower = 'a' - 'A'
	if length != len(name) {
		return false
	}
	for i := range length {
		if s.byteAt(start+i)|lower != name[i] {
			return false
		}
	}
	return true
}
