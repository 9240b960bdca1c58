package etcdmember

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

const fileVersion = 1

type membersFile struct {
	Version   int      `json:"version"`
	Endpoints []string `json:"endpoints"`
}

// Read returns the URLs in a members file. A missing or empty file has none.
func Read(path string) ([]string, error) {
	text, err := textfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the members file: %w", err)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, nil
	}
	var f membersFile
	if json.Unmarshal(text, &f) != nil || f.Version < 1 {
		return nil, fmt.Errorf("%s is not an etcd members file; name a file that does not exist, and Redoubt creates it", path)
	}
	if f.Version > fileVersion {
		return nil, fmt.Errorf("the members file %s has version %d, which needs a newer Redoubt", path, f.Version)
	}
	return f.Endpoints, nil
}

// Write replaces a members file atomically. Every user may read it.
func Write(path string, urls []string) error {
	text, err := json.Marshal(membersFile{fileVersion, urls})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return atomicfile.Write(path, append(text, '\n'), 0o644)
}

// Confirm records that the caller has just read etcd's member list, and that the file matches it. The clients that
// share the file then skip their next request for that list.
func Confirm(path string) error { return os.Chtimes(path, time.Time{}, time.Now()) }
