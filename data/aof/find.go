package aof

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Source is the data that a path stands for.
type Source struct {
	// Files are loaded one on top of the other, in this order.
	Files []string
	// Set: a manifest names the files, so that none is missing.
	Set bool
	// Left is what lies beside them and was not taken, "" for nothing.
	Left string

	requests bool // it has more than an RDB file: to be loaded first
}

// AppendOnly reports whether the source is known to be more than an RDB file. If not, commands may still follow that.
func (s Source) AppendOnly() bool { return s.requests }

// Find says what paths stand for: RDB files, append-only files, and sets of them, which are
// named by their directory, their manifest, all their files, or the redis-server's folder they
// are in. What has to be loaded first comes first.
//
// Errors: ErrIncomplete, ErrAmbiguous, ErrCorrupt for a manifest, and those of the file system.
func Find(paths []string) ([]Source, error) {
	var sources []Source
	parts := map[string][]string{} // files that were given of a set, by its manifest
	for _, path := range paths {
		path = filepath.Clean(path)
		manifest, err := manifestOf(path)
		if err != nil {
			return nil, err
		}
		if manifest != "" {
			parts[manifest] = append(parts[manifest], path)
			continue
		}
		s, err := find(path)
		if err != nil {
			return nil, err
		}
		sources = append(sources, s)
	}
	for manifest, given := range parts {
		s, err := set(manifest)
		if err != nil {
			return nil, err
		}
		if err := s.whole(manifest, given); err != nil {
			return nil, err
		}
		sources = append(sources, s)
	}
	slices.SortStableFunc(sources, func(a, b Source) int {
		switch {
		case a.requests == b.requests:
			return cmp.Compare(a.Files[0], b.Files[0])
		case a.requests:
			return -1
		}
		return 1
	})
	return sources, nil
}

// manifestOf is the manifest that path is, or that names it; "" when there is none.
func manifestOf(path string) (string, error) {
	if fi, err := os.Stat(path); err != nil || !fi.Mode().IsRegular() {
		return "", err
	}
	if named(path, ".manifest") {
		return path, nil
	}
	beside, err := matching(filepath.Dir(path), ".manifest")
	if err != nil {
		return "", err
	}
	for _, manifest := range beside {
		members, err := readManifest(manifest)
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return "", err
		}
		name := filepath.Base(path)
		if slices.ContainsFunc(members, func(m member) bool { return m.name == name || m.name+gzipSuffix == name }) {
			return manifest, nil
		}
	}
	return "", nil
}

// matching lists the files of a directory that end in suffix, or if there are none, the gzipped ones.
func matching(dir, suffix string) (found []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		// temp-*.rdb and temp-*.aof are what an interrupted save leaves, ._* what macOS adds to archives.
		if !e.IsDir() && strings.HasSuffix(e.Name(), suffix) && !strings.HasPrefix(e.Name(), "temp-") && !strings.HasPrefix(e.Name(), "._") {
			found = append(found, filepath.Join(dir, e.Name()))
		}
	}
	if len(found) == 0 && err == nil && !strings.HasSuffix(suffix, gzipSuffix) {
		return matching(dir, suffix+gzipSuffix)
	}
	return found, err
}

// set is what a manifest names.
func set(manifest string) (Source, error) {
	members, err := readManifest(manifest)
	if err != nil {
		return Source{}, err
	}
	s := Source{Set: true, requests: true}
	for _, m := range members {
		path := filepath.Join(filepath.Dir(manifest), m.name)
		if _, err := os.Stat(path); err != nil {
			path += gzipSuffix
			if _, packed := os.Stat(path); packed != nil {
				return s, fmt.Errorf("%w: %s names %s: %w", ErrIncomplete, manifest, m.name, err)
			}
		}
		s.Files = append(s.Files, path)
	}
	return s, nil
}

