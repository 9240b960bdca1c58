package s3segments

import (
	"bytes"
	"errors"
	"sync"
)

// spareBuffer keeps the memory of an uploaded segment for the next one. It is safe for concurrent use.
type spareBuffer struct {
	mu sync.Mutex
	b  []byte
}

// take returns an empty buffer with room for n bytes.
func (s *spareBuffer) take(n int) []byte {
	if b := s.swap(nil); cap(b) >= n {
		return b[:0]
	}
	return make([]byte, 0, n) // no huge pages: a segment that compresses well touches little of it
}

// swap keeps b in place of the buffer that it returns.
func (s *spareBuffer) swap(b []byte) (old []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, s.b = s.b, b
	return old
}

var errRevoked = errors.New("s3segments: the upload has ended")

// revocableReader lends bytes to an upload. net/http may read a request's body after the request has returned, so
// they can be reused only after revoke.
type revocableReader struct {
	mu sync.RWMutex
	b  []byte // nil: revoked
}

func (r *revocableReader) ReadAt(p []byte, offset int64) (int, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.b == nil {
		return 0, errRevoked
	}
	return bytes.NewReader(r.b).ReadAt(p, offset)
}

func (r *revocableReader) revoke() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b = nil
}
