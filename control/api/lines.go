package api

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

const (
	// noteEvery is how often a stream says where it is, which also keeps proxies from closing it.
	noteEvery = 10 * time.Second
	// piece is how much is written at once. A reader must take it within writeTimeout.
	piece = 128 << 10
)

var errReaderGone = malformed("the client disconnected or stopped reading")

// lines is the body of a stream of changes. Nothing is queued: a slow reader slows the reading of the log.
type lines struct {
	w       http.ResponseWriter
	control *http.ResponseController
	begun   bool // only for the goroutine of the request

	mu      sync.Mutex
	resume  string
	changes int64
	torn    bool // a part of a line was written
}

// newLines lifts the server's limits on the time of one request. Where a writer has no
// deadlines, here and below, there is none to lift.
func newLines(w http.ResponseWriter) *lines {
	l := &lines{w: w, control: http.NewResponseController(w)}
	_ = l.control.SetReadDeadline(time.Time{})
	_ = l.control.SetWriteDeadline(time.Time{})
	return l
}

func (l *lines) begin() {
	l.begun = true
	l.w.Header().Set("Content-Type", "application/x-ndjson")
}

// batch writes changes. The first position is told at once, so that a reader knows where it began.
func (l *lines) batch(ctx context.Context, b changes.Batch) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.torn {
		return errReaderGone
	}

	first, before := l.resume == "", l.changes
	var text []byte
	for i := range b.Changes {
		for part := range b.Changes[i].JSONParts() {
			if len(text) >= piece {
				if err := l.writePart(ctx, text); err != nil {
					return err
				}
				text = text[:0]
			}
			text = append(text, part...)
		}
		if len(text) >= piece/2 || i == len(b.Changes)-1 {
			if err := l.writePart(ctx, text); err != nil {
				return err
			}
			text, l.resume, l.changes = text[:0], b.Changes[i].Position.String(), before+int64(i)+1
		}
	}
	if l.resume = b.To.String(); first {
		return l.write(ctx, noteLine(wire.StreamNote{Resume: l.resume}))
	}
	return nil
}

// keepAlive tells the position now and then, until that fails or ctx ends.
func (l *lines) keepAlive(ctx context.Context) (err error) {
	for err == nil && backoff.Sleep(ctx, noteEvery) == nil {
		l.mu.Lock()
		err = l.write(ctx, noteLine(wire.StreamNote{Resume: l.resume}))
		l.mu.Unlock()
	}
	return err
}

// end writes the last line, with the error that ended the stream, if any.
func (l *lines) end(ctx context.Context, r *request, last wire.StreamNote, err error) {
	if last.End = true; err != nil {
		p, _, _ := problemOf(err)
		p.Instance, last.Error = r.id, &p
	}
	_ = l.send(context.WithoutCancel(ctx), noteLine(last)) // the client may be gone
}

func noteLine(n wire.StreamNote) []byte { return append(changes.JSON(n), '\n') }

// send writes whole lines.
func (l *lines) send(ctx context.Context, text []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.write(ctx, text)
}

// write is send with mu held. Once ctx has ended it stops, even within a long line.
func (l *lines) write(ctx context.Context, text []byte) error {
	if l.torn {
		return errReaderGone
	}
	return l.writePart(ctx, text)
}

// writePart writes text that may begin or end within a line.
func (l *lines) writePart(ctx context.Context, text []byte) error {
	for part := range slices.Chunk(text, piece) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		l.torn = true
		_ = l.control.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := l.w.Write(part); err != nil || l.control.Flush() != nil {
			return errReaderGone
		}
		l.torn = part[len(part)-1] != '\n'
	}
	_ = l.control.SetWriteDeadline(time.Time{}) // HTTP/2 would reset a stream that is idle then
	return nil
}
