package golden

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// kept are the parts of a dev's folder that it does not make anew: the data, and what
// the host agents know of the nodes that they ran.
var kept = []string{"etcd", "hosts", "s3"}

// Pack writes what a stopped dev has in dir to a file.
func Pack(file, dir string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	packed, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	archive := tar.NewWriter(packed)
	for _, part := range kept {
		err = errors.Join(err, filepath.WalkDir(filepath.Join(dir, part), func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.IsDir() && !e.Type().IsRegular() { // the sockets of nodes
				return err
			}
			return add(archive, dir, path, e)
		}))
	}
	return errors.Join(err, archive.Close(), packed.Close(), f.Close())
}

// add writes a file or a folder with its name and rights, and nothing of who made it.
func add(archive *tar.Writer, dir, path string, e fs.DirEntry) error {
	info, err := e.Info()
	if err != nil {
		return err
	}
	name, err := filepath.Rel(dir, path)
	if err != nil {
		return err
	}
	h := &tar.Header{Typeflag: tar.TypeDir, Name: filepath.ToSlash(name), Mode: int64(info.Mode().Perm()), ModTime: info.ModTime()}
	if e.IsDir() {
		return archive.WriteHeader(h)
	}
	h.Typeflag, h.Size = tar.TypeReg, info.Size()
	if err := archive.WriteHeader(h); err != nil {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(archive, f)
	return err
}

// Unpack writes what Pack has packed into dir, without the parts that are named.
func Unpack(file, dir string, without ...string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	packed, err := gzip.NewReader(f)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	for archive := tar.NewReader(packed); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if !filepath.IsLocal(h.Name) {
			return fmt.Errorf("%s: %q leads out of the folder", file, h.Name)
		}
		if slices.ContainsFunc(without, func(part string) bool { return h.Name == part || inside(part, h.Name) }) {
			continue
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, h.FileInfo().Mode().Perm())
		} else {
			err = extract(path, h, archive)
		}
		if err != nil {
			return err
		}
	}
}

func inside(folder, name string) bool {
	return len(name) > len(folder) && name[:len(folder)] == folder && name[len(folder)] == '/'
}

// extract writes a file with holes where it has zeros: etcd's files are mostly that.
func extract(path string, h *tar.Header, r io.Reader) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, h.FileInfo().Mode().Perm())
	if err != nil {
		return err
	}
	block, zeros := make([]byte, 64<<10), make([]byte, 64<<10)
	for err == nil {
		var n int
		n, err = io.ReadFull(r, block)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = io.EOF
		}
		var werr error
		if bytes.Equal(block[:n], zeros[:n]) {
			_, werr = f.Seek(int64(n), io.SeekCurrent)
		} else {
			_, werr = f.Write(block[:n])
		}
		if werr != nil {
			err = werr
		}
	}
	if errors.Is(err, io.EOF) {
		err = f.Truncate(h.Size)
	}
	return errors.Join(err, f.Close(), os.Chtimes(path, h.ModTime, h.ModTime))
}
