package audit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
)

// Stream writes to w, a line at a time, so that others may write their lines there too.
func Stream(name string, w io.Writer) Destination {
	return Destination{Name: name, Write: func(_ context.Context, lines []byte) error {
		for line := range bytes.Lines(lines) {
			if _, err := w.Write(line); err != nil {
				return err
			}
		}
		return nil
	}}
}

// File appends to a file, which it makes for its owner alone, and has each write put on
// the disk. The file is opened anew each time: it can be rotated by renaming it, and
// several processes can share it. That it cannot be written now is an error.
func File(path string) (Destination, error) {
	d := Destination{Name: path, Write: func(_ context.Context, lines []byte) error { return appendTo(path, lines) }}
	return d, appendTo(path, nil)
}

func appendTo(path string, lines []byte) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	st, err := f.Stat()
	if err != nil || len(lines) == 0 {
		return err
	}
	// Half a line, of a crash or a full disk, must not spoil the next one.
	var end [1]byte
	if n, _ := f.ReadAt(end[:], st.Size()-1); n == 1 && end[0] != '\n' {
		lines = append([]byte{'\n'}, lines...)
	}
	if _, err := f.Write(lines); err != nil || !st.Mode().IsRegular() {
		return err
	}
	return f.Sync()
}