// whole refuses a part of a set whose other files hold data.
func (s Source) whole(manifest string, given []string) error {
	if slices.Contains(given, manifest) {
		return nil
	}
	var missing []string
	for _, path := range s.Files {
		fi, err := os.Stat(path)
		if err != nil {
			return err
		}
		if fi.Size() > 0 && !slices.Contains(given, path) {
			missing = append(missing, filepath.Base(path))
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s belongs with %s, which holds other writes: import the whole directory, %s",
		ErrIncomplete, strings.Join(given, ", "), strings.Join(missing, ", "), filepath.Dir(manifest))
}

// find is what a path stands for that no manifest names.
func find(path string) (Source, error) {
	fi, err := os.Stat(path)
	switch {
	case err != nil:
		return Source{}, err
	case fi.IsDir():
		return folder(path)
	case !fi.Mode().IsRegular(): // a pipe is read once
		return Source{Files: []string{path}}, nil
	case named(path, ".dfs"):
		return Source{}, fmt.Errorf("%w: %s is part of a snapshot in Dragonfly's own format: run SAVE RDB on Dragonfly and import the RDB file", ErrIncomplete, path)
	case named(path, ".base.aof"):
		return Source{}, fmt.Errorf("%w: %s is a base file and lacks the later writes: import the whole append-only directory with its manifest, or rename the file if nothing else is left", ErrIncomplete, path)
	case named(path, ".incr.aof"):
		return Source{}, fmt.Errorf("%w: %s has only the writes since its base file: import the whole append-only directory with its manifest", ErrIncomplete, path)
	}
	first, err := readStart(path, 1)
	return Source{Files: []string{path}, requests: bytes.ContainsAny(first, "*#") || named(path, ".aof")}, err
}

// named reports whether a file's name ends in suffix, or did before it was gzipped.
func named(path, suffix string) bool {
	return strings.HasSuffix(strings.TrimSuffix(path, gzipSuffix), suffix)
}

// readStart reads up to n bytes of a file's content.
func readStart(path string, n int64) (b []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read from
	content, _, err := unpacked(f)
	if err == nil {
		b, err = io.ReadAll(io.LimitReader(content, n))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}

// folder is the data of an appendonlydir, or of the folder that a redis-server runs in. Of the
// latter it is what redis-server loads with appendonly yes, if it has that.
func folder(dir string) (Source, error) {
	manifests, err := matching(dir, ".manifest")
	if err != nil {
		return Source{}, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return Source{}, err
	}
	here := len(manifests) > 0
	for _, e := range entries {
		if !e.IsDir() || here || e.Name() == "lost+found" {
			continue
		}
		below, err := matching(filepath.Join(dir, e.Name()), ".manifest")
		if err != nil {
			return Source{}, err
		}
		manifests = append(manifests, below...)
	}
	dumps, err := matching(dir, ".rdb")
	if err != nil {
		return Source{}, err
	}
	if len(manifests) == 1 {
		s, err := set(manifests[0])
		dumps = slices.DeleteFunc(dumps, func(d string) bool { return slices.Contains(s.Files, d) })
		if filepath.Dir(manifests[0]) != dir {
			s.Left = strings.Join(dumps, ", ")
		}
		return s, err
	}
	logs, err := matching(dir, ".aof")
	if err != nil {
		return Source{}, err
	}
	switch {
	case len(manifests) > 1:
		return Source{}, ambiguous(dir, manifests)
	case len(logs) > 0 && len(dumps) > 0 && strings.HasSuffix(logs[0], gzipSuffix) && !strings.HasSuffix(dumps[0], gzipSuffix):
		return Source{}, ambiguous(dir, append(logs, dumps...)) // an old backup, perhaps
	case len(logs) == 1: // before Redis 7
		s, err := find(logs[0])
		s.requests, s.Left = true, strings.Join(dumps, ", ")
		return s, err
	case len(logs) > 1:
		return Source{}, ambiguous(dir, logs)
	case len(dumps) == 1:
		return Source{Files: dumps}, nil
	case len(dumps) > 1:
		return Source{}, ambiguous(dir, dumps)
	}
	return Source{}, fmt.Errorf("%w: %s has neither an append-only file nor an RDB file: specify the working directory of redis-server (CONFIG GET dir)", ErrIncomplete, dir)
}

func ambiguous(dir string, found []string) error {
	return fmt.Errorf("%w: %s contains %s: specify which one to import", ErrAmbiguous, dir, strings.Join(found, ", "))
}
