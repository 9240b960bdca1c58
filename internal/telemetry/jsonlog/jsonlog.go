// Package jsonlog keeps a process's output to one JSON object a line, for log collectors.
//
// What log/slog and the audit trail write is JSON already and passes unchanged. Anything else,
// such as a greeting or a library's complaint, becomes the message of a record as slog writes it.
package jsonlog

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// maxPending is how much text without a line end is held before it becomes a record anyway.
const maxPending = 1 << 20

// Writer turns text into records. It is safe for concurrent use.
type Writer struct {
	to    io.Writer
	level slog.Level
	on    func() bool

	mu      sync.Mutex
	pending []byte
}

// NewWriter returns a Writer whose records have a level. While on reports false it changes
// nothing: the format is known only once the configuration has been read.
func NewWriter(to io.Writer, level slog.Level, on func() bool) *Writer {
	return &Writer{to: to, level: level, on: on}
}

// Through is the writer that text reaches unchanged; nil while text becomes records.
func (w *Writer) Through() io.Writer {
	if w.on() {
		return nil
	}
	return w.to
}

// Write implements io.Writer. Lines that are written together stay one record.
func (w *Writer) Write(p []byte) (int, error) {
	if !w.on() || bytes.HasPrefix(p, []byte("{")) && bytes.IndexByte(p, '\n') == len(p)-1 && json.Valid(p) {
		return w.to.Write(p)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending = append(w.pending, p...)
	if !bytes.HasSuffix(p, []byte("\n")) && len(w.pending) < maxPending {
		return len(p), nil
	}
	text := string(bytes.TrimSpace(w.pending))
	w.pending = nil
	if text == "" {
		return len(p), nil
	}
	return len(p), slog.NewJSONHandler(w.to, nil).Handle(context.Background(), slog.NewRecord(time.Now(), w.level, text, 0))
}

// Message is the first line of a record's message. A line that is no record is its own.
func Message(line string) string {
	var record struct{ Msg string }
	if json.Unmarshal([]byte(line), &record) != nil {
		return line
	}
	first, _, _ := strings.Cut(record.Msg, "\n")
	return first
}
