package aof

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
)

const (
	gzipMagic  = "\x1f\x8b"
	gzipSuffix = ".gz"
)

// unpacked is the content of a file, and whether that was gzipped.
func unpacked(r io.Reader) (content *bufio.Reader, packed bool, err error) {
	in := bufio.NewReaderSize(r, 64<<10)
	head, err := in.Peek(len(gzipMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, false, err
	}
	if string(head) != gzipMagic {
		return in, false, nil
	}
	z, err := gzip.NewReader(in)
	if err != nil {
		return nil, true, gzipError(err)
	}
	return bufio.NewReader(gunzipped{z}), true, nil
}

type gunzipped struct{ z *gzip.Reader }

func (g gunzipped) Read(p []byte) (int, error) {
	n, err := g.z.Read(p)
	return n, gzipError(err)
}

// gzipError keeps a broken copy from passing for an append-only file whose server stopped in
// the middle of a request.
func gzipError(err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w: the gzip file is truncated; copy it again", ErrCorrupt)
	case errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader), errors.As(err, new(flate.CorruptInputError)):
		return fmt.Errorf("%w: the gzip file is damaged (%w); copy it again", ErrCorrupt, err)
	}
	return err
}
