package server

import (
	"errors"
	"sync"
	"syscall"
	"time"
)

const (
	// shortageAfter is how long connections must have found no file descriptor before that is reported. Probes take
	// longer to report the node as unreachable.
	shortageAfter = 4 * time.Second
	// shortageGap without a failure ends a shortage. A listener that fails tries again every second.
	shortageGap = 3 * time.Second
)

// fileShortage follows the listeners' failures for lack of file descriptors. It is safe for concurrent use.
type fileShortage struct {
	mu          sync.Mutex
	first, last time.Time
}

// note takes an error of Accept.
func (f *fileShortage) note(err error, now time.Time) {
	if !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.last) > shortageGap {
		f.first = now
	}
	f.last = now
}

func (f *fileShortage) lasts(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now.Sub(f.last) <= shortageGap && f.last.Sub(f.first) >= shortageAfter
}

// OutOfFiles reports whether new connections have waited for some seconds, because no file descriptor is free.
func (s *Server) OutOfFiles() bool { return s.shortage.lasts(time.Now()) }
