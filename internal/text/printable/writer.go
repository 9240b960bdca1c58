package printable

import (
	"io"
	"sync"
	"unicode/utf8"
)

// Writer passes on what is written to it as Text has it, in a way that leaves JSON valid. It
// is safe for concurrent use.
type Writer struct {
	to io.Writer

	mu    sync.Mutex
	begun []byte // of a character that the next write is to end
}

// NewWriter returns a Writer to w.
func NewWriter(w io.Writer) *Writer { return &Writer{to: w} }

// Raw is what a Writer writes to, for control characters of one's own; any other w is itself.
// It looks through a writer in front of it that passes text on unchanged, and says so by Through.
func Raw(w io.Writer) io.Writer {
	if front, ok := w.(interface{ Through() io.Writer }); ok && front.Through() != nil {
		w = front.Through()
	}
	if p, ok := w.(*Writer); ok {
		return p.to
	}
	return w
}

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := append(w.begun, p...)
	whole := max(0, len(all)-utf8.UTFMax)
	for whole < len(all) && utf8.FullRune(all[whole:]) {
		whole++
	}
	w.begun = append([]byte(nil), all[whole:]...)
	if _, err := io.WriteString(w.to, Text(string(JSON(all[:whole])))); err != nil {
		return 0, err
	}
	return len(p), nil
}
