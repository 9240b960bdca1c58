package changes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
	"github.com/redoubtdb/redoubt/internal/sys/flock"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// maxPositionFile is more than a position and the longest description of a stream take.
const maxPositionFile = 8 << 20

// FileSink is a Sink for a receiver that keeps no position. A batch is sent and then its end is written to a file, so
// each change arrives at least once. The file has two lines: the position, and Source.Describe.
type FileSink struct {
	path, stream string
	send         func(context.Context, Batch) error
	lock         *os.File
}

// OpenFileSink takes the file for this process, by a lock on another beside it.
func OpenFileSink(path, stream string, send func(context.Context, Batch) error) (*FileSink, error) {
	lock, err := flock.Try(path + ".lock")
	if errors.Is(err, flock.ErrHeld) {
		return nil, fmt.Errorf("another process is using the position file %s: stop that process, or use another file", path)
	}
	if err != nil {
		return nil, err
	}
	return &FileSink{path: path, stream: stream, send: send, lock: lock}, nil
}

// Close lets go of the file.
func (s *FileSink) Close() error { return s.lock.Close() }

// Position implements Sink.
func (s *FileSink) Position(context.Context) (*Position, error) {
	f, err := os.Open(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxPositionFile))
	if err == nil {
		b, err = textfile.Decode(b)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.path, err)
	}
	first, stream, _ := strings.Cut(string(b), "\n")
	p, err := ParsePosition(strings.TrimSpace(first))
	if err != nil { // which is not shown: it may be the file of a secret
		return nil, fmt.Errorf("%w: %s does not begin with a position; to start over, specify a file that does not exist", ErrOptions, s.path)
	}
	if stream = strings.TrimSpace(stream); stream != "" && stream != s.stream {
		return nil, fmt.Errorf("%w: %s holds the position of `%s`, not of `%s`: use another file, or delete its second line", ErrOptions, s.path, stream, s.stream)
	}
	return &p, nil
}

// Begin implements Sink. The file's name is made durable here, or a restart would begin at a later "now". To lose a
// later renaming only repeats changes.
func (s *FileSink) Begin(_ context.Context, p Position) error {
	return atomicfile.Write(s.path, s.content(p), 0o600)
}

// Deliver implements Sink.
func (s *FileSink) Deliver(ctx context.Context, b Batch) error {
	if err := s.send(ctx, b); err != nil {
		return err
	}
	return atomicfile.Checkpoint(s.path, s.content(b.To), 0o600)
}

func (s *FileSink) content(p Position) []byte { return fmt.Appendf(nil, "%s\n%s\n", p, s.stream) }
